// The load of a lane as its callers experience it, and the one line that describes it. Pure.
import { RECEIPT_STAGES, type LoadSummary } from '../../../ports/load.js';
import type { ClusterView } from '../cluster-view.js';

/**
 * The leader's summary, with the submissions that any sequencer has refused or is still forwarding. Null
 * without a leader, or when the leader has published no current summary.
 */
export function laneLoad({ leader, sequencers }: Pick<ClusterView, 'leader' | 'sequencers'>): LoadSummary | null {
  const running = sequencers.filter(({ alive }) => alive);
  const load = running.find(({ id }) => id === leader?.id)?.load;
  if (load === undefined) return null;
  const total = (counter: 'refused' | 'busy' | 'unknown' | 'forwardingItems'): number =>
    running.reduce((sum, one) => sum + (one.load?.[counter] ?? 0), 0);
  const failing = running.flatMap((one) => one.load?.failingForMs ?? []);
  return {
    ...load,
    ...(failing.length > 0 && { failingForMs: Math.max(...failing) }),
    refused: total('refused'),
    busy: total('busy'),
    unknown: total('unknown'),
    refusedWith: load.refusedWith ?? running.find((one) => one.load?.refusedWith)?.load?.refusedWith ?? null,
    forwardingItems: total('forwardingItems'),
    oldestForwardingMs: Math.max(...running.map((one) => one.load?.oldestForwardingMs ?? 0)),
  };
}

/** The longest wait for a receipt, whether it has ended or not. */
export function worstWaitMs({ latency, oldestWaitingMs }: LoadSummary): number {
  return Math.max(latency.receipt?.p99Ms ?? 0, oldestWaitingMs);
}

/** The same, with the wait for a result. */
export function answerWaitMs(load: LoadSummary): number {
  return worstWaitMs(load) + (load.latency.result?.p99Ms ?? 0);
}

/** Submissions wait on a follower for much longer than the leader's own work explains. */
function isForwardingOverdue(load: LoadSummary): boolean {
  return load.oldestForwardingMs > 2 * answerWaitMs(load) + 1000;
}

export function loadText(load: LoadSummary | null): string {
  if (load === null) return 'unknown';
  const { itemsPerSecond, latency, waitingItems, oldestWaitingMs, refused, unknown } = load;
  const { receipt } = latency;
  const resultMs = latency.result?.p99Ms ?? 0;
  // Items that have waited no longer than usual are not worth the space.
  const isOverdue =
    waitingItems > 0 && oldestWaitingMs >= (receipt?.p50Ms ?? 0) && (!receipt || oldestWaitingMs > 1000);
  const problems = [
    ...(isOverdue ? [`${waitingItems} waiting (oldest ${latencyText(oldestWaitingMs)})`] : []),
    ...(isForwardingOverdue(load)
      ? [`${load.forwardingItems} waiting on standbys (oldest ${latencyText(load.oldestForwardingMs)})`]
      : []),
    ...(resultMs > 1000 ? [`results ${latencyText(resultMs)} later`] : []),
    ...(refused > 0 ? [`${refused} refused${load.refusedWith ? ` (${load.refusedWith})` : ''}`] : []),
    ...(unknown > 0 ? [`${unknown} unknown`] : []),
  ];
  if (itemsPerSecond === 0 && problems.length === 0) return 'idle';
  const rate = rateText(itemsPerSecond);
  if (receipt === undefined) return [rate, ...problems].join(', ');
  if (problems.length > 0) return [rate, `p99 ${latencyText(receipt.p99Ms)}`, ...problems].join(', ');
  const medianMs = (stage: (typeof RECEIPT_STAGES)[number]): number => latency[stage]?.p50Ms ?? 0;
  const longest = RECEIPT_STAGES.reduce((max, stage) => (medianMs(stage) > medianMs(max) ? stage : max));
  const median = `${latencyText(receipt.p50Ms)} (${longest} ${latencyText(medianMs(longest))})`;
  return `${rate}, receipt p50 ${median}, p99 ${latencyText(receipt.p99Ms)}`;
}

const MAX_LANES_NAMED = 3;

/** The total rate of many lanes, and those whose callers wait longest. */
export function fleetLoadText(lanes: readonly { name: string; load: LoadSummary | null }[]): string {
  const known = lanes.flatMap(({ name, load }) =>
    load === null
      ? []
      : { name, load, waitMs: isForwardingOverdue(load) ? load.oldestForwardingMs : answerWaitMs(load) },
  );
  if (known.length === 0) return 'unknown';
  const total = (counter: 'itemsPerSecond' | 'refused' | 'unknown'): number =>
    known.reduce((sum, { load }) => sum + load[counter], 0);
  const slowest = known
    .filter(({ waitMs }) => waitMs > 0)
    .sort((a, b) => b.waitMs - a.waitMs)
    .slice(0, MAX_LANES_NAMED)
    .map(({ name, waitMs }) => `${name || 'default lane'} ${latencyText(waitMs)}`);
  const details = [
    ...(total('refused') > 0 ? [`${total('refused')} refused`] : []),
    ...(total('unknown') > 0 ? [`${total('unknown')} unknown`] : []),
    ...(slowest.length > 0 ? [`slowest ${slowest.join(', ')}`] : []),
  ];
  const rate = total('itemsPerSecond');
  const text = rate === 0 && details.length === 0 ? 'idle' : [rateText(rate), ...details].join(', ');
  const unknown = lanes.flatMap(({ name, load }) => (load === null ? name || 'the default lane' : []));
  return unknown.length === 0
    ? text
    : `${text}; no figures from ${unknown.length === 1 ? unknown[0] : `${unknown[0]} and ${unknown.length - 1} more`}`;
}

export function latencyText(ms: number): string {
  return ms < 999.5 ? `${shortNumber(ms)}ms` : `${shortNumber(ms / 1000)}s`;
}

export function rateText(itemsPerSecond: number): string {
  return `${shortNumber(itemsPerSecond)} items/s`;
}

function shortNumber(value: number): number {
  return value < 10 ? Number(value.toPrecision(2)) : Math.round(value);
}
