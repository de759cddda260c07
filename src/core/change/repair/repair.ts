// Plans a repair, carries it out and proves it (docs/PROTOCOL.md sections 6, 8, 9). When there is a leader, its term
// does the work, on a request in `seq:leader:request`. Without a leader, a term of this command does it. Nothing else
// ever writes. Success means that the nodes were read again and are in order.
import { distinct, seq } from '../../errors/steps.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { displaced } from '../../protocol/configuration.js';
import { nodeMoved, requireExpectedOf } from '../../nodes/change-all.js';
import { gatherEvidence, type EvidenceOptions, type RepairEvidence } from './evidence.js';
import { pause } from '../../base/pause.js';
import type { RepairObstacle } from './obstacles.js';
import { planRepair, type Hand, type RepairPlan, type RepairWish } from './plan.js';
import { repairByLeader, type LeaderRepairOptions } from './by-leader.js';
import { repairByTerm, type RepairedNode, type TermOutcome } from './by-own-term.js';
import { repairedHeadText } from '../../format/node-records/repair-record.js';

const LEADER_VIEW_AGE_MS = 1500;

export interface RepairOptions extends EvidenceOptions, RepairWish, Omit<LeaderRepairOptions, 'expectedCluster'> {
  host: string;
  expect: { leader?: string; epoch?: number };
  confirm: (plan: RepairPlan, evidence: RepairEvidence) => Promise<void>;
}

export interface Repaired {
  plan: RepairPlan;
  /** Null when there was nothing to do, or in a dry run. */
  done: { by: string; epoch: number; nodes: RepairedNode[]; blocks: number; ms: number } | null;
  /** The work that is left, read from the nodes afterwards. Null when nothing was done. */
  after: RepairPlan | null;
  warnings: string[];
}

/** Whether the nodes that could be read are still damaged. A node that lags behind a leader is catching up. */
export function isDamageLeft({ steps, undecidable, hand }: RepairPlan): boolean {
  return (
    steps.some(({ kind }) => hand.by !== 'leader' || kind !== 'backfill') ||
    undecidable.some((one) => one.class !== 'silent' && one.class !== 'foreign')
  );
}

export async function plannedRepair(
  options: EvidenceOptions & RepairWish,
): Promise<{ plan: RepairPlan; evidence: RepairEvidence }> {
  const evidence = await gatherEvidence(options);
  const [elsewhere] = displaced(
    evidence.nodes.map(({ id, view }) => ({
      id,
      view: view && { config: view.admission === 'foreign' ? '' : view.config },
      url: options.nodes.find((node) => node.id === id)!.url,
    })),
  );
  if (elsewhere) throw nodeMoved(elsewhere);
  return { plan: planRepair(evidence, options), evidence };
}

export async function applyRepair(options: RepairOptions): Promise<Repaired> {
  const { clock, step } = options;
  step('reading the blocks of every node');
  const { plan, evidence } = await planWithSettledLeader(options);
  refuseUnexpected(evidence, options);
  if (options.dryRun || plan.steps.length === 0) {
    if (!options.dryRun) refuseUndecided(plan);
    return { plan, done: null, after: null, warnings: [] };
  }
  const { hand } = plan;
  if (hand.by === 'nobody') throw nobodyMay(hand);
  if (plan.obstacles.length === plan.steps.length) throw leaderCannot(plan.obstacles);
  const confirmed = await confirm(plan, evidence, options);
  const startedAt = clock.now();
  const first =
    hand.by === 'leader'
      ? await repairByLeader(confirmed.plan, options)
      : await repairByTerm(confirmed.plan, confirmed.evidence, options);
  const done = first.nodes.filter((node) => node.done).map((node) => node.node);
  options.changing('some', done);

  step('reading every node again');
  const { result, after } = await withProvenHead(first, options);
  const ms = Math.round(clock.now() - startedAt);
  const by = hand.by === 'leader' ? hand.leader.id : result.owner;
  const unfinished = unfinishedWork(plan, result, after);
  const outcome =
    unfinished.length === 0
      ? `repaired by ${by} under epoch ${result.epoch}`
      : `not finished: ${unfinished.join('; ')}`;
  const warnings = await recordRepair(plan, result, outcome, options);
  if (unfinished.length > 0)
    throw new SeqError({
      code: 'REPAIR_UNFINISHED',
      message: `only ${done.length} of ${result.nodes.length} nodes were repaired; ${unfinished.join('; ')}`,
      why: 'the repair stopped early; every block that it wrote is complete, and no node is worse off than before',
      changed: done.length > 0 ? 'some' : 'unknown',
      changedNodes: done,
      next: distinct([...[...after.obstacles, ...after.undecidable].flatMap(({ next }) => next), seq('repair plan')]),
      retryable: true,
    });
  const blocks = result.nodes.reduce((sum, node) => sum + node.blocks, 0);
  return {
    plan,
    done: { by, epoch: result.epoch, nodes: result.nodes, blocks, ms },
    after,
    warnings,
  };
}

