// The digest of a state: a hash of its JSON text with the keys of each object sorted. History keeps these digests, so
// that text can never change. It is the text of JSON.stringify with a replacer that sorts keys. Such a replacer copies
// every object and takes five times as long as plain JSON, so this file writes the same bytes straight into the hash.
import { createHash, hash, type Hash } from 'node:crypto';

const BUFFER_BYTES = 64 * 1024;
/** Longer strings are escaped by JSON.stringify, which is faster for them than a loop. */
const SHORT_STRING = 128;
/** Objects with up to this many keys are records: most of them share their keys with many others. */
const RECORD_KEYS = 32;
const MAX_SHAPES = 1000;
const MAX_ARRAY_INDEX = 2 ** 32 - 2;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;

export interface CanonicalHash {
  digest: string;
  /** The length of the text, in UTF-16 code units. */
  length: number;
}

/** Throws for a value with a cycle. */
export function hashCanonical(value: object): CanonicalHash {
  return new CanonicalWriter().hash(value);
}

/** One buffer serves all digests, because a small state gets one with every block. No two are computed at once. */
const buffer = Buffer.allocUnsafe(BUFFER_BYTES);

class CanonicalWriter {
  /** Created at the first flush, because one call hashes a text that fits the buffer for less. */
  private hasher: Hash | undefined;
  /** By the first key: the keys of a record as they are, and sorted. */
  private readonly shapes = new Map<string, { keys: string[]; sorted: string[] }>();
  private used = 0;
  private length = 0;

  hash(state: object): CanonicalHash {
    const value = this.convert(state, '');
    if (value === undefined) throw new TypeError('the state cannot be serialised as JSON');
    this.value(value);
    const rest = buffer.subarray(0, this.used);
    const digest = this.hasher?.update(rest).digest('hex') ?? hash('sha256', rest);
    return { digest: digest.slice(0, 32), length: this.length + this.used };
  }

  /** Calls `toJSON`, as JSON.stringify does. Undefined for a value that JSON leaves out. */
  private convert(given: unknown, key: string | number): unknown {
    if (typeof given === 'string' || typeof given === 'number' || given === null || given === undefined) return given;
    const { toJSON } = given as { toJSON?: unknown };
    const converts = typeof toJSON === 'function' && typeof given !== 'boolean' && typeof given !== 'symbol';
    const value: unknown = converts ? toJSON.call(given, String(key)) : given;
    const isLeftOut = typeof value === 'function' || typeof value === 'symbol';
    return isLeftOut ? undefined : value;
  }

  private value(value: unknown): void {
    if (typeof value === 'string') this.string(value);
    else if (typeof value === 'object' && value !== null) {
      if (Array.isArray(value)) this.list(value);
      else this.object(value as Record<string, unknown>);
    } else if (value === null || typeof value === 'boolean' || Number.isFinite(value)) this.ascii(String(value));
    else this.ascii(typeof value === 'bigint' ? `"${value}"` : 'null');
  }

  private list(list: unknown[]): void {
    this.byte(0x5b);
    for (let at = 0; at < list.length; at++) {
      if (at > 0) this.byte(COMMA);
      this.value(this.convert(list[at], at));
    }
    this.byte(0x5d);
  }

  /** The text of `[...map]`, without making that list. */
  private map(map: Map<unknown, unknown>): void {
    let isFirst = true;
    this.byte(0x5b);
    for (const [key, value] of map) {
      if (!isFirst) this.byte(COMMA);
      isFirst = false;
      this.byte(0x5b);
      this.value(this.convert(key, 0));
      this.byte(COMMA);
      this.value(this.convert(value, 1));
      this.byte(0x5d);
    }
    this.byte(0x5d);
  }

  private object(object: Record<string, unknown>): void {
    const prototype: unknown = Object.getPrototypeOf(object);
    if (prototype === Map.prototype) return this.map(object as unknown as Map<unknown, unknown>);
    if (prototype !== Object.prototype && (object instanceof Map || object instanceof Set))
      return this.list([...object]);
    let isFirst = true;
    this.byte(0x7b);
    for (const key of this.sortedKeys(object)) {
      const value = this.convert(object[key], key);
      if (value === undefined) continue;
      if (!isFirst) this.byte(COMMA);
      isFirst = false;
      this.string(key);
      this.byte(COLON);
      this.value(value);
    }
    this.byte(0x7d);
  }

  private sortedKeys(object: object): string[] {
    const keys = Object.keys(object);
    if (keys.length < 2) return keys;
    if (keys.length > RECORD_KEYS) return sortKeys(keys);
    const known = this.shapes.get(keys[0]!);
    if (known !== undefined && isSameList(known.keys, keys)) return known.sorted;
    const sorted = sortKeys(keys);
    if (known !== undefined || this.shapes.size < MAX_SHAPES) this.shapes.set(keys[0]!, { keys, sorted });
    return sorted;
  }

  private string(text: string): void {
    if (text.length > SHORT_STRING) return this.text(JSON.stringify(text));
    if (this.used + text.length + 2 > BUFFER_BYTES) this.flush();
    let end = this.used;
    buffer[end++] = QUOTE;
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code < 0x20 || code > 0x7f || code === QUOTE || code === BACKSLASH) return this.text(JSON.stringify(text));
      buffer[end++] = code;
    }
    buffer[end++] = QUOTE;
    this.used = end;
  }

  /** A code unit takes at most three bytes of UTF-8. */
  private text(text: string): void {
    if (this.used + 3 * text.length > BUFFER_BYTES) this.flush();
    this.length += text.length;
    if (3 * text.length > BUFFER_BYTES) return this.update(text);
    const bytes = buffer.write(text, this.used);
    this.used += bytes;
    this.length -= bytes;
  }

  private ascii(text: string): void {
    if (text.length > SHORT_STRING) return this.text(text);
    if (this.used + text.length > BUFFER_BYTES) this.flush();
    for (let at = 0; at < text.length; at++) buffer[this.used++] = text.charCodeAt(at);
  }

  private byte(code: number): void {
    if (this.used === BUFFER_BYTES) this.flush();
    buffer[this.used++] = code;
  }

  private flush(): void {
    this.update(buffer.subarray(0, this.used));
    this.length += this.used;
    this.used = 0;
  }

  private update(data: string | Buffer): void {
    (this.hasher ??= createHash('sha256')).update(data);
  }
}

/** The order of an object that got its keys sorted: JavaScript puts the array indexes first, by their value. */
function sortKeys(keys: readonly string[]): string[] {
  const indexes: string[] = [];
  const names: string[] = [];
  for (const key of keys) (isArrayIndex(key) ? indexes : names).push(key);
  names.sort();
  return indexes.length === 0 ? names : indexes.sort((one, other) => Number(one) - Number(other)).concat(names);
}

function isArrayIndex(key: string): boolean {
  return key.charCodeAt(0) <= 0x39 && /^(?:0|[1-9]\d*)$/.test(key) && Number(key) <= MAX_ARRAY_INDEX;
}

export function isSameList(one: readonly string[], other: readonly string[]): boolean {
  if (one.length !== other.length) return false;
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return true;
}
