// `--lanes PATTERN` of a command that is written for one lane: it runs for each.
import { EXIT, SeqError } from '../../core/errors/errors.js';
import { unconfirmed, withFlags, withoutFlags } from '../../core/errors/given-step.js';
import type { GivenStep } from '../../core/errors/steps.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import type { Fleet, Listing } from '../../core/inspect/survey/fleet.js';
import { whichLanes } from '../../core/inspect/survey/whole.js';
import { findLane, openFound } from '../../core/nodes/discovery/find-lane.js';
import type { NodePort } from '../../core/ports/ports.js';
import { quorumOf } from '../../core/protocol/quorum.js';
import type { Cluster } from '../compose/open-cluster.js';
import { eachLaneResult, type LaneAnswer, type LaneDetails, type LaneListStyle } from '../present/cluster/each-lane.js';
import type { Display, ResultOf } from '../present/result.js';
import type { StreamProgress } from '../stream/progress.js';

/** Whole streams are read. */
const STREAMS_AT_ONCE = 8;

/** A command's result for one lane. It must have a verdict. */
export type LaneResult = Display & LaneDetails;

/** The command line for one lane of `--lanes`, without the confirmation that was meant for all of them. */
export function forOneLane(command: GivenStep, lane: string): GivenStep {
  return withFlags(withoutFlags(unconfirmed(command), ['lanes']), { lane });
}

/** Runs a command's work for each lane. A lane for which it fails is a row with UNKNOWN, and the others go on. */
export class EachLane {
  /** The lanes that gave each warning. */
  private readonly warnings = new Map<string, Set<string>>();
  /** The cluster that each lane named when it was read. */
  private readonly clusters = new Map<string, string>();
  /** Why lanes may be missing from the last reading. */
  private doubt: SeqError | null = null;

  constructor(
    private readonly fleet: Fleet<Cluster>,
    private readonly style: LaneListStyle,
    readonly beginProgress: (what: string) => StreamProgress,
  ) {}

  get signal(): AbortSignal {
    return this.fleet.reader.options.signal;
  }

  /** The nodes that `work` gets are for reading only. */
  async read(listing: Listing, work: (lane: Cluster) => Promise<LaneResult>): Promise<LaneAnswer[]> {
    const progress = this.beginProgress('read');
    let done = 0;
    const { lanes, doubt } = await this.fleet
      .lanes(listing)
      .survey(async ({ name, nodes, view }, total) => {
        this.clusters.set(name, view.cluster);
        const answer = await this.answer(name, () => work(this.open(name, nodes)));
        progress.at((done += 1), total);
        return answer;
      }, STREAMS_AT_ONCE)
      .finally(() => progress.end());
    this.doubt = doubt;
    return lanes;
  }

  /** For a lane that was read. Its nodes refuse the writes of `work` if they belong to another cluster by now. */
  change(name: string, work: (lane: Cluster) => Promise<LaneResult>): Promise<LaneAnswer> {
    return this.answer(name, async () => {
      const access = await laneAccess(this.fleet.cluster);
      const nodes = await openFound(access, await findLane(access, name), this.clusters.get(name));
      return work(this.open(name, nodes));
    });
  }

  /** `routineReason`: what the one row of the routine lanes says. */
  result(answers: readonly LaneAnswer[], routineReason = ''): ResultOf<'lanes'> {
    const warnings = [...this.warnings].map(
      ([text, lanes]) => `${whichLanes({ name: [...lanes][0]!, lanes: lanes.size })}: ${text}`,
    );
    return { ...eachLaneResult(answers, this.doubt, { ...this.style, routineReason }), warnings };
  }

  private async answer(name: string, work: () => Promise<LaneResult>): Promise<LaneAnswer> {
    const { reader } = this.fleet;
    try {
      const { verdict: assessed, next = [], exit = EXIT.ok, warnings = [], isRoutine, plan, changed } = await work();
      for (const text of warnings) this.warnings.set(text, (this.warnings.get(text) ?? new Set<string>()).add(name));
      const { verdict, reason, reasonCode } = assessed!;
      return { name, verdict, reason, reasonCode, next: reader.stepsOf(name, next), exit, isRoutine, plan, changed };
    } catch (error) {
      this.signal.throwIfAborted();
      if (!(error instanceof SeqError)) throw error;
      const { message: reason, code: reasonCode, steps, exit } = error;
      const changed = error.changed === 'nothing' ? undefined : error.changed;
      return { name, verdict: 'UNKNOWN', reason, reasonCode, next: reader.stepsOf(name, steps), exit, changed };
    }
  }

  /** One lane as `--lane` would open it. */
  private open(lane: string, members: readonly NodePort[]): Cluster {
    const { cluster: home, reader } = this.fleet;
    const cluster = this.clusters.get(lane) ?? '';
    const nodes = [...members];
    return {
      ...home,
      nodes,
      asked: nodes,
      strangers: [],
      views: new Map(),
      quorum: quorumOf(nodes.length),
      nodeTimeoutMs: reader.options.limitMs,
      identity: { cluster, lane },
      settings: { ...home.settings, lane, cluster },
    };
  }
}
