// What a child made of a block, as the store and the backup keep it (docs/EXEC.md, "History"). A record counts only
// for the block with its hash. A damaged record, or one of another block, reads as absent: it must accuse no child.
import type { Hash, Height } from '../../protocol/types.js';
import { excessOf, mostDigitsOf } from '../json/json-text.js';
import { sha256 } from './sha256.js';
import type { Applied, HistoryMark, HistoryRecord, Rewrite } from '../../ports/state-history.js';

/** A longer result is not passed on. */
export const MAX_RESULT_BYTES: number = 64 * 1024;
const RECORD_FORMAT = 1;
const CHECK_BYTES = 8;
/** 132 bits, in base64url. */
const RESULTS_HASH_LENGTH = 22;
/** A result that is nested more deeply is hashed as it was written. */
const MOST_SORTED_DEPTH = 64;
/** Sorting costs a microsecond or more a value, 16 MiB of results hold millions, and no lease is renewed meanwhile. */
const MOST_SORTED_VALUES = 200_000;
/** It has one spelling only: a whole number, a word, or a text without escapes. */
const PLAIN_VALUE = /^(?:0|-?[1-9]\d*|true|false|null|"[^\\]*")$/;
/** A number with this many digits may be rounded by JSON.parse. */
const LONG_NUMBER = /(?<![\d.])\d{16,}(?![\d.eE])/g;

/** The parts that both have given, and that differ. None: the child has replayed the block as it was recorded. */
export function differences(recorded: Applied, replayed: Applied): ('digest' | 'results')[] {
  return (['digest', 'results'] as const).filter(
    (part) => recorded[part] !== undefined && replayed[part] !== undefined && recorded[part] !== replayed[part],
  );
}

/**
 * Each text is valid JSON. Spaces, escapes and the order of an object's fields do not count: they change with a
 * child's JSON library, and some libraries choose the order anew in every process. Stores keep this hash, so it must
 * never change. Once `MOST_SORTED_VALUES` values have been sorted, further lists and objects are left out.
 * `values`: the same results, where they have been parsed already.
 */
export function hashResults(texts: readonly string[], values?: readonly unknown[]): string {
  const budget: Budget = { values: MOST_SORTED_VALUES };
  const spellings = texts.map((json, at) => oneSpelling(json, values?.[at], budget));
  return sha256(spellings.join('\n'), 'base64url').slice(0, RESULTS_HASH_LENGTH);
}

/** It counts the values inside lists and objects. Their number is the same in every spelling. */
interface Budget {
  values: number;
}

function oneSpelling(json: string, value: unknown, budget: Budget): string {
  if (budget.values <= 0 && /^[[{]/.test(json)) return '';
  if (json.length > MAX_RESULT_BYTES || PLAIN_VALUE.test(json)) return json;
  if (json.length > MOST_SORTED_DEPTH && excessOf(json, { depth: MOST_SORTED_DEPTH })) return json;
  const sorted = sortedJson(value ?? JSON.parse(json), budget);
  return !/\d{16}/.test(json) || mostDigitsOf(json) < 16
    ? sorted
    : [sorted, ...(json.match(LONG_NUMBER) ?? []).sort()].join(' ');
}

function sortedJson(value: unknown, budget: Budget): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  let text = '';
  if (Array.isArray(value)) {
    budget.values -= value.length;
    for (const one of value) text += `${text && ','}${sortedJson(one, budget)}`;
    return `[${text}]`;
  }
  const fields = value as Record<string, unknown>;
  const names = Object.keys(fields).sort();
  budget.values -= names.length;
  for (const name of names) text += `${text && ','}${JSON.stringify(name)}:${sortedJson(fields[name], budget)}`;
  return `{${text}}`;
}

/** A check that covers the block's hash, and then a JSON list. Height and hash themselves are not in it. */
export function encodeHistoryRecord({ hash, digest, results, version, wakeAt }: HistoryRecord): Buffer {
  const fields = [RECORD_FORMAT, digest, results, version, wakeAt];
  const body = JSON.stringify(wakeAt === undefined ? fields.slice(0, -1) : fields);
  const bytes = Buffer.allocUnsafe(CHECK_BYTES + Buffer.byteLength(body));
  bytes.write(checkOf(hash, body), 'hex');
  bytes.write(body, CHECK_BYTES);
  return bytes;
}

/** Undefined when the bytes are damaged, of another block, or of a later release. */
export function decodeHistoryRecord(block: { height: Height; hash: Hash }, bytes: Buffer): HistoryRecord | undefined {
  const { height, hash } = block;
  const body = bytes.toString('utf8', CHECK_BYTES);
  if (checkOf(hash, body) !== bytes.toString('hex', 0, CHECK_BYTES)) return undefined;
  const fields = (JSON.parse(body) as unknown[]).map((field) => field ?? undefined);
  const [format, digest, results, version, wakeAt] = fields as [number, string?, string?, string?, number?];
  return format === RECORD_FORMAT ? { height, hash, digest, results, version, wakeAt } : undefined;
}

function checkOf(hash: Hash, body: string): string {
  return sha256(hash + body, 'hex').slice(0, 2 * CHECK_BYTES);
}

export const NO_HISTORY: HistoryMark = { agreed: 0, disputed: false, revision: 0 };

/** A damaged mark reads as that of a store in which nothing is agreed yet. */
export function readHistoryMark(fields: Record<string, unknown> | null | undefined): HistoryMark {
  const { agreed, disputed, revision, trustedFrom, rewrite } = fields ?? {};
  if (!isCount(agreed) || !isCount(revision)) return NO_HISTORY;
  return {
    agreed,
    disputed: disputed === true,
    revision,
    trustedFrom: isCount(trustedFrom) ? trustedFrom : undefined,
    rewrite: isRewrite(rewrite) ? rewrite : undefined,
  };
}

export function isRewrite(value: unknown): value is Rewrite {
  const { height, recorded, replayed, wasAgreed } = (value ?? {}) as Record<string, unknown>;
  return isCount(height) && isApplied(recorded) && isApplied(replayed) && typeof wasAgreed === 'boolean';
}

function isApplied(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const { digest, results, version } = value as Record<string, unknown>;
  return [digest, results, version].every((text) => text === undefined || typeof text === 'string');
}

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
