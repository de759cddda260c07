// Moves leadership on purpose (docs/PROTOCOL.md sections 2, 4 and 6). It asks the leader through `seq:leader:request`,
// or deletes the lock of a leader that does not answer. It succeeds only when a successor has committed the next height
// under a higher epoch. An outcome that is not known is reported as unknown, never as done or as refused.
import { seq } from '../../errors/steps.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import type { ClusterView } from '../../inspect/view/cluster-view.js';
import { poll, sleep } from '../../base/pause.js';
import { type Epoch, type Height, sequencerOf } from '../../protocol/types.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { refuseNoAnswer } from '../../inspect/view/nodes/no-answer.js';
import { inspectWithProbes } from '../../inspect/view/inspect.js';
import { askAll } from '../../nodes/ask-all.js';
import { requireTimeToWatch } from './free-locks.js';
import { callAll, leaveRequest, notTaken, unlessRefused, withdrawRequest, type Replies } from '../ask-leader.js';
import { refused, type AwaitedChange } from '../operator-change.js';
import { isBusy, planStepdown, type StepdownPlan, type StepdownWish } from './stepdown-plan.js';
import { watchChain, type Succession } from './stepdown-watch.js';

export interface StepdownOptions extends StepdownWish, AwaitedChange {
  /** Delete the lock of a leader that does not answer, instead of asking it. */
  revoke: boolean;
  /** The operator's --timeout, which also limits how long a leader is watched before a revoke. */
  mostWatchMs?: number;
  /** Shows the plan and asks; throws when the answer is no. */
  confirm: (plan: StepdownPlan) => Promise<void>;
}

export interface StepdownDone {
  plan: StepdownPlan;
  /** null when it was a dry run. */
  done: (Succession & { to: string; gapBlocks: number | null }) | null;
  warnings: string[];
}

/**
 * How long a block of the old leader is waited for beyond two block times, so that the gap can be measured from its
 * arrival.
 */
const WATCH_SLACK_MS = 500;
/** After this long, the check that a leader does not write is made again. */
const STALE_MS = 1000;
/**
 * How long the chosen one alone may promote after a revoke; a leader that hands over by itself keeps one ttl for it.
 */
const HANDOVER_MS = 2000;
const BUSY_POLL_MS = 100;

export async function stepDown(options: StepdownOptions): Promise<StepdownDone> {
  const { clock } = options;
  options.step('finding the leader');
  const plan = await settledPlan(options);
  if (options.revoke) await refuseAliveLeader(options, plan);
  if (options.dryRun) return { plan, done: null, warnings: [] };
  const askedAt = clock.now();
  await options.confirm(plan);
  // The operator took time to confirm, and the leader may have come back meanwhile.
  if (options.revoke && clock.now() - askedAt > STALE_MS) await refuseAliveLeader(options, plan);
  try {
    return await handOver(options, plan);
  } catch (error) {
    const missedTerm = error instanceof SeqError && error.code === 'EXPECTATION' && error.changed === 'nothing';
    const renewed = missedTerm && !options.revoke ? await planInNextTerm(options, plan) : null;
    if (renewed === null) throw error;
    return handOver(options, renewed);
  }
}

/**
 * A request is valid in one term, and a leader may renew its term at any time, as the first one of a lane soon does.
 * The operator's confirmation still holds for the same leader and successor. Null if that handover is refused now.
 */
async function planInNextTerm(
  options: StepdownOptions,
  { leader, to, named }: StepdownPlan,
): Promise<StepdownPlan | null> {
  try {
    return { ...(await settledPlan({ ...options, to, expect: { ...options.expect, leader: leader.id } })), named };
  } catch (error) {
    if (error instanceof SeqError && !options.signal?.aborted) return null;
    throw error;
  }
}

async function handOver(options: StepdownOptions, plan: StepdownPlan): Promise<StepdownDone> {
  const { nodes, limitMs, clock } = options;
  const watch = watchChain(nodes, limitMs, clock, { height: plan.height, epochFrom: plan.leader.epoch });
  try {
    if (plan.rests) watch.measureFromNow();
    else {
      options.step(`waiting for the next block of ${plan.leader.id}, to measure the gap in block production`);
      await Promise.race([
        watch.started,
        sleep(options, options.revoke ? WATCH_SLACK_MS : 2 * (plan.blockTimeMs ?? 1000) + WATCH_SLACK_MS),
      ]);
    }
    options.step(options.revoke ? `deleting the locks of ${plan.leader.id}` : `asking ${plan.leader.id} to step down`);
    options.changing('unknown', []);
    const { id, replies } = await send(options, plan);
    const refusal = notTaken(replies, plan.leader, options.revoke ? 'release' : 'request', seq('status'));
    if (refusal !== null) throw refusal;
    options.step(`waiting until a successor of ${plan.leader.id} has committed a block`);
    const inTime = () => Promise.race([watch.succession, sleep(options, options.timeoutMs).then(() => null)]);
    const succession = await (options.revoke
      ? inTime()
      : unlessRefused(options, { id, leader: plan.leader.id }, inTime));
    if (succession === null) throw await explainSilence(options, plan, id, watch.height());
    return await settle(options, plan, id, succession);
  } finally {
    watch.stop();
  }
}

