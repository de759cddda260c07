// Checks what a program passes to the client. Types do not protect callers in plain JavaScript, so every value is
// checked here, and one that cannot be used is refused with USAGE. `null` for an option counts as leaving it out.
import { stringifyExact } from '../core/format/json/exact-json.js';
import { AsyncResource } from 'node:async_hooks';
import { isAnyArrayBuffer, isDate, isUint8Array } from 'node:util/types';
import { isLaneName, LANE_NAME_RULE } from '../core/text/lane-name.js';
import { lanePattern } from '../core/fleet/pattern.js';
import { parseCursor, type Cursor } from '../core/format/chain/cursor.js';
import { keyProblem } from '../core/format/chain/items.js';
import { targetOf, type ClientTls } from '../core/net/http-call.js';
import { caFault, pairFault } from '../core/net/pem.js';
import type { CommittedBlock } from '../core/ports/ports.js';
import { numberAsMoment } from '../core/text/time-text.js';
import type { Hash, Height } from '../core/protocol/types.js';
import type { Attempt } from '../core/submit/attempts.js';
import type { Outgoing } from '../core/submit/call.js';
import { SHORTEN_UUID, usage } from './errors.js';
import { sinceOf } from './since.js';
import type { ItemReceipt } from './types.js';

type Fields = Record<string, unknown>;

type Credentials = Pick<Settings, 'token' | 'tls'>;

export interface Settings {
  urls: string[];
  token: string | undefined;
  tls: ClientTls;
  /** Undefined: the credentials never change. Throws USAGE. */
  readCredentials: (() => Credentials) | undefined;
  wanted: { cluster: string | undefined; lane: string | undefined };
  giveUpMs: number;
}

/** What to read: the blocks that follow `after`, whose hash is null when it is not known. */
export interface Range {
  after: { height: Height; hash: Hash | null };
  /** The highest block that the caller says it has seen. 0 for none. */
  seen: Height;
  /** Names the first block, when the caller gave one. */
  cursor?: Cursor;
  /** Skips the blocks with a lower timestamp. */
  sinceMs: number | undefined;
  /** Infinity for a live feed. */
  to: Height;
  idleMs: number;
  readsRemoved: boolean;
  signal: AbortSignal | undefined;
}

const GIVE_UP_MS = 60_000;
const IDLE_MS = 30_000;
/** Node fires a timer that is longer than this at once, and prints a warning. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;
/** A pattern is sent in a URL. */
const MAX_PATTERN_LENGTH = 4000;
const URLS = "urls: ['http://HOST:PORT']";

export function settingsOf(options: unknown): Settings {
  const { urls, token, ca, certificate, credentials, cluster, lane, giveUpMs } = fieldsOf(
    options,
    `new SequencerClient({ ${URLS} })`,
  );
  const patience = giveUpMs ?? GIVE_UP_MS;
  if (typeof patience !== 'number' || !(patience >= 0))
    throw usage('giveUpMs is not a number of milliseconds', 'giveUpMs: 60_000');
  const readCredentials = readerOf(credentials ?? undefined, { token, ca, certificate });
  return {
    urls: urlsOf(urls),
    ...(readCredentials?.() ?? { token: tokenOf(token), tls: tlsOf(ca, certificate) }),
    readCredentials,
    wanted: { cluster: textOf(cluster, 'cluster'), lane: textOf(lane, 'lane') },
    giveUpMs: patience,
  };
}

function readerOf(credentials: unknown, fixed: Fields): (() => Credentials) | undefined {
  const example = "credentials: () => ({ token: readFileSync(TOKEN_FILE, 'utf8') })";
  if (credentials === undefined) return undefined;
  if (typeof credentials !== 'function') throw usage('credentials is not a function', example);
  return () => {
    let read: unknown;
    try {
      read = credentials();
    } catch (error) {
      throw usage(`the credentials function threw: ${error instanceof Error ? error.message : kindOf(error)}`, example);
    }
    if (read instanceof Promise) {
      read.catch(() => undefined);
      throw usage('the credentials function returned a promise, but it must be synchronous', example);
    }
    const given = fieldsOf(read, example);
    const { token, ca, certificate } = { ...fixed, ...given };
    const current = { token: tokenOf(token), tls: tlsOf(ca, certificate) };
    // A file is empty or truncated for a moment while it is rewritten.
    if ((typeof given['token'] === 'string' && current.token === undefined) || given['ca'] === '')
      throw usage('the credentials function returned an empty value', example);
    const fault = given['ca'] ? caFault(current.tls.ca ?? '') : undefined;
    if (fault !== undefined) throw usage(`the ca of the credentials function cannot be used: ${fault}`, example);
    return current;
  };
}

