// One row per node. When a node falls silent its last values stay, marked with `?`.
import type { ReactNode } from 'react';
import { sequencerOf, type NodeView } from '../../core/protocol/types.js';
import type { Column } from '../components/columns.js';
import { Table } from '../components/table.js';
import { useReading } from '../hooks/use-watch.js';
import { listNodes, uptimeMs, type NodeLine } from '../model/nodes.js';
import { percentile } from '../model/series.js';
import { bytes, duration, shortAge } from '../text.js';
import { nodeCommands } from '../model/commands.js';
import { VERDICT_RANK } from '../../core/errors/verdicts.js';

const SORTS = {
  state: (a: NodeLine, b: NodeLine) => VERDICT_RANK[b.severity] - VERDICT_RANK[a.severity],
  lag: (a: NodeLine, b: NodeLine) => (b.row?.lag ?? Infinity) - (a.row?.lag ?? Infinity),
  rtt: (a: NodeLine, b: NodeLine) => (b.row?.rttMs ?? Infinity) - (a.row?.rttMs ?? Infinity),
};

function lastKnown(read: (view: NodeView) => string | number): Pick<Column<NodeLine>, 'text' | 'tone'> {
  return {
    text: ({ track, isSilent }) => `${track?.good ? read(track.good.view) : ''}${isSilent ? '?' : ''}`,
    tone: ({ isSilent }) => (isSilent ? 'dim' : 'plain'),
  };
}

function ttlText({ track, isSilent }: NodeLine): string {
  const lock = track?.good?.view.lock;
  if (isSilent || !lock) return isSilent ? '?' : '-';
  return lock.pttlMs < 0 ? 'never' : `${(lock.pttlMs / 1000).toFixed(1)}s`;
}

function persistenceText({ info }: NodeLine): string {
  if (info['loading'] === '1') return 'loading';
  if (info['aof_enabled'] === undefined) return '?';
  const aof = info['aof_enabled'] === '1';
  const status = info[aof ? 'aof_last_write_status' : 'rdb_last_bgsave_status'];
  return `${aof ? 'aof' : 'no aof'}${status === 'ok' ? '' : ' FAIL'}`;
}

const LANE_COLUMNS: Column<NodeLine>[] = [
  { head: 'HOLDER', optional: 3, ...lastKnown(({ lock }) => (lock ? sequencerOf(lock.owner) : '-')) },
  { head: 'TTL', optional: 5, isNumber: true, minWidth: 4, text: ttlText },
  { head: 'EPOCH', optional: 2, isNumber: true, ...lastKnown(({ epoch }) => epoch) },
  { head: 'HEAD', isNumber: true, minWidth: 5, ...lastKnown(({ head }) => head) },
  { head: 'LAG', isNumber: true, text: ({ row }) => row?.lag ?? '?', tone: ({ row }) => (row?.lag ? 'WARN' : 'plain') },
  { head: 'SEEN', optional: 1, isNumber: true, text: ({ seenMs }) => shortAge(seenMs) },
  { head: 'ADMISSION', optional: 10, ...lastKnown(({ admission }) => admission) },
  {
    head: 'P50/P99',
    optional: 9,
    isNumber: true,
    minWidth: 11,
    text: ({ track }) => [0.5, 0.99].map((part) => duration(percentile(track?.rtts ?? [], part))).join('/'),
  },
];

export function Nodes({ maxLines }: { maxLines?: number }): ReactNode {
  const reading = useReading();
  const columns: Column<NodeLine>[] = [
    { head: 'NODE', text: ({ id }) => id, tone: () => 'bold' },
    { head: 'STATE', text: ({ state }) => state, tone: ({ severity }) => severity },
    ...(reading.lane ? LANE_COLUMNS : []),
    { head: 'RTT', optional: 4, isNumber: true, minWidth: 6, text: ({ row }) => duration(row?.rttMs ?? null) },
    { head: 'PERSIST', optional: 8, text: persistenceText },
    { head: 'MEM', optional: 7, isNumber: true, minWidth: 5, text: ({ info }) => bytes(info['used_memory']) },
    { head: 'UP', optional: 6, isNumber: true, minWidth: 4, text: ({ info }) => shortAge(uptimeMs(info)) },
    { head: 'NOTE', minWidth: 24, text: ({ note }) => note, tone: ({ state }) => (state === 'OK' ? 'dim' : 'plain') },
  ];
  return (
    <Table
      title="NODES"
      rows={listNodes(reading)}
      columns={columns}
      idOf={({ id }) => id}
      sorts={SORTS}
      route={({ id }) => ({ view: 'node', id })}
      commands={({ id }) => nodeCommands(reading, id)}
      maxLines={maxLines}
      box={{ flexShrink: 0 }}
      empty="no node is known"
    />
  );
}
