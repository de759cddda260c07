// Logs the progress of a sequencer's long work, and keeps the latest line for `seq status`.
import type { HostLog } from '../ports/log.js';
import type { Clock } from '../ports/ports.js';
import { formatProgress, PROGRESS_LINE_INTERVAL_MS, ProgressMeter, type BeginPhase } from '../text/progress.js';
import type { Cancel } from '../ports/schedule.js';

export class ProgressLog {
  /** Undefined during the first interval, and after `end`. */
  latest: string | undefined;
  /** The phase that has reported last. Undefined if it is complete. */
  private active: { what: string; unit: string; meter: ProgressMeter } | undefined;
  private cancelTimer: Cancel | undefined;

  constructor(
    private readonly event: 'backup' | 'recovery',
    private readonly ports: { clock: Clock; log: Pick<HostLog, 'line'> },
  ) {}

  readonly beginPhase: BeginPhase = (what, unit) => {
    const { clock } = this.ports;
    const phase = { what, unit, meter: new ProgressMeter() };
    return (done, total) => {
      phase.meter.update(done, total, clock.now());
      this.active = done < total ? phase : undefined;
      this.cancelTimer ??= clock.after(PROGRESS_LINE_INTERVAL_MS, () => this.writeLine());
    };
  };

  /** New work may begin afterwards. */
  end(): void {
    this.cancelTimer?.();
    this.cancelTimer = this.latest = this.active = undefined;
  }

  private writeLine(): void {
    if (this.active === undefined) return this.end();
    const { clock, log } = this.ports;
    const { what, unit, meter } = this.active;
    const progress = meter.read(clock.now());
    this.latest = `${what} ${formatProgress(progress, unit)}`;
    log.line('info', `${this.event}: ${this.latest}`, { event: this.event, unit, ...progress });
    this.cancelTimer = clock.after(PROGRESS_LINE_INTERVAL_MS, () => this.writeLine());
  }
}
