// Makes one change on several nodes: the answer of each node, and the result of all. The change is done when a quorum
// accepted it. An unknown outcome is never reported as a refusal.
import { advice, seq, type NextStep } from '../errors/steps.js';
import type { CodeWithExit } from '../errors/error-codes.js';
import { SeqError } from '../errors/errors.js';
import type { Clock, NodePort } from '../ports/ports.js';
import { describeReply } from '../protocol/describe.js';
import type { NodeReply } from '../protocol/types.js';
import { askAll } from './ask-all.js';

export interface NodeChange {
  id: string;
  outcome: 'accepted' | 'refused' | 'unknown' | 'skipped';
  /** The refusal word. '' when the node did not refuse. */
  refusal: string;
  /** A sentence. '' when the node accepted. */
  why: string;
}

export function changeOf(id: string, reply: NodeReply<unknown>): NodeChange {
  return {
    id,
    outcome: reply.outcome,
    refusal: reply.outcome === 'refused' ? reply.reason : '',
    why: reply.outcome === 'accepted' ? '' : describeReply(reply),
  };
}

/** Changes all nodes at once, each with its own limit. For marks that are valid once they stand on a quorum. */
export async function changeNodes(
  nodes: readonly NodePort[],
  call: (node: NodePort) => Promise<NodeReply<unknown>>,
  limitMs: number,
  clock: Clock,
): Promise<NodeChange[]> {
  const replies = await askAll(nodes, call, { limitMs, clock });
  return replies.map((reply, i) => changeOf(nodes[i]!.id, reply));
}

/** Reports that a node was replaced. The caller still names it by its earlier address. */
export function nodeMoved({ id, url, to }: { id: string; url: string; to: string }): SeqError {
  return new SeqError({
    code: 'NODE_MOVED',
    message: `node ${id} has moved from ${url} to ${to}`,
    why: 'the old server was retired, because two servers must never vote as one node',
    changed: 'nothing',
    next: [advice(`use the new address of ${id}, in the context or with --node ${id}=${to}`), seq('history')],
  });
}

/**
 * Throws when the operator expected another leader or epoch than the current one. The scripts that follow compare them
 * again.
 */
export function requireExpected(
  leader: { id: string; epoch: number } | null,
  expect: { leader?: string; epoch?: number },
  next: readonly NextStep[],
): void {
  requireExpectedOf({ leader: leader?.id ?? '', epoch: leader?.epoch ?? null }, expect, next);
}

/** The same where the epoch is known although nobody leads (`leader` is '' then). */
export function requireExpectedOf(
  is: { leader: string; epoch: number | null },
  expect: { leader?: string; epoch?: number },
  next: readonly NextStep[],
): void {
  if (expect.leader !== undefined && expect.leader !== is.leader)
    throw unexpected(
      `expected the leader ${expect.leader}, but ${is.leader === '' ? 'there is no leader' : `${is.leader} leads`}`,
      next,
    );
  if (expect.epoch !== undefined && expect.epoch !== is.epoch)
    throw unexpected(`the epoch is ${is.epoch ?? 'unknown'}, but ${expect.epoch} was expected`, next);
}

export function unexpected(message: string, next: readonly NextStep[]): SeqError {
  return new SeqError({
    code: 'EXPECTATION',
    message,
    why: 'the cluster is not in the state that this command expected',
    changed: 'nothing',
    next,
  });
}

/** Throws unless `needed` nodes accepted. `what` is a noun phrase, e.g. `the hold`. */
export function requireAccepted(
  changes: readonly NodeChange[],
  needed: number,
  what: string,
  next: readonly NextStep[],
): void {
  const of = (outcome: NodeChange['outcome']): NodeChange[] => changes.filter((change) => change.outcome === outcome);
  const accepted = of('accepted');
  if (accepted.length >= needed) return;
  const unknown = of('unknown').length;
  const [code, changed]: [CodeWithExit, 'nothing' | 'some' | 'unknown'] =
    accepted.length > 0
      ? ['PARTIAL', 'some']
      : unknown > 0
        ? ['OUTCOME_UNKNOWN', 'unknown']
        : changes.some((change) => change.refusal === 'EXPECTATION')
          ? ['EXPECTATION', 'nothing']
          : ['CHANGE_REFUSED', 'nothing'];
  throw new SeqError({
    code,
    changed,
    changedNodes: accepted.map((change) => change.id),
    next,
    retryable: code !== 'EXPECTATION',
    message:
      `${accepted.length} of ${changes.length} nodes accepted ${what}, but ${needed} are needed ` +
      `(${changes
        .filter((c) => c.outcome !== 'accepted')
        .map((c) => `${c.id}: ${c.why}`)
        .join('; ')})`,
    why:
      changed === 'nothing'
        ? 'every node rejected the change before writing anything'
        : changed === 'some'
          ? 'the change takes effect only when a quorum has accepted it'
          : 'no node confirmed the change, and at least one did not respond',
  });
}
