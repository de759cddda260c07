// The figures of the README.
import type { Recording } from '../harness/recording.js';
import { CRASH } from './availability-tables.js';
import { boldIfLoss, Cells } from './cells.js';

export function buildHeadlineRates(recording: Recording): string[][] {
  const client = new Cells(recording, 'client');
  const manyLanes = new Cells(recording, 'many-lanes');
  const clientRow = (label: string, jetStreamId: string, etcdId: string): string[] => [
    label,
    boldIfLoss(client.ratio(`${jetStreamId}.jetstream`)),
    boldIfLoss(client.ratio(`${etcdId}.etcd`)),
  ];
  return [
    [
      'ratio of items per second; bold where `seq` is slower',
      '`seq` ÷ JetStream, which syncs nothing',
      '`seq` with `appendfsync always` ÷ etcd',
    ],
    clientRow('8 callers with batches of 128', 'batches', 'synced-batch'),
    clientRow('64 callers that share a client and a lane', '64-callers', 'synced-64'),
    clientRow('1 caller', 'one-caller', 'synced-one'),
    [
      `64 callers with a lane each, among ${manyLanes.figure('lanes')} new lanes (the worst case)`,
      boldIfLoss(manyLanes.figure('64 callers*items/s over JetStream')),
      '',
    ],
  ];
}

export function describeHeadlineFailover(recording: Recording): string {
  const failover = new Cells(recording, 'failover');
  const [, table, side] = CRASH;
  return (
    `The first commit after \`kill -9\` of the leader came ` +
    `${failover.latency(table, side)} after the end of its lease (p99 ${failover.latency(table, side, 'p99')}).`
  );
}
