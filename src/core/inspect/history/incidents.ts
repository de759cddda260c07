// The incidents of the last 15 minutes that are over, from the records of the term logs and the event logs. Pure.
import { generationOf } from '../../format/chain/generation.js';
import { beganAt, findingKey, headlineOf, type EventRecord } from '../../format/node-records/event-record.js';
import { describeTermEnd } from '../../format/node-records/recorded-terms.js';
import type { TermRecord, TermStartRecord } from '../../format/node-records/term-record.js';
import type { ClusterView } from '../view/cluster-view.js';

export const RECENT_MS = 15 * 60_000;

/** `gap`: commits stopped between two terms. `finding`: a critical one that no gap describes. */
const RANKS = { recovery: 0, gap: 1, finding: 1, readmission: 2 };

export interface Incident {
  kind: keyof typeof RANKS;
  /** The Unix time at which it ended, and how long ago that was. */
  endedAtMs: number;
  ageMs: number;
  /** Null if it is unknown. */
  durationMs: number | null;
  /** `durationMs` is an upper bound, because the lanes may have been idle. */
  isMaxDuration: boolean;
  /** '' is the default lane. Empty for a fault of the servers that the default lane has recorded for other lanes. */
  lanes: string[];
  /** The code of the finding, or that with which the earlier term ended. '' if there is none. */
  code: string;
  /** The earlier leader (the first of several), or the node. '' for a finding about a lane. */
  subject: string;
  cause: string;
}

export interface LaneRecords {
  /** Null for the events of the servers, where the default lane itself is not of interest. */
  lane: string | null;
  /** Oldest first. */
  terms: readonly TermRecord[];
  events: readonly EventRecord[];
  /** Present if a fleet runs the lane. It makes no blocks while the lane is idle. */
  fleet?: FleetTimes | undefined;
}

/** By process, in Unix time. */
interface FleetTimes {
  startedAtMs: ReadonlyMap<string, number>;
  lastSeenAtMs: ReadonlyMap<string, number>;
}

/** It began at `fromMs` or, if `isMaxDuration` is set, later. */
type Period = Omit<Incident, 'ageMs' | 'durationMs'> & {
  fromMs: number | null;
  /** The next leader was the same one, or had only just started. */
  hadNoStandby?: boolean;
};

/** A handover or a restart that takes less time is routine. */
const MIN_PLANNED_GAP_MS = 5000;
/** Where a standby took over, a longer gap in a fleet may be almost all idle time. */
const MAX_FAILOVER_MS = 60_000;
/** Records that are this close have one cause. */
const SAME_INCIDENT_MS = 10_000;
const MAX_CAUSE_LENGTH = 100;
const MAX_INCIDENTS = 20;
/** Releases before 0.9.0 record no cause. */
const UNKNOWN_READMISSION_CAUSE = 'after a restart, a loss of data or a repair';

export function fleetTimesOf({ sequencers, absent }: ClusterView, nowMs: number): FleetTimes | undefined {
  if (![...sequencers, ...absent].some(({ lanes }) => lanes === 'many')) return undefined;
  return {
    startedAtMs: new Map(sequencers.flatMap(({ id, summary }) => (summary ? [[id, summary.startedAtMs]] : []))),
    lastSeenAtMs: new Map(absent.map(({ id, seenMs }) => [id, nowMs - seenMs])),
  };
}

/** The most significant one comes first: a recovery, then the longest interruption, then a re-admission. */
export function findIncidents(lanes: readonly LaneRecords[], nowMs: number): Incident[] {
  const isRecent = ({ endedAtMs }: Period): boolean => nowMs - endedAtMs <= RECENT_MS;
  const ofTerms = mergeLeaders(mergeLanes(lanes.flatMap(betweenTerms).filter(isRecent)));
  const ofEvents = mergeLanes(lanes.flatMap(recordedEvents).filter(isRecent));
  return [...ofTerms, ...ofEvents.filter((event) => !ofTerms.some((gap) => isPartOf(event, gap)))]
    .map((period) => toIncident(period, nowMs))
    .sort(
      (a, b) => RANKS[a.kind] - RANKS[b.kind] || (b.durationMs ?? 0) - (a.durationMs ?? 0) || b.endedAtMs - a.endedAtMs,
    )
    .slice(0, MAX_INCIDENTS);
}

function betweenTerms({ lane, terms, fleet }: LaneRecords): Period[] {
  // A repair produces no block, so it ends no gap.
  const records = terms.filter((record) => record.kind === 'start' || !record.isRepair);
  return records.flatMap((next, at) => {
    const previous = records[at - 1];
    const period = previous && next.kind === 'start' ? gapBefore(next, previous, fleet) : undefined;
    return period ? { ...period, lanes: lane === null ? [] : [lane] } : [];
  });
}

/** Undefined for a routine change of the term. */
function gapBefore(
  next: TermStartRecord,
  previous: TermRecord,
  fleet: FleetTimes | undefined,
): Omit<Period, 'lanes'> | undefined {
  const { leader } = previous;
  const end = previous.kind === 'end' ? previous : undefined;
  const { cause, text } = describeTermEnd(end);
  const generation = generationOf(next.cluster);
  const isRecovery = generation > generationOf(previous.cluster);
  const isPlanned = !isRecovery && cause !== 'lost' && cause !== 'failure';
  const endedAtMs = next.timestamp;
  if (isPlanned && endedAtMs - (end?.at ?? end?.timestamp ?? 0) < MIN_PLANNED_GAP_MS) return undefined;
  // An idle lane had its leader until that ended the term, or at least until its last heartbeat.
  const lastSignMs = fleet && (isPlanned ? end?.at : fleet.lastSeenAtMs.get(leader));
  const starts = [next.parentTimestamp, lastSignMs].flatMap((ms) => (ms != null && ms <= endedAtMs ? ms : []));
  const why = end === undefined ? `${leader} ${text}` : `${leader}: ${end.detail || text}`;
  return {
    kind: isRecovery ? 'recovery' : 'gap',
    fromMs: starts.length === 0 ? null : Math.max(...starts),
    endedAtMs,
    isMaxDuration: fleet !== undefined && !isPlanned,
    hadNoStandby:
      next.leader === leader || Math.abs(endedAtMs - (fleet?.startedAtMs.get(next.leader) ?? 0)) < SAME_INCIDENT_MS,
    code: end?.code ?? '',
    subject: leader,
    cause: isRecovery ? `now generation ${generation}` : why,
  };
}

