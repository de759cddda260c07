// Sets and ends a hold: nobody may promote for a while (docs/PROTOCOL.md section 2). A hold is written to all nodes,
// and is valid when q nodes have it. A present leader stays. While the hold is set, nobody takes over when the leader
// fails. Success means that the hold was read back from a quorum.
import { seq } from '../../errors/steps.js';
import { quorumOf } from '../../timings/config.js';
import type { NodePort } from '../../ports/ports.js';
import type { Expectation } from '../../protocol/types.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { refuseNoAnswer } from '../../inspect/view/nodes/no-answer.js';
import type { ClusterView } from '../../inspect/view/cluster-view.js';
import { inspectCluster } from '../../inspect/view/inspect.js';
import { changeNodes, requireAccepted, type NodeChange } from '../../nodes/change-all.js';
import { shortenReason, type ChangeOptions } from '../operator-change.js';

export interface HoldOptions extends ChangeOptions {
  expect: Expectation;
}

type Hold = ClusterView['hold'];

export interface HoldDone {
  leader: string | null;
  /** The hold that was set before. */
  before: Hold;
  /** The nodes that had one, also where they were no quorum. */
  heldOn: string[];
  /** As read back. */
  after: Hold;
  nodes: NodeChange[];
  warnings: string[];
}

export async function holdPromotion(options: HoldOptions & { forMs: number }): Promise<HoldDone> {
  const { forMs, operator } = options;
  const reason = shortenReason(options.reason);
  return mark(options, 'hold', `for ${forMs} ms`, (node) =>
    node.call({ script: 'set_hold', by: operator.by, reason, ttlMs: forMs, expect: options.expect }, options.limitMs),
  );
}

export async function resumePromotion(options: HoldOptions): Promise<HoldDone> {
  return mark(options, 'resume', 'no hold', (node) =>
    node.call({ script: 'clear_hold', expect: options.expect }, options.limitMs),
  );
}

async function mark(
  options: HoldOptions,
  what: 'hold' | 'resume',
  wish: string,
  call: (node: NodePort) => ReturnType<NodePort['call']>,
): Promise<HoldDone> {
  const { nodes, limitMs, clock, expectedCluster } = options;
  const probe = async (): Promise<ClusterView> => {
    const view = await inspectCluster({ nodes, limitMs, clock, expectedCluster });
    refuseNoAnswer(view);
    return view;
  };
  options.step('reading the leader and whether failover is paused');
  const before = await probe();
  const leader = before.leader?.id ?? null;
  const { heldOn } = before;
  if (options.dryRun) return { leader, heldOn, before: before.hold, after: before.hold, nodes: [], warnings: [] };
  options.step(`${what === 'hold' ? 'setting' : 'removing'} the failover pause on every node`);
  options.changing('unknown', []);
  const changes = await changeNodes(nodes, call, limitMs, clock);
  // A hold that every node refused leaves nothing to undo, and a resume would end somebody else's.
  const needsResume = what !== 'hold' || changes.some(({ outcome }) => outcome !== 'refused');
  const next = needsResume ? [seq('status'), seq('resume')] : [seq('status')];
  requireAccepted(changes, quorumOf(nodes.length), `the ${what}`, next);
  const after = await probe();
  const missing = changes
    .filter((change) => change.outcome !== 'accepted')
    .map((change) => `${change.id} did not accept the ${what}: ${change.why}`);
  const outcome = after.hold === null ? 'no hold' : `held by ${after.hold.by} on ${after.hold.nodes} nodes`;
  const unrecorded = await auditChange(options, {
    what,
    before: before.hold === null ? 'no hold' : `held by ${before.hold.by}: ${before.hold.reason}`,
    after: wish,
    outcome,
  });
  return {
    leader,
    heldOn,
    before: before.hold,
    after: after.hold,
    nodes: changes,
    warnings: [...missing, ...unrecorded],
  };
}