/** A successor's busy child either catches up or falls behind within seconds. A revoke does not wait for that. */
async function settledPlan(options: StepdownOptions): Promise<StepdownPlan> {
  const { clock, timeoutMs, revoke, dryRun } = options;
  let awaited: string | undefined;
  const settled = await poll(options, { everyMs: BUSY_POLL_MS, endAt: clock.now() + timeoutMs }, async () => {
    const { view, probes } = await probe(options);
    refuseNoAnswer(view);
    const plan = planStepdown(view, probes, options);
    if (revoke || dryRun || !isBusy(view, plan.to)) return plan;
    if (awaited !== plan.to) options.step(`waiting for the child process of ${plan.to} to catch up`);
    awaited = plan.to;
    return undefined;
  });
  if (settled !== undefined) return settled;
  throw refused(
    'CANDIDATE_NOT_READY',
    `${awaited} cannot take over: its child process did not catch up within ${Math.round(timeoutMs)} ms`,
    'receipts would be delayed until that child process has caught up',
    [seq('status', { o: 'wide' })],
  );
}

/** A revoke makes no request, so its id is ''. The owner token names one term: the lock of any other term stays. */
async function send(options: StepdownOptions, { leader, to }: StepdownPlan): Promise<{ id: string; replies: Replies }> {
  if (!options.revoke) return leaveRequest(options, leader, { kind: 'stepdown', to, plan: '' }, options.timeoutMs);
  const handover = { to, ttlMs: HANDOVER_MS };
  return { id: '', replies: await callAll(options, { script: 'release_lock', owner: leader.owner, handover }) };
}

function probe({ nodes, limitMs, clock, expectedCluster }: StepdownOptions): ReturnType<typeof inspectWithProbes> {
  return inspectWithProbes({ nodes, limitMs, clock, expectedCluster });
}

/**
 * Only a leader that does not write may lose its lock. A leader that commits, or renews its lease, answers a request.
 */
async function refuseAliveLeader(options: StepdownOptions, plan: StepdownPlan): Promise<void> {
  const { leader } = plan;
  const watchMs = requireTimeToWatch(plan.watchMs, options);
  options.step(`checking whether ${leader.id} is still writing`);
  const startedAt = options.clock.now();
  await sleep(options, watchMs);
  const { view } = await probe(options);
  const now = view.leader;
  if (now === null || now.owner !== leader.owner) {
    throw new SeqError({
      code: 'EXPECTATION',
      message:
        `${leader.id} no longer holds the lease of epoch ${leader.epoch}; ` +
        `${now === null ? 'there is no leader' : `${now.id} leads in epoch ${now.epoch}`}`,
      why: "the leader's lease expired, or it started a new term, while this command was running",
      changed: 'nothing',
      next: [seq('status')],
    });
  }
  const left = leader.ttlMs - (options.clock.now() - startedAt);
  const renewed = now.ttlMs > left + 50;
  if ((view.committed?.height ?? 0) <= plan.height && !renewed) return;
  throw new SeqError({
    code: 'LEADER_ANSWERS',
    message:
      `${leader.id} is alive; ` +
      `${renewed ? 'it renewed its lease' : `it committed height ${view.committed?.height}`} within ` +
      `${Math.round(watchMs)} ms`,
    why: '--revoke is only for a leader that does not respond, and this leader can hand over normally',
    changed: 'nothing',
    next: [seq('stepdown', { to: plan.to })],
  });
}

async function settle(
  options: StepdownOptions,
  plan: StepdownPlan,
  id: string,
  succession: Succession,
): Promise<StepdownDone> {
  const { leader, to } = plan;
  const successor = await writerOf(options, succession.height, succession.hash, succession.epoch);
  const by = successor ?? 'an unknown sequencer';
  if (successor === leader.id) throw await cameBack(options, plan, id, succession);
  const outcome = `${by} committed height ${succession.height} in epoch ${succession.epoch}`;
  const warnings = await audit(options, plan, succession.epoch, outcome);
  if (successor === null || (plan.named && successor !== to)) {
    throw new SeqError({
      code: 'WRONG_SUCCESSOR',
      message: `${leader.id} stepped down, but ${outcome}${plan.named ? ` instead of ${to}` : ''}`,
      why:
        successor === null
          ? 'no node returned the first block after the handover, so the new leader is unknown'
          : `${to} did not take over within the time reserved for the chosen successor`,
      changed: 'some',
      next: [seq('status'), ...(plan.named ? [seq('stepdown', { to })] : [])],
    });
  }
  const { blockTimeMs } = plan;
  const gapBlocks = blockTimeMs === null ? null : Math.max(0, Math.round(succession.gapMs / blockTimeMs) - 1);
  return { plan, done: { ...succession, to: successor, gapBlocks }, warnings };
}

