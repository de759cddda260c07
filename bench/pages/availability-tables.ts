// The tables of how long callers wait during a failover, a recovery, an overload or a move.
import { Cells, fromBench, type TableBuilder } from './cells.js';

type LatencyRow = [label: string, table: string, side: string];

const CRASH: LatencyRow = [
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
  ['The same, to the next commit with items', 'kill -9', '*next commit of items'],
  ["SIGTERM, from the last commit to the successor's first block, which is empty", 'planned', '*first of the other'],
  HANDOVER,
  ["`seq stepdown`, from the last commit to the successor's first block", 'seq stepdown', 'last commit'],
];
const STATUS: LatencyRow = ['`seq status` on three nodes, from start to exit', 'From start to end', 'seq status'];

function latencyCells(bench: Cells, [label, table, side]: LatencyRow): string[] {
  return [label, bench.latency(table, side), bench.latency(table, side, 'p99')];
}

export const AVAILABILITY_TABLES: Record<string, TableBuilder> = {
  'headline times': (recording) => [
    ['time', 'p50', 'p99'],
    ...[CRASH, HANDOVER].map((row) => latencyCells(new Cells(recording, 'failover'), row)),
    latencyCells(new Cells(recording, 'startup'), STATUS),
  ],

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

  overload: fromBench('overload', (bench) => {
    const loads = ['2× load', '10× load', '2× load on 8 lanes of 2 processes'];
    const across = (what: string): string[] => loads.map((load) => bench.figure(`${load}: ${what}`));
    return [
      ["load ÷ the child's capacity", '2, on one lane', '10, on one lane', '2, on eight lanes of two processes'],
      ['Receipts ÷ capacity', ...across('receipts over capacity')],
      ['p99 of receipts', ...across('p99 of receipts')],
      ['p99 of results in the quiet lane', ...across('p99 of results')],
      ['Errors, except BUSY in an overloaded lane', ...across('failures')],
      ['Terms lost', ...across('terms lost')],
      ['Memory at the end ÷ half-way', ...across('memory')],
      ['From the end of the load to a result within 100 ms', ...across('from the end of the load')],
    ];
  }),

  growth: fromBench('scale-out', (bench) => [
    ['step', 'duration', 'longest wait for a result', 'CPU use of the machine'],
    ...['start two groups', 'balance over three groups', 'empty two groups', 'stop two groups'].map((step) => [
      step,
      bench.figure(`${step}: duration`),
      bench.figure(`${step}: longest wait`),
      bench.figure(`${step}: CPU use`),
    ]),
  ]),

  'growth errors': fromBench('scale-out', (bench) => [
    ['failed calls', 'lanes with missing, repeated or reordered items'],
    [bench.figure('failed calls'), bench.figure('lanes with missing')],
  ]),
};
