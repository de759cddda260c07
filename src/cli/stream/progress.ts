// Shows how far a long read is, on stderr after 300 ms: a bar on a terminal, otherwise one line every 10 s.
import { formatPace, formatProgress, PROGRESS_LINE_INTERVAL_MS, ProgressMeter } from '../../core/text/progress.js';
import { limitHeapGrowth } from '../support/process/heap-growth.js';
import { ProgressBar } from '../support/terminal/progress-bar.js';

const SHOWN_AFTER_MS = 300;
const HEIGHTS = 'heights';
/** A read of this many heights makes much garbage. The limit must be set before V8's first full collection. */
const HEAP_LIMIT = { minHeights: 5000, growthPercent: 50 };

export class StreamProgress {
  private readonly startedAt = performance.now();
  private readonly meter = new ProgressMeter();
  private lineAt = this.startedAt;
  private ended = false;
  private isHeapLimited = false;
  private bar: ProgressBar | undefined;

  constructor(
    private readonly what: string,
    private readonly quiet: boolean,
    private readonly say: (text: string) => void,
    private readonly unit = HEIGHTS,
  ) {}

  readonly at = (done: number, total: number): void => {
    const now = performance.now();
    this.meter.update(done, total, now);
    if (!this.isHeapLimited && this.unit === HEIGHTS && total >= HEAP_LIMIT.minHeights) {
      this.isHeapLimited = true;
      limitHeapGrowth(HEAP_LIMIT.growthPercent);
    }
    if (this.quiet || this.ended || now - this.startedAt < SHOWN_AFTER_MS) return;
    if (process.stderr.isTTY) {
      const progress = this.meter.read(now);
      this.bar ??= new ProgressBar(`${this.what} {bar} {percentage} % of {total} ${this.unit}{pace}`, 16);
      this.bar.update(progress.done, progress.total, { pace: formatPace(progress) });
    } else if (now - this.lineAt >= PROGRESS_LINE_INTERVAL_MS) {
      this.lineAt = now;
      this.say(`${this.what}: ${formatProgress(this.meter.read(now), this.unit)}\n`);
    }
  };

  /** Removes the bar. */
  end(): void {
    this.ended = true;
    this.bar?.end();
  }
}
