// The progress of a child's start: the lanes that it has loaded, and the blocks that it has replayed in one lane.
import type { Clock } from '../ports/ports.js';
import { formatPace, PROGRESS_LINE_INTERVAL_MS, ProgressMeter, type Progress } from '../text/progress.js';
import type { Cancel } from '../ports/schedule.js';

const REPORT_EVERY_MS = 5000;

export interface LoadProgress {
  /** The lanes that have caught up, of those that the child has or is getting. */
  ready: number;
  total: number;
  elapsedMs: number;
  /** See `formatPace`. */
  pace: string;
}

/** Reports after 5 s and then at most every 5 s, when the count has changed. Returns the function that stops it. */
export function watchLoading(
  clock: Clock,
  count: () => Pick<LoadProgress, 'ready' | 'total'>,
  report: (progress: LoadProgress) => void,
): Cancel {
  const startedAt = clock.now();
  const meter = new ProgressMeter();
  meter.update(0, 0, startedAt);
  let reported: number | undefined;
  const tick = (): void => {
    const { ready, total } = count();
    meter.update(ready, total, clock.now());
    if (ready < total) cancel = clock.after(REPORT_EVERY_MS, tick);
    if (ready !== reported && (ready < total || reported !== undefined))
      report({ ready, total, elapsedMs: clock.now() - startedAt, pace: formatPace(meter.read(clock.now())) });
    reported = ready;
  };
  let cancel = clock.after(REPORT_EVERY_MS, tick);
  return () => cancel();
}

/** Measures one catch-up of a lane, and reports it at intervals. */
export class ReplayProgress {
  private readonly meter = new ProgressMeter();
  private reportedAt: number;

  constructor(
    private readonly clock: Clock,
    private readonly report: ((progress: Progress) => void) | undefined,
  ) {
    this.reportedAt = clock.now();
  }

  get pace(): string {
    return formatPace(this.meter.read(this.clock.now()));
  }

  update(applied: number, target: number): void {
    const now = this.clock.now();
    this.meter.update(applied, target, now);
    if (now - this.reportedAt < PROGRESS_LINE_INTERVAL_MS) return;
    this.reportedAt = now;
    this.report?.(this.meter.read(now));
  }
}
