// The records of a lane's event log (docs/PROTOCOL.md section 2): findings that began or ended, re-admissions, and
// restarts with other settings. The log is merged like the term log, but has its own key, so that a burst of events
// evicts no term. Pure.
import { parseObject } from '../../net/http-answer.js';
import type { Subject, Verdict } from '../../errors/verdicts.js';
import { clusterIdOf, generationOf } from '../chain/generation.js';
import { mergeTermLogs, READ_TERM_LOG, recordKey } from './term-record.js';

const PHASES = ['began', 'ended', 'readmitted', 'restarted'] as const;
const SEVERITIES: readonly Verdict[] = ['OK', 'WARN', 'CRIT', 'UNKNOWN'];
const MAX_MESSAGE_LENGTH = 240;
/** The highest time that the key of a record can hold. */
const MAX_TIME_MS = 10 ** 15 - 1;

export interface EventRecord {
  cluster: string;
  /** When the sequencer first saw the change, by the nodes' clocks. */
  at: number;
  /** The sequencer that saw the change. */
  by: string;
  phase: (typeof PHASES)[number];
  /** The code of the finding, possibly of a later release. '' for a re-admission or a restart. */
  code: string;
  /** '' unless the event concerns exactly one node. */
  node: string;
  /** `KIND ID`, unless the finding is about a node or the lane. */
  about?: string;
  /** The finding was there at the sequencer's first look, so it may have begun earlier. */
  wasOngoing?: true;
  /** When the condition began, for a finding that appears only after it has lasted. */
  since?: number | undefined;
  severity: Verdict;
  /** The reason of a finding that began, what a restart has changed, or the cause of a re-admission. */
  message: string;
  /** The length of the finding's first statement, with which `message` begins. */
  headlineLength?: number | undefined;
}

/** In a record without `headlineLength`, only punctuation marks the end of the headline. */
export function headlineOf({ message, headlineLength }: Pick<EventRecord, 'message' | 'headlineLength'>): string {
  return typeof headlineLength === 'number' ? message.slice(0, headlineLength) : message.split(/; | \(/)[0]!;
}

export const READ_EVENT_LOG = { ...READ_TERM_LOG, log: 'events' } as const;

const SERVER_CODES: ReadonlySet<string> = new Set([
  'NO_QUORUM',
  'NODES_UNREACHED',
  'NODE_DOWN',
  'NODE_REFUSED',
  'NODE_DENIED',
  'NODE_NOT_ADMITTED',
  'EVICTION',
  'CLOCK_OFF',
  'BACKUP_BEHIND',
  'STORE_FOREIGN',
]);

/** The fault of a server, a backup or a start affects every lane, so a fleet records it only in the default lane. */
export function concernsAllLanes({ phase, code }: Pick<EventRecord, 'phase' | 'code'>): boolean {
  return phase === 'readmitted' || phase === 'restarted' || SERVER_CODES.has(code);
}

/** The same for the beginning and the end of a finding. */
export function findingKey({ code, node, about = '' }: Pick<EventRecord, 'code' | 'node' | 'about'>): string {
  return `${code} ${node} ${about}`;
}

export function subjectFields({ kind, id }: Subject): Pick<EventRecord, 'node' | 'about'> {
  if (kind === 'node') return { node: id };
  return kind === 'lane' ? { node: '' } : { node: '', about: `${kind} ${id}` };
}

export function recordedSubject({ node, about = '' }: Pick<EventRecord, 'node' | 'about'>): Subject {
  const kind = (['sequencer', 'backup', 'caller', 'group', 'store'] as const).find((known) =>
    about.startsWith(`${known} `),
  );
  if (kind !== undefined) return { kind, id: about.slice(kind.length + 1) };
  return { kind: node === '' ? 'lane' : 'node', id: node };
}

/** The findings that have not ended, by key. Each has its latest record, with the time of its first. */
export function openFindings(records: readonly EventRecord[]): Map<string, EventRecord> {
  const open = new Map<string, EventRecord>();
  for (const record of records) {
    const key = findingKey(record);
    if (record.phase === 'began') open.set(key, withStartOf(open.get(key) ?? record, record));
    else open.delete(key);
  }
  return open;
}

export function withStartOf(first: EventRecord, { wasOngoing: _, since: _since, ...record }: EventRecord): EventRecord {
  const { at, wasOngoing, since } = first;
  return { ...record, at, ...(wasOngoing && { wasOngoing }), ...(since !== undefined && { since }) };
}

export function beganAt({ at, since }: Pick<EventRecord, 'at' | 'since'>): number {
  return typeof since === 'number' ? Math.min(at, since) : at;
}

export function writeEventRecord(record: EventRecord): string {
  const { cluster, at, phase, message } = record;
  const bounded = message.length > MAX_MESSAGE_LENGTH ? `${message.slice(0, MAX_MESSAGE_LENGTH)}...` : message;
  const key = recordKey(generationOf(cluster), at, PHASES.indexOf(phase));
  return `${key} ${JSON.stringify({ ...record, message: bounded })}`;
}

/** The valid records of this cluster in any generation, oldest first. */
export function readEventRecords(texts: Iterable<string>, cluster: string): EventRecord[] {
  return mergeTermLogs(Infinity, texts)
    .map((text): unknown => parseObject(text.slice(text.indexOf(' '))))
    .filter(isEventRecord)
    .filter((record) => clusterIdOf(record.cluster) === clusterIdOf(cluster));
}

function isEventRecord(value: unknown): value is EventRecord {
  const {
    cluster,
    at,
    by,
    phase,
    code,
    node,
    about = '',
    severity,
    message,
  } = (value ?? {}) as Record<string, unknown>;
  return (
    [cluster, by, code, node, about, message].every((field) => typeof field === 'string') &&
    Number.isInteger(at) &&
    Math.abs(at as number) <= MAX_TIME_MS &&
    PHASES.some((known) => known === phase) &&
    SEVERITIES.some((known) => known === severity)
  );
}
