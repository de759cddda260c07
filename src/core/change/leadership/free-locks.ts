// Frees locks that no lease explains (docs/PROTOCOL.md section 4, "A stuck lock"). This is safe because it only makes a
// lock expire early: locks decide who tries when, epochs decide who counts (I9). Each holder is watched first. A lock
// that is renewed meanwhile, and a node that is written to, are left alone.
import { blank, seq, type NextStep } from '../../errors/steps.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import { bounded } from '../../nodes/ask-all.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { changeOf, unexpected, type NodeChange } from '../../nodes/change-all.js';
import { sleep } from '../../base/pause.js';
import type { NodePort } from '../../ports/ports.js';
import { sequencerOf, type Epoch, type Owner } from '../../protocol/types.js';
import type { ClusterView, NodeRow } from '../../inspect/view/cluster-view.js';
import { knownStarts } from '../../inspect/view/planner/starts.js';
import { inspectCluster } from '../../inspect/view/inspect.js';
import { watchMs } from '../../inspect/view/sequencers/lease.js';
import { isHeld } from '../../inspect/view/standstill.js';
import { refused, type ChangeOptions } from '../operator-change.js';
import type { StepdownWish } from './stepdown-plan.js';

interface StuckLock {
  node: string;
  owner: Owner;
  holder: string;
  why: string;
}

export interface FreeLocksPlan {
  locks: StuckLock[];
  /** The highest epoch of an admitted node. */
  epoch: Epoch;
  /** Living sequencers that could lead once the locks are gone. */
  candidates: string[];
}

export interface FreeLocksOptions extends ChangeOptions, Omit<StepdownWish, 'to'> {
  /** The operator's --timeout. */
  mostWatchMs?: number;
  confirm: (plan: FreeLocksPlan) => Promise<void>;
}

export interface FreedLocks {
  plan: FreeLocksPlan;
  /** [] in a dry run. */
  nodes: NodeChange[];
  warnings: string[];
  next: readonly NextStep[];
}

/** Two readings of one countdown may differ by the time that the answers took. */
const COUNTDOWN_SLACK_MS = 50;

/** Null when no node shows a stuck lock. */
export async function freeLocks(options: FreeLocksOptions): Promise<FreedLocks | null> {
  const { nodes, clock, limitMs } = options;
  options.step('reading the lock on every node');
  const first = await readView(options);
  if (stuckRows(first).length === 0) return null;
  const startedAt = clock.now();
  const neededMs = requireTimeToWatch(watchMs(holdersOf(stuckRows(first)), first.sequencers), options);
  options.step(`checking whether ${holdersOf(stuckRows(first)).join(', ')} is still writing`);
  await sleep(options, neededMs);
  const view = await readView(options);
  const plan = planFreeing(view, stillStuck(first, view, clock.now() - startedAt));
  refuseUnexpected(options, plan, stuckRows(first));
  if (options.dryRun) return { plan, nodes: [], warnings: [], next: [] };
  await options.confirm(plan);

  const changes: NodeChange[] = [];
  for (const { node: id, owner } of plan.locks) {
    const node = nodes.find((one) => one.id === id) as NodePort;
    options.step(`releasing the lock on ${id}`);
    options.changing('unknown', landed(changes));
    // The script deletes the lock only while it still has this very owner.
    changes.push(changeOf(id, await bounded(node.call({ script: 'release_lock', owner }, limitMs), limitMs, clock)));
  }
  const after = await readView(options);
  for (const change of changes) settle(change, plan, after);
  const outcome = changes.map(({ id, outcome: how, why }) => `${id}: ${how === 'accepted' ? 'freed' : why}`).join('; ');
  const warnings = await auditChange(options, {
    what: 'stepdown --revoke',
    outcome,
    // With this field, history says that it ended the term. Freeing a lock while another sequencer leads ends no term.
    ...(view.leader === null ? { epoch: String(plan.epoch) } : {}),
    before: plan.locks.map((lock) => `${lock.node}: ${lock.owner}`).join(', '),
    after: 'no lock of these owners',
  });
  failUnlessAll(changes);
  const next = [...(isHeld(after) ? [seq('resume')] : []), ...nextOf(options, plan, after)];
  return { plan, nodes: changes, warnings, next };
}

/** A shorter watch could take a living holder for dead. So a limit that is too short is refused at once. */
export function requireTimeToWatch(neededMs: number, { mostWatchMs = Infinity }: { mostWatchMs?: number }): number {
  if (neededMs <= mostWatchMs) return neededMs;
  throw refused(
    'DEADLINE',
    `--timeout is ${mostWatchMs} ms, but checking that the lock holder has stopped takes ${Math.round(neededMs)} ms`,
    'a lock holder is considered stopped only after it has missed a lease renewal',
    [seq('stepdown', { revoke: true, timeout: `${Math.ceil(neededMs / 1000) + 10}s` })],
  );
}

function readView({ nodes, limitMs, clock, expectedCluster }: FreeLocksOptions): Promise<ClusterView> {
  return inspectCluster({ nodes, limitMs, clock, expectedCluster });
}