export function signalOf(options: unknown): AbortSignal | undefined {
  if (options === undefined) return undefined;
  if (isSignal(options)) throw usage('a signal was passed instead of an options object', '{ signal }');
  const signal = fieldsOf(options, '{ signal }')['signal'] ?? undefined;
  if (signal === undefined || isSignal(signal)) return signal;
  throw usage('signal is not an AbortSignal', '{ signal: controller.signal }');
}

export function onReceiptOf(options: unknown): ((receipt: ItemReceipt) => unknown) | undefined {
  const example = '{ onReceipt: (receipt) => … }';
  const handler = fieldsOf(options, example)['onReceipt'] ?? undefined;
  if (handler === undefined) return undefined;
  if (typeof handler !== 'function') throw usage('onReceipt is not a function', example);
  return inCallersContext(handler, options);
}

/** Calls share requests, so without this a handler would see the AsyncLocalStorage of whichever call came first. */
function inCallersContext(handler: CallableFunction, options: unknown): (value: unknown) => unknown {
  const context = new AsyncResource('SequencerClient');
  return (value) => context.runInAsyncScope(handler as (value: unknown) => unknown, options, value);
}

/** What a call of `submit` asks for besides receipts. */
export interface Wishes {
  wantsResults: boolean;
  onRefused: ((refusal: { key: string; reason: string }) => unknown) | undefined;
  earlierAttempts: readonly Attempt[] | undefined;
}

const NO_WISHES: Wishes = { wantsResults: false, onRefused: undefined, earlierAttempts: undefined };

export function wishesOf(options: unknown): Wishes {
  const { wait = null, onRefused = null, firstSentAt = null } = fieldsOf(options, "{ wait: 'result' }");
  if (wait === null && onRefused === null && firstSentAt === null) return NO_WISHES;
  if (wait !== null && wait !== 'result')
    throw usage("the option `wait` must be 'result' or omitted", "{ wait: 'result' }");
  if (onRefused !== null && typeof onRefused !== 'function')
    throw usage('onRefused is not a function', '{ onRefused: ({ key, reason }) => … }');
  return {
    wantsResults: wait !== null,
    onRefused: onRefused === null ? undefined : inCallersContext(onRefused, options),
    earlierAttempts: firstSentAt === null ? undefined : [attemptAt(firstSentAt)],
  };
}

function attemptAt(time: unknown): Attempt {
  const sentAtWallMs = typeof time === 'number' ? numberAsMoment(time).ms : isDate(time) ? time.getTime() : NaN;
  if (!Number.isFinite(sentAtWallMs) || sentAtWallMs < 0)
    throw usage('the option `firstSentAt` is not a time', 'pass a Date, Unix seconds, or ms since 1970');
  return { lastItem: Infinity, sentAtWallMs };
}

export function laneNameOf(name: unknown): string {
  if (typeof name === 'string' && isLaneName(name)) return name;
  throw usage('the lane name is not valid', `pass ${LANE_NAME_RULE}`, SHORTEN_UUID);
}

/** Returns the pattern's test of a name. */
export function patternOf(pattern: unknown): (lane: string) => boolean {
  const example = "pass a pattern such as 'tile-*', in which * matches any text and ? one character";
  if (typeof pattern !== 'string') throw usage(`the pattern is ${kindOf(pattern)}, not a string`, example);
  if (pattern.length > MAX_PATTERN_LENGTH)
    throw usage(`the pattern is longer than ${MAX_PATTERN_LENGTH} characters`, example);
  try {
    return lanePattern(pattern);
  } catch (error) {
    throw usage((error as Error).message, example);
  }
}

export function booleanOf(options: unknown, name: 'purge' | 'removed'): boolean {
  const value = fieldsOf(options, `{ ${name}: true }`)[name] ?? false;
  if (typeof value === 'boolean') return value;
  throw usage(`${name} is not a boolean`, `{ ${name}: true }`);
}

export function queryOf(query: unknown, options: unknown): { json: string; after: string | undefined } {
  const example = "query({ book: 'BTC' })";
  let json: string | undefined;
  try {
    json = stringifyExact(query);
  } catch (error) {
    throw usage(`the query cannot be serialised as JSON: ${(error as Error).message}`, example);
  }
  if (json === undefined) throw usage(`the query is ${kindOf(query)}, which is not a JSON value`, example);
  const after = fieldsOf(options, '{ after: receipt }')['after'] ?? undefined;
  if (after === undefined) return { json, after };
  // An item's height does not identify its chain, but its cursor does.
  const place = typeof after === 'object' ? ((after as Fields)['cursor'] ?? (after as Fields)['height']) : after;
  if (isWhole(place, 0)) return { json, after: String(place) };
  if (typeof place === 'string' && typeof parseCursor(place) !== 'string') return { json, after: place.trim() };
  throw usage('`after` must be a single receipt, a height or a cursor', '{ after: receipts.at(-1) }');
}

