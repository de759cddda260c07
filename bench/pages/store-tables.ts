// The tables of what the key index and the second copy of a block cost.
import { boldIfLoss, fromBench, type TableBuilder } from './cells.js';

const CALLERS = ['1 caller', '64 callers', '1,024 callers'];

export const STORE_TABLES: Record<string, TableBuilder> = {
  'uuid keys': fromBench('keys', (bench) => [
    ['UUID keys, one shared client', 'items a second ÷ JetStream', 'p99 ÷ JetStream'],
    ...CALLERS.map((callers) => [
      callers,
      boldIfLoss(bench.figure(`${callers}, this build: rate`)),
      bench.figure(`${callers}, this build: p99`),
    ]),
  ]),

  'key rates': fromBench('keys', (bench) => [
    ['workload', 'items/s', 'p50, p99 in ms'],
    ...[...CALLERS, 'counter keys'].map((workload) => [
      workload === 'counter keys' ? '1,024 callers, sequential keys on an empty store' : workload,
      bench.rate(`${workload}:`, 'this build'),
      bench.latencies(`${workload}:`, 'this build'),
    ]),
  ]),

  'key costs': fromBench('keys', (bench) => [
    ['with a million UUIDs', 'measured'],
    ...[
      ['Bytes written to the device per item, at 1,000 items/s in blocks of 50', 'device bytes per item'],
      ['A new standby copies the chain', 'new standby'],
      ['A restore from a backup', 'restore'],
      ['100,000 known keys are sent again in random order', 'resend'],
    ].map(([label, what]) => [label!, bench.figure(`${what}, this build`)]),
  ]),

  'ten million keys': fromBench('key-scale', (bench) => [
    ['with ten million keys', 'measured'],
    ['Anonymous memory, one lane', bench.figure('one lane: memory, this build')],
    ['Anonymous memory, 1,000 lanes', bench.figure('many lanes: memory, this build')],
    ['Restart after `kill -9`, one lane', bench.figure('one lane: restart, this build')],
    ['Restart after `kill -9`, until 1,000 lanes are open', bench.figure('many lanes: restart, this build')],
    ['Rate of one lane ÷ that with a million keys', bench.figure('one lane: rate')],
  ]),

  'second copies': fromBench('copies', (bench) => [
    ['while the standby is stopped', 'measured'],
    ['Receipts lost with the leader, after four minutes at 200 blocks/s', bench.figure('receipts that its store')],
    ['Memory of a node at that moment', bench.figure('memory of a node at its end')],
    ['Blocks with one small item on a node at the cap', bench.figure('blocks on a node at the cap')],
    ['Re-admission of an empty node at the cap under load, the longest of five', bench.figure('from the start of an')],
    ['Memory of a node with 1,000 lanes, of which 50 have 1,000 blocks', bench.figure('memory of a node with')],
    ['Additional memory of that node at the cap', bench.figure('more memory at the cap')],
  ]),
};
