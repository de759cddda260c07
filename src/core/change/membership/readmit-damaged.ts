// Asks the leader to set aside the data of damaged nodes that cannot detect the damage themselves (docs/PROTOCOL.md
// section 8). It does so one node at a time, in the order that `seq repair` would use, and waits until each counts
// under a new incarnation.
import { seq } from '../../errors/steps.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import { quorumOf } from '../../protocol/quorum.js';
import { requireAccepted, requireExpected, changeOf } from '../../nodes/change-all.js';
import type { LeaderRow } from '../../inspect/view/cluster-view.js';
import { inspectCluster, inspectWithProbes } from '../../inspect/view/inspect.js';
import { gatherEvidence } from '../repair/evidence.js';
import { orderRebuilds } from '../repair/rebuild-order.js';
import { inspectNode } from './new-server.js';
import { type OperatorChange, refused, shortenReason } from '../operator-change.js';
import { LeaderAsker, refusedByLeader } from '../ask-leader.js';

const EVERY_MS = 50;
const WHY = 'the leader can rebuild an admitted node only while the other nodes form a quorum';

export interface AskReplacementOptions extends OperatorChange<ReplacementPlan> {
  lane: string;
  wanted: readonly string[];
  why: string;
}

export interface ReplacementPlan {
  nodes: { id: string; incarnation: string }[];
  leader: string;
  margin: number;
}

/** Resolves with the plan once every node has a new incarnation. A dry run resolves at once. */
export async function askReplacement(options: AskReplacementOptions): Promise<ReplacementPlan> {
  const { nodes, wanted, limitMs, clock } = options;
  const status = seq('status');
  const { view, probes } = await inspectWithProbes({ nodes, limitMs, clock, expectedCluster: options.expectedCluster });
  const { leader } = view;
  requireExpected(leader, options.expect, [status]);
  if (leader === null) throw refused('NO_LEADER', 'there is no leader to rebuild the node', WHY);
  const others = view.nodes.filter((row) => row.admitted && !wanted.includes(row.id)).length;
  const quorum = quorumOf(nodes.length);
  // Nodes are filled one after the other. A node that is repaired counts again while the next one is filled.
  const short = view.nodes.filter((row) => row.admitted).length - 1 < quorum;
  if (short)
    throw refused(
      'QUORUM_AT_RISK',
      `rebuilding ${wanted.join(' or ')} would leave too few admitted nodes (${others}, and the quorum is ${quorum})`,
      WHY,
      [status, seq('node admit')],
    );
  const plan: ReplacementPlan = {
    leader: leader.id,
    margin: view.margin,
    nodes: wanted.map((id) => {
      const reply = probes.find((one) => one.id === id)?.reply;
      if (reply?.outcome !== 'accepted' || reply.value.admission !== 'admitted')
        throw refused(
          'NOT_ADMITTED',
          `${id} is not admitted, so it needs a normal admission instead of a rebuild`,
          WHY,
          [seq('node admit', { on: id })],
        );
      return { id, incarnation: reply.value.incarnation };
    }),
  };
  const voters = view.nodes.filter((row) => row.admitted).map(({ id }) => id);
  const order = await safeOrder(options, voters);
  plan.nodes.sort((a, b) => order.indexOf(a.id) - order.indexOf(b.id));
  if (options.dryRun) return plan;
  await options.confirm(plan);
  for (const [at, node] of plan.nodes.entries()) {
    const current = at === 0 ? leader : ((await expectedLeader(options)) ?? leader);
    await rebuild(options, node, current, order.slice(0, at));
  }
  return plan;
}

/** Throws if a rebuild needs a block that the leader's store may lack, and that no other node has. */
async function safeOrder(options: AskReplacementOptions, voters: readonly string[]): Promise<string[]> {
  const { nodes, wanted } = options;
  options.step('reading the blocks of every node');
  const copies = await gatherEvidence({ ...options, reported: wanted, progress: () => undefined });
  const { order, blocked } = orderRebuilds({ nodes: wanted, voters, quorum: quorumOf(nodes.length), copies });
  if (blocked[0] === undefined) return order;
  throw refused(
    'QUORUM_AT_RISK',
    blocked[0].why,
    "the leader's store may lack that block, and only seq repair also asks the other stores",
    [seq('repair plan')],
  );
}

/** The current leader. Null if there is none, or if the operator has made the change conditional on another one. */
async function expectedLeader(options: AskReplacementOptions): Promise<LeaderRow | null> {
  const { nodes, limitMs, clock, expectedCluster, expect } = options;
  const { leader } = await inspectCluster({ nodes, limitMs, clock, expectedCluster });
  if (leader === null) return null;
  return (expect.leader ?? leader.id) === leader.id && (expect.epoch ?? leader.epoch) === leader.epoch ? leader : null;
}

/**
 * A request is valid in one term, so each new term is asked until the rebuild starts. The request names the
 * incarnation, so the node is rebuilt only once. `done` lists the nodes that were rebuilt before.
 */
async function rebuild(
  options: AskReplacementOptions,
  { id, incarnation }: ReplacementPlan['nodes'][number],
  leader: LeaderRow,
  done: string[],
): Promise<void> {
  const { nodes, clock, why, timeoutMs } = options;
  const quorum = quorumOf(nodes.length);
  const node = nodes.find((one) => one.id === id)!;
  const asker = new LeaderAsker({ ...options, reason: why });
  const request = { kind: 'admit', to: id, plan: JSON.stringify({ incarnation, why: shortenReason(why) }) };
  options.step(`asking ${leader.id} to rebuild and re-admit ${id}`);
  options.changing('unknown', []);
  const changes = (await asker.ask(leader, request, timeoutMs)).map((one) => changeOf(one.node, one.reply));
  requireAccepted(changes, quorum, 'the request', [seq('status')]);
  const pace = { everyMs: EVERY_MS, endAt: clock.now() + timeoutMs, ttlMs: timeoutMs };
  let hasStarted = false;
  const isRebuilt = await asker.until(request, pace, async () => {
    // The node is read after the answer, because a leader also refuses to repeat a rebuild that has started.
    const refusal = await asker.readRefusal();
    const reply = await inspectNode(node, options);
    const view = reply.outcome === 'accepted' ? reply.value : null;
    if (view?.admission === 'admitted' && view.incarnation !== incarnation) return { done: true };
    hasStarted ||= view?.admission === 'admitting';
    if (hasStarted) return { ask: null };
    if (refusal !== '') throw refusedByLeader(refusal, done);
    const current = await expectedLeader(options);
    return { ask: current?.epoch === asker.asked.epoch ? null : current };
  });
  if (isRebuilt) return;
  await asker.withdraw();
  throw new SeqError({
    code: 'REQUEST_UNANSWERED',
    exit: EXIT.outcomeUnknown,
    message: `the rebuild of ${id} did not ${hasStarted ? 'finish' : 'start'} within ${timeoutMs} ms`,
    why:
      `${asker.asked.id} rebuilds a node only when ${quorum} other nodes are reachable and up to date. The ` +
      'request was withdrawn, but the leader may already have accepted it',
    changed: 'unknown',
    next: [seq('history'), seq('status')],
    retryable: true,
  });
}
