// A repair by the leader (docs/PROTOCOL.md sections 6, 8, 9). The order lies in `seq:leader:request` on the nodes. The
// leader's own term carries it out and records the outcome in the audit log. This side writes no block.
import { seq } from '../../errors/steps.js';
import { SeqError } from '../../errors/errors.js';
import { answerText, isRefusal, type LeaderAnswer } from '../../format/node-records/leader-answer.js';
import { inspectCluster } from '../../inspect/view/inspect.js';
import { askAll } from '../../nodes/ask-all.js';
import { poll } from '../../base/pause.js';
import { answerTo, standsOn } from '../../nodes/records/requests.js';
import { quorumOf } from '../../protocol/quorum.js';
import type { NodeView } from '../../protocol/types.js';
import { writeOrder, type RepairOrder } from '../../lane/lead/repair-order.js';
import { leaveRequest, notTaken, withdrawRequest } from '../ask-leader.js';
import type { AwaitedChange } from '../operator-change.js';
import type { TermOutcome } from './by-own-term.js';
import type { Hand, RepairPlan, RepairStep } from './plan.js';

export interface LeaderRepairOptions extends AwaitedChange {
  expect: { leader?: string; epoch?: number };
  /** Every node refused: nothing was changed after all. */
  unchanged: () => void;
}

const POLL_MS = 50;
/** How long the record of a request is awaited after the request has vanished or its term has ended. */
const GONE_MS = 2000;
/** A leader renews its term to reach a node with a higher epoch. Each new term is asked again. */
const MAX_RENEWALS = 3;
const RENEWAL_MS = 500;

/** The leader that is asked, its term, and what identifies this repair. */
interface Asked {
  leader: Extract<Hand, { by: 'leader' }>['leader'];
  /** Of the request. */
  id: string;
}

export async function repairByLeader(plan: RepairPlan, options: LeaderRepairOptions): Promise<TermOutcome> {
  if (plan.hand.by !== 'leader')
    throw new SeqError({
      code: 'BUG',
      message: 'a repair by the leader was requested, but the plan has no leader',
      why: plan.hand.by,
      changed: 'nothing',
      next: [],
    });
  let { leader } = plan.hand;
  await refuseSecond(leader, options);
  const endAt = options.clock.now() + options.timeoutMs;
  const repaired: string[] = [];
  let failure = '';
  options.changing('unknown', []);
  for (const [at, steps] of turnsOf(plan).entries()) {
    const askWithin = (timeoutMs: number): Promise<LeaderAnswer | SeqError> | null =>
      timeoutMs > 0 ? ask(leader, orderFor(plan, steps, timeoutMs), { ...options, timeoutMs }) : null;
    const leftMs = (): number => Math.round(endAt - options.clock.now());
    let answer = await askWithin(at === 0 ? options.timeoutMs : leftMs());
    if (answer instanceof SeqError && at === 0) {
      options.unchanged();
      throw answer;
    }
    // The order names incarnations, so repeating it rebuilds no node twice.
    for (let renewals = 0; renewals < MAX_RENEWALS && answer !== null && !isDone(answer); renewals++) {
      const renewed = await awaitRenewal(leader, options);
      if (renewed === undefined) break;
      leader = renewed;
      answer = await askWithin(leftMs());
    }
    if (answer === null) failure = `${leader.id} could not finish within ${options.timeoutMs} ms`;
    else if (answer instanceof SeqError) failure = answer.message;
    else if (answer.is === 'done') repaired.push(...steps.map(({ node }) => node));
    else {
      if (answer.is === 'partly') repaired.push(...answer.inOrder);
      failure = `${leader.id} could not finish (${'why' in answer ? answer.why : answerText(answer)})`;
    }
    if (failure !== '') break;
    options.changing('some', [...repaired]);
  }
  return {
    epoch: leader.epoch,
    owner: leader.owner,
    height: plan.goal.height,
    hash: plan.goal.hash,
    nodes: plan.steps.map(({ node, blocks }) => {
      const why = obstacleOf(plan, node) ?? (repaired.includes(node) ? '' : failure);
      return { node, done: why === '', blocks, why };
    }),
  };
}

function isDone(answer: LeaderAnswer | SeqError): boolean {
  return !(answer instanceof SeqError) && answer.is === 'done';
}

/** The same sequencer in a later term. Undefined if there is none, or if the operator expects a certain epoch. */
async function awaitRenewal(
  leader: Asked['leader'],
  options: LeaderRepairOptions,
): Promise<Asked['leader'] | undefined> {
  const { nodes, limitMs, clock, expectedCluster, expect } = options;
  if (expect.epoch !== undefined) return undefined;
  return poll(options, { everyMs: POLL_MS, endAt: clock.now() + RENEWAL_MS }, async () => {
    const { leader: current } = await inspectCluster({ nodes, limitMs, clock, expectedCluster });
    return current?.id === leader.id && current.epoch > leader.epoch ? current : undefined;
  });
}

/**
 * One request for each stream that is set aside, after one for all other steps. A leader of any release would start
 * the rebuilds of one request in its own order, and several at once.
 */
function turnsOf(plan: RepairPlan): RepairStep[][] {
  const steps = plan.steps.filter(({ node }) => obstacleOf(plan, node) === undefined);
  const replacements = plan.rebuilds.map((id) => steps.filter(({ node, kind }) => node === id && kind === 'replace'));
  return [steps.filter(({ kind }) => kind !== 'replace'), ...replacements].filter((turn) => turn.length > 0);
}

