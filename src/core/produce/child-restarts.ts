// When is a lane opened again after its child has failed (docs/EXEC.md, "Rules of both versions")? The pause doubles
// with each failure in a row, and after five it is a cool-down.
import type { Clock } from '../base/ports.js';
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
  private startedAt = 0;
  private cancelTimer = (): void => {};

  constructor(private readonly times: RestartTimes) {}

  /** What to add to the reason of the failure, when the next start waits for the cool-down. */
  get coolDown(): string | undefined {
    if (this.failures < MAX_FAILURES) return undefined;
    return `${this.failures} failures in a row; the next restart is in ${this.coolDownMs} ms`;
  }

  started(): void {
    this.startedAt = this.times.clock.now();
  }

  failed(): void {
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
    const pauseMs = backoffMs({ firstMs: restartMs, mostMs: LONGEST_RESTART_MS }, this.failures);
    this.cancelTimer = clock.after(afterMs ?? (this.failures < MAX_FAILURES ? pauseMs : this.coolDownMs), () => {
      this.hasRestarted = true;
      start();
    });
  }

  cancel(): void {
    this.cancelTimer();
  }

  private get coolDownMs(): number {
    return this.times.coolDownMs ?? COOL_DOWN_MS;
  }
}
