// Decides from the nodes' replies whether anybody uses the default lane for items.
import { runsManyLanes } from '../format/heartbeat/presence.js';
import { tellAll } from '../nodes/ask-all.js';
import type { FoundCluster } from '../nodes/discovery/found-cluster.js';
import { newest } from '../protocol/configuration.js';

/**
 * `held`: only fleet processes run it, and they accept no items for it. `unused`: nobody runs it. In both cases no
 * sequencer has ever served it.
 */
export function defaultLaneUse({
  views,
  quorum,
}: Pick<FoundCluster, 'views' | 'quorum'>): 'served' | 'held' | 'unused' | 'unknown' {
  const seen = [...views.values()].flatMap((reply) => (reply.outcome === 'accepted' ? [reply.value] : []));
  if (seen.length < quorum) return 'unknown';
  const running = seen.flatMap(({ sequencers }) => sequencers).filter(({ role }) => role !== 'stopping');
  // A sequencer that ran the default lane for its own sake has noted its producer, and may come back.
  const wasServed = (newest(...seen.map(({ config }) => config))?.settings.producer ?? '') !== '';
  if (wasServed || !running.every(runsManyLanes)) return 'served';
  return running.length > 0 ? 'held' : 'unused';
}

/** Asks the nodes again, because a sequencer may have started since the command opened the default lane. */
export async function isDefaultLaneServedNow({ nodes, nodeTimeoutMs, quorum }: FoundCluster): Promise<boolean> {
  const replies = await tellAll(
    nodes,
    async (node) => [node.id, await node.call({ script: 'inspect', brief: true }, nodeTimeoutMs)] as const,
  );
  return defaultLaneUse({ views: new Map(replies), quorum }) === 'served';
}
