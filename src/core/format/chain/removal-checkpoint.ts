// Names, in a bounded size, the removed lanes that a consumer has finished (docs/decisions/0015). Pure.
import { parseObject } from '../../net/http-answer.js';
import { isLaneName } from '../../text/lane-name.js';

/** A set of names: their number, and the XOR of their hashes. */
export interface NameSet {
  count: number;
  digest: bigint;
}

/** Orders removals in the same way in every store. */
export interface RemovalKey {
  atMs: number;
  name: string;
}

/** Lets one store skip the start of its log. Every matching lane there is covered, and together they are this set. */
export interface LogHint extends NameSet {
  /** Identifies the log, the position, the pattern and the scopes. */
  tag: string;
  /** Masked, because the position would tell a tenant how many lanes the others have removed. */
  maskedPosition: number;
}

/** The removed lanes that a consumer has finished with one pattern and one set of scopes. */
export interface Coverage {
  /** The patterns that all its lanes match. Empty if they are unknown, as in an old checkpoint. */
  filter: readonly string[];
  /** Proves to the store that wrote it that the filter is not forged. Empty if there is no proof. */
  seal: string;
  /** No covered lane is above it. A removal that arrives late may be below it without being covered. */
  watermark: RemovalKey;
  covered: NameSet;
  /** The covered lanes that are not finished. */
  unfinished: string[];
  hints: LogHint[];
}

/** A removed lane whose cursor is `done`, with its final block. That is 0 and '' if it is unknown. */
export interface FinishedLane {
  name: string;
  /** Also 0 if it is unknown how far the consumer has read. */
  height: number;
  hashPrefix: string;
}

/** An old checkpoint has only the coverage, without its filter and seal. */
export interface RemovalCheckpoint extends Coverage {
  /** What the consumer has finished with other filters, newest first. */
  earlier: Coverage[];
  /** Finished lanes that are not covered yet. Without this list, `done` would hide one that a restore reopens. */
  recent: FinishedLane[];
  /** A generation of the cluster whose chains had all of the consumer's cursors. */
  generation: number;
}

export const KEPT_EARLIER = 16;
/** Until the next checkpoint, an acknowledgement may add an accepted coverage for each one that there is. */
export const MAX_EARLIER: number = 2 * KEPT_EARLIER + 1;
export const MAX_RECENT = 256;
const MAX_FILTER = { patterns: 8, length: 8192 };
export const MAX_UNFINISHED = 100;
export const MAX_HINTS = 8;
export const NO_NAMES: NameSet = { count: 0, digest: 0n };
export const NO_COVERAGE: Coverage = {
  filter: [],
  seal: '',
  watermark: { atMs: 0, name: '' },
  covered: NO_NAMES,
  unfinished: [],
  hints: [],
};
export const EMPTY_CHECKPOINT: RemovalCheckpoint = { ...NO_COVERAGE, earlier: [], recent: [], generation: 1 };

const PREFIX = 'r1-';

export function formatCheckpoint(checkpoint: RemovalCheckpoint): string {
  const { earlier, recent, generation } = checkpoint;
  const packed = {
    ...packCoverage(checkpoint),
    ...(earlier.length > 0 && { e: earlier.map(packCoverage) }),
    ...(recent.length > 0 && { r: recent.map(({ height, hashPrefix, name }) => [height, hashPrefix, name]) }),
    ...(generation > 1 && { g: generation }),
  };
  return PREFIX + Buffer.from(JSON.stringify(packed)).toString('base64url');
}

/** Undefined for any other text. */
export function parseCheckpoint(text: string): RemovalCheckpoint | undefined {
  if (!text.startsWith(PREFIX)) return undefined;
  const packed = parseObject(Buffer.from(text.slice(PREFIX.length), 'base64url')) ?? {};
  const { e = [], r = [], g = 1 } = packed;
  if (!isCoverage(packed) || !isListOf(e, MAX_EARLIER, isCoverage) || !isListOf(r, MAX_RECENT, isFinishedLane))
    return undefined;
  if (!Number.isSafeInteger(g)) return undefined;
  return {
    ...unpackCoverage(packed),
    earlier: e.map(unpackCoverage),
    recent: r.map(([height, hashPrefix, name]) => ({ name, height, hashPrefix })),
    generation: g as number,
  };
}

/** Whether a checkpoint can hold this filter. Each removed lane is matched against it, so its size is bounded. */
export function isStorableFilter(value: unknown): boolean {
  const isText = (pattern: unknown): pattern is string => typeof pattern === 'string';
  return isListOf(value, MAX_FILTER.patterns, isText) && value.join('').length <= MAX_FILTER.length;
}

interface PackedCoverage {
  w: Pair;
  c: Pair;
  u: string[];
  h: [number, string, number, string][];
  f?: readonly string[];
  s?: string;
}

function packCoverage({ watermark, covered, unfinished, hints, filter, seal }: Coverage): PackedCoverage {
  const packSet = ({ count, digest }: NameSet): [number, string] => [count, digest.toString(16)];
  return {
    w: [watermark.atMs, watermark.name],
    c: packSet(covered),
    u: unfinished,
    h: hints.map((hint) => [...packSet(hint), hint.maskedPosition, hint.tag]),
    ...(filter.length > 0 && isStorableFilter(filter) && { f: filter, s: seal }),
  };
}

function unpackCoverage({ w, c, u, h, f = [], s = '' }: PackedCoverage): Coverage {
  const unpackSet = ([count, digest]: Pair): NameSet => ({ count, digest: BigInt(`0x${digest}`) });
  return {
    filter: f,
    seal: s,
    watermark: { atMs: w[0], name: w[1] },
    covered: unpackSet(c),
    unfinished: u,
    hints: h.map((hint) => ({ ...unpackSet(hint), maskedPosition: hint[2], tag: hint[3] })),
  };
}

function isCoverage(value: unknown): value is PackedCoverage {
  const { w, c, u, h, f = [], s = '' } = (value ?? {}) as Record<string, unknown>;
  const hasFilter = isStorableFilter(f) && typeof s === 'string' && s.length <= 32;
  return hasFilter && isPair(w) && isSet(c) && isListOf(u, MAX_UNFINISHED, isName) && isListOf(h, MAX_HINTS, isHint);
}

function isFinishedLane(value: unknown): value is [number, string, string] {
  return isPair(value) && isName(value[2]);
}

type Pair = [number, string, ...unknown[]];

function isPair(value: unknown): value is Pair {
  if (!Array.isArray(value)) return false;
  const [number, text] = value as unknown[];
  return Number.isSafeInteger(number) && (number as number) >= 0 && typeof text === 'string' && text.length <= 32;
}

function isSet(value: unknown): value is Pair {
  return isPair(value) && /^[0-9a-f]+$/.test(value[1]);
}

function isHint(value: unknown): value is [number, string, number, string] {
  return isSet(value) && isPair(value.slice(2));
}

function isName(value: unknown): value is string {
  return typeof value === 'string' && isLaneName(value);
}

function isListOf<T>(value: unknown, max: number, isElement: (element: unknown) => element is T): value is T[] {
  return Array.isArray(value) && value.length <= max && value.every(isElement);
}
