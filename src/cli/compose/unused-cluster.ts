// Gives `seq cluster recover` a machine on which a cluster that was created by mistake looks like empty nodes.
import { UnusedCluster } from '../../core/change/recovery/unused-cluster.js';
import type { Surroundings } from '../cluster/settings.js';
import { listedTimeoutMs, openListedNodes } from './listed-nodes.js';
import { thisMachine, type Machine } from './machine.js';

interface SearchOptions {
  machine: Machine | undefined;
  /** Overrides the lane of the settings. */
  lane: string | undefined;
  onClose(close: () => Promise<void>): void;
}

export async function findUnusedCluster(
  around: Surroundings,
  { machine = thisMachine, lane, onClose }: SearchOptions,
): Promise<{ cluster: UnusedCluster; machine: Machine } | undefined> {
  const nodes = await openListedNodes(around, machine, lane);
  for (const node of nodes) onClose(() => node.close());
  const limitMs = listedTimeoutMs(around.clusterSettings());
  const cluster = await UnusedCluster.find({ nodes, limitMs, clock: machine.clock });
  if (cluster === undefined) return undefined;
  const open = await machine.nodeOpener();
  return { cluster, machine: { ...machine, nodeOpener: async () => (options) => cluster.hideFrom(open(options)) } };
}
