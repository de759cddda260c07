// `--lanes PATTERN` of the commands that only read: which lanes are meant, and how a command for one lane runs for
// each.
import { seq } from '../../core/base/steps.js';
import { EXIT, SeqError } from '../../core/base/errors.js';
import { lanePattern } from '../../core/fleet/pattern.js';
import { LaneReader, type LaneList, type ListedLane } from '../../core/inspect/survey/reader.js';
import type { LaneSet } from '../../core/inspect/survey/survey.js';
import { whichLanes } from '../../core/inspect/survey/whole.js';
import { eachLaneResult, type LaneAnswer } from '../present/cluster/each-lane.js';
import type { Result } from '../present/result.js';
import { fleetOf, laneAccess } from './lanes.js';
import type { Cluster } from './open-cluster.js';
import { startCommands } from './target.js';

/** Whole streams are read. */
const STREAMS_AT_ONCE = 8;

/**
 * Which lanes a survey covers. `open` and `closed too` throw when there is none, or when the list cannot be read.
 * `as shown`: the open lanes that the nodes show now, for a command that waits for more. `with doubt`: as `open`, but
 * an unreadable list is only reported.
 */
export type Listing = 'open' | 'closed too' | 'as shown' | 'with doubt';

/** The lanes of a cluster that fit a pattern. */
export class Fleet {
  private constructor(
    /** Of the default lane. */
    readonly cluster: Cluster,
    readonly reader: LaneReader,
    readonly pattern: string,
  ) {}

  /** Asks no node. Throws BAD_LANE for a pattern that no lane can fit. */
  static async open(
    cluster: Cluster,
    pattern: string,
    signal: AbortSignal,
    { withUnlisted = false } = {},
  ): Promise<Fleet> {
    const { settings, identity } = cluster;
    const lanes = await cluster.lanes();
    const reader = new LaneReader({
      ...(await laneAccess(cluster)),
      signal,
      ...startCommands(settings),
      // seq-a may be running with another pattern.
      newId: 'seq-new',
      cluster: identity.cluster,
      pattern,
      withUnlisted,
      wanted: lanePattern(pattern),
      openLane: lanes.open,
    });
    return new Fleet(cluster, reader, pattern);
  }

  lanes(listing: Listing): LaneSet<ListedLane> {
    return this.reader.over(async () => {
      if (listing === 'as shown') {
        const list = await this.reader.list();
        return { ...list, entries: list.entries.filter(({ state }) => state === 'open') };
      }
      if (listing !== 'with doubt') return this.list(listing);
      return this.list().catch((error: unknown) => {
        if (!(error instanceof SeqError) || error.code === 'LANE_NOT_FOUND') throw error;
        return { entries: [], silent: [], doubt: error };
      });
    });
  }

  /** At least one lane. Throws LANE_NOT_FOUND when none fits, or the reason why the list cannot be read. */
  async list(which: 'open' | 'closed too' = 'open'): Promise<LaneList> {
    const list = await this.reader.list();
    const entries = list.entries.filter(({ state }) => state !== 'closed' || which === 'closed too');
    if (entries.length > 0) return { ...list, entries };
    await this.requireCertain(list);
    throw new SeqError({
      code: 'LANE_NOT_FOUND',
      message: `no ${list.entries.length > 0 ? 'open ' : ''}lane of the cluster fits ${this.pattern}`,
      why: 'lanes are those that seq lane add has listed',
      changed: 'nothing',
      next: [seq('lane ls')],
    });
  }

  /** `*` means every lane, and the cluster is known to have none but the default lane. */
  async isDefaultAlone(): Promise<boolean> {
    if (this.pattern !== '*') return false;
    const { entries, doubt } = await this.reader.list();
    return entries.length === 0 && doubt === null;
  }

  /** For a command that waits for silent nodes. Throws what waiting cannot change, such as a wrong pattern. */
  async refuseMistakes(which?: 'closed too'): Promise<void> {
    await this.list(which).catch((error: unknown) => {
      if (!(error instanceof SeqError && error.retryable)) throw error;
    });
  }

  /** Throws when there is no cluster, or when too few nodes showed the list. */
  async requireCertain({ doubt }: LaneList): Promise<void> {
    await fleetOf(this.cluster);
    if (doubt !== null) throw doubt;
  }

  /** Runs a command's work for each lane. A lane for which it fails is a row with UNKNOWN, and the others go on. */
  async runEach(
    listing: Listing,
    work: (lane: Cluster) => Promise<Result>,
    { progress, brief }: { progress: (done: number, total: number) => void; brief: boolean },
  ): Promise<Result> {
    let done = 0;
    const warned = new Map<string, { name: string; lanes: number }>();
    const answer = async (lane: ListedLane, total: number): Promise<LaneAnswer> => {
      const { name } = lane;
      try {
        const { verdict, next = [], exit = EXIT.ok, warnings = [] } = await work(this.clusterOf(lane));
        for (const text of warnings) {
          const first = warned.get(text) ?? { name, lanes: 0 };
          warned.set(text, { ...first, lanes: first.lanes + 1 });
        }
        const { verdict: word, reason, reasonCode } = verdict ?? lane.view;
        return { name, verdict: word, reason, reasonCode, next: this.reader.stepsOf(name, next), exit };
      } catch (error) {
        this.reader.options.signal.throwIfAborted();
        if (!(error instanceof SeqError)) throw error;
        const { message: reason, code: reasonCode, steps, exit } = error;
        return { name, verdict: 'UNKNOWN', reason, reasonCode, next: this.reader.stepsOf(name, steps), exit };
      } finally {
        progress((done += 1), total);
      }
    };
    const { lanes, doubt } = await this.lanes(listing).survey(answer, STREAMS_AT_ONCE);
    const result = eachLaneResult(lanes, doubt, brief);
    return { ...result, warnings: [...warned].map(([text, lanes]) => `${whichLanes(lanes)}: ${text}`) };
  }

  /** One lane as `--lane` would open it, for reading. */
  private clusterOf({ name: lane, nodes: members, view }: ListedLane): Cluster {
    const nodes = [...members];
    return {
      ...this.cluster,
      nodes,
      asked: nodes,
      strangers: [],
      views: new Map(),
      quorum: view.quorum,
      nodeTimeoutMs: this.reader.options.limitMs,
      identity: { cluster: view.cluster, lane },
      settings: { ...this.cluster.settings, lane, cluster: view.cluster },
    };
  }
}
