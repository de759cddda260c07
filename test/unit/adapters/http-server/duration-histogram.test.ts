import { Histogram, Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { DurationHistogram } from '../../../../src/adapters/http-server/metrics/duration-histogram.js';

const buckets = [0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

test.each([undefined, 'route'])('with the label %s, the text is that of prom-client', async (label) => {
  const own = new Registry();
  const reference = new Registry();
  for (const registry of [own, reference]) registry.setDefaultLabels({ cluster: 'c.1' });
  const histogram = new DurationHistogram(own, 'wait', 'Wait', label);
  const labelNames = label ? [label] : [];
  const expected = new Histogram({ name: 'wait', help: 'Wait', labelNames, buckets, registers: [reference] });
  expect(await own.metrics()).toBe(await reference.metrics());
  for (const [at, seconds] of [0, 0.001, 0.0011, 10, 99].entries()) {
    histogram.observe(seconds, label && `/${at % 2}`);
    expected.observe(label ? { [label]: `/${at % 2}` } : {}, seconds);
  }
  expect(await own.metrics()).toBe(await reference.metrics());
});
