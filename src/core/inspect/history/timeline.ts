// The incident timeline: terms, events and operators' changes as one list, for `seq history` and `seq watch`. Pure.
import { duration } from '../../text/duration.js';
import { formatDuration } from '../../text/units.js';
import type { Verdict } from '../../errors/verdicts.js';
import { describeAnswer } from '../../format/node-records/describe-answer.js';
import {
  beganAt,
  findingKey,
  headlineOf,
  withStartOf,
  type EventRecord,
} from '../../format/node-records/event-record.js';
import { readAnswer } from '../../format/node-records/leader-answer.js';
import type { Term } from './term-timeline.js';
import { UNKNOWN_LEADER } from './terms.js';

export interface TimelineEntry {
  at: number;
  /** Present when `at` is only the earliest or the latest possible time. */
  bound?: 'earliest' | 'latest';
  /** Only in the timeline of many lanes. */
  lane?: string;
  kind: 'term' | 'node' | 'finding' | 'change';
  phase: Exclude<EventRecord['phase'], 'restarted'> | 'applied';
  severity: Verdict;
  /** The code of a finding or of a term's end, or ''. */
  code: string;
  /** The leader of a term, the node of an event, or the name of a change. */
  subject: string;
  /** The subject of a finding that is about neither a node nor a lane, as `KIND ID`. */
  about?: string;
  text: string;
  /** The sequencer that saw the event, or the operator who made the change. */
  by: string;
}

/** Both ends are inclusive. */
export interface TimeWindow {
  since: number;
  until: number;
}

/** Sequencers or lanes that record the same thing within this time have seen one event. */
const SAME_EVENT_MS = 10_000;

export function isWithin({ since, until }: TimeWindow, at: number): boolean {
  return at >= since && at <= until;
}

/** `terms` and `events` are oldest first. The result is newest first. */
export function timelineOf(
  terms: readonly Term[],
  events: readonly EventRecord[],
  changes: readonly Record<string, string>[],
): TimelineEntry[] {
  const ofTerms = terms.flatMap((term, at) => [...termStart(term, terms[at - 1]), ...termEnd(term)]);
  return [...changes.map(changeEntry), ...ofTerms, ...eventEntries(events)]
    .filter(({ at }) => !Number.isNaN(new Date(at).getTime()))
    .sort((a, b) => a.at - b.at)
    .reverse();
}

function leaderName({ leader }: Term): string {
  return leader === UNKNOWN_LEADER ? 'an unknown sequencer' : leader;
}

function termStart(term: Term, previous: Term | undefined): TimelineEntry[] {
  const { leader, epoch, firstAt: at, gapBeforeMs } = term;
  if (term.trimmed || term.copied) return [];
  const isRenewal = previous?.endCause === 'renewal' && previous.leader === leader;
  const gap =
    gapBeforeMs === null || term.mayHaveIdled ? '' : `, ${formatDuration(gapBeforeMs)} after the previous block`;
  const action = isRenewal
    ? `renewed its term without a failover (epoch ${epoch})`
    : `began to lead in epoch ${epoch}${gap}`;
  const text = `${leaderName(term)} ${action}`;
  return [{ at, kind: 'term', phase: 'began', severity: 'OK', code: '', subject: leader, text, by: '' }];
}

function termEnd(term: Term): TimelineEntry[] {
  const { leader, epoch, endedAt: at, endCause, endCode: code, ended, endDetail } = term;
  if (at === null || endCause === null || endCause === 'renewal') return [];
  const severity = endCause === 'handover' || endCause === 'shutdown' ? 'OK' : 'WARN';
  const text = `the term of ${leaderName(term)} in epoch ${epoch} ended: ${ended}${endDetail && `; ${endDetail}`}`;
  // Without a record of its end, a term is dated by its last block or by the start of the next one.
  const bound = code === '' && { bound: at > term.lastAt ? ('latest' as const) : ('earliest' as const) };
  return [{ at, ...bound, kind: 'term', phase: 'ended', severity, code, subject: leader, text, by: '' }];
}

