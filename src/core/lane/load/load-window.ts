// Counters and latency histograms over a sliding window. The window consists of the current period and the one before
// it, so it needs no timer, and its size does not depend on the load. Pure.
import { LATENCY_NAMES, type LoadSummary } from '../../ports/load.js';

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
const COUNTER_NAMES = [
  'items',
  'blocks',
  'fullBlocks',
  'child',
  'nodes',
  'disk',
  'childWork',
  'refused',
  'busy',
  'unknown',
] as const;

/** Array indexes. In a fleet, a lane's window is rarely in the CPU cache, where a map costs several misses more. */
export const COUNTER = indexByName(COUNTER_NAMES);
export const LATENCY = indexByName(LATENCY_NAMES);

/** Holds the buckets from the lowest to the highest sample in order, because every heartbeat needs quantiles. */
class Histogram {
  total = 0;
  private readonly weights: number[] = [];

  constructor(public firstBucket: number) {}

  add(bucket: number, weight: number): void {
    const { weights } = this;
    if (bucket < this.firstBucket) {
      weights.unshift(...new Array<number>(this.firstBucket - bucket).fill(0));
      this.firstBucket = bucket;
    }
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

const emptyCounts = (): number[] => COUNTER_NAMES.map(() => 0);
const emptyHistograms = (): (Histogram | undefined)[] => LATENCY_NAMES.map(() => undefined);

export class LoadWindow {
  private counts = emptyCounts();
  private histograms = emptyHistograms();
  private previous: { counts: number[]; histograms: (Histogram | undefined)[] } | undefined;

  constructor(
    private readonly periodMs: number,
    private periodStart: number,
  ) {}

  /** Drops the samples that have left the window. Call it before any other method. */
  advance(now: number): this {
    const periods = Math.floor((now - this.periodStart) / this.periodMs);
    if (periods < 1) return this;
    this.previous = periods === 1 ? { counts: this.counts, histograms: this.histograms } : undefined;
    this.counts = emptyCounts();
    this.histograms = emptyHistograms();
    this.periodStart += periods * this.periodMs;
    return this;
  }

  lengthMs(now: number): number {
    return this.periodMs + now - this.periodStart;
  }

  add(counter: number, amount: number): void {
    this.counts[counter]! += amount;
  }

  total(counter: number): number {
    return this.counts[counter]! + (this.previous?.counts[counter] ?? 0);
  }

  observe(latency: number, ms: number, weight = 1): void {
    const bucket = Math.round(BUCKETS_PER_E * Math.log(Math.max(1, Math.min(ms, MAX_LATENCY_MS) / MIN_LATENCY_MS)));
    (this.histograms[latency] ??= new Histogram(bucket)).add(bucket, weight);
  }

  latencies(): LoadSummary['latency'] {
    const latency: LoadSummary['latency'] = {};
    LATENCY_NAMES.forEach((name, index) => {
      const current = this.histograms[index];
      const previous = this.previous?.histograms[index];
      if (current) latency[name] = findPercentiles(current, previous);
      else if (previous) latency[name] = findPercentiles(previous);
    });
    return latency;
  }
}

/** Of the samples of both histograms together, in one pass. */
function findPercentiles(a: Histogram, b = new Histogram(a.firstBucket)): { p50Ms: number; p99Ms: number } {
  const total = a.total + b.total;
  const lastBucket = Math.max(a.endBucket, b.endBucket) - 1;
  let bucket = Math.min(a.firstBucket, b.firstBucket);
  let median = bucket;
  for (let weight = 0; bucket < lastBucket; bucket++) {
    weight += a.weightOf(bucket) + b.weightOf(bucket);
    if (weight < 0.5 * total) median = bucket + 1;
    else if (weight >= 0.99 * total) break;
  }
  return { p50Ms: bucketValueMs(median), p99Ms: bucketValueMs(bucket) };
}

function bucketValueMs(bucket: number): number {
  return (BUCKET_VALUES_MS[bucket] ??= Number((MIN_LATENCY_MS * Math.exp(bucket / BUCKETS_PER_E)).toPrecision(2)));
}

function indexByName<Name extends string>(names: readonly Name[]): Record<Name, number> {
  return Object.fromEntries(names.map((name, index) => [name, index])) as Record<Name, number>;
}
