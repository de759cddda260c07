// Reports a server that answers reads but refuses writes. A server whose disk is full, or whose replicas are missing,
// shows all its data but cannot vote. The script `inspect` detects this (docs/PROTOCOL.md section 9). Pure.
import { configStep } from '../../base/config-step.js';
import { advice, redis, type NextStep } from '../../base/steps.js';
import { isNearEnd } from '../../protocol/types.js';
import type { ClusterView, NodeRow } from './cluster-view.js';

type Shown = Pick<NodeRow, 'info'>;

const CAUSES: Record<string, string> = {
  NOREPLICAS: 'it has fewer replicas than min-replicas-to-write asks for',
  MISCONF: 'it cannot save to its disk',
};

/** '' for a server that takes writes, and where that was not asked. */
export function whyNoWrites({ info: { write_refusal: word } }: Shown): string {
  return word === undefined ? '' : `rejects all writes (${word}); ${CAUSES[word] ?? 'see its log'}`;
}

export function canVote(row: NodeRow): boolean {
  return row.admitted && whyNoWrites(row) === '' && !isNearEnd(row);
}

/**
 * The count that every command prints as "N nodes can vote". Within a quorum it agrees with the margin, so it leaves
 * out a node that cannot accept the next block because it is behind, is cut off from the leader, or has a stuck lock.
 */
export function voterCount({ nodes, margin, quorum }: Pick<ClusterView, 'nodes' | 'margin' | 'quorum'>): number {
  const able = nodes.filter(canVote).length;
  return able < quorum ? able : margin + quorum;
}

/** The steps after which it takes writes again. */
export function letWrite({ id, url, info }: NodeRow): NextStep[] {
  if (info['write_refusal'] === 'NOREPLICAS')
    return [
      configStep({ url, info }, 'min-replicas-to-write', '0'),
      advice(`or reconnect the Redis replicas of ${id}, if Redis failover or another application relies on them`),
    ];
  // Redis tries its append-only file again by itself. After a failed snapshot it waits for a good one.
  const command = info['rdb_last_bgsave_status'] === 'err' ? 'bgsave' : 'info persistence';
  return [
    advice(`free up space on the disk of ${id}, or repair the disk; the Redis log shows the error`),
    redis(url, command),
  ];
}
