// When is a lane opened again after its child has failed (docs/EXEC.md, "Rules of both versions")? The pause doubles
// with each failure in a row, and after five it is a cool-down. A producer that only reports that it cannot build a
// block is retried within a lease instead, because that is how an outage of its signer looks.
import type { Clock } from '../ports/ports.js';
import { backoffMs } from '../protocol/backoff.js';

const RESTART_MS = 100;
const LONGEST_RESTART_MS = 5000;
const MAX_FAILURES = 5;
const COOL_DOWN_MS = 30_000;

export interface RestartTimes {
  clock: Clock;
  /** Delay before a restart after a failure. It doubles for each further failure in a row. */
  restartMs?: number;
  /** After MAX_FAILURES failures in a row. */
  coolDownMs?: number;
}

export class ChildRestarts {
  hasRestarted = false;
  private failures = 0;
  private maxPauseMs: number | undefined;
  private startedAt = 0;
  private cancelTimer = (): void => {};

  constructor(private readonly times: RestartTimes) {}

  /** What to add to the reason of the failure, when the next start waits for the cool-down. */
  get coolDown(): string | undefined {
    if (this.failures < MAX_FAILURES || this.maxPauseMs !== undefined) return undefined;
    return `${this.failures} failures in a row; the restart delay is ${this.coolDownMs} ms`;
  }

  started(): void {
    this.startedAt = this.times.clock.now();
  }

  /** `maxPauseMs` limits the pause after this failure, and rules out a cool-down. */
  failed(maxPauseMs?: number): void {
    this.maxPauseMs = maxPauseMs;
    // When a child ran well for long before it failed, the count of failures starts anew.
    if (this.times.clock.now() - this.startedAt >= this.coolDownMs) this.failures = 0;
    this.failures++;
  }

  /** The next failure is the first in a row. */
  forgive(): void {
    this.failures = 0;
  }

  later(start: () => void, afterMs?: number): void {
    const { clock, restartMs = RESTART_MS } = this.times;
    const mostMs = Math.min(LONGEST_RESTART_MS, this.maxPauseMs ?? Infinity);
    const pauseMs = backoffMs({ firstMs: restartMs, mostMs }, this.failures);
    this.cancelTimer = clock.after(afterMs ?? (this.coolDown === undefined ? pauseMs : this.coolDownMs), () => {
      this.hasRestarted = true;
      start();
    });
  }

  cancel(): void {
    this.cancelTimer();
  }

  get coolDownMs(): number {
    return this.times.coolDownMs ?? COOL_DOWN_MS;
  }
}