/** The leader's view of a node is about a second old, so a node that has just come back may still be listed. */
async function planWithSettledLeader(options: RepairOptions): Promise<{ plan: RepairPlan; evidence: RepairEvidence }> {
  const first = await plannedRepair(options);
  if (options.dryRun || !first.plan.obstacles.some(({ kind }) => kind === 'cut-off')) return first;
  await pause(options.clock, LEADER_VIEW_AGE_MS, options.signal);
  options.signal?.throwIfAborted();
  return plannedRepair(options);
}

function leaderCannot(obstacles: readonly RepairObstacle[]): SeqError {
  return new SeqError({
    code: 'REPAIR_UNFINISHED',
    message: obstacles.map(({ reason }) => reason).join('; '),
    why: 'while there is a leader, only the leader writes to the nodes',
    changed: 'nothing',
    next: distinct(obstacles.flatMap(({ next }) => next)),
    retryable: true,
  });
}

/**
 * Reads the nodes again. A re-admission makes a new configuration, and copies from before it prove nothing (section 7).
 * A leader's next block proves the head again. A repair makes no block, so one more term proposes the same head.
 */
async function withProvenHead(
  result: TermOutcome,
  options: RepairOptions,
): Promise<{ result: TermOutcome; after: RepairPlan }> {
  const read = () => plannedRepair({ ...options, choose: [] });
  const { plan, evidence } = await read();
  const onlySettles = plan.steps.length > 0 && plan.steps.every(({ kind }) => kind === 'settle');
  if (plan.hand.by !== 'own-term' || plan.goal.hash !== result.hash || !onlySettles) return { result, after: plan };
  try {
    const { epoch, owner } = await repairByTerm(plan, evidence, options);
    return { result: { ...result, epoch, owner }, after: (await read()).plan };
  } catch (error) {
    // A sequencer may have been promoted in between. Then its first block proves the head.
    if (error instanceof SeqError && error.code === 'REPAIR_LOST') return { result, after: (await read()).plan };
    throw error;
  }
}

/** The operator took time to confirm. The confirmed plan must still be the plan. */
async function confirm(
  plan: RepairPlan,
  evidence: RepairEvidence,
  options: RepairOptions,
): Promise<{ plan: RepairPlan; evidence: RepairEvidence }> {
  const askedAt = options.clock.now();
  await options.confirm(plan, evidence);
  return options.clock.now() - askedAt > 1000 ? reread(plan, options) : { plan, evidence };
}

/** What the repair left undone, by its own answer and by what the nodes showed afterwards. Empty: it succeeded. */
function unfinishedWork(plan: RepairPlan, result: TermOutcome, after: RepairPlan): string[] {
  const failed = result.nodes.filter(({ done }) => !done);
  const left = after.steps.filter(
    ({ node }) => plan.steps.some((planned) => planned.node === node) && !failed.some((one) => one.node === node),
  );
  return [
    ...new Set(failed.map(({ why }) => why)),
    ...left.map(({ node, kind }) => `${node} still needs the step ${kind}`),
  ];
}

