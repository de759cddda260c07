// The progress of one attempt to catch up, for the log, `/readyz` and `seq status`.
import type { EmitEvent } from '../../base/events.js';
import type { Clock } from '../../base/ports.js';
import type { Height } from '../../protocol/types.js';

const LOG_INTERVAL_MS = 5000;

export class CatchUpProgress {
  private phase: 'verifying' | 'copying' | undefined;
  private height: Height = 0;
  private loggedAt: number;

  constructor(
    private readonly to: Height,
    private readonly clock: Clock,
    private readonly emit: EmitEvent,
  ) {
    this.loggedAt = clock.now();
  }

  /** '' until a source has supplied a block. */
  get text(): string {
    const { phase, height, to } = this;
    return phase === undefined ? '' : `${phase} block ${height} of ${to} (${Math.floor((100 * height) / to)}%)`;
  }

  advance(phase: 'verifying' | 'copying', height: Height): void {
    // Each chunk is verified again just before it is copied.
    if (phase === 'verifying' && this.phase === 'copying') return;
    this.phase = phase;
    this.height = height;
    if (this.clock.now() - this.loggedAt < LOG_INTERVAL_MS) return;
    this.loggedAt = this.clock.now();
    this.emit({ type: 'catch-up', phase, height, to: this.to, why: this.text });
  }
}
