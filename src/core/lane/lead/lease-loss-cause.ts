// The underlying cause of a lost lease, for the term's record. The end code only says that the lease is gone. Pure.
import { formatDuration } from '../../text/units.js';
import type { NodeProblem } from '../../format/heartbeat/node-problems.js';
import type { TermEndCode } from '../../protocol/term-codes.js';

const LEASE_LOSSES: readonly TermEndCode[] = ['LEASE_EXPIRED', 'FENCED', 'RENEWAL_FAILED'];
/** A timer ends the term at its lease deadline. A timer that is later than this proves that the process did not run. */
const MAX_TIMER_DELAY_MS = 250;

export interface LeaseLossContext {
  nodeProblems: readonly NodeProblem[];
  /** How long after its lease deadline the term ended. */
  overdueMs: number;
}

/** '' when the leader knows no more than the reason of the end says. */
export function describeLeaseLoss(code: TermEndCode, { nodeProblems, overdueMs }: LeaseLossContext): string {
  if (!LEASE_LOSSES.includes(code)) return '';
  const nodesByProblem = new Map<string, string[]>();
  for (const problem of nodeProblems) {
    const text = problemText(problem);
    nodesByProblem.getOrInsert(text, []).push(problem.node);
  }
  const causes = [...nodesByProblem].map(([text, nodes]) => `${nodes.join(', ')} ${text}`);
  if (code === 'LEASE_EXPIRED' && overdueMs > MAX_TIMER_DELAY_MS)
    causes.unshift(`the process was paused or blocked until ${formatDuration(overdueMs)} after its lease had expired`);
  return causes.join('; ');
}

function problemText({ kind, code, detail }: NodeProblem): string {
  switch (kind) {
    case 'unreachable':
      return `did not respond (${detail})`;
    case 'refused':
      return `rejected writes (${code})`;
    case 'not-admitted':
    case 'readmitting':
      return 'needed a re-admission';
    case 'quarantined':
      return "contradicted the leader's chain";
    case 'unclaimed':
      return 'did not grant the lease';
  }
}
