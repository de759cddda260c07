// Finds out whether a command that has opened the default lane leaves other lanes out.
import { anySignal } from '../../base/any-signal.js';
import { pause } from '../../base/pause.js';
import { hasOpenLane } from '../../fleet/entries.js';
import { tellAll } from '../../nodes/ask-all.js';
import { acceptedViews, type OpenCluster } from '../../nodes/discovery/found-cluster.js';
import { Scope } from './scope.js';

const SEARCH_TIMEOUT_MS = 2000;

/** Whether the cluster has lanes besides the default lane. `unknown`: the nodes did not show that in time. */
export async function findOtherLanes(cluster: OpenCluster, signal: AbortSignal): Promise<'some' | 'none' | 'unknown'> {
  if (acceptedViews(cluster).length === 0) return 'unknown';
  const ended = new AbortController();
  const bounded = anySignal(signal, ended.signal);
  const found = await Promise.race([
    hasOtherLanes(cluster, bounded).catch(() => undefined),
    pause(cluster.clock, SEARCH_TIMEOUT_MS, bounded),
  ]);
  ended.abort();
  return found === undefined ? 'unknown' : found ? 'some' : 'none';
}

async function hasOtherLanes(cluster: OpenCluster, signal: AbortSignal): Promise<boolean> {
  const { nodes, views, nodeTimeoutMs } = cluster;
  const responding = nodes.filter(({ id }) => views.get(id)?.outcome === 'accepted');
  // One registry is enough for advice. Only the lanes of `cluster init --lane` need a scan of the keys.
  const lists = await tellAll(responding, (node) => node.call({ script: 'read_lanes', part: 'active' }, nodeTimeoutMs));
  if (lists.some((list) => list.outcome === 'accepted' && hasOpenLane(list.value.entries))) return true;
  const hooks = { starts: {}, onPartialScan: (): void => undefined };
  const scope = new Scope({ ...cluster, nodes: responding }, null, signal, SEARCH_TIMEOUT_MS, hooks);
  return (await scope.others()) !== null;
}
