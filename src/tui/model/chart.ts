// The samples of the last 15 minutes, and how they are condensed into the columns of a chart. Pure.
import type { LoadSample } from './load.js';
import { push } from './series.js';

/** The figures of one reading. Null is unknown. */
export interface Sample {
  at: number;
  /** How long the sample stands in for the next one. After that, a chart has a gap. */
  validMs: number;
  hasNewLeader: boolean;
  load: LoadSample | null;
  blocksPerSecond: number | null;
  lag: number | null;
  commitMs: number | null;
  /** The time without commits, in the lane where it is longest. */
  stoppedMs: number | null;
}

const WINDOW_MS = 15 * 60_000;
/** More than the window holds at the shortest interval. Only a held `r` key reaches it. */
const MAX_SAMPLES = 5000;

export function addSample(samples: readonly Sample[], sample: Sample): Sample[] {
  return push(
    samples.filter(({ at }) => sample.at - at <= WINDOW_MS),
    sample,
    MAX_SAMPLES,
  );
}

/**
 * Divides all samples into `width` columns of equal duration, oldest first. The boundaries are fixed in time, so a peak
 * moves to the left without changing its shape.
 */
export function condense(samples: readonly Sample[], width: number): { columns: Sample[][]; spanMs: number } {
  const columns = Array.from({ length: width }, (): Sample[] => []);
  const last = samples.at(-1);
  if (last === undefined || width < 2) return { columns, spanMs: 0 };
  // Rounded up, because the span of a full window varies slightly, and the scale must not.
  const elapsedMs = Math.ceil((last.at - samples[0]!.at) / 5000) * 5000;
  const columnMs = 1000 * Math.max(1, Math.ceil(elapsedMs / (width - 1) / 1000));
  const firstColumn = Math.floor(last.at / columnMs) - width + 1;
  for (const sample of samples) columns[Math.floor(sample.at / columnMs) - firstColumn]!.push(sample);
  for (const [index, column] of columns.entries()) {
    const previous = columns[index - 1]?.at(-1);
    if (column.length === 0 && previous && (firstColumn + index) * columnMs - previous.at < previous.validMs)
      column.push({ ...previous, hasNewLeader: false });
  }
  return { columns, spanMs: (width - 1) * columnMs };
}
