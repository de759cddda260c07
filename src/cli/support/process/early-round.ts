// How `seq run` makes its backup process start the next round before the interval is over.
import { pause } from '../../../core/base/pause.js';
import { systemClock } from '../../../core/base/system-clock.js';

export const EARLY_ROUND_SIGNAL = 'SIGUSR2';

/** The side of the backup process. */
export class EarlyRounds {
  private requested = new AbortController();

  constructor() {
    process.on(EARLY_ROUND_SIGNAL, () => this.requested.abort());
  }

  /** A request that came during the last round ends the pause at once. */
  async pause(ms: number, signal: AbortSignal): Promise<void> {
    await pause(systemClock, ms, signal, this.requested.signal);
    this.requested = new AbortController();
    signal.throwIfAborted();
  }
}
