// How the next steps of a command name the cluster that it ran against, so that each can be pasted unchanged. Never a
// secret: urls are redacted, and passwords are references.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { Aim } from '../../core/errors/step-lines.js';
import { defaultLaneUse } from '../../core/fleet/unused-default-lane.js';
import type { FoundCluster } from '../../core/nodes/discovery/found-cluster.js';
import type { NodePort } from '../../core/ports/ports.js';
import type { ClusterSettings } from './settings.js';
import { withoutSecrets } from '../support/flags/node-url.js';
import { redisCliLine } from '../support/terminal/redis-cli.js';

export interface Opened extends Partial<Pick<FoundCluster, 'views' | 'quorum'>> {
  settings: ClusterSettings;
  nodes: readonly Pick<NodePort, 'id' | 'url'>[];
}

/** For a cluster that was opened. Its members are named, also those that the operator did not list. */
export function aimAt({ settings, nodes, views = new Map(), quorum = 1 }: Opened): Aim {
  const isHeld = settings.lane === DEFAULT_LANE && defaultLaneUse({ views, quorum }) === 'held';
  const listed = settings.nodesFrom === '--node' ? nodes.map(({ id, url }) => `${id}=${url}`) : [];
  return {
    cluster: { c: settings.context ?? undefined, node: listed },
    lane: settings.lane,
    ...(isHeld && { defaultLane: 'held' }),
    ...accessOf(settings),
  };
}

/** For a command that opened no cluster: its flags are repeated. `settings` is null where they cannot be read. */
export function aimAsGiven(flags: Record<string, unknown>, settings: ClusterSettings | null): Aim {
  const { context, node = [], lane = DEFAULT_LANE } = flags as { context?: string; node?: string[]; lane?: string };
  return {
    cluster: { c: context, node: node.map(withoutSecrets) },
    lane,
    ...(settings === null ? {} : accessOf(settings)),
  };
}

function accessOf({ nodes, unlisted }: ClusterSettings): Pick<Aim, 'redisCli'> {
  return { redisCli: (step) => redisCliLine(step, nodes, unlisted) };
}
