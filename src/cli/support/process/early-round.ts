// How `seq run` makes its backup process start the next round before the interval is over.
import { pause } from '../../../core/base/pause.js';
import { systemClock } from '../../../core/base/system-clock.js';

export const EARLY_ROUND_SIGNAL = 'SIGUSR2';
/** The message for the round of an orderly stop. Unlike a signal, it waits for a process that is still starting. */
export const LAST_ROUND_MESSAGE = 'last-round';

/** The side of the backup process. */
export class EarlyRounds {
  private requested = new AbortController();

  /** The sequencer is stopping. */
  isLast = false;

  constructor() {
    process.on(EARLY_ROUND_SIGNAL, () => this.requested.abort());
    process.on('message', (message) => {
      if (message !== LAST_ROUND_MESSAGE) return;
      this.isLast = true;
      this.requested.abort();
    });
  }

  /** A request that came during the last round ends the pause at once. */
  async pause(ms: number, signal: AbortSignal): Promise<void> {
    await pause(systemClock, ms, signal, this.requested.signal);
    this.requested = new AbortController();
    signal.throwIfAborted();
  }
}
