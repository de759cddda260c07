// Counters and latency histograms over a sliding window. The window consists of the current period and the one before
// it, so it needs no timer, and its size does not depend on the load. Pure.
import { LATENCY_NAMES, type LatencyName, type LoadSummary } from '../../base/load.js';

/** A bucket is 5 % wider than the one below it. */
const BUCKETS_PER_E = 20;
const MIN_LATENCY_MS = 0.05;
/** Bounds the number of buckets. */
const MAX_LATENCY_MS = 86_400_000;
/** Filled on demand, because rounding through a string is slow. */
const BUCKET_VALUES_MS: number[] = [0];

/**
 * `child`, `nodes` and `disk` are the milliseconds for which that stage was working. `childWork` leaves out the wait
 * for other lanes that share the child.
 */
type Counter =
  'items' | 'refused' | 'busy' | 'unknown' | 'blocks' | 'fullBlocks' | 'childWork' | 'child' | 'nodes' | 'disk';

/** Holds the buckets from the lowest to the highest sample in order, because every heartbeat needs quantiles. */
class Histogram {
  total = 0;
  private readonly weights: number[] = [];

  constructor(public firstBucket: number) {}

  add(bucket: number, weight: number): void {
    const { weights } = this;
    for (; bucket < this.firstBucket; this.firstBucket--) weights.unshift(0);
    while (bucket >= this.endBucket) weights.push(0);
    weights[bucket - this.firstBucket]! += weight;
    this.total += weight;
  }

  get endBucket(): number {
    return this.firstBucket + this.weights.length;
  }

  weightOf(bucket: number): number {
    return bucket < this.firstBucket || bucket >= this.endBucket ? 0 : this.weights[bucket - this.firstBucket]!;
  }
}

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
    const { counts } = this.current;
    counts.set(counter, (counts.get(counter) ?? 0) + amount);
  }

  total(counter: Counter): number {
    return (this.current.counts.get(counter) ?? 0) + (this.previous?.counts.get(counter) ?? 0);
  }

  observe(name: LatencyName, ms: number, weight = 1): void {
    const { histograms } = this.current;
    const bucket = Math.round(BUCKETS_PER_E * Math.log(Math.max(1, Math.min(ms, MAX_LATENCY_MS) / MIN_LATENCY_MS)));
    let histogram = histograms.get(name);
    if (histogram === undefined) histograms.set(name, (histogram = new Histogram(bucket)));
    histogram.add(bucket, weight);
  }

  latencies(): LoadSummary['latency'] {
    const latency: LoadSummary['latency'] = {};
    for (const name of LATENCY_NAMES) {
      const current = this.current.histograms.get(name);
      const previous = this.previous?.histograms.get(name);
      const parts = [current, previous].filter((part) => part !== undefined);
      if (parts.length > 0) latency[name] = { p50Ms: quantileMs(parts, 0.5), p99Ms: quantileMs(parts, 0.99) };
    }
    return latency;
  }
}

function quantileMs(parts: readonly Histogram[], quantile: number): number {
  let remaining = quantile * parts.reduce((sum, { total }) => sum + total, 0);
  let bucket = parts.reduce((min, { firstBucket }) => Math.min(min, firstBucket), Infinity);
  const lastBucket = parts.reduce((max, { endBucket }) => Math.max(max, endBucket - 1), 0);
  for (; bucket < lastBucket; bucket++) {
    for (const part of parts) remaining -= part.weightOf(bucket);
    if (remaining <= 0) break;
  }
  return (BUCKET_VALUES_MS[bucket] ??= Number((MIN_LATENCY_MS * Math.exp(bucket / BUCKETS_PER_E)).toPrecision(2)));
}
