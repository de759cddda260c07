// A lane as `seq watch` and `seq events` follow it: its nodes, and the way to open them again when the members or the
// generation have changed.
import type { NodePort } from '../../core/ports/ports.js';
import type { StartCommands, SummarizeOptions } from '../../core/inspect/view/cluster-view.js';
import type { Aim } from '../../core/errors/step-lines.js';
import type { Surroundings } from '../cluster/settings.js';
import { aimAt } from '../cluster/aim.js';
import { openCluster, type Cluster } from './open-cluster.js';
import { membersAndListedNodes, mayReplace } from '../../core/nodes/discovery/found-cluster.js';

export interface WatchedLane {
  name: string;
  nodes: NodePort[];
  /** Opens the nodes anew. Null while it is not known whose they are, or less is known than before. */
  rediscover: (() => Promise<NodePort[] | null>) | undefined;
  /** Closes the connections that are open now. */
  disconnect(): Promise<void>;
  /** The cluster as it was opened last. */
  current(): Cluster;
  identified: boolean;
  summarize: SummarizeOptions & { aim: Aim };
}

export interface Reopening {
  surroundings(lane: string): Promise<Surroundings>;
  onClose(close: () => Promise<void>): void;
  signal: AbortSignal;
}

/** Without `reopening` the nodes stay the same, as those of a bundle do. */
export function watchedLane(cluster: Cluster, hooks: StartCommands, reopening?: Reopening): WatchedLane {
  const { settings, identity } = cluster;
  return {
    name: settings.lane,
    nodes: membersAndListedNodes(cluster),
    ...(reopening
      ? rediscovery(cluster, reopening)
      : { rediscover: undefined, disconnect: () => cluster.close(), current: () => cluster }),
    identified: identity.cluster !== '',
    summarize: {
      expectedCluster: settings.cluster,
      lane: settings.lane,
      aim: { ...aimAt(cluster), marksBlanks: true },
      ...hooks,
    },
  };
}

function rediscovery(
  first: Cluster,
  { surroundings, onClose, signal }: Reopening,
): Pick<WatchedLane, 'rediscover' | 'disconnect' | 'current'> {
  let present = first;
  const disconnect = (): Promise<void> => present.close();
  onClose(disconnect);
  const rediscover = async (): Promise<NodePort[] | null> => {
    const cluster = await openCluster(await surroundings(first.settings.lane), { signal, followsReplaced: true });
    if (!mayReplace(cluster, present)) {
      await cluster.close();
      return null;
    }
    const former = present;
    present = cluster;
    await former.close();
    return membersAndListedNodes(cluster);
  };
  return { rediscover, disconnect, current: () => present };
}
