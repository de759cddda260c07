// Counts each caller's requests, items and errors over the latest periods, in bounded memory. Pure.
import { byTraffic, onlyLane, type CallerRow } from '../../../core/format/heartbeat/host-reports.js';
import { OTHER_CALLERS } from './identity.js';

const WINDOW_PERIODS = 5;
/** Limits the callers without a name. The size of the token file limits the others. */
const MAX_ADDRESSES = 1024;
const MAX_BUSIEST = 5;
const MAX_MOST_REJECTED = 3;

interface Counts {
  requests: number;
  items: number;
  errors: number;
}

/** The counts are those of the current period. */
interface CallerCounters extends Counts, Pick<CallerRow, 'address' | 'lane' | 'errorCode'> {
  earlier: (Counts & { lane: string })[];
}

export class CallerRates {
  readonly #named = new Map<string, CallerCounters>();
  readonly #unnamed = new Map<string, CallerCounters>();
  #periodsMs: number[] = [];

  /** Adds the caller if it is new. */
  countersFor(name: string, address: string): CallerCounters {
    const table = name === address ? this.#unnamed : this.#named;
    const key = table === this.#unnamed && table.size >= MAX_ADDRESSES && !table.has(name) ? OTHER_CALLERS : name;
    let counters = table.get(key);
    if (counters === undefined)
      table.set(key, (counters = { address, lane: '', errorCode: '', requests: 0, items: 0, errors: 0, earlier: [] }));
    counters.address = address;
    return counters;
  }

  addItems(name: string, address: string, lane: string, items: number): void {
    const counters = this.countersFor(name, address);
    counters.lane = counters.items === 0 || counters.lane === lane ? lane : '';
    counters.items += items;
  }

  /** Returns the busiest and the most rejected callers. */
  endPeriod(periodMs: number): CallerRow[] {
    this.#periodsMs = [periodMs, ...this.#periodsMs].slice(0, WINDOW_PERIODS);
    const windowMs = this.#periodsMs.reduce((sum, ms) => sum + ms);
    const unnamed = rotateCounters(this.#unnamed, windowMs).sort(byTraffic);
    // A busy newcomer must find a free entry, even during a scan from many addresses.
    for (const { name } of unnamed.slice(MAX_ADDRESSES / 2)) this.#unnamed.delete(name);
    const rows = [...rotateCounters(this.#named, windowMs), ...unnamed].sort(byTraffic);
    // Strangers must not push the callers that cause load out of the list.
    const served = rows.filter((row) => row.itemsPerSecond > 0 || row.errorsPerSecond < row.requestsPerSecond);
    const rejected = rows.filter((row) => row.errorCode !== '').sort((a, b) => b.errorsPerSecond - a.errorsPerSecond);
    return [...new Set([...served.slice(0, MAX_BUSIEST), ...rejected.slice(0, MAX_MOST_REJECTED)])];
  }
}

/** Begins a new period, removes the callers that have been silent for the whole window, and describes the others. */
function rotateCounters(table: Map<string, CallerCounters>, windowMs: number): CallerRow[] {
  const rows: CallerRow[] = [];
  for (const [name, counters] of table) {
    const { address, lane, requests, items, errors } = counters;
    counters.earlier = [{ lane, requests, items, errors }, ...counters.earlier].slice(0, WINDOW_PERIODS);
    counters.requests = counters.items = counters.errors = 0;
    const total = (count: keyof Counts): number => counters.earlier.reduce((sum, period) => sum + period[count], 0);
    if (total('requests') + total('items') + total('errors') === 0) table.delete(name);
    else
      rows.push({
        name,
        address,
        lane: onlyLane(counters.earlier.filter((period) => period.items > 0).map((period) => period.lane)),
        requestsPerSecond: perSecond(total('requests'), windowMs),
        itemsPerSecond: perSecond(total('items'), windowMs),
        errorsPerSecond: perSecond(total('errors'), windowMs),
        errorCode: total('errors') > 0 ? counters.errorCode : '',
      });
  }
  return rows;
}

/** To two decimals. */
export function perSecond(count: number, ms: number): number {
  return Math.round((100_000 * count) / Math.max(1, ms)) / 100;
}
