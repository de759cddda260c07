// Shows how far a long read is, on stderr after 300 ms: a bar on a terminal, otherwise one line every 10 s.
import { ProgressBar } from '../support/progress-bar.js';

const SHOWN_AFTER_MS = 300;
const LINE_EVERY_MS = 10_000;

export class StreamProgress {
  private readonly startedAt = performance.now();
  private saidAt = 0;
  private ended = false;
  private bar: ProgressBar | undefined;

  constructor(
    private readonly what: string,
    private readonly quiet: boolean,
    private readonly say: (text: string) => void,
    private readonly unit = 'heights',
  ) {}

  readonly at = (done: number, total: number): void => {
    const now = performance.now();
    if (this.quiet || this.ended || now - this.startedAt < SHOWN_AFTER_MS) return;
    if (process.stderr.isTTY) {
      this.bar ??= new ProgressBar(`${this.what} {bar} {percentage} % of {total} ${this.unit}`, 16);
      this.bar.update(done, total);
    } else if (now - this.saidAt >= LINE_EVERY_MS && now - this.startedAt >= LINE_EVERY_MS) {
      this.saidAt = now;
      this.say(`${this.what}: ${done} of ${total} ${this.unit} (${Math.floor((100 * done) / Math.max(1, total))} %)\n`);
    }
  };

  /** Removes the bar. */
  end(): void {
    this.ended = true;
    this.bar?.end();
  }
}
