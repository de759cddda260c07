// Joins a rollout (core/rollout) to the lock that keeps a second one out, and to the operator's command.
import { isCommandRunning, startRestartCommand } from '../../adapters/rollout/restart-command.js';
import { poll } from '../../core/base/pause.js';
import { systemClock } from '../../core/base/system-clock.js';
import { amended, EXIT, SeqError } from '../../core/errors/errors.js';
import { advice, program, seq } from '../../core/errors/steps.js';
import type { CommandProcess } from '../../core/format/node-records/rollout-record.js';
import type { HeldLock, LockRequest } from '../../core/lock/await-lease.js';
import type { Obstacle } from '../../core/lock/lease.js';
import { readLocks } from '../../core/nodes/records/keep-locks.js';
import { heldLocks } from '../../core/protocol/lock.js';
import type { StartedCommand } from '../../core/rollout/rollout.js';
import { givenEnvironment } from '../support/process/environment.js';
import { waitForLock } from './lock.js';
import type { Cluster } from './open-cluster.js';

const LOCK_NAME = 'seq/rollout';
const POLL_MS = 200;
const LOCK_TTL_MS = 10_000;
/** A lease whose end has moved by more than this was renewed. The rest is the jitter of the readings. */
const MIN_RENEWAL_MS = 1000;

const LOCKS_PAUSED = {
  why: 'a rollout needs a lock, and nodes that have restarted or were recovered grant none for up to a minute',
  next: [advice('run the command again with a --timeout above 1m')],
};

type Request = Pick<LockRequest, 'operator' | 'signal' | 'open' | 'note' | 'waitMs'>;

export function startCommand(words: readonly string[], onOutput: (text: string) => void): StartedCommand {
  return startRestartCommand(words, givenEnvironment(), onOutput);
}

export { isCommandRunning };

/** A restart that an earlier rollout has begun could coincide with the next one. Throws if it outlasts the wait. */
export async function awaitEarlierCommand(
  command: CommandProcess,
  { signal, waitMs }: Pick<Request, 'signal' | 'waitMs'>,
): Promise<void> {
  const times = { everyMs: POLL_MS, endAt: systemClock.now() + waitMs };
  if (await poll({ clock: systemClock, signal }, times, async () => !isCommandRunning(command) || undefined)) return;
  throw new SeqError({
    code: 'ROLLOUT_STOPPED',
    exit: EXIT.tryAgain,
    message: `the command of an earlier rollout still runs as pid ${command.pid}`,
    why: 'it could restart its target during the turn of another one',
    changed: 'nothing',
    next: [program('ps', '-fp', command.pid), advice('let it end, or end it, and run this command again')],
    retryable: true,
  });
}

export async function isRolloutRunning({ nodes, nodeTimeoutMs, clock }: Cluster): Promise<boolean> {
  const locks = await readLocks(nodes, LOCK_NAME, { limitMs: nodeTimeoutMs, clock });
  return locks !== null && heldLocks(locks).length > 0;
}

/** Only a lease: unlike `seq lock`, it stops no process when it is lost. */
export class RolloutLock implements AsyncDisposable {
  private held: HeldLock | undefined;
  private released = new AbortController();

  constructor(private readonly request: Request) {}

  /** Outwaits the lease of a rollout that was killed. Throws LOCK_BUSY as soon as its holder renews it. */
  async acquire(): Promise<void> {
    if (this.isHeld) return;
    let firstEndAt: number | undefined;
    const givesUpAt = (obstacle: Obstacle): boolean => {
      if (obstacle.state !== 'held') return false;
      const endAt = systemClock.now() + obstacle.inMs;
      return endAt - (firstEndAt ??= endAt) > MIN_RENEWAL_MS;
    };
    this.held = await waitForLock({ ...this.request, name: LOCK_NAME, ttlMs: LOCK_TTL_MS, givesUpAt }).catch(
      (error: unknown) => {
        if (!(error instanceof SeqError)) throw error;
        if (error.code === 'LOCKS_PAUSED') throw amended(error, LOCKS_PAUSED);
        if (error.code !== 'LOCK_BUSY') throw error;
        const message = `another rollout is running (${error.message})`;
        throw amended(error, { message, why: 'two rollouts could restart too much at once', next: [seq('status')] });
      },
    );
    this.released = new AbortController();
    void this.held.lease.keep(this.released.signal, () => undefined);
  }

  /** Takes a new lease, after a restart that has cost the old one its quorum. */
  async renew(): Promise<void> {
    await this[Symbol.asyncDispose]();
    await this.acquire();
  }

  async require(): Promise<void> {
    if (this.isHeld) return;
    throw new SeqError({
      code: 'LOCK_LOST',
      message: "the lease of the rollout's lock was not renewed in time",
      why: 'this process was suspended or reached no quorum of nodes, so another rollout may have begun',
      changed: 'some',
      next: [seq('status')],
      retryable: true,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.released.abort();
    await this.held?.lease.release();
    this.held = undefined;
  }

  private get isHeld(): boolean {
    return this.held !== undefined && systemClock.now() < this.held.lease.deadlines.stopAt;
  }
}
