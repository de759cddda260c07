// What the replies of the nodes say about a lock of `seq lock` (docs/PROTOCOL.md section 13). A lock has no membership
// of its own: it counts the incarnations that the default lane's configuration names. Keeps I14 (one holder at a time)
// and I15 (fences grow). Pure.
import { incarnationNamed, parseConfiguration, quorumFor, versionText, type Configuration } from './configuration.js';
import { advancedBase, highest, medianTime } from './fence.js';
import type { LockLease, LockNodeFacts, LocksView, NodeCall, NodeReply, Owner } from './types.js';

/** No lease is longer. A node that may have forgotten a lease waits this long, unless it is vouched for. */
export const LONGEST_LOCK_MS = 60_000;
/** The fence of a lease that was taken, and is not confirmed yet. */
export const NO_FENCE = '0';

export interface NodeAnswer<T> {
  id: string;
  reply: NodeReply<T>;
}

/** The members that count, and that have answered under one configuration. They are at least a quorum of it. */
export interface Agreed<T> {
  configuration: Configuration;
  nodes: { id: string; incarnation: string; value: T }[];
}

/**
 * Null: no quorum shows one configuration. A node that has recorded a later one no longer counts for the earlier one,
 * so what is read under a configuration includes all that ever counted under those before it.
 */
export function agreedAmong<T extends LockNodeFacts>(answers: readonly NodeAnswer<T>[]): Agreed<T> | null {
  const byVersion = new Map<string, Agreed<T>>();
  for (const { id, reply } of answers) {
    if (reply.outcome !== 'accepted') continue;
    const configuration = parseConfiguration(reply.value.config);
    if (configuration === null || incarnationNamed(configuration, id) !== reply.incarnation) continue;
    const incarnations = configuration.members.map(({ incarnation }) => incarnation);
    const key = `${versionText(configuration.version)} ${incarnations.join(' ')}`;
    byVersion
      .getOrInsert(key, { configuration, nodes: [] })
      .nodes.push({ id, incarnation: reply.incarnation, value: reply.value });
  }
  return [...byVersion.values()].find(({ configuration, nodes }) => nodes.length >= quorumFor(configuration)) ?? null;
}

/**
 * The fence of a lease that these nodes have granted. Above every fence that they know, it needs no clock. The time is
 * the floor for the case that no node remembers the last fence, as after a recovery.
 */
export function fenceOfLease({ configuration, nodes }: Agreed<LockNodeFacts>): string {
  const timeMs = medianTime(nodes.map(({ value }) => value.timeMs));
  const floor = advancedBase(configuration.settings.fence, timeMs);
  return String(highest([floor, ...nodes.map(({ value }) => BigInt(value.fence))]) + 1n);
}

/** The calls that end the doubts of nodes. While fewer than a quorum know the leases, they only hand on the fence. */
export function vouchers({
  configuration,
  nodes,
}: Agreed<LocksView>): { id: string; call: Extract<NodeCall, { script: 'vouch_locks' }> }[] {
  const knowing = nodes.filter(({ value }) => !value.blind);
  const endsDoubt = knowing.length >= quorumFor(configuration);
  const known = {
    version: versionText(configuration.version),
    fence: String(highest(nodes.map(({ value }) => BigInt(value.fence)))),
    ...(endsDoubt && { busyMs: Math.max(...knowing.map(({ value }) => value.longestMs)) }),
  };
  return nodes
    .filter(({ value }) => value.doubtMs > 0 && (endsDoubt || value.fence !== known.fence))
    .map(({ id, incarnation }) => ({ id, call: { script: 'vouch_locks', incarnation, ...known } }));
}

/** `inMs`: when a quorum of the nodes that answered would grant the lock, if nobody renews it. */
export type Prospect =
  | { state: 'free' }
  /** Its holder's lease leaves no quorum for another. */
  | { state: 'held'; inMs: number; holder: LockLease }
  /** Leases of contenders are in the way, or too few nodes have answered to tell. */
  | { state: 'contended'; inMs: number; holder: LockLease }
  /** Too many nodes cannot rule out a lease that they do not know. */
  | { state: 'paused'; inMs: number };

