// The fact `load` of a heartbeat: a load summary as JSON, without the fields that have their idle value. Pure.
import { parseObject } from '../../net/http-answer.js';
import { BOTTLENECKS, IDLE_LOAD, LATENCY_NAMES, SYMPTOMS, type LoadSummary } from '../../ports/load.js';

export interface PublishedLoad {
  summary: LoadSummary;
  /**
   * From this time on, by the writer's clock, the lane counts as idle. A lane of a fleet therefore needs no extra
   * heartbeat when its work ends.
   */
  idleAtMs?: number | undefined;
}

const IDLE_TEXT = '{}';
const COUNTS = [
  'windowMs',
  'itemsPerSecond',
  'waitingItems',
  'oldestWaitingMs',
  'forwardingItems',
  'oldestForwardingMs',
  'childPercent',
  'refused',
  'busy',
  'unknown',
] as const;

export function writeLoad({ summary, idleAtMs }: PublishedLoad): string {
  if (summary === IDLE_LOAD) return IDLE_TEXT;
  const fields: Record<string, unknown> = { idleAtMs };
  let name: keyof LoadSummary;
  for (name in summary) if (summary[name] !== IDLE_LOAD[name]) fields[name] = summary[name];
  return JSON.stringify(fields);
}

/** Reads only well-formed fields, because any process with access to a node can write a heartbeat. */
export function readLoad(text: string): PublishedLoad | undefined {
  if (text === IDLE_TEXT) return { summary: IDLE_LOAD };
  const fields = parseObject(text);
  const counts = fields && readNumbers(fields, COUNTS, 0);
  if (fields === undefined || counts === undefined) return undefined;
  const { latency, sustained, slowNodes, eventLoopDelayMs, bottleneck, refusedWith, idleAtMs, failingForMs } = fields;
  return {
    summary: Object.assign(counts, {
      refusedWith: typeof refusedWith === 'string' && /^[A-Z_]{1,40}$/.test(refusedWith) ? refusedWith : null,
      latency: readTable(latency, LATENCY_NAMES, ['p50Ms', 'p99Ms']),
      eventLoopDelayMs: isAmount(eventLoopDelayMs) ? eventLoopDelayMs : null,
      sustained: readTable(sustained, SYMPTOMS, ['forMs', 'delayMs']),
      slowNodes: Array.isArray(slowNodes) ? slowNodes.filter((id) => typeof id === 'string') : [],
      bottleneck: BOTTLENECKS.find((name) => name === bottleneck) ?? null,
      ...readFloodingCaller(fields['floodingCaller']),
      ...(isAmount(failingForMs) && { failingForMs }),
    }),
    idleAtMs: isAmount(idleAtMs) ? idleAtMs : undefined,
  };
}

/** `seenAtMs` is the time of the writer's latest heartbeat, which in a fleet is that of the process. */
export function currentLoad({ summary, idleAtMs = Infinity }: PublishedLoad, seenAtMs: number): LoadSummary {
  return seenAtMs >= idleAtMs ? IDLE_LOAD : summary;
}

function readFloodingCaller(caller: unknown): Pick<LoadSummary, 'floodingCaller'> {
  const name = fieldOf(caller, 'name');
  const percent = fieldOf(caller, 'percent');
  return typeof name === 'string' && isAmount(percent) ? { floodingCaller: { name, percent } } : {};
}

function readTable<Row extends string, Column extends string>(
  table: unknown,
  rows: readonly Row[],
  columns: readonly Column[],
): Partial<Record<Row, Record<Column, number>>> {
  const result: Partial<Record<Row, Record<Column, number>>> = {};
  for (const row of rows) {
    const numbers = readNumbers(fieldOf(table, row), columns);
    if (numbers !== undefined) result[row] = numbers;
  }
  return result;
}

function readNumbers<Name extends string>(
  object: unknown,
  names: readonly Name[],
  ifAbsent?: number,
): Record<Name, number> | undefined {
  const numbers = {} as Record<Name, number>;
  for (const name of names) {
    const written = fieldOf(object, name);
    const value = written === undefined ? ifAbsent : written;
    if (!isAmount(value)) return undefined;
    numbers[name] = value;
  }
  return numbers;
}

function fieldOf(object: unknown, name: string): unknown {
  return (object as Record<string, unknown> | null | undefined)?.[name];
}

function isAmount(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value <= Number.MAX_SAFE_INTEGER;
}
