// A read that costs too much for every probe. It runs beside the probes, one at a time.
import type { Clock } from '../../core/ports/ports.js';

/** A changed trigger shortens the pause to this part. */
const TRIGGERED_PAUSE = 0.1;

export class BackgroundRead<T> {
  value: T | undefined;
  private trigger = '';
  private endedAt = -Infinity;

  constructor(
    private readonly clock: Pick<Clock, 'now'>,
    private readonly onError: (error: unknown) => void,
  ) {}

  /** Starts `read` if it is due. `trigger` changes when the value is probably outdated. Never rejects. */
  async refresh(trigger: string, pauseMs: number, read: () => Promise<T>): Promise<void> {
    if (this.clock.now() - this.endedAt < pauseMs * (trigger === this.trigger ? 1 : TRIGGERED_PAUSE)) return;
    this.trigger = trigger;
    this.endedAt = Infinity;
    await read().then((value) => (this.value = value), this.onError);
    this.endedAt = this.clock.now();
  }
}
