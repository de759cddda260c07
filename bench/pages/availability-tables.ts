// The tables of how long callers wait during a failover or a recovery.
import { fromBench, type Cells, type ResultTable } from './cells.js';

type LatencyRow = [label: string, table: string, side: string];

export const CRASH: LatencyRow = [
  '`kill -9` of the leader, from the end of its lease to the next commit',
  'kill -9',
  'end of the lease → next commit',
];
const HANDOVER: LatencyRow = [
  "SIGTERM, from the last commit to the successor's first block with items",
  'planned',
  '*first of items',
];
const FAILOVERS: LatencyRow[] = [
  CRASH,
  HANDOVER,
  ["`seq stepdown`, from the last commit to the successor's first block", 'seq stepdown', 'last commit'],
];

function latencyCells(bench: Cells, [label, table, side]: LatencyRow): string[] {
  return [label, bench.latency(table, side), bench.latency(table, side, 'p99')];
}

export const AVAILABILITY_TABLES: Record<string, ResultTable> = {
  failover: fromBench('failover', (bench) => [
    ['failover', 'p50', 'p99'],
    ...FAILOVERS.map((row) => latencyCells(bench, row)),
  ]),

  'power cuts': fromBench('power-cuts', (bench) => {
    const times = (name: string): string => `${bench.figure(`${name}: median`)} (${bench.figure(`${name}: longest`)})`;
    return [
      ['median (longest)', 'no persistence', '`appendfsync always`'],
      ...['one lane', '100 lanes'].map((size) => [
        size,
        times(`${size}, persistence none`),
        times(`${size}, persistence always`),
      ]),
    ];
  }),

  wan: fromBench('wan', (bench) => [
    ['round trip to the nodes', 'submission', 'handover', 'end of the lease to the next commit'],
    ['50 ms', ...['a submission', 'hand-over', 'end of the lease'].map((what) => bench.figure(`50 ms: ${what}`))],
  ]),
};
