// Runs one `seq run` with its own environment, log reader and folder.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { expect } from 'vitest';
import { showsPortTaken } from '../../src/lab/answering.js';
import { eventually } from './patience.js';
import { bin, environment } from './spawn-seq.js';
import { StagingError } from './staging.js';

export interface SequencerProcess {
  child: ChildProcess;
  pid: number;
  /** Lines of its log so far, parsed. */
  lines(): Record<string, unknown>[];
  stderr(): string;
  /** Throws a StagingError if another process had taken the sequencer's port. */
  requirePort(): void;
  /** Waits for the first line whose message or code matches. */
  line(pattern: RegExp): Promise<Record<string, unknown>>;
  /** Its address. Waits until it listens. */
  url(): Promise<string>;
  ended: Promise<number | null>;
  /** Sends SIGTERM and returns the exit code. */
  stop(): Promise<number | null>;
}

export interface SequencerOptions {
  /** Another program than today's: `bin/run.js` of a release (scripts/releases.mjs). */
  bin?: string;
  env?: Record<string, string | undefined>;
  /** A command in front of it, e.g. a container's. */
  before?: readonly string[];
  /** false: nobody reads its log until the test calls read(). */
  reads?: boolean;
  /** true: the test writes to its standard input. */
  keyboard?: boolean;
  cwd?: string;
}

export function startSequencer(home: string, args: string[], options: SequencerOptions = {}): SequencerProcess {
  const [program, ...rest] = [...(options.before ?? []), process.execPath, options.bin ?? bin, 'run', ...args];
  const child = spawn(program!, rest, {
    // A test has one disk. A release would warn of a variable that it does not know.
    env: environment(home, { SEQ_ACCEPT_SINGLE_COPY: options.bin ? undefined : 'true', ...options.env }),
    cwd: options.cwd ?? home,
    stdio: [options.keyboard ? 'pipe' : 'ignore', 'pipe', 'pipe'],
  });
  let out = '';
  let err = '';
  if (options.reads !== false) child.stdout!.on('data', (chunk: Buffer) => (out += chunk.toString()));
  child.stderr!.on('data', (chunk: Buffer) => (err += chunk.toString()));
  const lines = (): Record<string, unknown>[] =>
    out
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  const requirePort = (): void => {
    if (showsPortTaken('sequencer', err.split('\n'))) throw new StagingError(err);
  };
  const line = async (pattern: RegExp): Promise<Record<string, unknown>> => {
    const found = () => lines().find(({ message, code }) => pattern.test(`${String(message)} ${String(code ?? '')}`));
    await eventually(() => {
      if (found() !== undefined) return;
      requirePort();
      expect.fail(`no log line matches ${pattern}:\n${out.slice(-4000)}\n${err}`);
    });
    return found()!;
  };
  const ended = once(child, 'exit').then(([code]) => code as number | null);
  return {
    child,
    pid: child.pid!,
    lines,
    line,
    ended,
    requirePort,
    stderr: () => err,
    url: async () => String((await line(/^listening on /))['url']),
    stop: () => {
      child.kill('SIGTERM');
      return ended;
    },
  };
}
