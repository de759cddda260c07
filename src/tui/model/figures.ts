// The figures that can be charted. Pure.
import { RECEIPT_STAGES, type LatencyName } from '../../core/ports/load.js';
import { latencyText } from '../../core/inspect/view/sequencers/lane-load.js';
import { bytes, countText } from '../text.js';
import type { Sample } from './chart.js';

export interface Figure {
  name: string;
  value(sample: Sample): number | null | undefined;
  format(value: number): string;
  /** Of a latency, whose `value` is the 99th percentile. */
  median?(sample: Sample): number | undefined;
  /** Which of two values a condensed chart keeps. The default is the higher one. */
  peak?(a: number, b: number): number;
}

function latency(name: LatencyName): Figure {
  return {
    name,
    value: ({ load }) => load?.latency[name]?.p99Ms,
    median: ({ load }) => load?.latency[name]?.p50Ms,
    format: latencyText,
  };
}

const RATE: Figure = { name: 'items/s', value: ({ load }) => load?.itemsPerSecond, format: countText };
const OLDEST: Figure = { name: 'oldest', value: ({ load }) => load?.oldestWaitingMs, format: latencyText };

export const NO_COMMITS: Figure = { name: 'no commits', value: ({ stoppedMs }) => stoppedMs, format: latencyText };
const RECEIPT: Figure = { ...latency('receipt'), name: 'receipt p99' };

/** No latency that a leader measures shows an outage. While the charts hold one, it replaces `oldest`. */
export function mainFigures(samples: readonly Sample[]): Figure[] {
  return [RATE, RECEIPT, peakOf(NO_COMMITS, samples) ? NO_COMMITS : OLDEST];
}

export const LOAD_FIGURES: Figure[] = [
  RATE,
  { name: 'refused', value: ({ load }) => load?.refused, format: countText },
  { name: 'unknown', value: ({ load }) => load?.unknown, format: countText },
  NO_COMMITS,
  latency('receipt'),
  ...RECEIPT_STAGES.map(latency),
  OLDEST,
  { name: 'waiting', value: ({ load }) => load?.waitingItems, format: countText },
  { name: 'loop lag', value: ({ load }) => load?.eventLoopDelayMs, format: latencyText },
  { name: 'disk free', value: ({ load }) => load?.freeBytes, format: bytes, peak: Math.min },
];

export const CHAIN_FIGURES: Figure[] = [
  { name: 'commit latency', value: ({ commitMs }) => commitMs, format: latencyText },
  { name: 'blocks per second', value: ({ blocksPerSecond }) => blocksPerSecond, format: countText },
  { name: 'maximum lag in blocks', value: ({ lag }) => lag, format: countText },
  NO_COMMITS,
];

/** `?` is a figure that nobody reports, and `-` is a latency without a recent item. */
export function currentText(figure: Figure, samples: readonly Sample[]): string {
  const sample = samples.at(-1)!;
  const value = figure.value(sample);
  if (value != null) return figure.format(value);
  return figure.median && sample.load ? '-' : '?';
}

export function peakOf({ value, peak = Math.max }: Figure, samples: readonly Sample[]): number | null {
  return samples.reduce<number | null>((kept, sample) => {
    const own = value(sample);
    return own == null ? kept : peak(kept ?? own, own);
  }, null);
}
