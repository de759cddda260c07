// Asks the leader to set aside the data of damaged nodes that cannot detect the damage themselves (docs/PROTOCOL.md
// section 8). It does so one node at a time, and waits until each counts under a new incarnation. The leader acts only
// while the other nodes form a quorum, so the request is made only then.
import { seq } from '../../base/steps.js';
import { poll } from '../../nodes/pause.js';
import { EXIT, SeqError } from '../../base/errors.js';
import { quorumOf } from '../../protocol/quorum.js';
import { requireAccepted, requireExpected, changeOf } from '../../nodes/change-all.js';
import { inspectWithProbes } from '../../inspect/view/inspect.js';
import { inspectNode } from './new-server.js';
import { type OperatorChange, refused, shortenReason } from './operator-change.js';
import { leaveRequest, unlessRefused, withdrawRequest } from './ask-leader.js';

const EVERY_MS = 50;
const WHY = 'the leader can rebuild an admitted node only while the other nodes form a quorum';

export interface AskReplacementOptions extends OperatorChange<ReplacementPlan> {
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
  const { nodes, wanted, limitMs, clock, why, timeoutMs } = options;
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
  if (options.dryRun) return plan;
  await options.confirm(plan);
  for (const [at, { id, incarnation }] of plan.nodes.entries()) {
    options.step(`asking ${leader.id} to rebuild and re-admit ${id}`);
    options.changing('unknown', []);
    const wish = { kind: 'admit', to: id, plan: JSON.stringify({ incarnation, why: shortenReason(why) }) };
    const request = await leaveRequest({ ...options, reason: why }, leader, wish, timeoutMs);
    const changes = request.replies.map(({ node, reply }) => changeOf(node, reply));
    requireAccepted(changes, quorum, 'the request', [status]);
    const asked = { id: request.id, leader: leader.id, done: plan.nodes.slice(0, at).map((node) => node.id) };
    if (!(await unlessRefused(options, asked, (over) => hasNewIncarnation(options, { id, incarnation }, over)))) {
      await withdrawRequest(options, request.id);
      throw new SeqError({
        code: 'REQUEST_UNANSWERED',
        exit: EXIT.outcomeUnknown,
        message: `the rebuild of ${id} did not start within ${timeoutMs} ms`,
        why:
          `${leader.id} rebuilds a node only when ${quorum} other nodes are reachable and up to date. The ` +
          'request was withdrawn, but the leader may already have accepted it',
        changed: 'unknown',
        next: [seq('history'), status],
        retryable: true,
      });
    }
  }
  return plan;
}

/** Undefined: it still has the old one at the timeout. */
function hasNewIncarnation(
  options: AskReplacementOptions,
  { id, incarnation }: ReplacementPlan['nodes'][number],
  over: AbortSignal,
): Promise<boolean | undefined> {
  const node = options.nodes.find((one) => one.id === id)!;
  return poll(options, { everyMs: EVERY_MS, endAt: options.clock.now() + options.timeoutMs }, async () => {
    if (over.aborted) return false;
    const reply = await inspectNode(node, options);
    const isAdmitted = reply.outcome === 'accepted' && reply.value.admission === 'admitted';
    return isAdmitted && reply.value.incarnation !== incarnation ? true : undefined;
  });
}
