// Infers from a lane's terms when it had no leader. No sequencer may have been running to record that. Pure.
import { duration } from '../../text/duration.js';
import type { LaneEntry } from '../../fleet/entries.js';
import type { EventRecord } from '../../format/node-records/event-record.js';
import { factOf } from '../../format/heartbeat/presence.js';
import type { InspectedLane } from '../survey/survey.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { Term } from './term-timeline.js';
import type { TimelineEntry } from './timeline.js';

/** A shorter gap is a failover, which the entries of its terms describe. */
const MIN_OUTAGE_MS = 5000;
/** A term that begins this close to its leader's arrival is taken as its result. */
const ARRIVAL_MS = 10_000;
const NO_LEADER = { kind: 'finding', code: 'NO_LEADER', subject: '', by: '' } as const;

interface Gap {
  from: number;
  /** Infinity while it lasts. */
  to: number;
  /** False when `from` is only the earliest possible time. */
  isExact: boolean;
  reason: string;
}

/** `terms` are oldest first. `entry` is that of the lane registry, if it was read. */
export function inferOutages(
  {
    view,
    probes,
    entry,
  }: Pick<InspectedLane, 'view' | 'probes'> & { entry?: Pick<LaneEntry, 'version' | 'atMs' | 'group'> },
  terms: readonly Term[],
  events: readonly EventRecord[],
): TimelineEntry[] {
  // An entry has only the time of its latest change.
  const addedAt = entry?.version === 1 ? entry.atMs : undefined;
  const movedAt = addedAt === undefined && entry?.group !== undefined ? entry.atMs : Infinity;
  const heartbeats = probes.flatMap(({ reply }) => (reply.outcome === 'accepted' ? reply.value.sequencers : []));
  const arrivalsOf = (term: Term | undefined): number[] => [
    movedAt,
    ...heartbeats.flatMap((one) => (one.id === term?.leader ? (factOf(one, 'startedAtMs') ?? []) : [])),
  ];
  const nowMs = Math.max(...probes.map(({ reply }) => (reply.outcome === 'accepted' ? reply.value.timeMs : 0)));
  const isLeaderless = view.findings.some(({ code }) => code === 'NO_LEADER');
  const gaps = terms.flatMap((term, at) =>
    (terms[at + 1] ?? isLeaderless) ? gapAfter(term, terms[at + 1], view, arrivalsOf(terms[at + 1]), nowMs) : [],
  );
  const [first] = terms;
  if (addedAt !== undefined && (first ? first.recorded && first.heightFrom === 1 : isLeaderless))
    gaps.push({
      from: addedAt,
      to: first?.firstAt ?? Infinity,
      isExact: true,
      reason: 'no sequencer led the new lane',
    });
  const isRecorded = ({ from, to }: Gap): boolean =>
    events.some(
      ({ at, severity, wasOngoing }) =>
        severity === 'CRIT' && !wasOngoing && at >= from - MIN_OUTAGE_MS && at <= to - MIN_OUTAGE_MS / 2,
    );
  return gaps.filter((gap) => gap.to - gap.from >= MIN_OUTAGE_MS && !isRecorded(gap)).flatMap(entriesOf);
}

/** `arrivals`: when the next leader was started, or its group was given the lane. */
function gapAfter(
  term: Term,
  next: Term | undefined,
  { sequencers, absent }: ClusterView,
  arrivals: number[],
  nowMs: number,
): Gap[] {
  const { leader, endCause, endCode, endedAt, lastAt } = term;
  if (!term.recorded || endCause === 'renewal' || (next && next.heightFrom !== term.heightTo + 1)) return [];
  const to = next?.firstAt ?? Infinity;
  if (endCode !== '' && endedAt !== null)
    return [{ from: endedAt, to, isExact: true, reason: `no sequencer took over from ${leader}` }];
  // An idle lane of a fleet makes no blocks, so a standby may have taken over at once, unless it came only then.
  const isNewcomer = arrivals.some((at) => at - lastAt >= MIN_OUTAGE_MS && Math.abs(to - at) < ARRIVAL_MS);
  if (!isNewcomer && next && next.leader !== leader && sequencers.some(({ lanes }) => lanes === 'many')) return [];
  const lastBlockAt = next ? to - (next.gapBeforeMs ?? 0) : lastAt;
  // In an idle lane, the leader's last heartbeat is much closer to its end than its last block is.
  const lastSeenAt = nowMs - (absent.find(({ id }) => id === leader)?.seenMs ?? Infinity);
  const from = lastSeenAt > lastBlockAt && lastSeenAt < to ? lastSeenAt : lastBlockAt;
  return [{ from, to, isExact: false, reason: `${leader} stopped without notice, at this time or later` }];
}

function entriesOf({ from, to, isExact, reason }: Gap): TimelineEntry[] {
  const began: TimelineEntry = {
    ...NO_LEADER,
    at: from,
    ...(!isExact && { bound: 'earliest' }),
    phase: 'began',
    severity: 'CRIT',
    text: `NO_LEADER began: ${reason}`,
  };
  if (to === Infinity) return [began];
  const text = `NO_LEADER ended after ${isExact ? '' : 'at most '}${duration(to - from)}`;
  return [began, { ...NO_LEADER, at: to, phase: 'ended', severity: 'OK', text }];
}
