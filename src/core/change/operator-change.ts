// The options and refusals that all changes by an operator share. The steps are always the same: plan (reads only),
// confirm, apply, read the effect back, and leave an audit record.
import type { CodeWithExit } from '../errors/error-codes.js';
import { SeqError } from '../errors/errors.js';
import type { Random } from '../ports/ports.js';
import { advice, seq, type NextStep } from '../errors/steps.js';
import type { Recording } from '../nodes/records/audit-record.js';
import { isMemberUrl, MAX_MEMBERS } from '../protocol/configuration.js';

export interface ChangeOptions extends Recording {
  expectedCluster?: string;
  signal?: AbortSignal;
  dryRun: boolean;
  /** Called before the first write is sent, and when more is known of what has changed. */
  changing(state: 'unknown' | 'some', nodes: string[]): void;
  step(doing: string): void;
}

/** A change whose effect is waited for. */
export interface AwaitedChange extends ChangeOptions {
  /** Of the whole change. */
  timeoutMs: number;
  random: Random;
}

/** A change that only the leader can make. */
export interface OperatorChange<Plan> extends AwaitedChange {
  signal: AbortSignal;
  expectedCluster: string;
  expect: { leader?: string; epoch?: number };
  /** Throws when the operator does not agree. */
  confirm(plan: Plan): Promise<void>;
}

/** A change that is refused before anything was written. */
export function refused(
  code: CodeWithExit,
  message: string,
  why: string,
  next: readonly NextStep[] = [seq('status')],
): SeqError {
  return new SeqError({ code, message, why, changed: 'nothing', next });
}

/** As JSON, a character takes up to six bytes, and the plan of a request has at most 64 KiB. */
const MAX_REASON_LENGTH = 4096;

/** For a request or a hold, which the nodes repeat in their replies. The command's audit record has the full text. */
export function shortenReason(reason: string): string {
  return reason.slice(0, MAX_REASON_LENGTH);
}

/** Throws for an address that would make the membership record unreadable. */
export function requireRecordable({ id, url }: { id: string; url: string }): void {
  if (isMemberUrl(url)) return;
  throw refused(
    'BAD_NODE_URL',
    `the address of ${id} cannot be recorded on the nodes`,
    "a member's address has at most 512 characters, and no white space, | or #",
    [advice('use a shorter host name, fewer sentinels, or a symbolic link to the socket')],
  );
}

/** Nodes would store a larger membership, and then report it as damage. */
export function requireClusterSize(nodes: number): void {
  if (nodes <= MAX_MEMBERS) return;
  throw new SeqError({
    code: 'USAGE',
    message: `a cluster can have at most ${MAX_MEMBERS} nodes, but this one would have ${nodes}`,
    why: 'the leader writes every block to every node, so more nodes add no capacity',
    changed: 'nothing',
    next: [advice('use 3 or 5 nodes. To spread lanes over more servers, see docs/SCALE-OUT.md')],
  });
}
