// The callers and consumers of a cluster, added up over the heartbeats of its sequencers. Pure.
import {
  byLag,
  byTraffic,
  onlyLane,
  type CallerRow,
  type ConsumerRow,
} from '../../../format/heartbeat/host-reports.js';
import type { SequencerRow } from './presence.js';

export interface CallerSummary {
  /** The busiest first. Null when no running sequencer reports its callers. */
  callers: (CallerRow & { sequencers: string[] })[] | null;
  /** The slowest first, and null in the same case. */
  consumers: (ConsumerRow & { sequencer: string })[] | null;
}

/** A process reports in one lane only, which in a fleet is the default lane, so the rows of many lanes may be mixed. */
export function summarizeCallers(sequencers: readonly SequencerRow[]): CallerSummary {
  const reporting = sequencers.filter(({ alive, callers }) => alive && callers !== undefined);
  if (reporting.length === 0) return { callers: null, consumers: null };
  const rows = reporting.flatMap(({ id, callers = [] }) => callers.map((row) => ({ id, row })));
  const callers = [...new Set(rows.map(({ row }) => row.name))].map((name) => {
    const own = rows.filter(({ row }) => row.name === name);
    return { ...addCallerRows(own.map(({ row }) => row)), sequencers: [...new Set(own.map(({ id }) => id))] };
  });
  const consumers = reporting.flatMap((one) => (one.consumers ?? []).map((row) => ({ ...row, sequencer: one.id })));
  return { callers: callers.sort(byTraffic), consumers: consumers.sort(byLag) };
}

/** Leaves out the callers and consumers of a process that use only some other lane. */
export function withCallersOf(lane: string, process: SequencerRow): SequencerRow {
  const mayUse = (row: CallerRow | ConsumerRow): boolean => !row.lane || row.lane === lane;
  return { ...process, callers: process.callers?.filter(mayUse), consumers: process.consumers?.filter(mayUse) };
}

function addCallerRows(rows: readonly CallerRow[]): CallerRow {
  const total = (rate: keyof CallerRow & `${string}PerSecond`): number =>
    Math.round(100 * rows.reduce((sum, row) => sum + row[rate], 0)) / 100;
  return {
    ...rows.toSorted(byTraffic)[0]!,
    lane: onlyLane(rows.filter((row) => row.itemsPerSecond > 0).map(({ lane }) => lane)),
    requestsPerSecond: total('requestsPerSecond'),
    itemsPerSecond: total('itemsPerSecond'),
    errorsPerSecond: total('errorsPerSecond'),
    errorCode: rows.toSorted((a, b) => b.errorsPerSecond - a.errorsPerSecond)[0]!.errorCode,
  };
}
