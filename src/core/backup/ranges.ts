// Sets of heights, as sorted ranges that neither overlap nor touch. A million files that follow each other are one
// range, so a reader of a backup needs no list of them.
import type { Height } from '../protocol/types.js';

export interface Range {
  from: Height;
  to: Height;
}

/** Changes `ranges`. It is fastest when the ranges come in order. */
export function addRange(ranges: Range[], { from, to }: Range): void {
  if (from > to) return;
  let end = ranges.length;
  while (end > 0 && ranges[end - 1]!.from > to + 1) end--;
  let start = end;
  while (start > 0 && ranges[start - 1]!.to >= from - 1) start--;
  const joined =
    start === end ? { from, to } : { from: Math.min(from, ranges[start]!.from), to: Math.max(to, ranges[end - 1]!.to) };
  ranges.splice(start, end - start, joined);
}

export function union(...lists: (readonly Range[])[]): Range[] {
  const all: Range[] = [];
  for (const range of lists.flat().sort((a, b) => a.from - b.from)) addRange(all, range);
  return all;
}

export function without(ranges: readonly Range[], removed: readonly Range[]): Range[] {
  const left: Range[] = [];
  let at = 0;
  for (const { from, to } of ranges) {
    let next = from;
    while (at < removed.length && removed[at]!.to < next) at++;
    for (let cut = at; cut < removed.length && removed[cut]!.from <= to; cut++) {
      addRange(left, { from: next, to: removed[cut]!.from - 1 });
      next = removed[cut]!.to + 1;
    }
    addRange(left, { from: next, to });
  }
  return left;
}

/** The parts of from…to that none of the ranges holds. */
export const gapsIn = (ranges: readonly Range[], from: Height, to: Height): Range[] => without([{ from, to }], ranges);

export function within(ranges: readonly Range[], from: Height, to: Height): Range[] {
  return ranges
    .map((range) => ({ from: Math.max(from, range.from), to: Math.min(to, range.to) }))
    .filter((range) => range.from <= range.to);
}

export const rangeAt = (ranges: readonly Range[], height: Height): Range | undefined =>
  ranges.find(({ from, to }) => from <= height && height <= to);

export const sizeOf = (ranges: readonly Range[]): number =>
  ranges.reduce((sum, { from, to }) => sum + to - from + 1, 0);
