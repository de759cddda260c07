// Estimates the rate of long work and the time left, and formats them. Pure: the caller supplies the time.
import { duration } from './duration.js';

const SAMPLE_INTERVAL_MS = 1000;
/** The rate covers about half a minute, so it follows a change of speed but not every hiccup. */
const MAX_SAMPLES = 30;

export interface Progress {
  done: number;
  total: number;
  /** Undefined during the first second. */
  perSecond?: number | undefined;
  /** Undefined while the rate is unknown or zero. */
  leftMs?: number | undefined;
}

/** Measures one piece of work. What the first update reports was done earlier, and does not count for the rate. */
export class ProgressMeter {
  /** Never decreases, even if the work repeats a part. */
  private done = 0;
  /** At least `done`. */
  private total = 0;
  /** Oldest first, and at least SAMPLE_INTERVAL_MS apart. */
  private readonly samples: { atMs: number; done: number }[] = [];

  update(done: number, total: number, nowMs: number): void {
    const { samples } = this;
    this.done = Math.max(this.done, done);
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
export function formatProgress({ done, total, perSecond, leftMs }: Progress, unit: string): string {
  const parts = [`${done} of ${total} ${unit} (${Math.floor((100 * done) / Math.max(1, total))} %)`];
  if (perSecond !== undefined) parts.push(`${perSecond}/s`);
  if (leftMs !== undefined && done < total) parts.push(`${duration(Math.max(1000, leftMs))} left`);
  return parts.join(', ');
}
