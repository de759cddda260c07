// A progress bar on stderr. It is erased before any other output, and the next update draws it again.
import type { SingleBar } from 'cli-progress';
import { beforeOutput } from './output.js';

type Library = typeof import('cli-progress');

export class ProgressBar {
  /** All bars share one line, so a bar erases the one before it. */
  private static drawnLast: ProgressBar | undefined;
  private library: Library | 'loading' | undefined;
  private bar: SingleBar | undefined;
  private latest: { done: number; total: number; payload: object } | undefined;
  private stopListening = (): void => {};
  private isEnded = false;

  /** `format` is a format string of cli-progress. */
  constructor(
    private readonly format: string,
    private readonly barWidth: number,
  ) {}

  update(done: number, total: number, payload: object = {}): void {
    this.latest = { done, total, payload };
    if (this.library === undefined) void this.load();
    else this.draw();
  }

  /** Erases the bar for good. */
  end(): void {
    this.isEnded = true;
    this.erase();
  }

  private async load(): Promise<void> {
    this.library = 'loading';
    this.library = (await import('cli-progress')).default;
    this.draw();
  }

  private draw(): void {
    const { library, latest } = this;
    if (this.isEnded || typeof library !== 'object' || latest === undefined) return;
    const { done, total, payload } = latest;
    if (this.bar) {
      this.bar.setTotal(total);
      return this.bar.update(done, payload);
    }
    ProgressBar.drawnLast?.erase();
    ProgressBar.drawnLast = this;
    const isPlain = process.env['TERM'] === 'dumb' || Boolean(process.env['NO_COLOR']);
    // With `linewrap`, the library cuts a long line. Without it, it switches off line wrapping in the terminal.
    const options = { format: this.format, barsize: this.barWidth, clearOnComplete: true, fps: 5, linewrap: true };
    this.bar = new library.SingleBar(
      { ...options, stream: process.stderr, ...(isPlain && { barCompleteChar: '#', barIncompleteChar: '-' }) },
      isPlain ? library.Presets.legacy : library.Presets.shades_classic,
    );
    this.bar.start(total, done, payload);
    this.stopListening = beforeOutput(() => this.erase());
  }

  private erase(): void {
    this.stopListening();
    this.bar?.stop();
    this.bar = undefined;
  }
}
