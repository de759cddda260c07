// Turns whatever was thrown into one SeqError with one exit code. Parse errors are usage errors (64). An unexpected
// error is a bug (70) and says so.
import { firstError } from '../../../core/base/disposable.js';
import { advice, program, seq, type NextStep } from '../../../core/errors/steps.js';
import type { ErrorCode } from '../../../core/errors/error-codes.js';
import { EXIT, InvariantError, SeqError } from '../../../core/errors/errors.js';
import { masked } from '../../../core/text/redact.js';
import { resolver } from '../../../core/net/resolver.js';
import { DeadlinePassed, Interrupted } from '../process/interrupt.js';

/** A lookup that has run this long when the timeout passes is named as a cause. */
const MAX_DNS_WAIT_MS = 1000;

/** How far the command had come when it ended: nothing was sent, or a change was under way. */
export interface Progress {
  /** What it was doing; names node and step. */
  step: string;
  changed: 'nothing' | 'some' | 'unknown';
  changedNodes: string[];
  command: string;
}

export function usageError(
  message: string,
  next: readonly NextStep[],
  code: ErrorCode = 'USAGE',
  why = 'the command line is invalid',
): SeqError {
  return new SeqError({
    code,
    exit: EXIT.usage,
    // It may quote a value that was meant for another flag.
    message: masked(message),
    why,
    changed: 'nothing',
    next,
  });
}

function isParseError(error: unknown): error is Error {
  return error instanceof Error && ('oclif' in error || 'parse' in error);
}

function sentence(message: string): string {
  return message
    .replace(/\n?See more help with --help/g, '')
    .replace(/^The following errors? occurred:\s*/, '')
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean)
    .join('; ');
}

/** True for errors with the parts of a SeqError that another copy of the class made. */
function looksLikeSeqError(error: unknown): error is SeqError {
  return (
    error instanceof Error && error.name === 'SeqError' && 'code' in error && 'exit' in error && 'changed' in error
  );
}

/** The parser adds its own text to an error that a flag's reader threw. This removes it. */
function unwrapped(error: SeqError): SeqError {
  if (!error.message.startsWith('Parsing --')) return error;
  error.message = sentence(error.message.replace(/^Parsing --\S+ *\n/, ''));
  return error;
}

/** The command that shows how far an interrupted command got. The backup commands have no cluster to look at. */
function stateCommand({ command, changed }: Progress): NextStep[] {
  const [topic] = command.split(' ');
  if (topic === 'backup' || topic === 'status') return [];
  // `seq status` does not see damage below the head.
  if (topic === 'repair' && changed !== 'nothing') return [seq('repair plan')];
  return [seq(topic === 'lab' ? 'lab status' : 'status')];
}

/** For a change that was still under way when its output was closed, as by `| head`. */
export function cutOffByReader({ changed, changedNodes, command }: Progress): SeqError {
  return new SeqError({
    code: 'OUTPUT_FAILED',
    message: `seq ${command} was stopped before it had finished`,
    why: 'the program that reads its output has exited',
    changed,
    changedNodes,
    next: [advice('redirect the output to a file, and run the command again')],
  });
}

export function toSeqError(caught: unknown, progress: Progress): SeqError {
  const thrown = firstError(caught);
  if (thrown instanceof SeqError || looksLikeSeqError(thrown)) return unwrapped(thrown);
  const doing = progress.step || 'starting';
  const look = stateCommand(progress);
  if (thrown instanceof Interrupted) {
    return new SeqError({
      code: 'INTERRUPTED',
      exit: thrown.exit,
      message: `interrupted by ${thrown.signal} while ${doing}`,
      why: 'the command received a signal before it had finished',
      changed: progress.changed,
      changedNodes: progress.changedNodes,
      next:
        progress.changed === 'nothing'
          ? [advice('run the same command again')]
          : [...look, advice('run the same command again to finish the change')],
      retryable: true,
    });
  }
  if (thrown instanceof DeadlinePassed) {
    const [host, ...others] = resolver.unanswered(Math.min(thrown.limitMs / 4, MAX_DNS_WAIT_MS));
    const names = others.length === 0 ? host : `${host} and ${others.length} more`;
    return new SeqError({
      code: 'DEADLINE',
      exit: progress.changed === 'nothing' ? EXIT.tryAgain : EXIT.outcomeUnknown,
      message: `timed out after ${thrown.limitMs} ms while ${doing}`,
      why: `the command reached its --timeout${host === undefined ? '' : `, and DNS had not answered for ${names}`}`,
      changed: progress.changed,
      changedNodes: progress.changedNodes,
      next:
        host === undefined
          ? [...look, advice(`run the same command with a --timeout above ${thrown.limitMs}ms`)]
          : [program('getent', 'ahosts', host), advice('check the name servers in /etc/resolv.conf'), ...look],
      retryable: true,
    });
  }
  if (isParseError(thrown)) {
    return usageError(sentence(thrown.message), [seq(progress.command, { help: true })]);
  }
  const error = thrown instanceof Error ? thrown : new Error(String(thrown));
  const { code: reason } = error as NodeJS.ErrnoException;
  if (typeof reason === 'string' && /^E[A-Z0-9]+$/.test(reason)) {
    const path = (error as NodeJS.ErrnoException).path;
    const missing = reason === 'ENOENT';
    return new SeqError({
      code: missing ? 'FILE_NOT_FOUND' : 'SYSTEM_ERROR',
      message: `${path ? `${path}: ` : ''}${reason} while ${doing}`,
      why: error.message,
      changed: progress.changed,
      next: [
        path
          ? advice(`check that ${path} exists and that this user can read and write it`)
          : advice('check the paths and addresses in the command'),
      ],
      cause: error,
    });
  }
  const invariant = error instanceof InvariantError || error.name === 'InvariantError';
  return new SeqError({
    code: invariant ? 'INVARIANT' : 'BUG',
    message: `${invariant ? error.message : `${error.name}: ${error.message}`} (while ${doing})`,
    why: invariant
      ? 'an internal consistency check failed, which means a bug in seq or data that was modified outside seq'
      : 'this is a bug in seq',
    changed: progress.changed === 'nothing' ? 'nothing' : 'unknown',
    next: [advice('run the same command with --trace and report its output')],
    cause: error,
  });
}
