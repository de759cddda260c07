// The events on the screen: findings that began or ended between two readings, the other changes of a lane, and the
// timeline that the cluster has recorded. Pure.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { stepLines, type Aim } from '../../core/errors/step-lines.js';
import { eventText, groupAcrossLanes, type TimelineEntry } from '../../core/inspect/history/timeline.js';
import type { OtherLanes } from '../../core/inspect/survey/scope.js';
import type { ClusterFinding, ClusterReport } from '../../core/inspect/view/planner/cluster-report.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { isObservable } from '../../core/inspect/view/observable.js';
import { isMinCommitted } from '../../core/inspect/view/nodes/write-refusal.js';
import { laneName } from '../text.js';
import { EVENT_LIMIT, levelOf, type WatchEvent } from './lane-events.js';
import type { LaneData } from './lane-state.js';
import { outageText, type Outage } from './progress.js';

export interface EventRow extends Omit<WatchEvent, 'seq' | 'at' | 'kind'> {
  id: string;
  kind: string;
  /** Set for the start or the end of a finding. */
  transition?: string;
  /** The first time of an event that has recurred. */
  firstWall?: number;
}

export interface EventLog {
  /** The findings that have not ended. `beganAt` is null if the start was neither seen nor recorded. */
  open: ReadonlyMap<string, OpenFinding>;
  /** Whether the latest reading lacked a quorum, and so could not show most findings. */
  wasBlind?: boolean;
  /** Both lists are newest first. */
  observed: readonly EventRow[];
  recorded: readonly EventRow[];
}

interface OpenFinding {
  /** As it was first seen. */
  finding: ClusterFinding;
  beganAt: number | null;
  /** It may have begun before `beganAt`. */
  isMinAge?: boolean | undefined;
}

interface Moment {
  report: ClusterReport;
  cluster: ClusterView;
  wall: number;
  aim: Aim;
  lane?: LaneData;
  others?: OtherLanes | null;
}

/** Within this time, a repeated event is counted, and a recorded event is the same as an observed one. */
const SAME_EVENT_MS = 60_000;
/** A term is dated by the clock of its leader, and an outage by that of the watch. */
const MAX_CLOCK_SKEW_MS = 1000;

export function trackFindings(log: EventLog | undefined, now: Moment): EventLog {
  const open = new Map<string, OpenFinding>();
  const added: EventRow[] = [];
  const present = new Set(now.report.findings.map(identityOf));
  const gone = new Map([...(log?.open ?? [])].filter(([id]) => !present.has(id)));
  for (const finding of now.report.findings) {
    const id = identityOf(finding);
    if (open.has(id)) continue;
    const [formerId, former] = [...gone].find(([, one]) => isContinuedBy(one.finding, finding)) ?? [];
    const known = log?.open.get(id) ?? former;
    if (formerId !== undefined && known === former) gone.delete(formerId);
    const ageMs = finding.ageMs ?? (log ? 0 : null);
    const isMinAge = finding.ageMs === null ? log?.wasBlind : finding.isMinAge;
    open.set(id, known ?? { finding, beganAt: ageMs === null ? null : now.wall - ageMs, isMinAge });
    if (log && !known) added.push(findingEvent('began', { finding, beganAt: null }, now));
  }
  for (const [id, known] of gone) {
    const isUnread = now.others?.survey === null && known.finding.lane !== DEFAULT_LANE;
    if (!isUnread && isObservable(known.finding, now.cluster)) added.push(findingEvent('ended', known, now));
    else open.set(id, known);
  }
  const wasBlind = isMinCommitted(now.cluster) || now.cluster.committed === null;
  return {
    open,
    wasBlind,
    observed: added.reduceRight(addCounted, log?.observed ?? []),
    recorded: log?.recorded ?? [],
  };
}

export function withAges(report: ClusterReport, { open }: EventLog, wall: number): ClusterReport {
  const findings = report.findings.map((finding) => {
    const { beganAt, isMinAge = false } = open.get(identityOf(finding))!;
    return beganAt === null ? finding : { ...finding, ageMs: wall - beganAt, isMinAge };
  });
  return { ...report, findings };
}

/** A finding goes on while its severity, its remedy or its set of lanes changes. */
function identityOf({ code, subject }: ClusterFinding): string {
  return `${code} ${subject.kind === 'lane' ? '' : subject.id}`;
}

/** A lane's outage is its group's while the group has no process, and is the lane's own before and after that. */
function isContinuedBy(former: ClusterFinding, finding: ClusterFinding): boolean {
  const kinds = [former.subject.kind, finding.subject.kind].sort().join();
  return (
    kinds === 'group,lane' && former.code === finding.code && former.lanes.some((one) => finding.lanes.includes(one))
  );
}

function findingEvent(phase: 'began' | 'ended', { finding, beganAt, isMinAge }: OpenFinding, now: Moment): EventRow {
  const { code, subject, verdict, texts, lanes } = finding;
  const message = texts.map((one) => one.text).join('; ');
  const about = subject.kind === 'lane' ? '' : subject.id;
  const record = { phase, code, node: subject.kind === 'node' ? about : '', message, at: now.wall };
  const text = eventText(
    record,
    beganAt === null
      ? undefined
      : { ...record, headlineLength: texts[0]?.text.length, at: beganAt, ...(isMinAge && { wasOngoing: true }) },
  );
  const namesLanes = (!now.lane || now.others) && about === '' && lanes.length > 0;
  return {
    id: `${now.wall} ${phase} ${identityOf(finding)}`,
    transition: `${code} ${phase}`,
    wall: now.wall,
    level: phase === 'began' ? levelOf(verdict) : 'ok',
    kind: 'finding',
    subject: about,
    text: namesLanes ? `${lanesText(finding)}: ${text}` : text,
    count: 1,
    facts: [
      `verdict ${now.report.verdict}`,
      ...(phase === 'began' ? stepLines(finding.next, now.aim).map((step) => `${step.label}: ${step.text}`) : []),
    ],
  };
}

