// The callers and consumers of the heartbeat as gauges.
import { isIP } from 'node:net';
import type { CallerFacts } from '../callers/caller-meter.js';
import { OTHER_CALLERS } from '../callers/identity.js';
import type { MakeGauge } from './load-metrics.js';

/** Prometheus keeps every series that it has seen, so this limit holds for the whole life of the process. */
const MAX_ADDRESS_LABELS = 64;

/** Registers the gauges, and returns the function that sets them at a scrape. */
export function callerMetrics(gauge: MakeGauge): (facts: CallerFacts) => void {
  const ofConsumer = ['caller', 'lane'];
  const gauges = {
    requests: gauge('caller_requests_per_second', 'Recent requests of the busiest callers', ['caller']),
    items: gauge('caller_items_per_second', 'Items that the busiest callers recently submitted', ['caller']),
    errors: gauge('caller_errors_per_second', 'Recent errors of the most rejected callers', ['caller']),
    lagBlocks: gauge('consumer_lag_blocks', 'Blocks not yet sent to the slowest consumers', ofConsumer),
    lagSeconds: gauge('consumer_lag_seconds', 'Age of the next block for the slowest consumers', ofConsumer),
  };
  const addresses = new Set<string>();
  const assignLabel = (name: string): string => {
    if (isIP(name) === 0) return name;
    if (addresses.size < MAX_ADDRESS_LABELS) addresses.add(name);
    return addresses.has(name) ? name : OTHER_CALLERS;
  };

  return ({ callers = [], consumers = [] }) => {
    for (const one of Object.values(gauges)) one.reset();
    for (const { name, requestsPerSecond, itemsPerSecond, errorsPerSecond } of callers) {
      const labels = { caller: assignLabel(name) };
      gauges.requests.inc(labels, requestsPerSecond);
      gauges.items.inc(labels, itemsPerSecond);
      gauges.errors.inc(labels, errorsPerSecond);
    }
    // Of the consumers that share a label, the slowest is set last.
    for (const { name, lane, lagBlocks, lagMs } of consumers.toReversed()) {
      const labels = { caller: assignLabel(name), ...(lane !== '' && { lane }) };
      gauges.lagBlocks.set(labels, lagBlocks);
      gauges.lagSeconds.set(labels, lagMs / 1000);
    }
  };
}
