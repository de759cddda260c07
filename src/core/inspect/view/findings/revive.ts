// The steps that undo what keeps a node out. They lose nothing, so they come before a manual recovery, which may. Pure.
import { advice, redis, type NextStep } from '../../../errors/steps.js';
import type { NodeRow, SummarizeOptions } from '../cluster-view.js';
import type { CopiedNode } from '../nodes/copied-node.js';
import { deleteConfiguration, forgetRecord, restoreCluster, setStreamAside } from '../nodes/epochs.js';
import { deniedNext, locksUsOut } from '../nodes/no-answer.js';
import { letWrite, whyNoWrites } from '../nodes/write-refusal.js';
import { isMisnamed, members, resumeHanging, type Facts } from './facts.js';

/** A server that is down is left out, because it may be lost for good, and its step would then hide the recovery. */
export function reviveNodes(facts: Facts, options: SummarizeOptions): NextStep[] {
  const nodes = members(facts);
  return [...nodes.flatMap((node) => revive(facts, node)), ...resumeHanging(nodes, options)];
}

function revive(facts: Facts, node: NodeRow): NextStep[] {
  const copy = facts.copied.find(({ id }) => id === node.id);
  if (copy !== undefined) return emptyCopy(facts, node, copy);
  if (locksUsOut(node)) return deniedNext([node]);
  if (node.state === 'FOREIGN') return undoByHand(facts, node);
  if (node.info['role'] === 'slave') return [usePrimary(node)];
  return whyNoWrites(node) === '' ? undoByHand(facts, node) : letWrite(node);
}

/** The stream of an earlier generation is kept, because it may have blocks that a recovery has given up. */
export function emptyCopy({ lane, cluster }: Facts, node: NodeRow, copy: CopiedNode): NextStep[] {
  const { id, url, head, floor } = node;
  const detach = [
    redis(url, 'replicaof', 'no', 'one'),
    advice(`if another application needs that replica, leave it attached, and give ${id} a server of its own`),
  ];
  const hasOldBlocks = node.cluster !== cluster && (head ?? 0) > (floor ?? 0);
  return [
    ...(copy.isReplica ? detach : []),
    ...(hasOldBlocks ? [setStreamAside(url, lane, node.cluster)] : []),
    forgetRecord(url, lane),
  ];
}

export function usePrimary({ id }: NodeRow): NextStep {
  return advice(
    `use the address of the primary for ${id}, or, if no other application needs this replica, make it a ` +
      'primary (REPLICAOF NO ONE)',
  );
}

/** The command that undoes what somebody wrote into the record of this node. None when nothing is seen of that. */
export function undoByHand(facts: Facts, n: NodeRow): NextStep[] {
  if (isMisnamed(facts, n)) return [restoreCluster(n.url, facts.lane, facts.cluster)];
  return n.state === 'OUT' && n.strayConfig ? [deleteConfiguration(n.url, facts.lane)] : [];
}
