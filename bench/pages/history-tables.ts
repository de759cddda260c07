// The tables of what a long chain costs.
import { Cells, fromBench, type TableBuilder } from './cells.js';

const TAKEOVER = 'until it can take over';
const READY = 'until it is ready';

export const HISTORY_TABLES: Record<string, TableBuilder> = {
  'replacing a machine': (recording) => {
    const standby = new Cells(recording, 'standby');
    const year = new Cells(recording, 'year');
    const row = (label: string, what: string): string[] => [
      label,
      ...['200,000', '2,000,000'].map((blocks) => standby.figure(`${blocks} blocks, this build: ${what}`)),
      year.figure(`new standby: ${what}`),
    ];
    return [
      ['a standby starts with an empty store', '200,000 blocks', '2 million', '31 million (a year)'],
      row('until it can take over', TAKEOVER),
      row('until it has every block, and the old machine can go', READY),
    ];
  },

  'long chain': (recording) => {
    const history = new Cells(recording, 'history');
    const standby = new Cells(recording, 'standby');
    const ofCommand = (label: string, operation: string, what: string): string[] => [
      label,
      history.figure(`${operation} at * blocks, this build: ${what}`),
    ];
    const ofCopy = (label: string, what: string): string[] => [
      label,
      standby.figure(`2,000,000 blocks, this build: ${what}`),
    ];
    return [
      ['with 2 million blocks', 'measured'],
      ofCopy("CPU time of a new standby's whole copy, on both sides", 'CPU time'),
      ofCopy('Data sent during the copy', 'sent'),
      ofCopy("The leader's p99 during the copy", 'the leader'),
      ofCommand('CPU time of the first backup', 'first backup', 'CPU time'),
      ofCommand('CPU time of a restore', 'restore', 'CPU time'),
      ofCommand('Peak memory of `cluster recover` beside a node with old data', 'recover', 'peak memory'),
    ];
  },

  year: fromBench('year', (bench) => [
    ['with 31 million blocks', 'time', 'peak memory'],
    ...[
      ['A sequencer restarts and leads', 'restart'],
      ['`cluster recover` beside a node with old data', 'recover'],
      ['The first backup', 'first backup'],
    ].map(([label, name]) => [label!, bench.figure(`${name}: time`), bench.figure(`${name}: peak memory`)]),
  ]),
};
