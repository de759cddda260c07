// Carries a recovery out (docs/PROTOCOL.md section 8): mark every node with the next generation, fill missing blocks,
// admit, verify. Marks come first, on every node of the plan. So of two recoveries at most one goes on. Once a quorum
// is marked, no term of the old generation can commit. After an interruption the next run plans from what it finds, and
// goes on to a generation of its own. A node that fails after the marks is left to the leader, while a quorum remains.
// A node that has left the generation stops the run, because a later recovery may be about to take the other nodes.
import { asDryRun } from '../../errors/given-step.js';
import type { GivenStep } from '../../errors/steps.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import type { Clock, NodePort, Random } from '../../ports/ports.js';
import { ProgressCounter, type BeginPhase } from '../../text/progress.js';
import { configurationText } from '../../protocol/configuration.js';
import { quorumOf } from '../../timings/config.js';
import { describeReply } from '../../protocol/describe.js';
import type { Block, NodeCall, NodeReply, NodeView, ReplyTo } from '../../protocol/types.js';
import { bounded } from '../../nodes/ask-all.js';
import { BlockUnavailable, type BlockSource } from '../../block-source/block-source.js';
import { rejectIfDenied } from '../../nodes/denied-write.js';
import type { Link } from './evidence.js';
import { prepareFillSource } from './fill-source.js';
import type { Gathered } from './gather.js';
import type { NodePlan } from './node-plans.js';
import type { RecoveryDecision, RecoveryPlan } from './plan.js';
import { RECOVERY_NONCE, RECOVERY_OWNER } from './stand-ins.js';

const BATCH = 32;
const BATCH_BYTES = 4 * 1024 * 1024;
const KEEP_MS = 86_400_000;
/** The lock of an admission by this command. It expires if this process dies before it releases the lock. */
const LOCK_MS = 2000;
const ATTEMPTS = 3;

export interface RecoverOptions {
  /** Under the new generation, all configured nodes. */
  nodes: readonly NodePort[];
  /** The same nodes in whatever generation. Payloads are read through them. */
  readers: readonly NodePort[];
  limitMs: number;
  clock: Clock;
  random: Random;
  command: GivenStep;
  /** An operator's hold that the nodes may have forgotten. `lifted`: they may have one from an old dump. */
  hold?: { by: string; reason: string; ttlMs: number } | 'lifted' | undefined;
  step(doing: string): void;
  beginPhase?: BeginPhase | undefined;
  /** Called with the nodes known to be changed. */
  changed(nodes: string[]): void;
}

export async function carryOut(
  plan: RecoveryPlan,
  gathered: Gathered,
  options: RecoverOptions,
): Promise<{ admitted: string[]; warnings: string[] }> {
  const { nodes, random, step } = options;
  const owner = `${RECOVERY_OWNER}${random.hex(8)}`;
  const nonce = `${RECOVERY_NONCE}${random.hex(8)}`;
  const work = plan.nodes
    .filter((one) => one.action !== 'left-out')
    .map((one) => ({ one, node: nodes.find((node) => node.id === one.id) as NodePort }));
  const by = { owner, epoch: plan.epoch, nonce };
  const challenges = new Map<string, { challenge?: string }>();

  const named = new Set(work.map(({ one }) => one.id));
  const config = configurationText({
    ...plan.configuration,
    members: plan.configuration.members.map((member) => ({
      ...member,
      incarnation: named.has(member.id) ? nonce : '',
    })),
  });

  const readers = options.readers.filter(({ id }) => named.has(id));
  const fetched = new ProgressCounter(options.beginPhase?.('fetched', 'blocks'));
  const source = await prepareFillSource(plan, gathered, readers, fetched).catch((error: unknown) => {
    throw error instanceof BlockUnavailable ? brokenOff(options, [describeUnavailable(error)], true) : error;
  });

  step('writing the new cluster id (generation) to every node');
  await markAll(work, options, async ({ one, node }) => {
    const reply = await once(
      node,
      {
        script: 'recover_node',
        ...by,
        expect: one.expect,
        keep: one.action !== 'refill',
        facts: one.facts,
        keepMs: one.drops ? 1 : KEEP_MS,
        config,
      },
      options,
    );
    if (reply.outcome === 'accepted') challenges.set(one.id, reply.value);
    return reply;
  });

  const remaining = new RemainingNodes(work, quorumOf(plan.configuration.members.length), options);
  const filled = new ProgressCounter(options.beginPhase?.('wrote', 'blocks'));
  for (const { one } of work) filled.expect(plan.top.height - one.fillFrom + 1);
  for (const { one, node } of work) {
    if (one.action === 'keep') continue;
    step(`filling ${one.id}`);
    const target = { one, node, by: { ...by, ...challenges.get(one.id) } };
    const failure = await fill(target, { plan, source, options }, filled);
    if (failure !== undefined) remaining.leaveOut([failure], []);
  }
  step('admitting every node');
  const { height: head, hash: headHash } = plan.top;
  await remaining.each('admitted', async ({ one, node }): Promise<NodeReply<unknown>> => {
    const answered = challenges.get(one.id);
    const reply = await again(node, { script: 'admit', ...by, ...answered, ttlMs: LOCK_MS, head, headHash }, options);
    // After a lost reply the call is made again. The verification shows whether the first call ran.
    return reply.outcome === 'refused' && reply.reason === 'STALE_NONCE'
      ? { outcome: 'accepted', incarnation: '', value: {} }
      : reply;
  });
  // The lock of the admission keeps candidates out until the hold stands.
  const { hold } = options;
  if (hold === 'lifted') await Promise.all(work.map(({ node }) => again(node, { script: 'clear_hold' }, options)));
  else if (hold)
    await remaining.each('put on hold', ({ node }) => again(node, { script: 'set_hold', ...hold }, options));
  await Promise.all(work.map(({ node }) => again(node, { script: 'release_lock', owner }, options)));

  step('verifying every node');
  await remaining.each('verified', async ({ node }) => {
    const reply = await again(node, { script: 'inspect' }, options);
    if (reply.outcome !== 'accepted') return reply;
    const view: NodeView = reply.value;
    if (view.cluster !== '' && view.cluster !== plan.cluster)
      return { outcome: 'refused', reason: 'WRONG_CLUSTER', detail: { why: 'cluster', actual: view.cluster } };
    const good =
      view.admission === 'admitted' &&
      view.cluster === plan.cluster &&
      view.incarnation === nonce &&
      view.head >= head &&
      view.epoch >= plan.epoch;
    return good
      ? reply
      : {
          outcome: 'refused',
          reason: 'EXPECTATION',
          detail: {
            why:
              `the node's admission state is "${view.admission}" in cluster ${view.cluster}, at height ` +
              `${view.head}`,
          },
        };
  });
  return {
    admitted: remaining.work.map(({ one }) => one.id),
    warnings: remaining.failures.map((reason) => `${reason}; the recovery left this node for the leader to re-admit`),
  };
}

