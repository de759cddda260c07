// Names, in a bounded size, the removed lanes that a consumer has finished (docs/decisions/0015). Pure.
import { parseObject } from '../base/http-answer.js';
import { isLaneName } from '../base/lane-name.js';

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

export interface RemovalCheckpoint {
  /** No covered lane is above it. A removal that arrives late may be below it without being covered. */
  watermark: RemovalKey;
  covered: NameSet;
  /** The covered lanes that are not finished. */
  unfinished: string[];
  hints: LogHint[];
}

export const MAX_UNFINISHED = 100;
export const MAX_HINTS = 8;
export const NO_NAMES: NameSet = { count: 0, digest: 0n };
export const EMPTY_CHECKPOINT: RemovalCheckpoint = {
  watermark: { atMs: 0, name: '' },
  covered: NO_NAMES,
  unfinished: [],
  hints: [],
};

const PREFIX = 'r1-';

export function formatCheckpoint({ watermark, covered, unfinished, hints }: RemovalCheckpoint): string {
  const packSet = ({ count, digest }: NameSet): [number, string] => [count, digest.toString(16)];
  const packed = {
    w: [watermark.atMs, watermark.name],
    c: packSet(covered),
    u: unfinished,
    h: hints.map((hint) => [...packSet(hint), hint.maskedPosition, hint.tag]),
  };
  return PREFIX + Buffer.from(JSON.stringify(packed)).toString('base64url');
}

/** Undefined for any other text. */
export function parseCheckpoint(text: string): RemovalCheckpoint | undefined {
  if (!text.startsWith(PREFIX)) return undefined;
  const { w, c, u, h } = parseObject(Buffer.from(text.slice(PREFIX.length), 'base64url')) ?? {};
  if (!isPair(w) || !isSet(c) || !isListOf(u, MAX_UNFINISHED, isName) || !isListOf(h, MAX_HINTS, isHint))
    return undefined;
  const unpackSet = ([count, digest]: Pair): NameSet => ({ count, digest: BigInt(`0x${digest}`) });
  return {
    watermark: { atMs: w[0], name: w[1] },
    covered: unpackSet(c),
    unfinished: u,
    hints: h.map((hint) => ({ ...unpackSet(hint), maskedPosition: hint[2], tag: hint[3] })),
  };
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
