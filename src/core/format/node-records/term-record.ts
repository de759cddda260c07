// The records of a lane's term log (docs/PROTOCOL.md section 2). A leader writes one record when its first block is
// committed and one when its term ends. Records never change, so two copies of the log merge by set union. The text of
// a record starts with a fixed-width key, which makes the lexicographic order chronological. Pure.
import { createHash } from 'node:crypto';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { parseObject } from '../../net/http-answer.js';
import type { Epoch, Height, NodeCall } from '../../protocol/types.js';
import { familyOf, generationOf } from '../chain/generation.js';

interface TermIdentity {
  /** `<clusterId>.<generation>`. A recovery starts a new generation, in which an epoch may be used again. */
  cluster: string;
  epoch: Epoch;
  leader: string;
}

/** A block and the epoch that it was stored under. The term that produced the block had this epoch or a lower one. */
export type Stamp = [epoch: Epoch, height: Height, timestamp: number];

export interface TermStartRecord extends TermIdentity {
  kind: 'start';
  /** The first block that this term produced. A block that it adopted belongs to an earlier term. */
  height: Height;
  timestamp: number;
  /** The timestamp of the block below. Null at the start of the chain. */
  parentTimestamp: number | null;
  /** Blocks just below `height`. They show where the previous term ended if its leader crashed. */
  stamps: Stamp[];
}

export interface TermEndRecord extends TermIdentity {
  kind: 'end';
  /** The last block that this term produced and committed. 0 if there is none. */
  height: Height;
  timestamp: number;
  /** A `TermEndCode`, possibly of a later release. */
  code: string;
  reason: string;
  /** The underlying cause of a lost lease. Old records lack this field and the next. */
  detail?: string;
  /** When the term ended, in the time of the blocks. The last block of an idle lane may be much older. */
  at?: number;
  /** A term of `seq repair`. It wrote only blocks that earlier terms had produced. */
  isRepair?: true;
}

export type TermRecord = TermStartRecord | TermEndRecord;

/** Reads a node's whole log, and writes nothing. */
export const READ_TERM_LOG = { script: 'term_log', add: [], maxRecords: 1024, read: 1024 } as const;

/** Adds one record to a node's log, for a writer without a store. The next sequencer trims the log to its size. */
export function addTermRecordCall(record: TermRecord): Extract<NodeCall, { script: 'term_log' }> {
  return { ...READ_TERM_LOG, add: [writeTermRecord(record)], read: 0 };
}

const KEY = /^\d{10}\.\d{15}\.\d /;
const MAX_REASON_LENGTH = 160;
const MAX_DETAIL_LENGTH = 240;

/** The size of each log. A term has two records. A fleet has thousands of named lanes, so these keep fewer. */
export function maxLogRecords(lane: string): number {
  return lane === DEFAULT_LANE ? 512 : 96;
}

/** `position` is an epoch or a time. `rank` is one digit, which orders the records of one position. */
export function recordKey(generation: number, position: number, rank: number): string {
  return `${String(generation).padStart(10, '0')}.${String(position).padStart(15, '0')}.${rank}`;
}

export function writeTermRecord(record: TermRecord): string {
  const key = recordKey(generationOf(record.cluster), record.epoch, record.kind === 'start' ? 0 : 1);
  if (record.kind === 'start') return `${key} ${JSON.stringify(record)}`;
  const reason = record.reason.slice(0, MAX_REASON_LENGTH);
  const detail = record.detail?.slice(0, MAX_DETAIL_LENGTH) || undefined;
  return `${key} ${JSON.stringify({ ...record, reason, detail })}`;
}

/** The valid records of this cluster in any generation, oldest first. */
export function readTermRecords(texts: Iterable<string>, cluster: string): TermRecord[] {
  return mergeTermLogs(Infinity, texts)
    .map((text): unknown => parseObject(text.replace(KEY, '')))
    .filter(isTermRecord)
    .filter((record) => familyOf(record.cluster) === familyOf(cluster));
}

/** The newest `maxRecords` of all logs, oldest first. It keeps records of kinds that only a later release knows. */
export function mergeTermLogs(maxRecords: number, ...logs: Iterable<string>[]): string[] {
  const texts = [...new Set(logs.flatMap((log) => [...log]))].filter((text) => KEY.test(text) && !text.includes('\n'));
  return texts.sort().slice(-maxRecords);
}

/** The digest that lua/term_log.lua returns for the same records. */
export function termLogDigest(texts: readonly string[]): string {
  return createHash('sha1').update(texts.join('\n')).digest('hex');
}

const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;
const isText = (value: unknown): boolean => typeof value === 'string';
const isStamp = (value: unknown): boolean => Array.isArray(value) && value.length === 3 && value.every(isCount);

function isTermRecord(value: unknown): value is TermRecord {
  const fields = (value ?? {}) as Record<string, unknown>;
  const { kind, cluster, epoch, leader, height, timestamp, parentTimestamp, stamps, code, reason } = fields;
  if (![cluster, leader].every(isText) || ![epoch, height, timestamp].every(isCount)) return false;
  if (kind === 'end') return [code, reason, fields['detail'] ?? ''].every(isText) && isCount(fields['at'] ?? 0);
  const hasParent = parentTimestamp === null || isCount(parentTimestamp);
  return kind === 'start' && hasParent && Array.isArray(stamps) && stamps.every(isStamp);
}