export function isIterable(value: unknown): value is Iterable<unknown> | AsyncIterable<unknown> {
  if (typeof value !== 'object' || value === null) return false;
  const { [Symbol.iterator]: sync, [Symbol.asyncIterator]: async } = value as Record<symbol, unknown>;
  return typeof sync === 'function' || typeof async === 'function';
}

/** The returned item shares its bytes with the caller. `number` counts from 1. */
export function itemOf(item: unknown, number: number): Outgoing {
  if (typeof item !== 'object' || item === null)
    throw usage(`item ${number} is ${kindOf(item)}`, "pass each item as { key: 'order-1', data: 'three apples' }");
  const { key, data } = item as Fields;
  const problem = typeof key === 'string' ? keyProblem(key) : `the key must be a string, but is ${kindOf(key)}`;
  if (problem !== null)
    throw usage(`item ${number}: ${problem}`, 'give each item a key of 1 to 256 bytes of printable text');
  if (typeof data === 'string') return { number, key: key as string, data, bytes: Buffer.byteLength(data) };
  if (isUint8Array(data) || isAnyArrayBuffer(data)) {
    // Bytes that were transferred to a worker have the length 0, too, and cannot be read.
    const bytes = data.byteLength === 0 ? emptyOrDetached(data, number) : isUint8Array(data) ? data : Buffer.from(data);
    return { number, key: key as string, data: bytes, bytes: bytes.length };
  }
  throw usage(
    `item ${number}: data must be a string or a Uint8Array, but is ${kindOf(data)}`,
    'convert it to a string or bytes, for example with JSON.stringify',
  );
}

export function blockRangeOf(options: unknown): Range {
  const example = 'after: { height, hash } of the last block';
  const { after, from, ...range } = rangeOf(options, example);
  if (after === undefined) return { ...range, after: { height: (from ?? 1) - 1, hash: null }, seen: 0 };
  const { height, hash } = after;
  if (!isWhole(height, 0)) throw usage('after.height is not a height', example);
  if (typeof hash !== 'string' || !/^[0-9a-f]{64}$/.test(hash))
    throw usage('after.hash is not a hash of 64 hex digits', example);
  if (from !== undefined && from !== height + 1)
    throw usage(
      `from (${from}) is not the height that follows the block in the option after (block ${height})`,
      'pass either `from` or `after`, not both',
    );
  return { ...range, after: { height, hash }, seen: height };
}

/** `skip`: how many items of the first block the caller has already. */
export function itemRangeOf(options: unknown): Range & { skip: number } {
  const example = 'after: the cursor of the last item';
  const given = fieldsOf(options, '{ from: 1 }')['after'];
  if (typeof given === 'string') {
    const cursor = parseCursor(given);
    if (typeof cursor === 'string') throw usage(`after ${cursor}`, `${example}; omit it to start from the first item`);
    return { ...itemRangeOf({ ...(options as Fields), after: cursor }), cursor };
  }
  const { after, from, ...range } = rangeOf(options, example);
  if (after === undefined) return { ...range, after: { height: (from ?? 1) - 1, hash: null }, seen: 0, skip: 0 };
  const { height, index } = after;
  if (!isWhole(height, 1)) throw usage('after.height is not a height', example);
  if (!isWhole(index, 0)) throw usage('after.index is not an index within a block', example);
  return { ...range, after: { height: height - 1, hash: null }, seen: height, skip: index + 1 };
}

export function blockOf(block: unknown): CommittedBlock {
  if (isUint8Array((block as Fields | null | undefined)?.['data'])) return block as CommittedBlock;
  throw usage('the argument is not a block (`data` is not a Uint8Array)', 'pass a block that follow() returned');
}

function emptyOrDetached(data: Uint8Array | ArrayBufferLike, number: number): Uint8Array {
  try {
    return new Uint8Array(data as Uint8Array);
  } catch {
    throw usage(
      `item ${number}: its ArrayBuffer is detached (it was transferred)`,
      'submit the bytes before you transfer their ArrayBuffer',
    );
  }
}