/** Returns a refusal as an error, which means that this request changed nothing. Throws if there is no answer. */
async function ask(
  leader: Asked['leader'],
  order: RepairOrder,
  options: LeaderRepairOptions,
): Promise<LeaderAnswer | SeqError> {
  options.step(`asking ${leader.id} to repair`);
  const wish = { kind: 'repair', to: '', plan: writeOrder(order) };
  const { id, replies } = await leaveRequest(options, leader, wish, options.timeoutMs);
  const refusal = notTaken(replies, leader, 'request', seq('repair plan'));
  if (refusal !== null) return refusal;
  const asked: Asked = { leader, id };
  options.step(`waiting for ${leader.id} to finish the repair of ${order.nodes.map((node) => node.id).join(', ')}`);
  const askedAt = options.clock.now();
  const answer = await answerOf(asked, options);
  if (answer === null) throw await withdraw(asked, Math.round(options.clock.now() - askedAt), options);
  return isRefusal(answer) ? refusedBy(asked, answer) : answer;
}

/** The leader carries out one repair at a time. It never begins one whose command was killed before a quorum had it. */
async function refuseSecond(leader: Asked['leader'], options: LeaderRepairOptions): Promise<void> {
  const views = await readViews(options);
  const other = views
    .flatMap((view) => view.request ?? [])
    .find(
      (one) =>
        one.kind === 'repair' && one.epoch === leader.epoch && standsOn(views, one) >= quorumOf(options.nodes.length),
    );
  if (other === undefined) return;
  throw new SeqError({
    code: 'REPAIR_UNDER_WAY',
    message: `${other.by} has asked ${leader.id} for a repair, and it is not done yet`,
    why: 'the leader carries out one repair at a time',
    changed: 'nothing',
    next: [seq('repair plan')],
    retryable: true,
  });
}

function obstacleOf({ obstacles }: RepairPlan, node: string): string | undefined {
  return obstacles.find((one) => one.node === node)?.reason;
}

function orderFor(plan: RepairPlan, steps: readonly RepairStep[], timeoutMs: number): RepairOrder {
  return {
    digest: plan.digest,
    limitMs: timeoutMs,
    chosen: plan.chosen.map(({ height, hash }) => ({ height, hash })),
    nodes: steps.map((one) => ({
      id: one.node,
      // A leader that has not written since a node lost its data would otherwise report that node as repaired.
      replace: one.kind === 'replace' || (one.kind === 'readmit' && one.incarnation !== ''),
      incarnation: one.incarnation,
      why: one.why.slice(0, 200),
    })),
  };
}

/** Takes a request back that the leader did not answer in time. What the leader did until now is unknown. */
async function withdraw({ leader, id }: Asked, waitedMs: number, options: LeaderRepairOptions): Promise<SeqError> {
  const withdrawn = (await withdrawRequest(options, id)).some(({ reply }) => reply.outcome === 'accepted');
  return new SeqError({
    code: 'REPAIR_UNANSWERED',
    message:
      `${leader.id} did not report the result of the repair within ${waitedMs} ms` +
      `${withdrawn ? '; the request was withdrawn' : ''}`,
    why: "the leader's term ended, another operator's request replaced this one, or the repair is still running",
    changed: 'unknown',
    next: [seq('repair plan')],
    retryable: true,
  });
}

function refusedBy({ leader }: Asked, answer: LeaderAnswer): SeqError {
  const busy = answer.is === 'busy';
  return new SeqError({
    code: busy ? 'REPAIR_UNDER_WAY' : 'REPAIR_REFUSED',
    message: `${leader.id} ${answerText(answer)}`,
    why: 'while there is a leader, only the leader writes to the nodes',
    changed: 'nothing',
    next: [seq('repair plan')],
    retryable: busy,
  });
}

/** The views of the nodes that answer. */
async function readViews({ nodes, limitMs, clock }: LeaderRepairOptions): Promise<NodeView[]> {
  const replies = await askAll(nodes, (node) => node.call({ script: 'inspect' }, limitMs), { limitMs, clock });
  return replies.flatMap((reply) => (reply.outcome === 'accepted' ? [reply.value] : []));
}

/** The record that the leader writes at the end of the request. Null when none came in time. */
async function answerOf({ id, leader }: Asked, options: LeaderRepairOptions): Promise<LeaderAnswer | null> {
  const { nodes, clock, timeoutMs } = options;
  const quorum = quorumOf(nodes.length);
  let goneAt: number | null = null;
  const answer = await poll(options, { everyMs: POLL_MS, endAt: clock.now() + timeoutMs + 500 }, async () => {
    const recorded = await answerTo(id, options);
    if (recorded !== undefined) return recorded;
    // A request stays until its outcome is recorded. If it is gone without a record, another operator's request
    // replaced it, or it has expired. A later term ignores it. A node that does not answer proves nothing.
    const views = await readViews(options);
    const isGone = views.length >= quorum && views.every(({ request }) => request?.id !== id);
    const hasTermEnded = views.filter(({ epoch }) => epoch > leader.epoch).length >= quorum;
    goneAt = isGone || hasTermEnded ? (goneAt ?? clock.now()) : null;
    return goneAt !== null && clock.now() - goneAt > GONE_MS ? null : undefined;
  });
  return answer ?? null;
}
