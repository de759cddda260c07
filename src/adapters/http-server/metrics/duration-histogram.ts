// A histogram for the path of every request and block. That of prom-client validates, sorts and hashes the labels of
// each observation, which costs far more than the counting.
import type { Metric, Registry } from 'prom-client';

/** From a part of a millisecond to some seconds: commits, syncs of the store, requests, phases of a takeover. */
const BOUNDS = [0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

interface Series {
  /** One for each bound, and one for longer times. */
  counts: number[];
  sum: number;
}

export class DurationHistogram {
  readonly #series = new Map<string, Series>();

  /** It has at most one label. */
  constructor(
    registry: Registry,
    name: string,
    help: string,
    private readonly label?: string,
  ) {
    if (label === undefined) this.addSeries('');
    const get = () => ({ name, help, type: 'histogram', values: this.#samples(name) });
    // A registry needs only these two members to print a metric.
    registry.registerMetric({ name, get } as unknown as Metric);
  }

  addSeries(labelValue: string): Series {
    const series = { counts: [0, ...BOUNDS.map(() => 0)], sum: 0 };
    this.#series.set(labelValue, series);
    return series;
  }

  observe(seconds: number, labelValue = ''): void {
    const series = this.#series.get(labelValue) ?? this.addSeries(labelValue);
    let bucket = 0;
    while (bucket < BOUNDS.length && seconds > BOUNDS[bucket]!) bucket += 1;
    series.counts[bucket]! += 1;
    series.sum += seconds;
  }

  #samples(name: string): object[] {
    return [...this.#series].flatMap(([labelValue, { counts, sum }]) => {
      const sharedLabels = this.label === undefined ? {} : { [this.label]: labelValue };
      const sample = (suffix: string, value: number, labels = {}) => ({
        metricName: name + suffix,
        value,
        labels,
        sharedLabels,
      });
      let total = 0;
      const buckets = counts.map((count, at) => sample('_bucket', (total += count), { le: BOUNDS[at] ?? '+Inf' }));
      return [...buckets, sample('_sum', sum), sample('_count', total)];
    });
  }
}
