// The facts of a heartbeat about what a process has recently seen of its nodes, callers and consumers (docs/LOAD.md).
// No decision of the protocol depends on them. Pure.

/** The period that `links` and `httpErrors` cover. */
export const REPORT_WINDOW_MS = 20_000;

/** One node, as a sequencer sees it over its own connections. */
export interface NodeLink {
  node: string;
  probes: number;
  /** The probes that failed, and the error of the latest one. */
  failures: number;
  error: string;
  /** The median round trip of the other probes. */
  rttMs: number;
  /** The probes that took 100 ms or more, which the median hides. */
  slowProbes?: number;
  /** How often connections were lost between two successful probes. */
  resets: number;
  restarts: number;
  /** The share of one core that the server has used. */
  cpuPercent: number;
  /** The slow Redis command that has taken most of the server's time, and that share. '' and 0 without one. */
  command: string;
  commandPercent: number;
}

/** An error with which a process keeps answering requests. */
export interface HttpErrorCount {
  /** The operation id of the route in the OpenAPI document. */
  route: string;
  code: string;
  requests: number;
  /** The most affected caller when the error began, and in words those of now. */
  caller?: string;
  callers?: string;
}

/** One caller's recent requests. A request counts at the process that the caller sent it to. */
export interface CallerRow {
  /** The name of the caller's token, or else the caller's IP address. */
  name: string;
  /** The IP address of the latest request. */
  address: string;
  /** The named lane that got all of the items. '' for the default lane, for several lanes, and without items. */
  lane: string;
  requestsPerSecond: number;
  /** Submitted items, whatever their outcome. */
  itemsPerSecond: number;
  /** Requests that got an error, for all of their items or for some. */
  errorsPerSecond: number;
  /** The code of the latest error. '' without errors. */
  errorCode: string;
}

/** The open feeds of one caller in one lane. The address, the rate and the lag are those of the slowest feed. */
export interface ConsumerRow {
  name: string;
  address: string;
  lane: string;
  feeds: number;
  blocksPerSecond: number;
  /** Stored blocks that have not been written to the connection yet, and the age of the oldest. */
  lagBlocks: number;
  lagMs: number;
}

/** A group of which a relay reaches no process. `id`, `url` and `why` describe the first of them. */
export interface UnreachedGroup {
  group: string;
  id: string;
  /** '' if that process has no address. */
  url: string;
  why: string;
}

/** A lane whose submissions a relay has failed to pass on for this long. */
export interface FailingLane {
  lane: string;
  forMs: number;
}

/** A lane whose steady submissions to a process have turned into refusals for this long. */
export interface RefusedLane {
  /** As in the path of the requests. '' for a path without a lane. */
  lane: string;
  /** The code of the latest refusal. */
  code: string;
  forMs: number;
}

/** The value of `CallerRow.lane` for items that went to these lanes. */
export function onlyLane([first = '', ...others]: readonly string[]): string {
  return others.every((lane) => lane === first) ? first : '';
}

/** Sorts the busiest caller first. */
export function byTraffic(a: CallerRow, b: CallerRow): number {
  return Math.max(b.itemsPerSecond, b.requestsPerSecond) - Math.max(a.itemsPerSecond, a.requestsPerSecond);
}

/** Sorts the slowest consumer first. */
export function byLag(a: Pick<ConsumerRow, 'lagMs' | 'lagBlocks'>, b: typeof a): number {
  return b.lagMs - a.lagMs || b.lagBlocks - a.lagBlocks;
}

export const QUIET_LINK: NodeLink = {
  node: '',
  probes: 0,
  failures: 0,
  error: '',
  rttMs: 0,
  resets: 0,
  restarts: 0,
  cpuPercent: 0,
  command: '',
  commandPercent: 0,
};

const MAX_ROWS = 16;

export function readLinks(text: string): NodeLink[] | undefined {
  return readRows(text, { ...QUIET_LINK, slowProbes: 0 }, ['slowProbes']);
}

export function readHttpErrors(text: string): HttpErrorCount[] | undefined {
  return readRows(text, { route: '', code: '', requests: 0, caller: '', callers: '' }, ['caller', 'callers']);
}

export function readCallers(text: string): CallerRow[] | undefined {
  const rates = { requestsPerSecond: 0, itemsPerSecond: 0, errorsPerSecond: 0 };
  return readRows(text, { name: '', address: '', lane: '', ...rates, errorCode: '' });
}

export function readConsumers(text: string): ConsumerRow[] | undefined {
  return readRows(text, { name: '', address: '', lane: '', feeds: 0, blocksPerSecond: 0, lagBlocks: 0, lagMs: 0 });
}

export function readUnreachedGroups(text: string): UnreachedGroup[] | undefined {
  return readRows(text, { group: '', id: '', url: '', why: '' });
}

export function readFailingLanes(text: string): FailingLane[] | undefined {
  return readRows(text, { lane: '', forMs: 0 });
}

export function readRefusedLanes(text: string): RefusedLane[] | undefined {
  return readRows(text, { lane: '', code: '', forMs: 0 });
}

/** Keeps only rows with the fields and types of `shape`, because anyone with access to a node can write a heartbeat. */
function readRows<Row extends object>(text: string, shape: Row, optional: readonly string[] = []): Row[] | undefined {
  let rows: unknown;
  try {
    rows = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (!Array.isArray(rows)) return undefined;
  const fields = Object.entries(shape);
  return (rows as (Record<string, unknown> | null)[])
    .slice(0, MAX_ROWS)
    .filter((row) =>
      fields.every(([name, example]) =>
        row?.[name] === undefined ? optional.includes(name) : typeof row[name] === typeof example,
      ),
    )
    .map((row) => Object.fromEntries(fields.map(([name]) => [name, row![name]])) as Row);
}
