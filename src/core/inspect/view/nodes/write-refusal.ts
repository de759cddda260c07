// Reports a server that answers reads but refuses writes. A server whose disk is full, or whose replicas are missing,
// shows all its data but cannot vote. The script `inspect` detects this (docs/PROTOCOL.md section 9). Pure.
import { configStep } from '../../../errors/config-step.js';
import { advice, essential, redis, type NextStep } from '../../../errors/steps.js';
import { isNearEnd } from '../../../protocol/types.js';
import type { ClusterView, NodeRow } from '../cluster-view.js';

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

/** Such as ` (r3 is behind)`, where more nodes are admitted than can vote. Otherwise ''. */
export function whyFewerVoters(view: Pick<ClusterView, 'nodes' | 'margin' | 'quorum'>): string {
  const admitted = view.nodes.filter((node) => node.admitted);
  if (admitted.length <= voterCount(view)) return '';
  const obstacles: [(node: NodeRow) => boolean, string][] = [
    [(node) => !canVote(node), 'rejects writes'],
    [({ lockStuck }) => lockStuck !== '', 'has a stuck lock'],
    [({ lag }) => (lag ?? 0) > 0, 'is behind'],
    [({ state }) => state !== 'OK', 'is not used by the leader'],
  ];
  const [first] = obstacles.flatMap(([has, text]) => admitted.filter(has).map(({ id }) => ` (${id} ${text})`));
  return first ?? '';
}

/** Whether the committed height is only a lower bound, because the nodes that are missing may hold later blocks. */
export function isMinCommitted({
  nodes,
  quorum,
  committed,
}: Pick<ClusterView, 'nodes' | 'quorum' | 'committed'>): boolean {
  return committed !== null && nodes.filter(({ admitted }) => admitted).length < quorum;
}

/** The steps after which it takes writes again. Its advice also covers those of `nodes` that have the same fault. */
export function letWrite({ id, url, info }: NodeRow, nodes: readonly NodeRow[] = []): NextStep[] {
  if (info['write_refusal'] === 'NOREPLICAS')
    return [
      configStep({ url, info }, 'min-replicas-to-write', '0'),
      advice(`or reconnect the Redis replicas of ${id}, if Redis failover or another application relies on them`),
    ];
  // Redis tries its append-only file again by itself. After a failed snapshot it waits for a good one.
  const command = info['rdb_last_bgsave_status'] === 'err' ? 'bgsave' : 'info persistence';
  const alike = nodes.filter((node) => node.info['write_refusal'] === info['write_refusal']);
  return [...repairDisks(alike.length > 0 ? alike : [{ id }]), redis(url, command)];
}

/** One step for all of them, or none. */
export function repairDisks(nodes: readonly Pick<NodeRow, 'id'>[]): NextStep[] {
  if (nodes.length === 0) return [];
  const ids = nodes.map(({ id }) => id).join(', ');
  const [disks, them, server] = nodes.length === 1 ? ['disk', 'it', 'it'] : ['disks', 'them', 'a server'];
  const repair = `free up space on the ${disks} of ${ids}, or repair ${them} (the Redis log shows the error)`;
  const restart = 'if its directory was deleted, create that again and restart the server';
  return [essential(advice(`${repair}; if ${server} still rejects writes, send it BGSAVE; ${restart}`))];
}
