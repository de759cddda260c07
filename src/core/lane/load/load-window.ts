// Counters and latency histograms over a sliding window. The window consists of the current period and the one before
// it, so it needs no timer, and its size does not depend on the load. Pure.
import { LATENCY_NAMES, type LatencyName, type LoadSummary } from '../../base/load.js';

/** A bucket is 5 % wider than the one below it. */
const BUCKETS_PER_E = 20;
const MIN_LATENCY_MS = 0.05;

/**
 * `child`, `nodes` and `disk` are the milliseconds for which that stage was working. `childWork` leaves out the wait
 * for other lanes that share the child.
 */
type Counter =
  'items' | 'refused' | 'busy' | 'unknown' | 'blocks' | 'fullBlocks' | 'childWork' | 'child' | 'nodes' | 'disk';

/** Bucket → weight. */
type Histogram = Map<number, number>;

class Period {
  readonly counts = new Map<Counter, number>();
  readonly histograms = new Map<LatencyName, Histogram>();
}

export class LoadWindow {
  private previous: Period | undefined;
  private current = new Period();

  constructor(
    private readonly periodMs: number,
    private periodStart: number,
  ) {}

  /** Drops the samples that have left the window. Call it before any other method. */
  advance(now: number): this {
    const periods = Math.floor((now - this.periodStart) / this.periodMs);
    if (periods < 1) return this;
    this.previous = periods === 1 ? this.current : undefined;
    this.current = new Period();
    this.periodStart += periods * this.periodMs;
    return this;
  }

  lengthMs(now: number): number {
    return this.periodMs + now - this.periodStart;
  }

  add(counter: Counter, amount: number): void {
    increase(this.current.counts, counter, amount);
  }

  total(counter: Counter): number {
    return (this.current.counts.get(counter) ?? 0) + (this.previous?.counts.get(counter) ?? 0);
  }

  observe(name: LatencyName, ms: number, weight = 1): void {
    const { histograms } = this.current;
    if (!histograms.has(name)) histograms.set(name, new Map());
    const bucket = Math.round(BUCKETS_PER_E * Math.log(Math.max(1, ms / MIN_LATENCY_MS)));
    increase(histograms.get(name)!, bucket, weight);
  }

  latencies(): LoadSummary['latency'] {
    const latency: LoadSummary['latency'] = {};
    for (const name of LATENCY_NAMES) {
      const buckets = [...(this.previous?.histograms.get(name) ?? []), ...(this.current.histograms.get(name) ?? [])];
      if (buckets.length === 0) continue;
      buckets.sort(([a], [b]) => a - b);
      latency[name] = { p50Ms: quantileMs(buckets, 0.5), p99Ms: quantileMs(buckets, 0.99) };
    }
    return latency;
  }
}

function increase<Key>(map: Map<Key, number>, key: Key, amount: number): void {
  map.set(key, (map.get(key) ?? 0) + amount);
}

function quantileMs(sorted: readonly [bucket: number, weight: number][], quantile: number): number {
  let remaining = quantile * sorted.reduce((sum, [, weight]) => sum + weight, 0);
  const [bucket] = sorted.find(([, weight]) => (remaining -= weight) <= 0)!;
  return bucket === 0 ? 0 : Number((MIN_LATENCY_MS * Math.exp(bucket / BUCKETS_PER_E)).toPrecision(2));
}