/** Writes the audit record. Returns warnings. */
function recordRepair(
  plan: RepairPlan,
  result: TermOutcome,
  outcome: string,
  options: RepairOptions,
): Promise<string[]> {
  const removed = (one: RepairPlan['steps'][number]): string => (one.removes === '' ? '' : `; ${one.removes}`);
  const before = plan.steps.map((one) => `${one.node} ${one.kind} ${one.from}-${one.to}: ${one.why}${removed(one)}`);
  const chosen = plan.chosen.map((one) => `${one.height}:${one.hash}`).join(', ');
  return auditChange(options, {
    what: 'repair',
    plan: plan.digest,
    outcome: outcome.slice(0, 1000),
    epoch: String(result.epoch),
    before: before.join('\n').slice(0, 4000),
    after: `${repairedHeadText(result)}${chosen === '' ? '' : `; chosen ${chosen}`}`,
  });
}

/** Why nobody may write now. Some causes end by themselves, so a retry helps. The others need an operator. */
export function nobodyMay(hand: Extract<Hand, { by: 'nobody' }>): SeqError {
  return new SeqError({
    code: hand.code,
    exit:
      hand.code === 'NO_QUORUM' || hand.code === 'LEADER_UNKNOWN'
        ? EXIT.noQuorum
        : hand.code === 'LOCKS_HELD'
          ? EXIT.tryAgain
          : EXIT.precondition,
    message: `the repair cannot start; ${hand.why}`,
    why:
      'a repair needs the lease, so either the leader must do the repair or this command must be able ' +
      'to take the lease',
    changed: 'nothing',
    next: hand.next,
    retryable: hand.retryable,
  });
}

async function reread(
  plan: RepairPlan,
  options: RepairOptions,
): Promise<{ plan: RepairPlan; evidence: RepairEvidence }> {
  const again = await plannedRepair(options);
  if (again.plan.digest === plan.digest) return again;
  throw new SeqError({
    code: 'PLAN_STALE',
    message: `the cluster changed while you were confirming; ${whatMoved(plan, again.plan)}`,
    why: 'a plan is valid only for the state that it was made from',
    changed: 'nothing',
    next: [seq('repair plan')],
    retryable: true,
  });
}

function whatMoved(before: RepairPlan, now: RepairPlan): string {
  if (before.hand.by !== now.hand.by)
    return now.hand.by === 'leader' ? `${now.hand.leader.id} leads now` : 'the leader is gone';
  if (before.goal.hash !== now.goal.hash) return `the newest height is now ${now.goal.height}`;
  const steps = (plan: RepairPlan): string =>
    plan.steps.map((step) => `${step.node} ${step.kind}`).join(', ') || 'nothing to do';
  return steps(before) === steps(now) ? 'the state of a node has changed' : `the plan is now: ${steps(now)}`;
}

function refuseUnexpected({ view }: RepairEvidence, { expect }: RepairOptions): void {
  const epoch =
    view.leader?.epoch ??
    Math.max(0, ...view.nodes.flatMap((node) => (node.admitted && node.epoch !== null ? [node.epoch] : [])));
  requireExpectedOf({ leader: view.leader?.id ?? '', epoch }, expect, [seq('repair plan')]);
}

/** Nothing can be written yet, because a person has to choose first. */
function refuseUndecided(plan: RepairPlan): void {
  const conflict = plan.undecidable.find((one) => one.class === 'conflict');
  if (conflict === undefined) return;
  throw new SeqError({
    code: 'CHOICE_NEEDED',
    message:
      `${conflict.why}: ` +
      conflict.copies
        .map(
          ({ hash, epoch, owner, nodes }) =>
            `${hash.slice(0, 16)} of epoch ${epoch} by ${owner || 'an unknown writer'} on ${nodes.join(', ')}`,
        )
        .join('; '),
    why: 'seq never chooses between conflicting blocks by itself; specify the block to keep with --choose-block',
    changed: 'nothing',
    next: conflict.next.length > 0 ? conflict.next : [seq('repair plan')],
  });
}
