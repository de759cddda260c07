// The tables that compare seq with other products and with a bare leader.
import { boldIfLoss, fromBench, type Cells, type ResultTable } from './cells.js';

const PEER_IDS = { JetStream: 'jetstream', etcd: 'etcd', 'Redis Streams': 'streams' };
const PEER_HEADING = [
  'workload',
  '`seq`, items/s',
  'p50, p99 in ms',
  'peer',
  'items/s',
  'p50, p99 in ms',
  '`seq` ÷ peer',
];
const SEPARATE = '64 separate callers';
const OVER_LANES = '64 callers with a lane each, shared client';

function comparisonCells(client: Cells, title: string, ratioId: string, peer: string): string[] {
  const sideCells = (side: string): string[] => [client.rate(`${title}:`, side), client.latencies(`${title}:`, side)];
  return [...sideCells('seq'), peer, ...sideCells(peer), boldIfLoss(client.ratio(ratioId))];
}

function peerCells(client: Cells, title: string, id: string, peer: keyof typeof PEER_IDS): string[] {
  return comparisonCells(client, title, `${id}.${PEER_IDS[peer]}`, peer);
}

export const COMPARISON_TABLES: Record<string, ResultTable> = {
  'separate callers': fromBench('client', (client) => [
    PEER_HEADING,
    ...(['JetStream', 'etcd'] as const).flatMap((peer) => {
      const synced = peer === 'etcd' ? ', all synced' : '';
      const row = (workload: string, id: string): string[] => [
        workload + synced,
        ...peerCells(client, `${SEPARATE}, ${workload}${synced}`, id, peer),
      ];
      return [
        row('one lane', 'separate-one'),
        row('a lane each', 'separate-lanes'),
        row('2 ms syncs, 1 ms links', 'separate-cloud'),
      ];
    }),
  ]),

  'spread callers': fromBench('scale-out', (bench) => [
    [
      'workload',
      '`seq`, items/s',
      'p50, p99 in ms',
      '÷ the same callers at their leaders',
      '÷ JetStream, spread alike',
    ],
    ...['one lane', 'a lane each'].map((workload) => {
      const title = `${SEPARATE}, ${workload}:`;
      return [
        workload,
        bench.rate(title, 'seq, spread'),
        bench.latencies(title, 'seq, spread'),
        ...['seq', 'JetStream'].map((side) => boldIfLoss(bench.figure(`${title} spread over ${side}`))),
      ];
    }),
  ]),

  'shared client': fromBench('client', (client) => {
    const row = (title: string, id: string, peer: keyof typeof PEER_IDS): string[] => [
      title.replace(', shared client', ''),
      ...peerCells(client, title, id, peer),
    ];
    return [
      PEER_HEADING,
      row('1 caller', 'one-caller', 'JetStream'),
      row('64 callers, shared client', '64-callers', 'JetStream'),
      row('1,024 callers, shared client', '1024-callers', 'JetStream'),
      row('8 callers, batches of 128', 'batches', 'JetStream'),
      row('8 callers, batches of 128', 'batches', 'Redis Streams'),
      row('1 caller, all synced', 'synced-one', 'etcd'),
      row('64 callers, shared client, all synced', 'synced-64', 'etcd'),
      row('8 callers, batches of 128, all synced', 'synced-batch', 'etcd'),
    ];
  }),

  'over lanes': fromBench('client', (client) => [
    PEER_HEADING,
    ...['streams', 'subjects'].map((form) => [
      '64 lanes',
      ...comparisonCells(client, OVER_LANES, `over-lanes.${form}`, `JetStream, 64 ${form}`),
    ]),
  ]),

  consumers: fromBench('client', (client) => {
    const sides = ['seq', 'JetStream'];
    return [
      ['one consumer', '`seq`', 'JetStream'],
      ['Reading from the start, items/s', ...sides.map((side) => client.rate('reading', side))],
      [
        'From submission to a live consumer at 2,000 items/s, p50 and p99 in ms',
        ...sides.map((side) => client.latencies('from submit to a live consumer at 2,000', side)),
      ],
    ];
  }),

  'per block': fromBench('client', (client) => {
    const sides = ['seq leader', 'bare leader', 'seq client', 'bare client'];
    const calls = ['seq', 'a bare leader'].map((side) => client.latency('the steps of a lone call', side));
    return [
      ['per block', 'leader', 'bare leader', 'client library', 'plain POST'],
      ['p50 of the whole call', ...calls, '', ''],
      ...['CPU time', 'system calls'].map((what) => [
        what,
        ...sides.map((side) => client.figure(`${what} per block, ${side}`)),
      ]),
    ];
  }),

  'one client': fromBench('many-lanes', (bench) => {
    const sides = (cell: (side: string) => string): string[] => ['seq', 'JetStream'].map(cell);
    const liveDelay = (side: string): string =>
      ['p50', 'p99'].map((quantile) => bench.figure(`live delay*${side}, ${quantile}`)).join(', ');
    const lanes = `${bench.figure('lanes')} lanes`;
    return [
      [lanes, '`seq`', 'JetStream'],
      ['Reading 100 items of each, items/s', ...sides((side) => bench.rate(`catching up on ${lanes}`, side))],
      ['To a live consumer at 50 items/s, p50 and p99', ...sides(liveDelay)],
      ['64 callers with a lane each, items/s', ...sides((side) => bench.rate('64 callers', side))],
    ];
  }),
};
