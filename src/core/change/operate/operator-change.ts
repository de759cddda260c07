// The options and refusals that all changes by an operator share. The steps are always the same: plan (reads only),
// confirm, apply, read the effect back, and leave an audit record.
import type { CodeWithExit } from '../../base/error-codes.js';
import { SeqError } from '../../base/errors.js';
import type { Random } from '../../base/ports.js';
import { seq, type NextStep } from '../../base/steps.js';
import type { Recording } from '../../nodes/audit-record.js';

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
