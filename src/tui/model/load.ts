// The figures of the LOAD panel at one refresh, for one lane or many. Pure.
import { RECEIPT_STAGES, type LoadSummary } from '../../core/ports/load.js';

export interface LoadSample extends Pick<
  LoadSummary,
  'itemsPerSecond' | 'latency' | 'waitingItems' | 'oldestWaitingMs' | 'refused' | 'unknown' | 'eventLoopDelayMs'
> {
  /** The least free space on the disk of any running sequencer. */
  freeBytes: number | null;
  /** The lanes that the figures leave out, because no leader reports their load. */
  unknownLanes: number;
}

/** Counts are summed. Percentiles of different lanes cannot be merged, so each time is that of the worst lane. */
export function loadSample(
  lanes: readonly (LoadSummary | null)[],
  sequencers: readonly { alive: boolean; storeFreeBytes?: number | undefined }[],
): LoadSample | null {
  const known = lanes.flatMap((load) => load ?? []);
  if (known.length === 0) return null;
  const sum = (of: (load: LoadSummary) => number): number => known.reduce((total, load) => total + of(load), 0);
  const max = (of: (load: LoadSummary) => number | null | undefined): number | null => {
    const values = known.flatMap((load) => of(load) ?? []);
    return values.length === 0 ? null : values.reduce((a, b) => Math.max(a, b));
  };
  const latency: LoadSample['latency'] = {};
  for (const name of ['receipt', 'sync', ...RECEIPT_STAGES] as const) {
    const p50Ms = max((load) => load.latency[name]?.p50Ms);
    const p99Ms = max((load) => load.latency[name]?.p99Ms);
    if (p50Ms !== null && p99Ms !== null) latency[name] = { p50Ms, p99Ms };
  }
  const free = sequencers.flatMap(({ alive, storeFreeBytes }) => (alive ? (storeFreeBytes ?? []) : []));
  return {
    itemsPerSecond: sum((load) => load.itemsPerSecond),
    latency,
    waitingItems: sum((load) => load.waitingItems),
    oldestWaitingMs: max((load) => load.oldestWaitingMs) ?? 0,
    refused: sum((load) => load.refused),
    unknown: sum((load) => load.unknown),
    eventLoopDelayMs: max((load) => load.eventLoopDelayMs),
    freeBytes: free.length === 0 ? null : Math.min(...free),
    unknownLanes: lanes.length - known.length,
  };
}
