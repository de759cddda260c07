// The result of a verification, for every command that vouches for data. It can be `intact` only together with what
// was covered, and only `conclude` can say so. Pure.
import { EXIT, type ExitCode } from '../errors/errors.js';
import { ok, type Assessment } from '../errors/verdicts.js';
import type { Problem } from './lane-copy.js';

export interface Coverage {
  /** The number of blocks that were read and compared. */
  blocks: number;
  /** It was established that there is no block to compare, as in a new lane. */
  isEmpty?: boolean;
}

declare const concluded: unique symbol;

interface Intact {
  result: 'intact';
  coverage: Coverage;
  readonly [concluded]: true;
}

export type Outcome = Intact | Problem;

export const EXIT_OF_OUTCOME: Record<Outcome['result'], ExitCode> = {
  intact: EXIT.ok,
  damaged: EXIT.no,
  unchecked: EXIT.unknown,
};

/** The worst problem, if there is one. `ifNothing` explains a verification that has compared nothing. */
export function conclude(
  problems: readonly Problem[],
  coverage: Coverage,
  ifNothing: Pick<Problem, 'why' | 'next'>,
): Outcome {
  const worst = problems.find(({ result }) => result === 'damaged') ?? problems[0];
  if (worst !== undefined) return worst;
  if (coverage.blocks > 0 || coverage.isEmpty === true) return { result: 'intact', coverage } as Intact;
  return { result: 'unchecked', code: 'NOT_COMPARED', height: null, ...ifNothing };
}

/** `describe` says what was covered. */
export function assessOutcome(outcome: Outcome, describe: (coverage: Coverage) => string): Assessment {
  if (outcome.result === 'intact') return ok(describe(outcome.coverage));
  const { result, why, code, next } = outcome;
  return { verdict: result === 'damaged' ? 'CRIT' : 'UNKNOWN', reason: why, reasonCode: code, next };
}
