// The load summaries of a process's lanes as gauges. With many lanes, rates and counts are totals, and times are those
// of the worst lane.
import type { Gauge } from 'prom-client';
import { LATENCY_NAMES, SYMPTOMS, type LoadSummary } from '../../../core/ports/load.js';

export type MakeGauge = (name: string, help: string, labelNames?: string[]) => Gauge;

/** Registers the gauges, and returns the function that sets them at a scrape. */
export function loadMetrics(gauge: MakeGauge): (lanes: readonly LoadSummary[]) => void {
  const rate = gauge('load_items_per_second', 'Recent commit rate in items per second');
  const latency = gauge('load_latency_seconds', 'Recent latency, by stage and percentile', ['stage', 'percentile']);
  const oldest = gauge('load_oldest_waiting_seconds', 'Age of the oldest item that has no receipt yet');
  const failed = gauge('load_failed_items', 'Items that recently got no receipt, by outcome', ['outcome']);
  const loopDelay = gauge('load_event_loop_delay_seconds', 'Longest recent delay of the event loop');
  const sustained = gauge('load_sustained_lanes', 'Lanes in which this symptom is sustained', ['symptom']);

  return (lanes) => {
    const total = (valueOf: (load: LoadSummary) => number): number => lanes.reduce((sum, one) => sum + valueOf(one), 0);
    const setMax = (
      target: Gauge,
      labels: Record<string, string>,
      msOf: (load: LoadSummary) => number | null | undefined,
    ): void => {
      const maxMs = lanes.reduce((max, one) => Math.max(max, msOf(one) ?? -1), -1);
      if (maxMs < 0) target.remove(labels);
      else target.set(labels, maxMs / 1000);
    };
    rate.set(total((load) => load.itemsPerSecond));
    for (const stage of LATENCY_NAMES) {
      setMax(latency, { stage, percentile: '50' }, (load) => load.latency[stage]?.p50Ms);
      setMax(latency, { stage, percentile: '99' }, (load) => load.latency[stage]?.p99Ms);
    }
    setMax(oldest, {}, (load) => load.oldestWaitingMs);
    setMax(loopDelay, {}, (load) => load.eventLoopDelayMs);
    failed.set(
      { outcome: 'busy' },
      total((load) => load.busy),
    );
    failed.set(
      { outcome: 'refused' },
      total((load) => load.refused - load.busy),
    );
    failed.set(
      { outcome: 'unknown' },
      total((load) => load.unknown),
    );
    // Forwarding includes the leader's own time, so only a comparison with the leader shows whether it is slow.
    for (const symptom of SYMPTOMS.filter((one) => one !== 'forward'))
      sustained.set(
        { symptom },
        total((load) => Number(symptom in load.sustained)),
      );
  };
}