function rangeOf(options: unknown, afterExample: string) {
  const fields = fieldsOf(options, '{ from: 1 }');
  const [from, to] = ['from', 'to'].map((name) => {
    const height = fields[name] ?? undefined;
    if (height === undefined || isWhole(height, 1)) return height;
    throw usage(`${name} must be a height (an integer of at least 1)`, `{ ${name}: 1 }`);
  });
  const idleMs = fields['idleMs'] ?? IDLE_MS;
  if (typeof idleMs !== 'number' || !(idleMs > 0)) throw usage('idleMs is not a number above 0', 'idleMs: 30_000');
  const given = fields['after'] ?? undefined;
  const after = given === undefined ? undefined : fieldsOf(given, afterExample);
  const sinceMs = sinceOf(fields['since']);
  if (sinceMs !== undefined && from !== undefined)
    throw usage('since cannot be combined with from', 'pass either `since` or `from`');
  return {
    after,
    from,
    sinceMs: after ? undefined : sinceMs,
    to: to ?? Infinity,
    idleMs: Math.min(idleMs, LONGEST_TIMER_MS),
    readsRemoved: fields['removed'] === true,
    signal: signalOf(options),
  };
}

function urlsOf(urls: unknown): string[] {
  if (!Array.isArray(urls) || urls.length === 0) throw usage('urls must be an array of at least one address', URLS);
  const texts = Array.from(urls, (url: unknown) => {
    if (typeof url !== 'string' && !(url instanceof URL)) throw usage(`an address is ${kindOf(url)}`, URLS);
    const target = targetOf(String(url), '/');
    if (typeof target === 'string') throw usage(target, URLS);
    return String(url).trim();
  });
  return [...new Set(texts)];
}

/** A sequencer reads at most 16 KiB of headers. Its own tokens are shorter, but those of a gateway may not be. */
const MAX_TOKEN_LENGTH = 16_000;

/** The content of a token file will do: the token is the first word of its first line that is no comment. */
function tokenOf(given: unknown): string | undefined {
  const lines = (textOf(given, 'token') ?? '').split('\n').map((line) => line.trim());
  const line = lines.find((one) => one !== '' && (lines.length === 1 || !one.startsWith('#')));
  if (line === undefined) return undefined;
  const [, token, scopes = ''] = /^([\x21-\x7e]+)(?:\s+(\S+))?$/.exec(line) ?? [];
  const isScope = (word: string): boolean => /^((submit|read|metrics)*|(submit|read|lanes):.+)$/.test(word);
  // The message does not quote it: it is a secret.
  if (token === undefined || !scopes.split(',').every(isScope))
    throw usage('token is not one word of printable ASCII', "token: readFileSync(TOKEN_FILE, 'utf8')");
  if (token.length > MAX_TOKEN_LENGTH)
    throw usage(`token is longer than ${MAX_TOKEN_LENGTH} characters`, "token: readFileSync(TOKEN_FILE, 'utf8')");
  return token;
}

function tlsOf(ca: unknown, certificate: unknown): ClientTls {
  const tls: ClientTls = (ca ?? '') === '' ? {} : { ca: pemOf(ca, 'ca') };
  if (certificate === undefined || certificate === null) return tls;
  const { cert, key } = fieldsOf(certificate, 'certificate: { cert, key }');
  const pair = { cert: pemOf(cert, 'certificate.cert'), key: pemOf(key, 'certificate.key') };
  const fault = pairFault(pair);
  if (fault !== undefined)
    throw usage(`certificate cannot be used: ${fault}`, 'pass a certificate together with its own private key');
  return { ...tls, ...pair };
}

function pemOf(value: unknown, name: string): string {
  const text = isUint8Array(value) ? Buffer.from(value).toString('utf8') : value;
  if (typeof text === 'string' && text.includes('-----BEGIN ')) return text;
  throw usage(`${name} is not PEM`, 'pass the content of the file, not its name: readFileSync(FILE)');
}

function textOf(value: unknown, name: string): string | undefined {
  if (typeof value === 'string' || value === undefined || value === null) return value ?? undefined;
  throw usage(`${name} is ${kindOf(value)}, not a string`, `pass ${name} as a string`);
}

function fieldsOf(value: unknown, example: string): Fields {
  if (value === undefined || value === null) return {};
  if (typeof value === 'object' && !Array.isArray(value)) return value as Fields;
  throw usage(`expected an object, but got ${kindOf(value)}`, example);
}

/** Checks the shape instead of the class, because a signal may come from another realm, as it does in test runners. */
function isSignal(value: unknown): value is AbortSignal {
  const { aborted, addEventListener, removeEventListener } = (value ?? {}) as Fields;
  return (
    typeof aborted === 'boolean' && typeof addEventListener === 'function' && typeof removeEventListener === 'function'
  );
}

function isWhole(value: unknown, least: number): value is number {
  return Number.isSafeInteger(value) && (value as number) >= least;
}

/** Names the type and never the value, which may be large or secret. */
function kindOf(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (Array.isArray(value)) return 'an array';
  if (value instanceof Promise) return 'a promise';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
