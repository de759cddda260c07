// Runs a command that is written for one lane in each of many: those of `--lanes`, or all of them.
import type { LaneEntry } from '../../core/fleet/entries.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import { unconfirmed, withFlags, withoutFlags } from '../../core/errors/given-step.js';
import type { GivenStep, NextStep } from '../../core/errors/steps.js';
import { ok } from '../../core/errors/verdicts.js';
import type { Fleet, Listing } from '../../core/inspect/survey/fleet.js';
import { whichLanes } from '../../core/inspect/survey/whole.js';
import { openFound, type FoundLane, type LaneAccess } from '../../core/nodes/discovery/find-lane.js';
import type { NodePort } from '../../core/ports/ports.js';
import { quorumOf } from '../../core/protocol/quorum.js';
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../../core/text/default-lane.js';
import type { Cluster } from '../compose/open-cluster.js';
import { eachLaneResult, type LaneAnswer, type LaneDetails, type LaneListStyle } from '../present/cluster/each-lane.js';
import { withOtherLanes } from '../present/cluster/other-lanes.js';
import type { AnyResult, Display, ResultOf } from '../present/result.js';
import type { StreamProgress } from '../stream/progress.js';

/** Whole streams are read. */
const STREAMS_AT_ONCE = 8;

/** A command's result for one lane. Without a verdict, it counts as OK. */
export type LaneResult = Display & LaneDetails;

/** The command line for one lane of `--lanes`, without the confirmation that was meant for all of them. */
export function forOneLane(command: GivenStep, lane: string): GivenStep {
  return withFlags(withoutFlags(unconfirmed(command), ['lanes']), { lane: lane || DEFAULT_LANE_NAME });
}

/** Runs a command's work for each lane. A lane for which it fails is a row with UNKNOWN, and the others go on. */
export class EachLane {
  /** The lanes that gave each warning. */
  private readonly warnings = new Map<string, Set<string>>();
  /** The cluster that each lane named when it was read. */
  private readonly clusters = new Map<string, string>();
  private readonly entries = new Map<string, LaneEntry>();
  /** Why lanes may be missing from the last reading. */
  private doubt: SeqError | null = null;
  /** Of the last result. */
  private answers: readonly LaneAnswer[] = [];

  constructor(
    readonly fleet: Fleet<Cluster>,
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
      .survey(async ({ name, nodes, view, entry, isListed }, total) => {
        this.clusters.set(name, view.cluster);
        if (isListed) this.entries.set(name, entry);
        const answer = await this.answer(name, () => work(this.open(name, nodes)));
        progress.at((done += 1), total);
        return answer;
      }, STREAMS_AT_ONCE)
      .finally(() => progress.end());
    this.doubt = doubt;
    return lanes;
  }

  /** Opens a lane that was read. Its nodes refuse writes if they belong to another cluster by now. */
  async openForChange(access: LaneAccess, found: FoundLane, name: string): Promise<Cluster> {
    if (name === DEFAULT_LANE) return this.fleet.cluster;
    return this.open(name, await openFound(access, found, this.clusters.get(name)));
  }

  /** `routineReason`: what the one row of the routine lanes says. */
  result(answers: readonly LaneAnswer[], routineReason = ''): ResultOf<'lanes'> {
    this.answers = answers;
    const warnings = [...this.warnings].map(
      ([text, lanes]) => `${whichLanes({ name: [...lanes][0]!, lanes: lanes.size })}: ${text}`,
    );
    return { ...eachLaneResult(answers, this.doubt, { ...this.style, routineReason }), warnings };
  }

  /** The result without a selection. `all` is the `result` of all lanes, including the default lane. */
  withOthers<Own extends AnyResult>(own: Own, all: ResultOf<'lanes'>): Own {
    return withOtherLanes(own, all, this.answers, this.style);
  }

  /** The row of one lane. An expected failure of `work` is a row too. */
  async answer(lane: string, work: () => Promise<LaneResult>): Promise<LaneAnswer> {
    try {
      const result = await work();
      const { verdict: assessed, next = [], exit = EXIT.ok, warnings = [], isRoutine, plan, changed } = result;
      // The default lane's result is shown itself, with its warnings.
      for (const text of lane === DEFAULT_LANE ? [] : warnings) this.warnings.getOrInsert(text, new Set()).add(lane);
      const { verdict, reason, reasonCode } = assessed ?? ok('');
      return {
        ...this.named(lane, next),
        verdict,
        reason,
        reasonCode,
        exit,
        isRoutine,
        plan,
        changed,
        comparisons: result.comparisons,
      };
    } catch (error) {
      this.signal.throwIfAborted();
      if (!(error instanceof SeqError)) throw error;
      return this.failure(lane, error);
    }
  }

  failure(lane: string, { message: reason, code: reasonCode, steps, exit, changed }: SeqError): LaneAnswer {
    const row = { ...this.named(lane, steps), reason, reasonCode, exit };
    return { ...row, verdict: 'UNKNOWN', changed: changed === 'nothing' ? undefined : changed };
  }

  private named(lane: string, steps: readonly NextStep[]): Pick<LaneAnswer, 'name' | 'next'> {
    if (lane === DEFAULT_LANE) return { name: DEFAULT_LANE_NAME, next: [...steps] };
    return { name: lane, next: this.fleet.reader.stepsOf(lane, steps) };
  }

  /** One lane as `--lane` would open it. */
  private open(lane: string, members: readonly NodePort[]): Cluster {
    const { cluster: home, reader } = this.fleet;
    const cluster = this.clusters.get(lane) ?? '';
    const nodes = [...members];
    return {
      ...home,
      nodes,
      asked: nodes.filter(({ id }) => home.settings.on?.includes(id) ?? true),
      strangers: [],
      views: new Map(),
      quorum: quorumOf(nodes.length),
      nodeTimeoutMs: reader.options.limitMs,
      identity: { cluster, lane },
      entry: this.entries.get(lane),
      settings: { ...home.settings, lane, cluster },
    };
  }
}