export function prospectOf(name: string, agreed: Agreed<LocksView>): Prospect {
  const { configuration, nodes } = agreed;
  const quorum = quorumFor(configuration);
  const leases = nodes.map(({ value }) => value.leases.find((lease) => lease.name === name));
  const waits = nodes.map(({ value }, at) => Math.max(value.doubtMs, value.busyMs, leases[at]?.leftMs ?? 0));
  const inMs = waits.sort((a, b) => a - b)[quorum - 1]!;
  if (inMs === 0) return { state: 'free' };
  const [most] = byOwner(leases.filter((lease) => lease !== undefined));
  const isHeld =
    most !== undefined && most.lease.fence !== NO_FENCE && most.copies > configuration.members.length - quorum;
  if (isHeld) return { state: 'held', inMs, holder: most.lease };
  return most === undefined || pausedMs(agreed) > 0
    ? { state: 'paused', inMs }
    : { state: 'contended', inMs, holder: most.lease };
}

/** For this long no quorum of these nodes grants any lock. */
export function pausedMs({ configuration, nodes }: Agreed<LocksView>): number {
  const waits = nodes.map(({ value }) => Math.max(value.doubtMs, value.busyMs));
  return waits.sort((a, b) => a - b)[quorumFor(configuration) - 1]!;
}

/** The confirmed leases that may be on a quorum, by name. A node that did not answer may hold any. */
export function heldLocks({ configuration, nodes }: Agreed<LocksView>): LockLease[] {
  const byName = new Map<string, LockLease[]>();
  for (const lease of nodes.flatMap(({ value }) => value.leases)) byName.getOrInsert(lease.name, []).push(lease);
  const unsure = configuration.members.length - nodes.filter(({ value }) => !value.blind && value.busyMs === 0).length;
  return [...byName.values()]
    .map((leases) => byOwner(leases)[0]!)
    .filter(({ lease, copies }) => lease.fence !== NO_FENCE && copies + unsure >= quorumFor(configuration))
    .map(({ lease }) => lease)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The owner with the most copies comes first. Of its copies, a confirmed one stands for it. */
function byOwner(leases: readonly LockLease[]): { lease: LockLease; copies: number }[] {
  const owners = new Map<Owner, { lease: LockLease; copies: number }>();
  for (const lease of leases) {
    const known = owners.get(lease.owner) ?? { lease, copies: 0 };
    owners.set(lease.owner, { lease: known.lease.fence === NO_FENCE ? lease : known.lease, copies: known.copies + 1 });
  }
  return [...owners.values()].sort(
    (a, b) => b.copies - a.copies || Number(BigInt(b.lease.fence) - BigInt(a.lease.fence)),
  );
}

/**
 * True when the nodes show that a lease ended between two renewals, although the holder's clock says otherwise: its
 * machine was paused together with that clock. Another holder may have come and gone. `before`: the last renewal that
 * counted.
 */
export function hasLapsed(
  before: readonly NodeAnswer<LockNodeFacts>[],
  answers: readonly NodeAnswer<LockNodeFacts>[],
  ttlMs: number,
): boolean {
  const taken = answers.filter(({ reply }) => reply.outcome === 'refused' && reply.reason === 'LOCK_HELD');
  const gapsMs = answers.flatMap(({ id, reply }) => {
    const last = before.find((one) => one.id === id)?.reply;
    return reply.outcome === 'accepted' && last?.outcome === 'accepted' ? reply.value.timeMs - last.value.timeMs : [];
  });
  return taken.length > answers.length / 2 || (gapsMs.length > 0 && gapsMs.every((gapMs) => gapMs >= ttlMs));
}

/** The times of a lease, counted from the start of the last call that a quorum accepted. */
export function leaseTimes(ttlMs: number): { renewMs: number; stopMs: number; killMs: number } {
  return { renewMs: ttlMs * 0.2, stopMs: ttlMs * 0.75, killMs: ttlMs * 0.9 };
}
