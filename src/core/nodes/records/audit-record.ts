// Writes a record of every operator's change on every node that answers (docs/PROTOCOL.md section 2, `seq:ops:audit`).
// When fewer than a quorum take the record, that is a warning, not a failure: the change itself has happened.
import { quorumOf } from '../../timings/config.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import { askAll } from '../ask-all.js';

const RECORDS = 10_000;

export interface Operator {
  /** user@host */
  by: string;
  host: string;
  /** The command as it was given, without secrets. */
  command: string;
}

export interface Change {
  /** The verb: stepdown, hold, resume, epoch heal … */
  what: string;
  before: string;
  after: string;
  outcome: string;
  /** Epoch of the term that the change ended, if it ended one. */
  epoch?: string;
  /** Digest of the plan, if there was a plan. */
  plan?: string;
}

/** Who changed something, why, and which nodes keep the record. */
export interface Recording {
  nodes: readonly NodePort[];
  /** Of one call to one node. */
  limitMs: number;
  clock: Clock;
  operator: Operator;
  reason: string;
}

/** Returns warnings: one when fewer than a quorum took the record. */
export async function auditChange(recording: Recording, change: Change): Promise<string[]> {
  const { nodes, limitMs, clock, operator, reason } = recording;
  const record = { at: String(clock.wall()), ...operator, ...change, reason, plan: change.plan ?? '' };
  const call = { script: 'audit', record, maxRecords: RECORDS } as const;
  const replies = await askAll(nodes, (node) => node.call(call, limitMs), recording);
  const taken = replies.filter((reply) => reply.outcome === 'accepted').length;
  if (taken >= quorumOf(nodes.length)) return [];
  return [`the audit record of this change was written to only ${taken} of ${nodes.length} nodes`];
}