function eventEntries(records: readonly EventRecord[]): TimelineEntry[] {
  const latest = new Map<string, EventRecord>();
  return records
    .toSorted((a, b) => a.at - b.at)
    .flatMap((record): TimelineEntry[] => {
      const { at, phase, severity, code, node, about, by } = record;
      if (phase === 'restarted') {
        const text = eventText(record, undefined);
        return [{ at, kind: 'change', phase: 'applied', severity, code, subject: 'restart', about, text, by }];
      }
      const previous = latest.get(findingKey(record));
      if (previous !== undefined && isDuplicate(record, previous)) return [];
      const isStillOpen = phase === 'began' && previous?.phase === 'began';
      latest.set(findingKey(record), isStillOpen ? withStartOf(previous, record) : record);
      const kind = node === '' ? 'finding' : 'node';
      return [
        {
          at,
          kind,
          phase,
          severity,
          code,
          subject: node,
          ...(about && { about }),
          ...(record.wasOngoing && { bound: 'latest' }),
          text: eventText(record, previous),
          by,
        },
      ];
    });
}

function isDuplicate({ phase, at, by, severity }: EventRecord, previous: EventRecord): boolean {
  if (phase !== previous.phase || severity !== previous.severity) return false;
  return phase === 'ended' || (by !== previous.by && at - previous.at < SAME_EVENT_MS);
}

type DescribedEvent = Omit<EventRecord, 'cluster' | 'by' | 'severity'>;

export function eventText(
  { phase, code, node, message, at }: DescribedEvent,
  began: DescribedEvent | undefined,
): string {
  switch (phase) {
    case 'began':
      return `${code} began: ${message}`;
    case 'ended':
      if (began === undefined) return `${code} ended${node && ` (node ${node})`}`;
      return (
        `${code} ended after ${began.wasOngoing ? 'at least ' : ''}${duration(at - beganAt(began))} ` +
        `(was: ${headlineOf(began)})`
      );
    case 'readmitted':
      return `${node} was re-admitted`;
    case 'restarted':
      return message;
  }
}

type AuditedChange = Partial<Record<'what' | 'outcome' | 'before' | 'after', string>>;

/** Spells out the outcomes that are stored, and given to programs, in a word or two. */
export function outcomeText({ what, outcome = '', before, after }: AuditedChange): string {
  if (what === 'request') return describeAnswer(readAnswer(outcome));
  if (outcome === 'placed') return `placed ${before} ${after}`;
  if (outcome === 'asked') return `requested that ${after}`;
  return outcome === 'no hold' ? 'failover is not paused' : outcome;
}

/** The beginnings of the findings that were open at `at`. Both lists are newest first. */
export function ongoingAt(entries: readonly TimelineEntry[], at: number): TimelineEntry[] {
  const earlier = entries.filter((one) => one.at < at && (one.kind === 'finding' || one.kind === 'node'));
  const latest = new Map(earlier.toReversed().map((one) => [findingKey({ ...one, node: one.subject }), one]));
  return [...latest.values()].filter(({ phase }) => phase === 'began').sort((a, b) => b.at - a.at);
}

function changeEntry(record: Record<string, string>): TimelineEntry {
  const { what = '', kind = '', to = '', by = '', reason = '' } = record;
  const entry = { at: Number(record['at']), kind: 'change', phase: 'applied', subject: what, by } as const;
  if (what === 'failure')
    return { ...entry, severity: 'WARN', code: kind, text: `${by} failed with ${kind}: ${reason}` };
  const result = outcomeText(record);
  const lanes = what === 'lane add' || what === 'lane rm' ? record['after'] : '';
  const name = [what, kind, to, lanes].filter(Boolean).join(' ');
  const text = `${name} by ${by || '?'}${reason && ` (${reason})`}${result && `: ${result}`}`;
  return { ...entry, severity: 'OK', code: '', text };
}

/** One crash ends terms in many lanes. Each group is its newest entry, with the names of all its lanes. */
export function groupAcrossLanes(entries: readonly TimelineEntry[]): (TimelineEntry & { lanes: string })[] {
  const groups: { entry: TimelineEntry; lanes: Set<string> }[] = [];
  const latest = new Map<string, (typeof groups)[number]>();
  for (const entry of entries) {
    const { kind, phase, code, subject, about, lane = '', at } = entry;
    const key = [kind, phase, code, subject, about].join(' ');
    const group = latest.get(key);
    if (group && !group.lanes.has(lane) && group.entry.at - at < SAME_EVENT_MS) group.lanes.add(lane);
    else {
      groups.push({ entry, lanes: new Set([lane]) });
      latest.set(key, groups.at(-1)!);
    }
  }
  return groups.map(({ entry, lanes: { size } }) => ({
    ...entry,
    lanes: `${entry.lane || '(default)'}${size > 1 ? ` +${size - 1}` : ''}`,
  }));
}
