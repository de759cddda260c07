// Retries a call after a jittered pause that doubles, until the limit on time without progress is reached.
import { backoffMs, jittered } from '../core/protocol/backoff.js';
import { SeqError } from '../core/errors/errors.js';
import { pause } from '../core/base/pause.js';
import { systemClock, systemRandom } from '../core/base/system-clock.js';

const BACKOFF = { firstMs: 20, mostMs: 1000 };

export class Patience {
  #progressAt = systemClock.now();
  #failures = 0;

  constructor(
    private readonly giveUpMs: number,
    private readonly signal: AbortSignal,
  ) {}

  /** Records progress, which restarts the time limit. */
  progress(): void {
    this.#progressAt = systemClock.now();
    this.#failures = 0;
  }

  get leftMs(): number {
    return this.giveUpMs - (systemClock.now() - this.#progressAt);
  }

  get isOver(): boolean {
    return this.leftMs <= 0;
  }

  /** Waits before the next attempt. It ends early when the signal is aborted. */
  async wait(): Promise<void> {
    const ms = jittered(backoffMs(BACKOFF, (this.#failures += 1)), systemRandom.unit());
    await pause(systemClock, ms, this.signal);
  }
}

export function noSequencer(giveUpMs: number, why: string): SeqError {
  return new SeqError({
    code: 'NO_SEQUENCER',
    message: `no sequencer was available for ${giveUpMs} ms`,
    why,
    changed: 'nothing',
    next: [],
    retryable: true,
  });
}