/** NO_LEADER is left out, because the terms describe it. */
function recordedEvents({ lane, events }: LaneRecords): Period[] {
  const open = new Map<string, EventRecord>();
  return events.flatMap((record): Period | [] => {
    const { phase, severity, code, node, at } = record;
    const common = { endedAtMs: at, isMaxDuration: false, lanes: lane === null ? [] : [lane], code, subject: node };
    if (phase === 'readmitted')
      return { ...common, kind: 'readmission', fromMs: null, cause: record.message || UNKNOWN_READMISSION_CAUSE };
    const began = open.get(findingKey(record));
    if (phase === 'began' && severity === 'CRIT' && code !== 'NO_LEADER') open.set(findingKey(record), began ?? record);
    if (phase !== 'ended' || began === undefined) return [];
    open.delete(findingKey(record));
    return { ...common, kind: 'finding', fromMs: began.wasOngoing ? null : beganAt(began), cause: headlineOf(began) };
  });
}

/** One crash ends the terms of many lanes. A recovery is one incident, whoever led them. */
function mergeLanes(periods: readonly Period[]): Period[] {
  const merged: Period[] = [];
  const latest = new Map<string, Period>();
  for (const period of periods.toSorted((a, b) => a.endedAtMs - b.endedAtMs)) {
    const { kind, code, subject, lanes, fromMs, endedAtMs } = period;
    const key = kind === 'recovery' ? kind : [kind, code, subject].join();
    const same = latest.get(key);
    if (same && endedAtMs - same.endedAtMs < SAME_INCIDENT_MS && !lanes.some((lane) => same.lanes.includes(lane))) {
      // The latest block of any lane shows that their common leader still worked.
      const pick = period.isMaxDuration && kind === 'gap' ? Math.max : Math.min;
      same.fromMs = fromMs === null || same.fromMs === null ? (fromMs ?? same.fromMs) : pick(fromMs, same.fromMs);
      same.endedAtMs = endedAtMs;
      same.lanes.push(...lanes);
    } else {
      merged.push({ ...period, lanes: [...lanes] });
      latest.set(key, merged.at(-1)!);
    }
  }
  return merged;
}

/** Several processes may fail together, such as a whole group. `gaps` are in the order of their ends. */
function mergeLeaders(gaps: readonly Period[]): Period[] {
  const merged: Period[] = [];
  for (const gap of gaps) {
    const same = merged.find(
      (one) =>
        [one, gap].every((each) => each.kind === 'gap' && durationOf(each) !== null) &&
        one.code === gap.code &&
        gap.fromMs! < one.endedAtMs &&
        Math.abs(gap.endedAtMs - one.endedAtMs) < SAME_INCIDENT_MS &&
        !gap.lanes.some((lane) => one.lanes.includes(lane)),
    );
    if (same === undefined) merged.push(gap);
    else
      merged[merged.indexOf(same)] = {
        ...same,
        fromMs: Math.min(same.fromMs!, gap.fromMs!),
        endedAtMs: Math.max(same.endedAtMs, gap.endedAtMs),
        hadNoStandby: Boolean(same.hadNoStandby) || Boolean(gap.hadNoStandby),
        lanes: [...same.lanes, ...gap.lanes],
        cause: `${same.cause}; ${gap.cause}`,
      };
  }
  return merged;
}

/** A finding that ends with a gap describes the same outage, and a recovery re-admits the nodes. */
function isPartOf(event: Period, gap: Period): boolean {
  if (event.kind === 'readmission' ? gap.kind !== 'recovery' : durationOf(gap) === null) return false;
  const isOfSameLane = event.lanes.length === 0 || event.lanes.some((lane) => gap.lanes.includes(lane));
  const afterMs = event.endedAtMs - gap.endedAtMs;
  const beganMs = event.fromMs ?? event.endedAtMs - SAME_INCIDENT_MS;
  const isLonger = event.fromMs !== null && event.fromMs < (gap.fromMs ?? -Infinity) - SAME_INCIDENT_MS;
  return isOfSameLane && !isLonger && beganMs <= gap.endedAtMs && Math.abs(afterMs) < SAME_INCIDENT_MS;
}

function durationOf({ fromMs, endedAtMs, isMaxDuration, hadNoStandby }: Period): number | null {
  if (fromMs === null) return null;
  const lengthMs = Math.max(0, endedAtMs - fromMs);
  return isMaxDuration && !hadNoStandby && lengthMs > MAX_FAILOVER_MS ? null : lengthMs;
}

function toIncident(period: Period, nowMs: number): Incident {
  const { kind, endedAtMs, isMaxDuration, lanes, code, subject, cause } = period;
  return {
    kind,
    endedAtMs,
    ageMs: Math.max(0, nowMs - endedAtMs),
    durationMs: durationOf(period),
    isMaxDuration,
    lanes: lanes.toSorted(),
    code,
    subject,
    cause: cause.length > MAX_CAUSE_LENGTH ? `${cause.slice(0, MAX_CAUSE_LENGTH)}...` : cause,
  };
}
