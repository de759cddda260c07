// The fact `commitTimes` of a leader's heartbeat, which tells a reader how long a standby has lacked a block. Pure.
import type { Height } from '../../protocol/types.js';

/** The block at `height` was committed by `atMs`, on the wall clock of the heartbeat's writer. */
export interface CommitTime {
  height: Height;
  atMs: number;
}

/** There is one entry for each of the latest seconds, and one for each longer period before them. */
const FINE = { periodMs: 1000, forMs: 10_000 };
const COARSE_PERIOD_MS = 20_000;
/** The oldest of this many entries is over 100 s old, which is the critical threshold of `seq check lag`. */
const MAX_ENTRIES = 19;

export class CommitTimes {
  /** The last block of each period that had one, oldest first. */
  entries: CommitTime[] = [];

  record(height: Height, atMs: number): void {
    const last = this.entries.at(-1);
    if (last !== undefined && isSamePeriod(last.atMs, atMs, FINE.periodMs)) {
      last.height = height;
      last.atMs = atMs;
      return;
    }
    const isKept = (one: CommitTime, next: CommitTime | undefined): boolean =>
      next === undefined || atMs - next.atMs <= FINE.forMs || !isSamePeriod(one.atMs, next.atMs, COARSE_PERIOD_MS);
    const earlier = this.entries.filter((one, at) => isKept(one, this.entries[at + 1]));
    this.entries = [...earlier, { height, atMs }].slice(-MAX_ENTRIES);
  }
}

function isSamePeriod(aMs: number, bMs: number, periodMs: number): boolean {
  return Math.floor(aMs / periodMs) === Math.floor(bMs / periodMs);
}

/** `HEIGHT:MS,…`. Each entry but the first is the difference from the one before it. */
export function writeCommitTimes(entries: readonly CommitTime[]): string {
  return entries
    .map(({ height, atMs }, at) => {
      const before = entries[at - 1] ?? { height: 0, atMs: 0 };
      return `${height - before.height}:${Math.round(atMs) - Math.round(before.atMs)}`;
    })
    .join();
}

export function readCommitTimes(text: string): CommitTime[] | undefined {
  const entries: CommitTime[] = [];
  for (const entry of text.split(',', MAX_ENTRIES)) {
    const match = /^(-?\d{1,15}):(-?\d{1,15})$/.exec(entry);
    if (match === null) return undefined;
    const before = entries.at(-1) ?? { height: 0, atMs: 0 };
    entries.push({ height: before.height + Number(match[1]), atMs: before.atMs + Number(match[2]) });
  }
  return entries;
}
