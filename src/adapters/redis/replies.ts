// Turns raw answers of a server into the three values of docs/PROTOCOL.md section 1. A refusal proves that nothing was
// executed. An answer that cannot be read is unknown, with an alarm. It never counts as "no" or "empty".
import { InvariantError } from '../../core/errors/errors.js';
import { SCRIPT_REASONS, type NodeReply, type RefusalDetail, type RefusalReason } from '../../core/protocol/types.js';

const scriptReasons: ReadonlySet<string> = new Set(SCRIPT_REASONS);

/** Thrown by the readers below. It becomes `unknown` with an alarm. */
export class UnreadableReply extends Error {}

export function text(raw: unknown): string {
  if (typeof raw === 'string') return raw;
  if (Buffer.isBuffer(raw)) return raw.toString();
  if (typeof raw === 'number') return String(raw);
  throw new UnreadableReply(`a string was expected, not ${kindOf(raw)}`);
}

/** Digits only, at most 2^53−1. */
export function whole(raw: unknown): number {
  if (typeof raw === 'number' && raw >= 0 && Number.isSafeInteger(raw)) return raw;
  const digits = text(raw);
  if (!/^(0|[1-9]\d{0,15})$/.test(digits))
    throw new UnreadableReply(`an integer was expected, not '${digits.slice(0, 40)}'`);
  const value = Number(digits);
  if (!Number.isSafeInteger(value)) throw new UnreadableReply(`${digits} is above 2^53-1`);
  return value;
}

/** The answer of PTTL: −1 without an expiry, −2 without a key. */
export function pttl(raw: unknown): number {
  if (typeof raw === 'number') return raw === -1 || raw === -2 ? raw : whole(raw);
  const digits = text(raw);
  return /^-[12]$/.test(digits) ? Number(digits) : whole(digits);
}

export function list(raw: unknown): unknown[] {
  if (Array.isArray(raw)) return raw as unknown[];
  throw new UnreadableReply(`a list was expected, not ${kindOf(raw)}`);
}

/** A flat list of names and values. */
export function record(raw: unknown): Map<string, unknown> {
  const map = new Map<string, unknown>();
  eachPair(raw, (name, value) => map.set(name, value));
  return map;
}

/** Reads such a list by name, without a map. Of equal names the last one counts. */
export function byName(raw: unknown): (name: string) => unknown {
  const flat = list(raw);
  const names: string[] = [];
  eachPair(flat, (name) => names.push(name));
  return (name) => {
    const at = names.lastIndexOf(name);
    return at < 0 ? undefined : flat[2 * at + 1];
  };
}

/** The fields of a stream entry. A value that is no string of bytes is left out, so that damage can still be shown. */
export function entryFields(raw: unknown): Map<string, Buffer> {
  const flat = list(raw);
  const fields = new Map<string, Buffer>();
  for (let at = 0; at + 1 < flat.length; at += 2) {
    const value = flat[at + 1];
    if (Buffer.isBuffer(value)) fields.set(text(flat[at]), value);
  }
  return fields;
}

/** Goes through a flat list of names and values. */
export function eachPair(raw: unknown, take: (name: string, value: unknown) => unknown): void {
  const flat = list(raw);
  if (flat.length % 2 !== 0) throw new UnreadableReply('a list of pairs has an odd length');
  for (let i = 0; i < flat.length; i += 2) take(text(flat[i]), flat[i + 1]);
}

function kindOf(raw: unknown): string {
  return raw === null ? 'nothing' : Array.isArray(raw) ? 'a list' : typeof raw;
}

function detailOf(raw: unknown[]): RefusalDetail {
  const detail: RefusalDetail = {};
  for (const [name, value] of record(raw)) {
    switch (name) {
      case 'check': {
        const check = text(value);
        if (check !== 'lock' && check !== 'epoch') throw new UnreadableReply(`check '${check.slice(0, 20)}'`);
        detail.check = check;
        break;
      }
      case 'pttlMs':
        detail.pttlMs = pttl(value);
        break;
      case 'epoch':
        detail.epoch = whole(value);
        break;
      case 'head':
        detail.head = whole(value);
        break;
      case 'floor':
        detail.floor = whole(value);
        break;
      case 'holder':
      case 'hash':
      case 'to':
      case 'by':
      case 'why':
      case 'actual':
      case 'message':
        detail[name] = text(value);
        break;
      default:
        throw new UnreadableReply(`a detail named '${name.slice(0, 40)}'`);
    }
  }
  return detail;
}

/** Runs a reader of raw data. The reply is unknown when the reader throws. */
export function readOrUnknown<T>(read: () => NodeReply<T>): NodeReply<T> {
  try {
    return read();
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    return {
      outcome: 'unknown',
      step: 'reply',
      cause: `the reply cannot be parsed: ${error instanceof Error ? error.message : String(error)}`,
      alarm: true,
    };
  }
}

/** A script's answer. `parse` gets the values after the incarnation. */
export function parseReply<T>(raw: unknown, parse: (values: unknown[]) => T): NodeReply<T> {
  return readOrUnknown(() => {
    const parts = list(raw);
    const word = text(parts[0]);
    if (word === 'accepted') return { outcome: 'accepted', incarnation: text(parts[1]), value: parse(parts.slice(2)) };
    if (word !== 'refused') throw new UnreadableReply(`the reply starts with '${word.slice(0, 40)}'`);
    const reason = text(parts[1]);
    if (!scriptReasons.has(reason))
      throw new UnreadableReply(`the reply is a rejection with the unknown code '${reason.slice(0, 40)}'`);
    return { outcome: 'refused', reason: reason as RefusalReason, detail: detailOf(parts.slice(2)) };
  });
}

/** `name:value` lines of INFO. */
export function parseInfo(raw: string): Record<string, string> {
  const info: Record<string, string> = {};
  for (const line of raw.split(/\r?\n/)) {
    const colon = line.indexOf(':');
    if (colon > 0 && !line.startsWith('#')) info[line.slice(0, colon)] = line.slice(colon + 1);
  }
  return info;
}

const DATA_ID_FIELDS = /^(role|run_id|master_replid2?|second_repl_offset):(.*)/gm;

/** As `parseInfo`, with only the fields that `dataIdOf` needs. Every read of a tail brings them. */
export function parseDataIdInfo(raw: string): Record<string, string> {
  const info: Record<string, string> = {};
  for (const [, name, value] of raw.matchAll(DATA_ID_FIELDS)) info[name!] = value!;
  return info;
}

/**
 * Whose data a server has, from INFO server and replication, in the form of the scripts (lua/common/run_id.lua). ''
 * for a replica, and for a server that lacks an id. `noted` is the name in a record; an old record has another form.
 */
export function dataIdOf(info: Record<string, string>, noted = '+'): string {
  const { role, run_id: run, master_replid: history } = info;
  if (role !== 'master' || !run || !history) return '';
  if (noted.includes('+')) return `${run}+${history}`;
  const former = info['master_replid2'] ?? '';
  return /[^0]/.test(former) ? `${run}/${former}:${/^\d+/.exec(info['second_repl_offset'] ?? '')?.[0] ?? ''}` : run;
}

/**
 * False for Redis 6. With `repl-diskless-load swapdb` it replaces all data in a full resync and leaves every WATCH
 * intact.
 */
export function resyncEndsWatch(info: Record<string, string>): boolean {
  return Number.parseInt(info['redis_version'] ?? '', 10) >= 7;
}
