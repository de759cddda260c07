// A reading is all that the screen knows of one lane, or of a fleet, at one moment. Each one extends the history of
// the one before it. Pure.
import type { Aim } from '../../core/errors/step-lines.js';
import type { Assessment } from '../../core/errors/verdicts.js';
import { factOf } from '../../core/format/heartbeat/presence.js';
import { rateOf, type Overview } from '../../core/inspect/survey/overview.js';
import { reportForFleet } from '../../core/inspect/survey/fleet-report.js';
import type { OtherLanes } from '../../core/inspect/survey/scope.js';
import { reportForLane } from '../../core/inspect/survey/scoped-report.js';
import type { ClusterReport } from '../../core/inspect/view/planner/cluster-report.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { laneLoad } from '../../core/inspect/view/sequencers/lane-load.js';
import { addSample, type Sample } from './chart.js';
import { trackFindings, withAges, type EventLog } from './event-log.js';
import type { LaneData, LaneState } from './lane-state.js';
import { loadSample } from './load.js';
import { nextProgress, type Outage, type Progress } from './progress.js';
import { slope } from './series.js';

export interface Reading extends Assessment {
  /** On the monotonic clock. */
  at: number;
  wall: number;
  polls: number;
  /** The pause until the next reading. */
  intervalMs: number;
  /** How next steps name the cluster and the lane. */
  aim: Aim;
  /** How many more nodes may fail. */
  margin: number | null;
  report: ClusterReport;
  /** In a fleet this is the default lane, which has the facts about servers, processes and callers. */
  cluster: ClusterView;
  /** Exactly one of `lane` and `fleet` is present. */
  lane?: LaneData;
  fleet?: FleetData;
  /** With `lane`: the other lanes that the verdict and the report cover too. */
  others?: OtherLanes | null;
  /** With `lane`: the first clause of `seq status`, where a fleet only holds the default lane. */
  fleetHeadline?: Pick<Assessment, 'verdict' | 'reason'> | undefined;
  leaderChanges: number;
  samples: readonly Sample[];
  log: EventLog;
}

interface FleetData extends Overview {
  /** The last leader that was seen in each lane. */
  leaders: ReadonlyMap<string, string>;
  progress: ReadonlyMap<string, Progress | undefined>;
  /** The latest outages of each open lane, oldest first. */
  outages: ReadonlyMap<string, readonly Outage[]>;
}

const RATE_WINDOW_MS = 5000;
const MAX_OUTAGES_PER_LANE = 20;

/** Undefined until the probes allow a verdict. */
export function nextLaneReading(
  before: Reading | undefined,
  { data, options }: LaneState,
  intervalMs: number,
  others: OtherLanes | null = null,
): Reading | undefined {
  const { view, at, wall, polls, heights } = data;
  if (view === null) return undefined;
  const { headline, findings, notices, unfinished } = reportForLane(options.lane ?? '', view, others?.sources);
  const report = { verdict: headline.verdict, findings, notices, unfinished };
  const rate = heights.at(-1)?.at === at ? slope(heights, Math.max(RATE_WINDOW_MS, 1.5 * intervalMs)) : null;
  const ofFleet = reportForFleet(view, others?.survey);
  const fleetHeadline = ofFleet && { verdict: ofFleet.headline.verdict, reason: ofFleet.clauses[0]! };
  const lane = { fleetHeadline, aim: options.aim ?? {}, cluster: view, lane: data, leaderChanges: data.elections };
  return withHistory(
    before,
    { ...headline, margin: view.margin, report, others, at, wall, polls, intervalMs, ...lane },
    {
      load: loadSample([laneLoad(view)], view.sequencers),
      blocksPerSecond: rate === null ? null : Math.max(0, rate),
      lag: view.committed === null ? null : maxOf(view.nodes.map(({ lag }) => lag ?? 0)),
      commitMs: commitLatencyMs(data),
      stoppedMs: data.progress?.stoppedMs ?? null,
    },
  );
}

