// Two kinds of errors: expected failures (SeqError: five parts, one exit code) and bugs (InvariantError). Outcomes of
// calls to nodes are data, never exceptions (protocol/types.ts).
import { stepTexts } from './step-lines.js';
import { advice, type NextStep } from './steps.js';
import { ERROR_CODES, type CodeWithExit, type ErrorCode } from './error-codes.js';
import { withoutPasswords } from '../text/url-password.js';

export const EXIT = {
  ok: 0,
  no: 1,
  critical: 2,
  unknown: 3,
  usage: 64,
  data: 65,
  notFound: 66,
  noQuorum: 69,
  bug: 70,
  output: 74,
  tryAgain: 75,
  precondition: 76,
  denied: 77,
  config: 78,
  partial: 79,
  outcomeUnknown: 80,
  safety: 81,
  sighup: 129,
  sigint: 130,
  sigterm: 143,
} as const;
export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** `code` is stable, and `seq explain CODE` describes it. Without `exit`, that of error-codes.ts counts. */
type Codes = { code: CodeWithExit; exit?: ExitCode } | { code: ErrorCode; exit: ExitCode };

interface Parts {
  /** What happened: one sentence that names the node, step and limit. */
  message: string;
  /** Why it happened, as far as seq knows. */
  why: string;
  changed: 'nothing' | 'some' | 'unknown';
  /** Which nodes changed, when `some`. */
  changedNodes?: string[];
  /** What to do next, in order: exact commands where there are any, else advice (errors/steps.ts). */
  next: readonly NextStep[];
  retryable?: boolean;
  cause?: unknown;
}

/** All of an error but what has changed, for code that does not know that yet. */
export type Fault = Codes & Omit<Parts, 'changed'>;

/** The package exports SeqError, and programs that make one give its steps as strings. They count as advice. */
type WithSentences = Omit<Parts, 'next'> & { next: readonly string[] };

/** A failure that the operator can act on. It carries all that the five-part error and the JSON envelope show. */
export class SeqError extends Error {
  readonly code: ErrorCode;
  readonly exit: ExitCode;
  readonly why: string;
  readonly changed: 'nothing' | 'some' | 'unknown';
  readonly changedNodes: string[];
  /** What to do next, as lines. They do not name a cluster. */
  readonly next: string[];
  /** The same as values, for code that passes them on or renders them for a cluster. */
  readonly steps: readonly NextStep[];
  readonly retryable: boolean;

  /**
   * The texts may quote an address that somebody typed, or wrote into a file or onto a node. The password of such an
   * address is hidden.
   */
  constructor(parts: Codes & (Parts | WithSentences)) {
    super(withoutPasswords(parts.message), parts.cause === undefined ? undefined : { cause: parts.cause });
    this.name = 'SeqError';
    this.code = parts.code;
    this.exit = parts.exit ?? EXIT[ERROR_CODES[parts.code as CodeWithExit]];
    this.why = withoutPasswords(parts.why);
    this.changed = parts.changed;
    this.changedNodes = parts.changedNodes ?? [];
    this.steps = parts.next.map((step) => (typeof step === 'string' ? advice(step) : step));
    this.next = stepTexts(this.steps);
    // A step may quote an address as it was typed. A password in it must not appear when the whole error is printed.
    Object.defineProperty(this, 'steps', { enumerable: false });
    this.retryable = parts.retryable ?? false;
  }
}

/** The same failure, told by a caller that knows more about what has changed or what to do. */
export function amended(error: SeqError, more: Partial<Parts>): SeqError {
  const { code, exit, message, why, changed, changedNodes, steps, retryable, cause } = error;
  return new SeqError({ code, exit, message, why, changed, changedNodes, next: steps, retryable, cause, ...more });
}

/**
 * A bug: an invariant of docs/PROTOCOL.md section 3 does not hold. The message starts with its number, e.g. `I3: …`.
 */
export class InvariantError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'InvariantError';
  }
}

/** Throws InvariantError unless `holds`. This check also runs in production. */
export function invariant(holds: unknown, message: string): asserts holds {
  if (!holds) throw new InvariantError(message);
}
