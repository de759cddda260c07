// Reads the answers of read_locks and hold_lock (lua/).
import type { LockLease, LockNodeFacts, LocksView } from '../../core/protocol/types.js';
import { text, UnreadableReply, whole } from './replies.js';

export function parseLockFacts([config, timeMs, fence, doubtMs]: unknown[]): LockNodeFacts {
  return { config: text(config), timeMs: whole(timeMs), fence: fenceIn(fence), doubtMs: whole(doubtMs) };
}

export function parseLocks(values: unknown[]): LocksView {
  const [blind, busyMs, longestMs] = values.slice(4);
  const leases: LockLease[] = [];
  for (let at = 7; at < values.length; at += 4) {
    const [name, owner, fence, leftMs] = values.slice(at, at + 4);
    leases.push({ name: text(name), owner: text(owner), fence: fenceIn(fence), leftMs: whole(leftMs) });
  }
  const waits = { blind: whole(blind) === 1, busyMs: whole(busyMs), longestMs: whole(longestMs) };
  return { ...parseLockFacts(values), ...waits, leases };
}

function fenceIn(raw: unknown): string {
  const digits = text(raw);
  if (!/^\d+$/.test(digits)) throw new UnreadableReply(`a fencing token was expected, not '${digits.slice(0, 40)}'`);
  return digits;
}