/** Rates and leader changes come from the comparison with the reading before. */
export function nextFleetReading(
  before: Reading | undefined,
  overview: Overview,
  context: Pick<Reading, 'at' | 'wall' | 'intervalMs' | 'aim' | 'cluster'>,
): Reading {
  const heights = new Map(before?.fleet?.lanes.map(({ name, height }) => [name, height]));
  const leaders = new Map<string, string>();
  let leaderChanges = before?.leaderChanges ?? 0;
  const lanes = overview.lanes.map((row) => {
    const former = before?.fleet?.leaders.get(row.name);
    const leader = row.leader ?? former;
    if (leader !== undefined) leaders.set(row.name, leader);
    if (former !== undefined && leader !== former) leaderChanges += 1;
    const height = heights.get(row.name) ?? null;
    if (height === null || row.height === null) return row;
    return { ...row, rate: rateOf(row.height - height, context.at - before!.at) };
  });
  const { whole, report, margin, sequencers } = overview;
  const open = lanes.filter(({ state }) => state === 'open');
  const progress = new Map(
    open.map((row) => [row.name, nextProgress(before?.fleet?.progress.get(row.name), row, context.at)]),
  );
  const outages = new Map(
    open.map(({ name, leader }) => {
      const earlier = before?.fleet?.outages.get(name) ?? [];
      const { isStopped, stoppedMs = 0 } = progress.get(name) ?? {};
      if (isStopped || stoppedMs === 0 || leader === null) return [name, earlier];
      return [name, [...earlier, { leader, endWall: context.wall, stoppedMs }].slice(-MAX_OUTAGES_PER_LANE)];
    }),
  );
  const fleet = { ...overview, lanes, leaders, progress, outages };
  const polls = (before?.polls ?? 0) + 1;
  const loads = open.map(({ load }) => load);
  const rates = lanes.flatMap(({ rate }) => rate ?? []);
  const load = loadSample(loads, sequencers);
  return withHistory(
    before,
    { ...whole, ...context, report, margin, fleet, polls, leaderChanges },
    {
      load,
      blocksPerSecond: rates.length === 0 ? null : rates.reduce((sum, rate) => sum + rate),
      lag: maxOf(lanes.flatMap(({ lag }) => lag ?? [])),
      commitMs: load?.latency.nodes?.p50Ms ?? null,
      stoppedMs: maxOf([...progress.values()].flatMap((one) => one?.stoppedMs ?? [])),
    },
  );
}

function withHistory(
  before: Reading | undefined,
  now: Omit<Reading, 'samples' | 'log'>,
  figures: Omit<Sample, 'at' | 'validMs' | 'hasNewLeader'>,
): Reading {
  const hasNewLeader = now.leaderChanges > (before?.leaderChanges ?? 0);
  const log = trackFindings(before?.log, now);
  return {
    ...now,
    report: withAges(now.report, log, now.wall),
    samples: addSample(before?.samples ?? [], { ...figures, at: now.at, validMs: staleAfterMs(now), hasNewLeader }),
    log,
  };
}

function staleAfterMs({ intervalMs }: Pick<Reading, 'intervalMs'>): number {
  return 2.5 * Math.max(1000, intervalMs);
}

/** The age of a reading that is overdue, or else null. */
export function staleAgeMs(reading: Reading, now: number): number | null {
  const answeredAt = reading.lane ? Math.max(...reading.lane.nodes.map((node) => node.answeredAt)) : reading.at;
  return now - answeredAt > staleAfterMs(reading) ? now - answeredAt : null;
}

function maxOf(values: readonly number[]): number | null {
  return values.length === 0 ? null : values.reduce((a, b) => Math.max(a, b));
}

/** As the leader announces it. */
function commitLatencyMs({ nodes, view }: LaneData): number | null {
  const [newest] = nodes
    .flatMap(({ probe }) => (probe?.reply.outcome === 'accepted' ? probe.reply.value.sequencers : []))
    .filter(({ id, role }) => id === view?.leader?.id && role === 'leader')
    .sort((a, b) => (factOf(b, 'seenAtMs') ?? 0) - (factOf(a, 'seenAtMs') ?? 0));
  return factOf(newest, 'commitMs') ?? null;
}
