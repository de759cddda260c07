// Whether a store of this sequencer holds a chain that empty nodes have lost. A new cluster on them would be another
// chain, so no start makes one then, or advises it.
import { SeqError } from '../../base/errors.js';
import type { ClusterIdentity } from '../../base/ports.js';
import { ifInitialisedByMistake, type StoreFolder } from '../../base/store-folder.js';
import { clusterIdOf, familyOf } from '../../format/generation.js';
import { BY_PROCESS } from '../../format/process-lane.js';
import type { FoundCluster } from '../../nodes/found-cluster.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { FLEET_STORE, type StartPorts, type StartSettings } from './ports.js';

export interface HeldChain {
  dir: string;
  /** What it holds, as a clause. */
  text: string;
}

/** `cluster` is '' when nobody names one. Throws for a store that is there and cannot be read. */
export async function storeWithChain(
  { cluster, lane }: ClusterIdentity,
  settings: StartSettings,
  ports: StartPorts,
): Promise<HeldChain | undefined> {
  const own = [lane, FLEET_STORE].map((name) => settings.storeDir(familyOf(cluster), name));
  for (const dir of new Set([...own, ...(cluster === '' ? settings.formerStores() : [])])) {
    let folder: StoreFolder | undefined;
    try {
      folder = ports.readStore(dir);
      // The lanes of a fleet are lost with the default lane, which the fleet may never have held.
      for (const name of settings.lanes === '' ? [lane] : folder.lanes) {
        const chain = folder.chainOf(name);
        const height = chain?.head().height ?? 0;
        if (height > 0) return { dir, text: `the store ${dir} holds ${height} blocks of cluster ${chain!.cluster}` };
      }
    } catch (error) {
      if (!(error instanceof SeqError && error.code === 'STORE_NOT_FOUND')) throw error;
    } finally {
      await folder?.close();
    }
  }
  return undefined;
}

/**
 * A sequencer without --store gets a new directory in every cluster. So nothing else would show that these nodes were
 * initialised after they had lost a chain that this machine still has.
 */
export async function warnOfFormerChain(
  { identity, nodes }: Pick<FoundCluster, 'identity' | 'nodes'>,
  settings: StartSettings,
  ports: StartPorts,
): Promise<void> {
  const id = clusterIdOf(identity.cluster);
  const former = settings.formerStores();
  if (former.includes(settings.storeDir(id, settings.lanes === '' ? identity.lane : FLEET_STORE))) return;
  for (const dir of former) {
    let folder: StoreFolder | undefined;
    try {
      folder = ports.readStore(dir);
      const chain = (settings.lanes === '' ? [identity.lane] : folder.lanes)
        .flatMap((lane) => folder?.chainOf(lane) ?? [])
        .find((one) => clusterIdOf(one.cluster) !== id && one.head().height > 0);
      const members = parseConfiguration(chain?.config ?? '')?.members ?? [];
      if (!members.some(({ url }) => nodes.some((node) => node.url === url))) continue;
      const text =
        `this sequencer is starting a new store, although ${dir} holds blocks of cluster ${chain!.cluster}, ` +
        'which ran on these nodes';
      ports.log.line('warn', `${text}; ${ifInitialisedByMistake(dir)}`, { code: 'STORE_FOREIGN' });
    } catch (error) {
      if (!(error instanceof SeqError)) throw error;
    } finally {
      await folder?.close();
    }
  }
}

/**
 * Emptied nodes look like new ones. The record ends at once and bars nothing, but the nodes remember the id for a day,
 * so `seq status` leads to a recovery and not to `seq cluster init`.
 */
export async function leaveTrace({ nodes, nodeTimeoutMs }: FoundCluster, settings: StartSettings): Promise<void> {
  const id = settings.lanes === '' ? settings.id : settings.id + BY_PROCESS;
  const presence = {
    id,
    role: 'stopping',
    height: 0,
    version: '',
    url: '',
    pid: 0,
    configDigest: '',
    extra: {},
  } as const;
  await Promise.all(nodes.map((node) => node.call({ script: 'announce', presence, ttlMs: 1 }, nodeTimeoutMs)));
}
