// The tables of what seq costs in time, CPU and memory, and of how that scales.
import { fromBench, type Cells, type ResultTable } from './cells.js';

const acrossGroups = (bench: Cells, what: string): string[] =>
  ['one group', 'three groups$', 'three groups over one'].map((column) => bench.figure(`${what}*, ${column}`));

const KEY_LAYOUTS = ['one lane', 'many lanes'];

export const COST_TABLES: Record<string, ResultTable> = {
  capacity: fromBench('scale-out', (bench) => [
    ['', 'one group', 'three groups', 'ratio'],
    ['Results for items of 100 bytes', ...acrossGroups(bench, '60 lanes, 40 ms per item: results')],
    ['Size of the largest store', ...acrossGroups(bench, 'stored')],
  ]),

  fleet: fromBench('fleet', (bench) => {
    const list = (...patterns: string[]): string => patterns.map((pattern) => bench.figure(pattern)).join(', ');
    return [
      [`${bench.figure('lanes')} lanes`, 'measured'],
      ['Memory of an idle process', list('* idle lanes: memory')],
      [
        'CPU of an idle process, and of an idle Redis server',
        list('*processor of a process', '*processor of a server'),
      ],
      [
        'Rate of 100 busy lanes ÷ one lane, with 1, 100 and 1,000 items a request',
        list('*, 1 a request', '*, 100 a request', '*, 1000 a request'),
      ],
      [
        '`kill -9` of a process, from the end of the lease until all its lanes have leaders',
        list('kill -9*led again*all'),
      ],
      ['SIGTERM, until all lanes of the process are handed over', list('SIGTERM*handed over')],
      ['A Redis server restarts empty, until it is re-admitted in every lane', list('*all lanes re-admitted')],
    ];
  }),

  keys: fromBench('key-scale', (bench) => [
    [`with ${bench.figure('one lane: keys')} keys`, 'one lane', `${bench.figure('many lanes: lanes')} lanes`],
    ['Anonymous memory', ...KEY_LAYOUTS.map((layout) => bench.figure(`${layout}: memory, this build`))],
    ['Restart after `kill -9`', ...KEY_LAYOUTS.map((layout) => bench.figure(`${layout}: restart, this build`))],
  ]),

  year: fromBench('year', (bench) => [
    [`with ${bench.figure('blocks')} blocks`, 'time'],
    ['A sequencer restarts and leads', bench.figure('restart: time')],
    ['A standby with an empty store can take over', bench.figure('new standby: until it can take over')],
    ['That standby has every block', bench.figure('new standby: until it is ready')],
    ['`cluster recover` beside a node with old data', bench.figure('recover: time')],
    ['The first backup', bench.figure('first backup: time')],
  ]),
};