/**
 * Nodes that a finished recovery left behind are marked for the leader. The leader fills and admits them like any node
 * that lost its data.
 */
export async function handToLeader(
  decision: Pick<Extract<RecoveryDecision, { outcome: 'not-needed' }>, 'rejoin'>,
  genesis: string,
  options: RecoverOptions,
): Promise<string[]> {
  const { random, nodes } = options;
  const facts = { head: 0, headEpoch: 0, headHash: genesis, floor: 0, floorHash: genesis };
  const work = decision.rejoin.map((one) => ({ one, node: nodes.find((node) => node.id === one.id) as NodePort }));
  await markAll(work, options, ({ one, node }) =>
    once(
      node,
      {
        script: 'recover_node',
        owner: `${RECOVERY_OWNER}${random.hex(8)}`,
        nonce: `${RECOVERY_NONCE}${random.hex(8)}`,
        epoch: one.epoch,
        expect: one.expect,
        keep: false,
        facts,
        keepMs: KEEP_MS,
      },
      options,
    ),
  );
  return decision.rejoin.map((one) => one.id);
}

async function fill(
  {
    one,
    node,
    by,
  }: { one: NodePlan; node: NodePort; by: { owner: string; epoch: number; nonce: string; challenge?: string } },
  { plan, source, options }: { plan: RecoveryPlan; source: BlockSource; options: RecoverOptions },
  filled: ProgressCounter,
): Promise<NodeFailure | undefined> {
  for (let from = one.fillFrom; from <= plan.top.height;) {
    const blocks = await blocksFrom(from, plan, source, options);
    const replies = await node.backfill({ ...by, ttlMs: LOCK_MS, mode: 'repair', blocks }, 10_000);
    const bad = replies.find((reply) => reply.outcome !== 'accepted');
    if (bad) return failureOf(one.id, `could not be backfilled at height ${from}`, bad);
    from += blocks.length;
    filled.advance(blocks.length);
  }
  return undefined;
}

/** The next blocks of the chain with their payloads, checked against the plan's hashes. */
async function blocksFrom(
  from: number,
  plan: RecoveryPlan,
  source: BlockSource,
  options: RecoverOptions,
): Promise<{ block: Block; entryEpoch: number }[]> {
  const linkAt = (height: number): Link => plan.chain.links[height - plan.chain.floor - 1]!;
  const last = Math.min(plan.top.height, from + BATCH - 1);
  let to = from;
  for (let bytes = linkAt(from).bytes ?? 0; to < last; to++) {
    bytes += linkAt(to + 1).bytes ?? 0;
    if (bytes > BATCH_BYTES) break;
  }
  const batch: { block: Block; entryEpoch: number }[] = [];
  try {
    for await (const { height, hash, parent, timestamp, data } of source.readKnown(from, to, (at) => linkAt(at).hash)) {
      // A store has epoch 0 for a block that only its successor proved. A reader that tails after the id
      // `height-0` would never get such an entry.
      batch.push({ block: { height, hash, parent, timestamp, data }, entryEpoch: linkAt(height).epoch || plan.epoch });
    }
  } catch (error) {
    if (!(error instanceof BlockUnavailable)) throw error;
    throw brokenOff(options, [describeUnavailable(error)]);
  }
  return batch;
}

