// Finds the ranges in which two sequences differ, in bounded time and memory. Past a bound, the ranges become wider
// than they need to be, but they still cover every difference.
import { diffArrays } from 'diff';

/** The ends are exclusive. */
export interface Hunk {
  baseFrom: number;
  baseTo: number;
  otherFrom: number;
  otherTo: number;
}

export interface DiffBudget {
  remainingMs(): number;
}

/** The library needs time in proportion to the product of these two. */
const MAX_ELEMENTS = 1_000_000;
const MAX_EDITS = 2000;
/** Differences between bytes or characters that are closer than this are easier to read as one. */
const MIN_GAP = 8;

export function alignSequences<T>(base: ArrayLike<T>, other: ArrayLike<T>, budget: DiffBudget): Hunk[] {
  const middle = trimCommonEnds(base, other);
  const { baseFrom, baseTo, otherFrom, otherTo } = middle;
  if (baseFrom === baseTo && otherFrom === otherTo) return [];
  const timeout = budget.remainingMs();
  if (timeout <= 0 || Math.max(baseTo - baseFrom, otherTo - otherFrom) > MAX_ELEMENTS) return [middle];
  const slice = (all: ArrayLike<T>, from: number, to: number): T[] => Array.prototype.slice.call(all, from, to) as T[];
  const parts = diffArrays(slice(base, baseFrom, baseTo), slice(other, otherFrom, otherTo), {
    timeout,
    maxEditLength: MAX_EDITS,
  });
  if (parts === undefined) return [middle];
  const hunks: Hunk[] = [];
  let baseAt = baseFrom;
  let otherAt = otherFrom;
  for (const { added, removed, count } of parts) {
    const start = { baseFrom: baseAt, otherFrom: otherAt };
    if (!added) baseAt += count;
    if (!removed) otherAt += count;
    if (added || removed) hunks.push({ ...start, baseTo: baseAt, otherTo: otherAt });
  }
  return [...joinNearby(hunks, 1)];
}

/** For bytes and characters. Sequences of one length are compared in place, which is how corruption changes them. */
export function alignUnits<T>(base: ArrayLike<T>, other: ArrayLike<T>, budget: DiffBudget): Iterable<Hunk> {
  if (base.length === other.length) return differingRuns(base, other);
  return joinNearby(alignSequences(base, other, budget), MIN_GAP);
}

export function trimCommonEnds<T>(base: ArrayLike<T>, other: ArrayLike<T>): Hunk {
  const shorter = Math.min(base.length, other.length);
  let prefix = 0;
  while (prefix < shorter && base[prefix] === other[prefix]) prefix += 1;
  let suffix = 0;
  while (prefix + suffix < shorter && base[base.length - 1 - suffix] === other[other.length - 1 - suffix]) suffix += 1;
  return { baseFrom: prefix, baseTo: base.length - suffix, otherFrom: prefix, otherTo: other.length - suffix };
}

function* differingRuns<T>(base: ArrayLike<T>, other: ArrayLike<T>): Generator<Hunk> {
  for (let at = 0; at < base.length; at += 1) {
    if (base[at] === other[at]) continue;
    const from = at;
    let to = at + 1;
    for (; at < base.length && at < to + MIN_GAP; at += 1) if (base[at] !== other[at]) to = at + 1;
    yield { baseFrom: from, baseTo: to, otherFrom: from, otherTo: to };
    at -= 1;
  }
}

function* joinNearby(hunks: Iterable<Hunk>, minGap: number): Generator<Hunk> {
  let open: Hunk | undefined;
  for (const hunk of hunks) {
    if (open !== undefined && hunk.baseFrom - open.baseTo < minGap) {
      open = { ...open, baseTo: hunk.baseTo, otherTo: hunk.otherTo };
      continue;
    }
    if (open !== undefined) yield open;
    open = hunk;
  }
  if (open !== undefined) yield open;
}
