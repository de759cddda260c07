// `--lanes PATTERN` of a command that is written for one lane: it runs for each.
import { EXIT, SeqError } from '../../core/errors/errors.js';
import type { Fleet, Listing } from '../../core/inspect/survey/fleet.js';
import type { ListedLane } from '../../core/inspect/survey/reader.js';
import { whichLanes } from '../../core/inspect/survey/whole.js';
import type { Cluster } from '../compose/open-cluster.js';
import { eachLaneResult, type LaneAnswer } from '../present/cluster/each-lane.js';
import type { Display, ResultOf } from '../present/result.js';

/** Whole streams are read. */
const STREAMS_AT_ONCE = 8;

/** Runs a command's work for each lane. A lane for which it fails is a row with UNKNOWN, and the others go on. */
export async function runEach(
  fleet: Fleet<Cluster>,
  listing: Listing,
  work: (lane: Cluster) => Promise<Display>,
  { progress, brief }: { progress: (done: number, total: number) => void; brief: boolean },
): Promise<ResultOf<'lanes'>> {
  let done = 0;
  const warned = new Map<string, { name: string; lanes: number }>();
  const answer = async (lane: ListedLane, total: number): Promise<LaneAnswer> => {
    const { name } = lane;
    try {
      const { verdict, next = [], exit = EXIT.ok, warnings = [] } = await work(clusterOf(fleet, lane));
      for (const text of warnings) {
        const first = warned.get(text) ?? { name, lanes: 0 };
        warned.set(text, { ...first, lanes: first.lanes + 1 });
      }
      const { verdict: word, reason, reasonCode } = verdict ?? lane.view;
      return { name, verdict: word, reason, reasonCode, next: fleet.reader.stepsOf(name, next), exit };
    } catch (error) {
      fleet.reader.options.signal.throwIfAborted();
      if (!(error instanceof SeqError)) throw error;
      const { message: reason, code: reasonCode, steps, exit } = error;
      return { name, verdict: 'UNKNOWN', reason, reasonCode, next: fleet.reader.stepsOf(name, steps), exit };
    } finally {
      progress((done += 1), total);
    }
  };
  const { lanes, doubt } = await fleet.lanes(listing).survey(answer, STREAMS_AT_ONCE);
  const result = eachLaneResult(lanes, doubt, brief);
  return { ...result, warnings: [...warned].map(([text, lanes]) => `${whichLanes(lanes)}: ${text}`) };
}

/** One lane as `--lane` would open it, for reading. */
function clusterOf(fleet: Fleet<Cluster>, { name: lane, nodes: members, view }: ListedLane): Cluster {
  const nodes = [...members];
  return {
    ...fleet.cluster,
    nodes,
    asked: nodes,
    strangers: [],
    views: new Map(),
    quorum: view.quorum,
    nodeTimeoutMs: fleet.reader.options.limitMs,
    identity: { cluster: view.cluster, lane },
    settings: { ...fleet.cluster.settings, lane, cluster: view.cluster },
  };
}