function describeUnavailable({ height, message }: BlockUnavailable): string {
  return `block ${height} can no longer be read from any node or store (${message})`;
}

type NodeAction<W> = (each: W) => Promise<NodeReply<unknown>>;

interface NodeFailure {
  id: string;
  reason: string;
  /** No leader of this generation could re-admit the node. */
  isInOtherGeneration: boolean;
}

function failureOf(id: string, what: string, reply: NodeReply<unknown>): NodeFailure {
  const isInOtherGeneration = reply.outcome === 'refused' && reply.reason === 'WRONG_CLUSTER';
  return { id, reason: `${id} ${what}: ${describeReply(reply)}`, isInOtherGeneration };
}

async function runOnAll<W extends { node: NodePort }>(
  work: readonly W[],
  what: string,
  act: NodeAction<W>,
): Promise<{ replies: NodeReply<unknown>[]; done: string[]; failed: NodeFailure[] }> {
  const answers = await Promise.all(work.map(async (each) => ({ id: each.node.id, reply: await act(each) })));
  return {
    replies: answers.map(({ reply }) => reply),
    done: answers.flatMap(({ id, reply }) => (reply.outcome === 'accepted' ? id : [])),
    failed: answers.flatMap(({ id, reply }) =>
      reply.outcome === 'accepted' ? [] : failureOf(id, `was not ${what}`, reply),
    ),
  };
}

/** No node may fail here. One that has changed since the plan may hold a block that the plan lacks. */
async function markAll<W extends { node: NodePort }>(
  work: readonly W[],
  options: RecoverOptions,
  mark: NodeAction<W>,
): Promise<void> {
  const { replies, done, failed } = await runOnAll(work, 'marked', mark);
  rejectIfDenied(replies);
  options.changed(done);
  if (failed.length === 0) return;
  const reasons = failed.map(({ reason }) => reason);
  throw brokenOff(
    options,
    reasons,
    replies.every(({ outcome }) => outcome === 'refused'),
    done,
  );
}

/** The marked nodes that have not failed since. Invariant: they are a quorum, or the recovery has thrown. */
class RemainingNodes<W extends { node: NodePort }> {
  readonly failures: string[] = [];

  constructor(
    public work: readonly W[],
    private readonly quorum: number,
    private readonly options: RecoverOptions,
  ) {}

  async each(what: string, act: NodeAction<W>): Promise<void> {
    const { done, failed } = await runOnAll(this.work, what, act);
    if (failed.length > 0) this.leaveOut(failed, done);
  }

  /** `done`: the nodes on which the failed step has succeeded. */
  leaveOut(failed: readonly NodeFailure[], done: string[]): void {
    this.failures.push(...failed.map(({ reason }) => reason));
    this.work = this.work.filter(({ node }) => !failed.some(({ id }) => id === node.id));
    if (this.work.length < this.quorum || failed.some(({ isInOtherGeneration }) => isInOtherGeneration))
      throw brokenOff(this.options, this.failures, false, done);
  }
}

function once<C extends NodeCall>(node: NodePort, call: C, { limitMs, clock }: RecoverOptions): Promise<ReplyTo<C>> {
  return bounded(node.call(call, limitMs) as Promise<NodeReply<never>>, limitMs, clock) as Promise<ReplyTo<C>>;
}

/** For calls that may be repeated. */
async function again<C extends NodeCall>(node: NodePort, call: C, options: RecoverOptions): Promise<ReplyTo<C>> {
  for (let attempt = 1; ; attempt++) {
    const reply = await once(node, call, options);
    if (reply.outcome !== 'unknown' || attempt === ATTEMPTS) return reply;
  }
}

function brokenOff(options: RecoverOptions, reasons: string[], untouched = false, nodes: string[] = []): SeqError {
  if (untouched) {
    return new SeqError({
      code: 'PLAN_STALE',
      message: `the nodes have changed since the plan was made: ${reasons.join('; ')}`,
      why: 'a plan is valid only for the state that it was made from',
      changed: 'nothing',
      next: [asDryRun(options.command)],
      retryable: true,
    });
  }
  return new SeqError({
    code: 'RECOVERY_BROKEN_OFF',
    exit: nodes.length > 0 ? EXIT.partial : EXIT.outcomeUnknown,
    message: `the recovery stopped: ${reasons.join('; ')}`,
    why: 'the nodes that this recovery has changed stay out of service until a recovery completes',
    changed: nodes.length > 0 ? 'some' : 'unknown',
    changedNodes: nodes,
    next: [asDryRun(options.command)],
    retryable: true,
  });
}