/** Nothing was committed under a higher epoch in time. Is everything as before, or is the outcome unknown? */
async function explainSilence(
  options: StepdownOptions,
  plan: StepdownPlan,
  id: string,
  before: Height,
): Promise<SeqError> {
  const { leader } = plan;
  const withdrawn = options.revoke ? false : await withdraw(options, id);
  // A leader that was reading the request at this moment steps down within two node timeouts. If it goes on committing,
  // it did not read it.
  let view!: ClusterView;
  await poll(options, { everyMs: 50, endAt: options.clock.now() + 3000 }, async () => {
    ({ view } = await probe(options));
    return view.leader?.owner !== leader.owner || (view.committed?.height ?? 0) > before + 1 ? true : undefined;
  });
  const limit = `within ${Math.round(options.timeoutMs)} ms`;
  if (withdrawn && view.leader?.owner === leader.owner && (view.committed?.height ?? 0) > before + 1) {
    return new SeqError({
      code: 'REQUEST_UNANSWERED',
      message: `${leader.id} did not act on the request ${limit}, and is still the leader in epoch ${leader.epoch}`,
      why: 'the request was withdrawn from every node',
      changed: 'nothing',
      next: [seq('stepdown'), seq('status')],
      retryable: true,
    });
  }
  const moved =
    view.leader === null
      ? view.leaderKnown
        ? 'there is no leader'
        : 'the leader is unknown'
      : `${view.leader.id} leads in epoch ${view.leader.epoch}`;
  await audit(options, plan, view.leader?.epoch ?? leader.epoch, `unknown: ${moved}`);
  return new SeqError({
    code: 'HANDOVER_UNKNOWN',
    message:
      `no successor of ${leader.id} committed a block ${limit} (${moved}; the committed height is ` +
      `${view.committed?.height ?? 'unknown'})`,
    why:
      view.hold === null
        ? 'the request was sent, but its outcome is unknown'
        : `the request was sent, but ${view.hold.by} has since paused failover with seq hold (` +
          `${view.hold.reason}), so no sequencer takes over until the pause ends`,
    changed: 'unknown',
    next: [...(view.hold === null ? [] : [seq('resume')]), seq('status'), seq('history')],
    retryable: true,
  });
}

/**
 * The same sequencer leads under a higher epoch. It renewed its term before it saw the request, or it stepped down and
 * was elected again.
 */
async function cameBack(
  options: StepdownOptions,
  plan: StepdownPlan,
  id: string,
  succession: Succession,
): Promise<SeqError> {
  const { leader } = plan;
  const replies = await askAll(options.nodes, (node) => node.call({ script: 'inspect' }, options.limitMs), options);
  const waiting = replies.some((reply) => reply.outcome === 'accepted' && reply.value.request?.id === id);
  if (!options.revoke && waiting && (await withdraw(options, id))) {
    return new SeqError({
      code: 'EXPECTATION',
      message:
        `${leader.id} started a new term (epoch ${leader.epoch} to ${succession.epoch}) before it saw ` +
        'the request to step down',
      why: 'a request to step down is valid only in the epoch for which it was made',
      changed: 'nothing',
      next: [seq('stepdown')],
      retryable: true,
    });
  }
  await audit(options, plan, succession.epoch, `${leader.id} became leader again in epoch ${succession.epoch}`);
  return new SeqError({
    code: 'NO_SUCCESSOR',
    exit: EXIT.partial,
    message: `${leader.id} stepped down, but became leader again in epoch ${succession.epoch}`,
    why: `${plan.to} did not take over within the time reserved for the chosen successor`,
    changed: 'some',
    next: [seq('status', { o: 'wide' })],
    retryable: true,
  });
}

/** The owner of the entry, from any node that holds exactly this entry. */
async function writerOf(options: StepdownOptions, height: Height, hash: string, epoch: Epoch): Promise<string | null> {
  const reads = await askAll(
    options.nodes,
    (node) => node.read({ from: height, to: height, limit: 2, data: false }, options.limitMs),
    options,
  );
  for (const read of reads) {
    const entry =
      read.outcome === 'accepted' ? read.value.entries.find((e) => e.hash === hash && e.epoch >= epoch) : undefined;
    if (entry) return sequencerOf(entry.owner);
  }
  return null;
}

/** Removes the request. True when every node answers that it does not hold it any more. */
async function withdraw(options: StepdownOptions, id: string): Promise<boolean> {
  const replies = await withdrawRequest(options, id);
  return replies.every(
    ({ reply }) => reply.outcome === 'accepted' || (reply.outcome === 'refused' && reply.reason === 'NOT_ADMITTED'),
  );
}

function audit(options: StepdownOptions, plan: StepdownPlan, epoch: Epoch, outcome: string): Promise<string[]> {
  return auditChange(options, {
    what: options.revoke ? 'stepdown --revoke' : 'stepdown',
    outcome,
    epoch: String(plan.leader.epoch),
    before: `${plan.leader.id} in epoch ${plan.leader.epoch}, height ${plan.height}`,
    after: `epoch ${epoch}`,
  });
}
