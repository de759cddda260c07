// The progress of a catch-up over all its attempts, for the log, `/readyz` and `seq status`.
import type { EmitEvent } from '../../ports/events.js';
import type { Clock } from '../../ports/ports.js';
import { formatProgress, ProgressMeter } from '../../text/progress.js';
import type { Height } from '../../protocol/types.js';

const LOG_INTERVAL_MS = 5000;

type Phase = 'verifying' | 'copying';

interface Pass {
  /** The height below the first block of the pass. */
  base: Height;
  meter: ProgressMeter;
}

/** Every block is verified before the first one is stored. Each pass has its own speed, and so its own meter. */
export class CatchUpProgress {
  /** A failed attempt keeps the counts. The verifying pass ends with the first block that is copied. */
  private readonly passes: Record<Phase, Pass | undefined> = { verifying: undefined, copying: undefined };
  /** Undefined until a source has supplied a block in the current attempt. */
  private phase: Phase | undefined;
  private loggedAt: number;

  constructor(
    private readonly clock: Clock,
    private readonly emit: EmitEvent,
  ) {
    this.loggedAt = clock.now();
  }

  /** Completes "it is …". Empty until a source has supplied a block in the current attempt. */
  get text(): string {
    const pass = this.phase && this.passes[this.phase];
    if (pass === undefined) return '';
    const progress = formatProgress(pass.meter.read(this.clock.now()), 'blocks');
    return this.phase === 'copying' ? `copying ${progress}` : `verifying ${progress}, before it copies them`;
  }

  advance(phase: Phase, height: Height, to: Height): void {
    // The copying pass reads and verifies its blocks again.
    if (phase === 'verifying' && this.phase === 'copying') return;
    this.phase = phase;
    if (phase === 'copying') this.passes.verifying = undefined;
    const now = this.clock.now();
    const { base, meter } = (this.passes[phase] ??= { base: height - 1, meter: new ProgressMeter() });
    meter.update(height - base, to - base, now);
    if (now - this.loggedAt < LOG_INTERVAL_MS) return;
    this.loggedAt = now;
    this.emit({ type: 'catch-up', phase, height: base + meter.read(now).done, to, why: this.text });
  }

  endAttempt(): void {
    this.phase = undefined;
    // The next attempt verifies first, and that time does not count for the rate of the copy.
    if (this.passes.copying) this.passes.copying.meter = new ProgressMeter();
  }
}