function stuckRows(view: ClusterView): NodeRow[] {
  return view.nodes.filter((row) => row.lockStuck !== '');
}

function holdersOf(rows: readonly NodeRow[]): string[] {
  return [...new Set(rows.map((row) => row.holder ?? '?'))];
}

/** The nodes that still show the same lock, counting down, and have taken nothing meanwhile. */
function stillStuck(before: ClusterView, now: ClusterView, elapsedMs: number): NodeRow[] {
  return stuckRows(now).filter((row) => {
    const then = before.nodes.find(({ id }) => id === row.id);
    if (then === undefined || then.owner !== row.owner || then.epoch !== row.epoch) return false;
    if (then.head !== row.head || then.headHash !== row.headHash) return false;
    const was = then.ttlMs ?? 0;
    const is = row.ttlMs ?? 0;
    return is < 0 ? was < 0 : is <= was - elapsedMs + COUNTDOWN_SLACK_MS + elapsedMs / 10;
  });
}

function planFreeing(view: ClusterView, rows: readonly NodeRow[]): FreeLocksPlan {
  return {
    locks: rows.map((row) => ({
      node: row.id,
      owner: row.owner ?? '',
      holder: sequencerOf(row.owner ?? ''),
      why: row.lockStuck,
    })),
    epoch: Math.max(0, ...view.nodes.flatMap((row) => (row.admitted && row.epoch !== null ? [row.epoch] : []))),
    candidates: view.sequencers.filter((one) => one.alive && one.role !== 'stopping').map(({ id }) => id),
  };
}

function refuseUnexpected(options: FreeLocksOptions, plan: FreeLocksPlan, first: readonly NodeRow[]): void {
  const { leader: expectLeader, epoch: expectEpoch } = options.expect ?? {};
  const holders = [...new Set(plan.locks.map(({ holder }) => holder))];
  if (plan.locks.length === 0)
    throw refused(
      'LEADER_ANSWERS',
      `${holdersOf(first).join(', ')} is still active (its lock was renewed, or the node received a write)`,
      '--revoke releases a lock only if its holder has stopped writing',
    );
  if (expectLeader !== undefined && !holders.every((one) => one === expectLeader))
    throw unexpected(`the locks are held by ${holders.join(', ')}, but only ${expectLeader} was expected`, [
      seq('status'),
    ]);
  if (expectEpoch !== undefined && expectEpoch !== plan.epoch)
    throw unexpected(`the epoch is ${plan.epoch}, but ${expectEpoch} was expected`, [seq('status')]);
}

function landed(changes: readonly NodeChange[]): string[] {
  return changes.filter(({ outcome }) => outcome === 'accepted').map(({ id }) => id);
}

/** A read of the node says more than the answer of the call: a lock of this owner that is gone stays gone. */
function settle(change: NodeChange, plan: FreeLocksPlan, after: ClusterView): void {
  const row = after.nodes.find(({ id }) => id === change.id);
  const lock = plan.locks.find(({ node }) => node === change.id);
  if (row === undefined || row.admission === null || lock === undefined) return;
  if (row.owner !== lock.owner) Object.assign(change, { outcome: 'accepted', refusal: '', why: '' });
  else if (change.outcome !== 'refused')
    Object.assign(change, { outcome: 'refused', refusal: '', why: `its lock is still held by ${lock.holder}` });
}

function failUnlessAll(changes: readonly NodeChange[]): void {
  const failed = changes.filter(({ outcome }) => outcome !== 'accepted');
  if (failed.length === 0) return;
  const freed = landed(changes);
  const open = failed.some(({ outcome }) => outcome === 'unknown');
  throw new SeqError({
    code: freed.length > 0 ? 'PARTIAL' : open ? 'OUTCOME_UNKNOWN' : 'CHANGE_REFUSED',
    exit: freed.length > 0 ? EXIT.partial : open ? EXIT.outcomeUnknown : EXIT.precondition,
    message:
      `only ${freed.length} of ${changes.length} locks were released; ` +
      failed.map(({ id, why }) => `${id}: ${why}`).join('; '),
    why: open ? 'a node did not respond, so its lock may or may not have been released' : 'a node rejected the request',
    changed: open ? 'unknown' : freed.length > 0 ? 'some' : 'nothing',
    changedNodes: freed,
    next: [seq('stepdown', { revoke: true }), seq('status')],
    retryable: true,
  });
}

function nextOf(options: FreeLocksOptions, plan: FreeLocksPlan, view: ClusterView): NextStep[] {
  const stopped = [...new Set(plan.locks.map(({ holder }) => holder))].filter((id) => !plan.candidates.includes(id));
  const starts = options.startSequencers?.() ?? knownStarts(view, stopped);
  if (plan.candidates.length > 0) return [seq('wait', { for: 'leader' }), ...starts];
  return starts.length > 0
    ? starts
    : [seq('run', { id: plan.locks[0]?.holder ?? blank('ID'), store: blank('DIR') }), seq('status')];
}
