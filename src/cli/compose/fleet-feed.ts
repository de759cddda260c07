// Where a command reads the feed of many lanes: at the named processes, or else at those that announce themselves.
import type { LaneFeedSources } from '../../client/lane-feed.js';
import { processViews } from '../../core/change/placement/fleet-state.js';
import { fleetOf } from '../../core/fleet/lane-access.js';
import { liveProcesses } from '../../core/fleet/processes.js';
import { clusterIdOf } from '../../core/format/chain/generation.js';
import { Sequencers } from '../../core/submit/sequencers.js';
import type { CallerAccess } from './caller.js';
import type { Cluster } from './open-cluster.js';

const GIVE_UP_MS = { once: 3000, following: 60_000 };

export async function fleetFeedSources(
  cluster: Cluster,
  { token, tls, renew }: CallerAccess,
  { peers, follow }: { peers: readonly string[]; follow: boolean },
): Promise<LaneFeedSources> {
  const fleet = await fleetOf(cluster);
  let announced: string[] = [];
  const urls = async (): Promise<readonly string[]> => {
    if (peers.length > 0) return peers;
    const views = await processViews(fleet);
    if (views) announced = liveProcesses(views).flatMap(({ record }) => record.url || []);
    return [...cluster.settings.sequencers, ...announced];
  };
  const sequencers = new Sequencers({ urls, token, tls, readProofs: renew });
  const giveUpMs = follow ? GIVE_UP_MS.following : GIVE_UP_MS.once;
  return { urls, sequencers, giveUpMs, clusterId: clusterIdOf(fleet.cluster) };
}
