// Estimates the rate of long work and the time left, and formats them. Pure: the caller supplies the time.
import { duration } from './duration.js';

/** How often a log gets a line about work in progress. */
export const PROGRESS_LINE_INTERVAL_MS = 10_000;
const SAMPLE_INTERVAL_MS = 1000;
/** The rate covers about half a minute, so it follows a change of speed but not every hiccup. */
const MAX_SAMPLES = 30;
/** Work that does not advance for this long has paused. A shorter wait may be one large step. */
const PAUSE_MS = MAX_SAMPLES * SAMPLE_INTERVAL_MS;

export interface Progress {
  done: number;
  total: number;
  /** Undefined during the first second. */
  perSecond?: number | undefined;
  /** Undefined while the rate is unknown or zero. */
  leftMs?: number | undefined;
}

export type ReportProgress = (done: number, total: number) => void;

/** Begins one phase of long work, such as `('recovered', 'lanes')`. */
export type BeginPhase = (what: string, unit: string) => ReportProgress;

/** Adds up the parts of one phase, which may run concurrently. */
export class ProgressCounter {
  private done = 0;
  private total = 0;

  constructor(private readonly report: ReportProgress | undefined) {}

  expect(count: number): void {
    this.total += count;
    this.advance(0);
  }

  advance(count: number): void {
    this.done += count;
    this.report?.(this.done, this.total);
  }
}

/** Measures one piece of work. What the first update reports was done earlier, and does not count for the rate. */
export class ProgressMeter {
  /** Never decreases, even if the work repeats a part. */
  private done = 0;
  /** At least `done`. */
  private total = 0;
  /** Oldest first, and at least SAMPLE_INTERVAL_MS apart. */
  private readonly samples: { atMs: number; done: number }[] = [];
  /** When `done` last grew, or else the time of the first update. */
  private advancedAtMs: number | undefined;
  /** When the last pause ended. */
  private resumedAtMs = -Infinity;

  update(done: number, total: number, nowMs: number): void {
    const { samples } = this;
    this.advancedAtMs ??= nowMs;
    if (done > this.done) {
      if (nowMs - this.advancedAtMs >= PAUSE_MS) {
        // A pause says nothing about the rate after it. But if the work soon stops again, the pauses are its pace.
        if (this.advancedAtMs - this.resumedAtMs >= PAUSE_MS) samples.length = 0;
        this.resumedAtMs = nowMs;
      }
      this.advancedAtMs = nowMs;
      this.done = done;
    }
    this.total = Math.max(this.done, total);
    if (nowMs - (samples.at(-1)?.atMs ?? -Infinity) < SAMPLE_INTERVAL_MS) return;
    if (samples.push({ atMs: nowMs, done: this.done }) > MAX_SAMPLES) samples.shift();
  }

  /** The time since the last update counts, so the rate of stalled work falls. */
  read(nowMs: number): Progress {
    const { done, total } = this;
    const [oldest] = this.samples;
    if (oldest === undefined || nowMs - oldest.atMs < SAMPLE_INTERVAL_MS) return { done, total };
    const perSecond = (1000 * (done - oldest.done)) / (nowMs - oldest.atMs);
    if (perSecond === 0) return { done, total, perSecond };
    const leftMs = Math.round((1000 * (total - done)) / perSecond);
    return { done, total, perSecond: Number(perSecond.toPrecision(3)), leftMs };
  }
}

/** `500 of 2000 blocks (25 %), 100/s, 15 s left` */
export function formatProgress(progress: Progress, unit: string): string {
  const { done, total } = progress;
  return `${done} of ${total} ${unit} (${Math.floor((100 * done) / Math.max(1, total))} %)${formatPace(progress)}`;
}

/** `, 100/s, 15 s left`, to follow a count. It is '' while the rate is unknown. */
export function formatPace({ done, total, perSecond, leftMs }: Progress): string {
  if (perSecond === undefined) return '';
  return `, ${perSecond}/s${leftMs !== undefined && done < total ? `, ${duration(Math.max(1000, leftMs))} left` : ''}`;
}
