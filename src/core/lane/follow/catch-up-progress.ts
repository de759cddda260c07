// The progress of a catch-up over all its attempts, for the log, `/readyz` and `seq status`.
import type { EmitEvent } from '../../base/events.js';
import type { Clock } from '../../base/ports.js';
import { formatProgress, ProgressMeter } from '../../base/progress.js';
import type { Height } from '../../protocol/types.js';

const LOG_INTERVAL_MS = 5000;

export class CatchUpProgress {
  private readonly meter = new ProgressMeter();
  /** The height below the first block that was read. */
  private base: Height | undefined;
  /** The number of blocks above `base` that each phase has reached. */
  private readonly blocks = { verifying: 0, copying: 0 };
  private isReceiving = false;
  private loggedAt: number;

  constructor(
    private readonly clock: Clock,
    private readonly emit: EmitEvent,
  ) {
    this.loggedAt = clock.now();
  }

  /** Empty until a source has supplied a block in the current attempt. */
  get text(): string {
    return this.isReceiving ? `copying ${formatProgress(this.meter.read(this.clock.now()), 'blocks')}` : '';
  }

  /** Every block is verified before the first one is stored, so each phase counts as half of the work. */
  advance(step: 'verifying' | 'copying', height: Height, to: Height): void {
    const { blocks } = this;
    const now = this.clock.now();
    const base = (this.base ??= height - 1);
    this.isReceiving = true;
    blocks[step] = Math.max(blocks[step], height - base);
    this.meter.update(Math.floor((blocks.verifying + blocks.copying) / 2), to - base, now);
    if (now - this.loggedAt < LOG_INTERVAL_MS) return;
    this.loggedAt = now;
    const phase = blocks.copying > 0 ? 'copying' : 'verifying';
    this.emit({ type: 'catch-up', phase, height: base + blocks[phase], to, why: this.text });
  }

  endAttempt(): void {
    this.isReceiving = false;
  }
}
