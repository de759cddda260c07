// The fencing token that applications get (docs/LOCKS.md). The fence of a term is its epoch plus the base of its lane.
// Epochs only grow within a generation, but a recovery may give one out again, because what the nodes promised is lost.
// So every recovery advances the base by the time that the nodes' clocks show to have passed. The unit is the
// microsecond: no cluster has a million terms a second, and a fence stays exact even where it is read as a double.
import type { Epoch } from './types.js';

/** The highest base that an operator can ask for. It leaves 7,000 years below the end of a signed 64-bit integer. */
export const MAX_FENCE_BASE = 9_000_000_000_000_000_000n;
export const MAX_FENCE: bigint = 2n ** 63n - 1n;

/** A recovery advances a base by a second at least, whatever the clocks say: that is room for a million terms. */
export const LEAST_ADVANCE = 1_000_000n;

/** `<base>@<time>`: the base, and the nodes' time in µs at which it was set. A lane that has none is at `0@0`. */
export type FenceBase = string;

const BASE = /^(0|[1-9]\d{0,18})@(0|[1-9]\d{0,17})$/;

export function isFenceBase(text: string): boolean {
  return BASE.test(text) && partsOf(text).base <= MAX_FENCE - 2n ** 48n;
}

function partsOf(text: FenceBase = '0@0'): { base: bigint; atUs: bigint } {
  const [base, atUs] = text.split('@');
  return { base: BigInt(base!), atUs: BigInt(atUs!) };
}

export function baseOf(base: FenceBase | undefined): bigint {
  return partsOf(base).base;
}

/** The fence of a term, as decimal text. */
export function fenceOf(term: { epoch: Epoch; configuration: { settings: { fence?: FenceBase } } | null }): string {
  const base = term.configuration?.settings.fence;
  return base === undefined ? String(term.epoch) : String(partsOf(base).base + BigInt(term.epoch));
}

/**
 * What a base has advanced to at this time of the nodes. It keeps a lead over the clock that it once had, so that a
 * backup from after `--fence-above` can be restored twice, too. It never falls.
 */
export function advancedBase(base: FenceBase | undefined, timeMs: number): bigint {
  const { base: value, atUs } = partsOf(base);
  const passedUs = microseconds(timeMs) - atUs;
  return passedUs > 0n ? value + passedUs : value;
}

/** The base of a new generation or a new chain: not below any `known` base, and not below `above`. */
export function nextBase(
  known: readonly (FenceBase | undefined)[],
  nodeTimesMs: readonly number[],
  above = 0n,
): FenceBase {
  const timeMs = medianTime(nodeTimesMs);
  const base = highest([above, ...[undefined, ...known].map((one) => advancedBase(one, timeMs))]);
  return `${base}@${microseconds(timeMs)}`;
}

/** What a base has advanced to for a lock that is granted now by the quorum with the latest clocks. */
export function mostOfLocks(base: FenceBase | undefined, nodeTimesMs: readonly number[], quorum: number): bigint {
  return advancedBase(base, medianTime([...nodeTimesMs].sort((a, b) => b - a).slice(0, quorum)));
}

/** Of two middle values the lower one: a single clock that is ahead must not win. */
export function medianTime(timesMs: readonly number[]): number {
  return [...timesMs].sort((a, b) => a - b)[Math.floor((timesMs.length - 1) / 2)] ?? 0;
}

export function highest(values: readonly bigint[]): bigint {
  return values.reduce((most, value) => (value > most ? value : most), 0n);
}

function microseconds(timeMs: number): bigint {
  return BigInt(Math.max(0, Math.floor(timeMs))) * 1000n;
}
