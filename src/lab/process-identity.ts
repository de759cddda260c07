// Which process is it, really? A pid alone is not enough: after an exit the system gives it to another process.
// Invariant: a process is ours only when its pid and its start time are both as recorded. Any other process counts as
// "dead" and is never signalled. Linux reads /proc (many containers have no `ps`); other systems ask `ps`.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { advice } from '../core/errors/steps.js';
import { SeqError } from '../core/errors/errors.js';
import { bootId, statOf } from '../core/base/processes.js';

/**
 * Recorded when a process starts. `startToken` is opaque. It differs between any two processes that ever had the same
 * pid.
 */
export interface ProcessIdentity {
  pid: number;
  startToken: string;
}

export type ProcessState = 'running' | 'paused' | 'dead';

interface Seen {
  startToken: string;
  /** First letter of the state as `ps` shows it: R, S, D, T, Z, … */
  letter: string;
  /** It runs nothing and holds nothing. In a container without an init such a zombie may stay for ever. */
  isDead: boolean;
}

const HAS_PROC = existsSync('/proc/self/stat');
let boot: string | undefined;

/** The start token of a live process. Null when there is none (a zombie counts as none). */
export function startTokenOf(pid: number): string | null {
  const seen = readProcess(pid);
  return seen === null || seen.isDead ? null : seen.startToken;
}

/** State of exactly that process. `dead` also when its pid now belongs to another process. */
export function stateOf(identity: ProcessIdentity): ProcessState {
  const seen = readProcess(identity.pid);
  if (seen === null || seen.isDead || seen.startToken !== identity.startToken) return 'dead';
  return seen.letter === 'T' || seen.letter === 't' ? 'paused' : 'running';
}

/** Sends the signal only when the process is still the recorded one. False when that process is gone. */
export function signalIfOurs(identity: ProcessIdentity, signal: NodeJS.Signals): boolean {
  if (stateOf(identity) === 'dead') return false;
  try {
    process.kill(identity.pid, signal);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
    throw error;
  }
}

function readProcess(pid: number): Seen | null {
  if (!Number.isSafeInteger(pid) || pid <= 0) return null;
  return HAS_PROC ? readWithProc(pid) : readWithPs(pid);
}

function readWithProc(pid: number): Seen | null {
  const stat = statOf(pid);
  if (stat === null) return null;
  boot ??= bootId() || 'boot';
  return { letter: stat.letter, isDead: stat.isDead, startToken: `${boot}:${stat.startedAt}` };
}

/** Exported so that a test can run it on systems that have /proc. */
export function readWithPs(pid: number): Seen | null {
  let line: string;
  try {
    // TZ and LC_ALL are fixed: the start time is compared as text with one that another shell recorded.
    line = execFileSync('ps', ['-o', 'stat=,lstart=', '-p', String(pid)], {
      encoding: 'utf8',
      env: { PATH: process.env['PATH'], TZ: 'UTC0', LC_ALL: 'C' },
      stdio: ['ignore', 'pipe', 'ignore'],
      timeout: 5000,
    }).trim();
  } catch (error) {
    const failure = error as NodeJS.ErrnoException & { status?: number | null };
    if (typeof failure.status === 'number') return null;
    throw new SeqError({
      code: 'PS_MISSING',
      message: 'cannot tell processes apart: there is no /proc, and `ps` did not run',
      why: failure.message,
      changed: 'nothing',
      next: [advice('install procps (the command `ps`)')],
      cause: error,
    });
  }
  if (line === '') return null;
  const [letters = '', ...started] = line.split(/\s+/);
  const letter = letters.slice(0, 1);
  return { letter, isDead: letter === 'Z' || letter === 'X', startToken: `ps:${started.join(' ')}` };
}
