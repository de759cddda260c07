// Runs the blocking calls of one kind of optional part in a child process (docs/decisions/0022-io-processes.md). A call
// on a hung mount cannot be cancelled. Here it would take a thread that the journal needs, and block the exit.
import type { ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { findTightLimit, noteProcessFailure, type TaskLimit } from '../../core/base/task-limit.js';
import { SeqError } from '../../core/errors/errors.js';
import { spawnHelper } from './helper-process.js';
import type { Failure, Reply, Request } from './messages.js';

const PROGRAM = fileURLToPath(new URL('./io-main.js', import.meta.url));
const START_CHECK_MS = 1000;
/** Checks are counted, so that a pause of this process is not blamed on the one that starts. */
const MAX_START_CHECKS = 30;
/** Calls fail immediately for this long after the process has ended, which also empties the queues of the callers. */
const RESTART_DELAY_MS = 1000;
/** The kernel may keep a killed process until its mount responds. No further one is started beyond this number. */
const MAX_LIVE_PROCESSES = 4;
const MAX_PENDING_CALLS = 16_384;

/** The call has no result, because it timed out or its process ended. */
export class NoResponse extends Error {
  readonly code = 'ETIMEDOUT';
}

/** The process ended or hung before it took a call. */
export class NotStarted extends NoResponse {}

interface PendingCall {
  resolve(value: unknown): void;
  reject(error: Error): void;
  timer: NodeJS.Timeout | undefined;
}

export class IoProcess {
  /** Undefined until the first call, and after a failure. Every pending call belongs to this process. */
  private child: ChildProcess | undefined;
  /** Set until `child` has sent its first message. */
  private startWatch: NodeJS.Timeout | undefined;
  private readonly pending = new Map<number, PendingCall>();
  private lastId = 0;
  private liveProcesses = 0;
  private lastFailure: { error: NoResponse; at: number } | undefined;

  /** `name` is shown by `ps`. `threads` is the number of calls that can block at the same time. */
  constructor(
    private readonly name: string,
    private readonly threads: number,
    private readonly stdout: 'inherit' | 'ignore' = 'ignore',
  ) {}

  /** Starts the process before its first call. A failure is reported by that call. */
  start(): void {
    if (this.child !== undefined || this.liveProcesses >= MAX_LIVE_PROCESSES) return;
    if (this.lastFailure && performance.now() - this.lastFailure.at < RESTART_DELAY_MS) return;
    try {
      this.spawn();
    } catch (error) {
      this.failStart(`failed: ${(error as Error).message}`);
    }
  }

  get cannotStart(): boolean {
    return this.lastFailure?.error instanceof NotStarted;
  }

  /** After `timeoutMs` the process is killed, and all its calls reject with NoResponse. */
  call(request: Omit<Request, 'id'>, timeoutMs?: number): Promise<unknown> {
    this.start();
    const { child } = this;
    if (child === undefined) return Promise.reject(this.lastFailure!.error);
    if (this.pending.size >= MAX_PENDING_CALLS) return Promise.reject(new NoResponse('too many calls are waiting'));
    return new Promise((resolve, reject) => {
      const id = ++this.lastId;
      const expire = (): void => this.fail(new NoResponse(`no response within ${timeoutMs} ms`));
      this.pending.set(id, { resolve, reject, timer: timeoutMs ? setTimeout(expire, timeoutMs) : undefined });
      child.channel?.ref();
      // The events `error` and `exit` report a process that cannot take the request.
      if (child.connected) child.send({ id, ...request }, () => undefined);
    });
  }

  private spawn(): void {
    const child = spawnHelper([PROGRAM, this.name], {
      stdio: ['ignore', this.stdout, 'ignore', 'ipc'],
      serialization: 'advanced',
      env: { ...process.env, UV_THREADPOOL_SIZE: String(this.threads) },
    });
    this.child = child;
    if (child.pid !== undefined) this.liveProcesses += 1;
    this.watchStart();
    child.on('message', (reply: Reply) => this.settle(reply));
    child.once('message', () => {
      if (child !== this.child) return;
      this.endStartWatch();
      this.lastFailure = undefined;
    });
    const onEnd = (how: string): void => {
      if (child !== this.child) return;
      if (this.startWatch) this.failStart(how);
      else this.fail(new NoResponse(`its I/O process ${how}`));
    };
    child.on('error', ({ message }) => onEnd(`failed: ${message}`));
    child.once('exit', (code, signal) => {
      this.liveProcesses -= 1;
      onEnd(`ended with ${signal ?? code}`);
    });
    child.unref();
    child.channel?.unref();
  }

  /** Node.js waits for ever for a thread that it could not create. */
  private watchStart(): void {
    let checks = 0;
    this.startWatch = setInterval(() => {
      const limit = findTightLimit();
      if (++checks >= MAX_START_CHECKS || (limit && limit.used >= limit.max)) this.failStart('hung', limit);
    }, START_CHECK_MS).unref();
  }

  private endStartWatch(): void {
    clearInterval(this.startWatch);
    this.startWatch = undefined;
  }

  private failStart(how: string, limit?: TaskLimit): void {
    this.fail(new NotStarted(noteProcessFailure(`its I/O process could not start: it ${how}`, limit)));
  }

  private settle({ id, value, failure }: Reply): void {
    const call = this.pending.get(id);
    if (call === undefined) return;
    this.pending.delete(id);
    if (this.pending.size === 0) this.child?.channel?.unref();
    clearTimeout(call.timer);
    if (failure) call.reject(errorOf(failure));
    else call.resolve(value);
  }

  private fail(error: NoResponse): void {
    this.endStartWatch();
    this.lastFailure = { error, at: performance.now() };
    if (this.child?.pid !== undefined) this.child.kill('SIGKILL');
    this.child?.channel?.unref();
    this.child = undefined;
    for (const { reject, timer } of this.pending.values()) {
      clearTimeout(timer);
      reject(error);
    }
    this.pending.clear();
  }
}

function errorOf({ message, code, details }: Failure): Error {
  return details ? new SeqError({ message, ...details }) : Object.assign(new Error(message), { code });
}
