// Runs one exec child as a process: lines out, lines in, and its stderr to the log. The end of the process is certain:
// SIGTERM, then SIGKILL, and the same for all processes that came from it (process-family.ts). No shell is used. The
// child leads its own process group, so that a Ctrl-C meant for `seq` does not end it first. When `seq` itself is
// killed, the child's stdin ends. This file knows nothing about blocks.
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { noteProcessFailure } from '../../core/base/task-limit.js';
import type { ChildEvents, ChildProcess, SpawnChild, SpawnOptions } from '../../core/ports/child-process.js';
import type { Clock } from '../../core/ports/ports.js';
import { StderrTail } from './stderr-tail.js';
import { LineReader } from './lines.js';
import { readInTurns } from './output-turns.js';
import { ProcessFamily } from './process-family.js';
import { argumentMasker, shownSpawnError } from './mask-arguments.js';

export interface ChildCommand {
  command: string;
  args: readonly string[];
  /** Absent: the working directory of this process. */
  cwd?: string | undefined;
  clock: Clock;
  /** From SIGTERM to SIGKILL. */
  killAfterMs?: number;
  /** One line of the child's stderr. */
  log: (line: string) => void;
}

const KILL_AFTER_MS = 2000;
/** A process that SIGKILL does not end within this time hangs in the kernel, or belongs to another user. */
const STUCK_MS = 5000;
const LOG_LINE_BYTES = 4096;
/** Lines of stderr per second that reach the log. Further lines are only counted. */
const LOG_LINES_PER_SECOND = 100;

export function childSpawner({ killAfterMs = KILL_AFTER_MS, ...command }: ChildCommand): SpawnChild {
  return (options, events) => new Child({ ...command, ...options, killAfterMs }, events);
}

class Child implements ChildProcess {
  readonly maskArguments: (text: string) => string;
  private readonly pid: number | undefined;
  private readonly process: ChildProcessWithoutNullStreams;
  private readonly lines: LineReader;
  private readonly gone: Promise<void>;
  private isGone = false;
  private cancelKill = (): void => {};
  private terminating = false;
  private spawnError: Error | null = null;
  private readonly family = new ProcessFamily();
  private readonly words = new StderrTail();

  constructor(
    private readonly options: ChildCommand & { killAfterMs: number } & SpawnOptions,
    events: ChildEvents,
  ) {
    const { command, args, cwd } = options;
    this.maskArguments = argumentMasker(args);
    this.family.startGuard(options.log);
    try {
      this.process = spawn(command, [...args], {
        env: { ...process.env, ...options.env, ...this.family.environment },
        cwd,
        stdio: 'pipe',
        shell: false,
        detached: true,
      });
    } catch (error) {
      this.family.began(undefined);
      throw error;
    }
    this.process.on('error', (error) => (this.spawnError = error));
    this.pid = this.process.pid;
    this.family.began(this.pid);
    const unread: (string | { tooLong: string })[] = [];
    const lines = new LineReader(
      options.maxLineBytes,
      (text) => unread.push(text),
      (start) => unread.push({ tooLong: start }),
    );
    this.lines = lines;
    const outputRead = readInTurns(this.process.stdout, options.clock, function* (chunk) {
      lines.push(chunk);
      for (const line of unread.splice(0)) {
        if (typeof line === 'string') yield* events.line(line);
        else events.tooLong(line.tooLong, lines.maxBytes);
        yield;
      }
    });
    const log = this.logger();
    const errors = new LineReader(LOG_LINE_BYTES, log, (start) => log(`${this.maskArguments(start).slice(0, 200)}…`));
    const errorsRead = readInTurns(this.process.stderr, options.clock, function* (chunk) {
      errors.push(chunk);
      yield;
    }).then(() => errors.end());
    // Writing to a child that has ended fails. The `close` event reports that end.
    for (const stream of [this.process.stdin, this.process.stdout, this.process.stderr]) stream.on('error', () => {});
    this.gone = new Promise((resolve) => {
      let over = false;
      let exitedAt = -1;
      let cancelWait = (): void => {};
      const end = (how: string, signal: NodeJS.Signals | null): void => {
        if (over) return;
        over = this.isGone = true;
        this.cancelKill();
        cancelWait();
        // A child that lacks a thread may hang, and is then ended from here.
        const explained = noteProcessFailure(how);
        // A stop does not wait for a process that cannot be ended. A successor does.
        const cancelStop = options.clock.after(options.killAfterMs + STUCK_MS, resolve);
        const { clock, killAfterMs, log } = options;
        void this.family.gone(clock, exitedAt < 0 ? clock.now() : exitedAt, killAfterMs, log).then(() => {
          cancelStop();
          resolve();
          events.ended(explained, signal);
        });
      };
      // Listen to `exit` too, not only to `close`: a grandchild may hold the pipes open. It ends now, and the pipes do.
      this.process.on('exit', (code, signal) => {
        if (over) return;
        exitedAt = options.clock.now();
        this.family.signal('SIGTERM');
        cancelWait = options.clock.after(options.killAfterMs, () => end(howEnded(code, signal), signal));
      });
      this.process.on('close', (code, signal) => {
        const { spawnError } = this;
        const how =
          spawnError !== null
            ? `could not be started: ${shownSpawnError(spawnError, command)}`
            : howEnded(code, signal);
        void Promise.all([outputRead, errorsRead]).then(() => end(how, signal));
      });
    });
  }

  get stderrTail(): string | undefined {
    return this.words.text;
  }

  send(line: string): boolean {
    return this.process.stdin.writable ? this.process.stdin.write(line) : true;
  }

  allowMore(bytes: number): void {
    this.lines.maxBytes += bytes;
  }

  onDrain(listener: () => void): void {
    this.process.stdin.on('drain', listener);
  }

  end(): Promise<void> {
    if (!this.isGone && !this.terminating) {
      this.terminating = true;
      this.process.stdin.end();
      this.signal('SIGTERM');
      this.cancelKill = this.options.clock.after(this.options.killAfterMs, () => this.signal('SIGKILL'));
    }
    return this.gone;
  }

  /** Signals all processes that came from the child, too. */
  private signal(signal: NodeJS.Signals): void {
    if (this.pid === undefined) return;
    this.family.signal(signal);
    this.process.kill(signal);
  }

  private logger(): (text: string) => void {
    let second = -1;
    let lines = 0;
    return (text) => {
      this.words.add(this.maskArguments(text));
      const now = Math.floor(this.options.clock.now() / 1000);
      if (now !== second) {
        if (lines > LOG_LINES_PER_SECOND) this.options.log(`(${lines - LOG_LINES_PER_SECOND} more lines left out)`);
        second = now;
        lines = 0;
      }
      if (++lines <= LOG_LINES_PER_SECOND) this.options.log(text);
    };
  }
}

function howEnded(code: number | null, signal: NodeJS.Signals | null): string {
  return signal !== null ? `ended by ${signal}` : `ended with exit code ${code}`;
}