/** For example `tile-0001 +7`. */
export function lanesText({ lane, lanes }: { lane: string | null; lanes: readonly unknown[] }): string {
  return lane === null ? '' : `${laneName(lane)}${lanes.length > 1 ? ` +${lanes.length - 1}` : ''}`;
}

function isRepeat(
  event: Pick<EventRow, 'transition' | 'wall'>,
  { transition, wall, firstWall = wall }: EventRow,
): boolean {
  return event.transition === transition && event.wall > firstWall - SAME_EVENT_MS && event.wall < wall + SAME_EVENT_MS;
}

/** A finding about several nodes or sequencers has no subject, and includes each of them. */
function isObserved({ observed }: EventLog, event: Pick<EventRow, 'transition' | 'wall' | 'subject'>): boolean {
  return observed.some((one) => isRepeat(event, one) && (!one.subject || [one.subject, ''].includes(event.subject)));
}

function addCounted(events: readonly EventRow[], event: EventRow): readonly EventRow[] {
  const earlier = events.find((other) => isRepeat(event, other) && other.subject === event.subject);
  const counted = { ...event, count: (earlier?.count ?? 0) + 1, firstWall: earlier?.firstWall ?? event.wall };
  return [counted, ...events.filter((other) => other !== earlier)].slice(0, EVENT_LIMIT);
}

function recordedRows(entries: readonly TimelineEntry[]): EventRow[] {
  return groupAcrossLanes(entries).map(({ at, kind, bound, severity, code, phase, subject, text, lane, lanes }) => ({
    id: `${at} ${lane} ${text}`,
    transition: `${code} ${phase}`,
    wall: at,
    level: levelOf(severity),
    kind: 'history',
    subject,
    // The other entries of a fleet's default lane concern all lanes.
    text:
      (lane || (lane === DEFAULT_LANE && kind === 'term') ? `${lanes}: ${text}` : text) +
      (bound === 'latest' ? ' (at this time or earlier)' : ''),
    count: 1,
    facts: [],
  }));
}

/**
 * The records of a fleet cannot tell a failover from idle time, so the start of a term gets the time without commits
 * only if the watch has measured it. `outages` is by lane.
 */
export function withOutageTimes(
  entries: readonly TimelineEntry[],
  outages: ReadonlyMap<string, readonly Outage[]>,
): TimelineEntry[] {
  return entries.map((entry) => {
    const { kind, phase, lane = DEFAULT_LANE, subject, at, text } = entry;
    if (kind !== 'term' || phase !== 'began') return entry;
    const isEndedByTerm = ({ leader, endWall, stoppedMs }: Outage): boolean =>
      leader === subject && at > endWall - stoppedMs - MAX_CLOCK_SKEW_MS && at < endWall + MAX_CLOCK_SKEW_MS;
    const outage = outages.get(lane)?.find(isEndedByTerm);
    return outage ? { ...entry, text: text + outageText(outage.stoppedMs) } : entry;
  });
}

export function withTimeline(log: EventLog, entries: readonly TimelineEntry[]): EventLog {
  return { ...log, recorded: recordedRows(entries).filter((event) => !isObserved(log, event)) };
}

/** Adds the operators' changes, which are the only part of a lane's timeline that its probes do not show. */
export function withChanges(log: EventLog, entries: readonly TimelineEntry[]): EventLog {
  const known = new Set(log.recorded.map(({ id }) => id));
  const added = recordedRows(entries.filter(({ kind }) => kind === 'change')).filter(({ id }) => !known.has(id));
  return added.length === 0 ? log : { ...log, recorded: [...added, ...log.recorded].slice(0, EVENT_LIMIT) };
}

/** Newest first. A change is left out if the start or the end of a finding says the same. */
export function listEvents({ log, lane }: { log: EventLog; lane?: LaneData }): EventRow[] {
  const starts = new Set(
    log.observed.flatMap(({ wall, subject, level }) => (level === 'warn' ? `${wall} ${subject}` : [])),
  );
  const isRedundant = ({ kind, seq, level, wall, subject, codes = [] }: WatchEvent): boolean => {
    if (kind === 'verdict') return seq > 1;
    if (level === 'warn' && starts.has(`${wall} ${subject}`)) return true;
    const phase = level === 'warn' || level === 'crit' ? 'began' : 'ended';
    // The subject of a block's event is its height, which no finding has.
    const about = kind === 'chain' && Number(subject) > 0 ? '' : subject;
    return codes.some((code) => isObserved(log, { transition: `${code} ${phase}`, wall, subject: about }));
  };
  const changes = (lane?.events ?? [])
    .filter((event) => !isRedundant(event))
    .map((event) => ({ id: String(event.seq), ...event }));
  return [...changes, ...log.observed, ...log.recorded].sort((a, b) => b.wall - a.wall).slice(0, EVENT_LIMIT);
}
