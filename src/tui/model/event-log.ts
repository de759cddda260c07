// The events on the screen: findings that began or ended between two readings, the other changes of a lane, and the
// timeline that the cluster has recorded. Pure.
import { stepLines, type Aim } from '../../core/base/step-lines.js';
import { eventText, groupAcrossLanes, type TimelineEntry } from '../../core/inspect/report/timeline.js';
import type { ClusterFinding, ClusterReport } from '../../core/inspect/view/cluster-report.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { isObservable } from '../../core/inspect/view/observable.js';
import { laneName } from '../text.js';
import { EVENT_LIMIT, levelOf, type WatchEvent } from './lane-events.js';
import type { LaneData } from './lane-state.js';

export interface EventRow extends Omit<WatchEvent, 'seq' | 'at' | 'kind'> {
  id: string;
  kind: string;
  /** Set for the start or the end of a finding. */
  transition?: string;
}

export interface EventLog {
  /** The findings that have not ended. `beganAt` is null for one that is older than the watch. */
  open: ReadonlyMap<string, OpenFinding>;
  /** Both lists are newest first. */
  observed: readonly EventRow[];
  recorded: readonly EventRow[];
}

interface OpenFinding {
  finding: ClusterFinding;
  beganAt: number | null;
}

interface Moment {
  report: ClusterReport;
  cluster: ClusterView;
  wall: number;
  aim: Aim;
  lane?: LaneData;
}

/** Within this time, a repeated event is counted, and a recorded event is the same as an observed one. */
const SAME_EVENT_MS = 60_000;

export function trackFindings(log: EventLog | undefined, now: Moment): EventLog {
  const open = new Map<string, OpenFinding>();
  const added: EventRow[] = [];
  for (const finding of now.report.findings) {
    const id = identityOf(finding);
    if (open.has(id)) continue;
    const known = log?.open.get(id);
    open.set(id, { finding, beganAt: known ? known.beganAt : log ? now.wall : null });
    if (log && !known) added.push(findingEvent('began', { finding, beganAt: null }, now));
  }
  for (const [id, known] of log?.open ?? []) {
    if (open.has(id)) continue;
    if (isObservable(known.finding, now.cluster)) added.push(findingEvent('ended', known, now));
    else open.set(id, known);
  }
  return { open, observed: added.reduceRight(addCounted, log?.observed ?? []), recorded: log?.recorded ?? [] };
}

/** A finding goes on while its severity, its remedy or its set of lanes changes. */
function identityOf({ code, subject }: ClusterFinding): string {
  return `${code} ${subject.kind === 'lane' ? '' : subject.id}`;
}

function findingEvent(phase: 'began' | 'ended', { finding, beganAt }: OpenFinding, now: Moment): EventRow {
  const { code, subject, verdict, reason, lanes } = finding;
  const about = subject.kind === 'lane' ? '' : subject.id;
  const record = { phase, code, node: subject.kind === 'node' ? about : '', message: reason, at: now.wall };
  const text = eventText(record, beganAt === null ? undefined : { ...record, at: beganAt });
  const namesLanes = !now.lane && about === '' && lanes.length > 0;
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
export function lanesText({ lane, lanes }: Pick<ClusterFinding, 'lane' | 'lanes'>): string {
  return lane === null ? '' : `${laneName(lane)}${lanes.length > 1 ? ` +${lanes.length - 1}` : ''}`;
}

function isRepeat(event: EventRow, other: EventRow): boolean {
  return event.transition === other.transition && Math.abs(event.wall - other.wall) < SAME_EVENT_MS;
}

function addCounted(events: readonly EventRow[], event: EventRow): readonly EventRow[] {
  const earlier = events.find((other) => isRepeat(event, other) && other.subject === event.subject);
  const counted = { ...event, count: (earlier?.count ?? 0) + 1 };
  return [counted, ...events.filter((other) => other !== earlier)].slice(0, EVENT_LIMIT);
}

export function withTimeline(log: EventLog, entries: readonly TimelineEntry[]): EventLog {
  const isObserved = (event: EventRow): boolean =>
    log.observed.some((other) => isRepeat(event, other) && [other.subject, ''].includes(event.subject));
  const recorded = groupAcrossLanes(entries).map(
    ({ at, severity, code, phase, subject, text, lane, lanes }): EventRow => ({
      id: `${at} ${lane} ${text}`,
      transition: `${code} ${phase}`,
      wall: at,
      level: levelOf(severity),
      kind: 'history',
      subject,
      text: lane ? `${lanes}: ${text}` : text,
      count: 1,
      facts: [],
    }),
  );
  return { ...log, recorded: recorded.filter((event) => !isObserved(event)) };
}

/** Newest first. A change is left out if the start of a finding says the same. */
export function listEvents({ log, lane }: { log: EventLog; lane?: LaneData }): EventRow[] {
  const starts = new Set(log.observed.map(({ wall, subject, level }) => `${wall} ${subject} ${level}`));
  const isRedundant = ({ kind, seq, level, wall, subject }: WatchEvent): boolean =>
    kind === 'verdict' ? seq > 1 : level === 'warn' && starts.has(`${wall} ${subject} ${level}`);
  const changes = (lane?.events ?? [])
    .filter((event) => !isRedundant(event))
    .map((event) => ({ id: String(event.seq), ...event }));
  return [...changes, ...log.observed, ...log.recorded].sort((a, b) => b.wall - a.wall).slice(0, EVENT_LIMIT);
}
