// Reads everything that `seq status` shows, for one lane or many.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { readLocks } from '../../nodes/records/keep-locks.js';
import { readViews, type LaneNodes } from '../../nodes/discovery/mistaken-init.js';
import type { Agreed } from '../../protocol/lock.js';
import type { LocksView } from '../../protocol/types.js';
import { isUnserved, reportForFleet } from '../survey/fleet-report.js';
import type { Overview } from '../survey/overview.js';
import type { ScopedReport } from '../survey/scoped-report.js';
import { addHoldTimes } from '../survey/read-unfinished-work.js';
import type { ClusterReading, Scope } from '../survey/scope.js';
import type { InspectedLane } from '../survey/survey.js';
import { mergePresence, type SequencerRow } from '../view/sequencers/presence.js';
import { addRecordedAges, answeringNodes } from '../history/event-log.js';
import type { Incident } from '../history/incidents.js';
import { RecentLogs } from '../history/recent-logs.js';

export interface Status extends ClusterReading {
  /** Null when they are unknown, or when a named lane was asked about. */
  locks: Agreed<LocksView> | null;
  /** For a named lane of a fleet, the default lane's rows of its processes, which report their callers only there. */
  processes?: SequencerRow[] | undefined;
  /** The incidents that are over, most significant first. Null or absent when the logs were not read. */
  recent?: Incident[] | null;
  /** What people get in place of the default lane, where a fleet only holds that. */
  fleet?: { survey: Overview; report: ScopedReport } | undefined;
}

export async function readStatus(given: Scope, { isForPeople = false } = {}): Promise<Status> {
  const { identity, nodes, views, nodeTimeoutMs: limitMs, clock } = given.cluster;
  const isBundle = nodes.some(({ recordedRttMs }) => recordedRttMs !== undefined);
  // A node that has cost its timeout once is not waited for again.
  const answering = nodes.filter(({ id }) => views.get(id)?.outcome === 'accepted');
  const logs = new RecentLogs(isBundle ? [] : answering, { limitMs, clock });
  const scope = given.observedBy(logs.addLane);
  const [locks, reading] = await Promise.all([
    identity.lane === DEFAULT_LANE && !isBundle ? readLocks(answering, '', { limitMs, clock }) : null,
    scope.read('closed too'),
  ]);
  const fleet = isForPeople ? await readFleet(scope, reading) : undefined;
  const { findings, unfinished } = (fleet ?? reading).report;
  const marks = [...views.values()].flatMap((reply) => (reply.outcome === 'accepted' && reply.value.cordons) || []);
  // Only a rollout writes a mark whose id no sequencer can have, so other clusters do not load its code.
  if (marks.some(({ id }) => id.startsWith('!')))
    unfinished.push(...(await import('../view/rollout-work.js')).rolloutWork(marks));
  const isOwnWanted = !reading.isPattern && !(reading.own.name === DEFAULT_LANE && isUnserved(reading.own.view));
  const [recent, processes] = await Promise.all([
    isBundle ? null : logs.incidents(reading.own, isOwnWanted),
    isBundle ? undefined : readProcesses(reading.own, { limitMs, clock }),
    addRecordedAges(findings, reading.own, { limitMs, clock }),
    addHoldTimes(unfinished, (lane) => (lane === reading.own.name ? answering : []), { limitMs, clock }),
  ]);
  return { ...reading, locks, processes, fleet, recent };
}

async function readFleet(scope: Scope, { own, others, isPattern }: ClusterReading): Promise<Status['fleet']> {
  if (isPattern || own.name !== DEFAULT_LANE || !isUnserved(own.view)) return undefined;
  const survey = (others ?? (await scope.readFleet(own.view)))?.survey;
  const report = reportForFleet(own.view, survey);
  return survey && report ? { survey, report } : undefined;
}

async function readProcesses(
  lane: InspectedLane,
  options: Omit<LaneNodes, 'nodes'>,
): Promise<SequencerRow[] | undefined> {
  const ids = lane.view.sequencers.flatMap(({ id, lanes }) => (lanes === 'many' ? id : []));
  if (lane.name === DEFAULT_LANE || ids.length === 0) return undefined;
  const views = await readViews({ ...options, nodes: answeringNodes(lane) }, DEFAULT_LANE);
  return mergePresence(views, null).filter(({ id }) => ids.includes(id));
}
