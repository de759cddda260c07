// The in-memory twin of read_locks, hold_lock and vouch_locks, and of what admit and claim note for them.
import { highest } from '../../../src/core/protocol/fence.js';
import { LONGEST_LOCK_MS } from '../../../src/core/protocol/lock.js';
import type {
  CallResult,
  NodeCall,
  NodeReply,
  RefusalDetail,
  RefusalReason,
} from '../../../src/core/protocol/types.js';
import type { MemoryLocks, MemoryNodeState, MemoryRecord } from './memory-state.js';

/** Switches single rules of the locks off, so that the model can show that each is needed. */
export interface LockMutant {
  /** A node that was admitted grants locks at once. */
  noDoubtAfterAdmission?: boolean;
  /** A node grants locks at once after a member was removed. */
  noDoubtAfterRemoval?: boolean;
  /** A node says what it knows of leases, however many members were removed. */
  seesAcrossRemovals?: boolean;
  /** vouch_locks ends the doubt without the wait for leases that others know. */
  vouchesWithoutWait?: boolean;
  /** vouch_locks leaves out the fence. */
  vouchesWithoutFence?: boolean;
}

type LockCall = Extract<NodeCall, { script: 'read_locks' | 'hold_lock' | 'vouch_locks' }>;

const NONE: MemoryLocks = { fence: 0n, busyUntilMs: 0, leases: new Map() };

function leftOf(untilMs: number | undefined, now: number): number {
  const leftMs = (untilMs ?? 0) - Math.floor(now);
  return leftMs > 0 && leftMs <= 2 * LONGEST_LOCK_MS ? leftMs : 0;
}

function refused(reason: RefusalReason, detail: RefusalDetail): NodeReply<never> {
  return { outcome: 'refused', reason, detail };
}

export function lockScript(
  s: MemoryNodeState,
  record: MemoryRecord,
  call: LockCall,
  now: number,
  mutant: LockMutant,
): NodeReply<unknown> {
  const accepted = (value: unknown): NodeReply<unknown> => ({
    outcome: 'accepted',
    incarnation: record.incarnation,
    value,
  });
  const locks = s.locks ?? NONE;
  const doubtMs = leftOf(record.locksDoubt?.untilMs, now);
  const busyMs = leftOf(locks.busyUntilMs, now);
  const facts = { config: record.config, timeMs: Math.floor(now), fence: String(locks.fence), doubtMs };
  const live = [...locks.leases].filter(([, { untilMs }]) => leftOf(untilMs, now) > 0);
  if (call.script === 'read_locks') {
    const all = live.map(([name, { owner, fence, untilMs }]) => ({ name, owner, fence, leftMs: leftOf(untilMs, now) }));
    return accepted({
      ...facts,
      blind: doubtMs > 0 && !record.locksDoubt!.sees,
      busyMs,
      longestMs: Math.max(busyMs, ...all.map(({ leftMs }) => leftMs)),
      leases: all.filter(({ name }) => call.name === '' || name === call.name),
    } satisfies CallResult['read_locks']);
  }
  const fence = highest([locks.fence, BigInt(call.fence)]);
  if (call.script === 'vouch_locks') {
    if (call.incarnation !== record.incarnation)
      return refused('EXPECTATION', { why: 'incarnation', actual: record.incarnation });
    if (call.version !== record.config.split(' ', 1)[0]) return refused('CONFIG_STALE', { actual: record.config });
    if (call.busyMs !== undefined) delete record.locksDoubt;
    const busyUntilMs = Math.floor(now) + Math.max(busyMs, mutant.vouchesWithoutWait ? 0 : (call.busyMs ?? 0));
    s.locks = { ...locks, busyUntilMs, fence: mutant.vouchesWithoutFence ? locks.fence : fence };
    return accepted({});
  }
  const { step, name, owner } = call;
  const leases = new Map(live);
  const held = leases.get(name);
  if (held !== undefined && (held.owner !== owner || step === 'take'))
    return refused('LOCK_HELD', { holder: held.owner, pttlMs: leftOf(held.untilMs, now) });
  if (held === undefined && (step === 'confirm' || step === 'free')) return refused('FENCING_ERROR', { check: 'lock' });
  if (step === 'take' && doubtMs + busyMs > 0) return refused('NOT_READY', { pttlMs: Math.max(doubtMs, busyMs) });
  if (step === 'free') leases.delete(name);
  else leases.set(name, { owner, fence: call.fence, untilMs: Math.floor(now) + call.ttlMs });
  s.locks = { ...locks, leases, fence: step === 'free' ? locks.fence : fence };
  return accepted({ ...facts, fence: String(fence) });
}

export function doubtAfterAdmission(record: MemoryRecord, now: number, mutant: LockMutant): void {
  if (mutant.noDoubtAfterAdmission) return;
  record.locksDoubt = { untilMs: Math.floor(now) + LONGEST_LOCK_MS, sees: false };
}

/** `before`: the configuration that the record had before this claim. */
export function doubtAfterClaim(record: MemoryRecord, before: string, now: number, mutant: LockMutant): void {
  if (before === record.config || !before.includes('|')) return;
  const idsOf = (config: string): string[] => config.slice(config.indexOf('|')).match(/ [^ =]+=/g) ?? [];
  const joins = !idsOf(before).includes(` ${record.node}=`) && !mutant.noDoubtAfterAdmission;
  const removed = idsOf(before).filter((id) => !idsOf(record.config).includes(id)).length;
  if (!joins && (removed === 0 || mutant.noDoubtAfterRemoval)) return;
  const wasSure = leftOf(record.locksDoubt?.untilMs, now) === 0;
  const sees = !joins && (mutant.seesAcrossRemovals ? wasSure || record.locksDoubt!.sees : removed === 1 && wasSure);
  record.locksDoubt = { untilMs: Math.floor(now) + LONGEST_LOCK_MS, sees };
}
