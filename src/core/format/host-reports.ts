// The facts `links` and `httpErrors` of a heartbeat: what a process has recently seen of its nodes and its callers
// (docs/LOAD.md). Both list only what is unusual. No decision of the protocol depends on them. Pure.

/** The period that both facts cover. */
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
  return readRows(text, QUIET_LINK);
}

export function readHttpErrors(text: string): HttpErrorCount[] | undefined {
  return readRows(text, { route: '', code: '', requests: 0 });
}

/** Keeps only rows with the fields and types of `shape`, because anyone with access to a node can write a heartbeat. */
function readRows<Row extends object>(text: string, shape: Row): Row[] | undefined {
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
    .filter((row) => fields.every(([name, example]) => typeof row?.[name] === typeof example))
    .map((row) => Object.fromEntries(fields.map(([name]) => [name, row![name]])) as Row);
}
