// Whether a store of this sequencer holds a chain that empty nodes have lost. A new cluster on them would be another
// chain, so no start makes one then, or advises it.
import { SeqError } from '../../base/errors.js';
import type { ClusterIdentity } from '../../base/ports.js';
import { advice, seq, type NextStep } from '../../base/steps.js';
import { ifInitialisedByMistake, type StoreFolder } from '../../base/store-folder.js';
import { clusterIdOf, familyOf } from '../../format/generation.js';
import { BY_PROCESS } from '../../format/process-lane.js';
import type { FoundCluster } from '../../nodes/found-cluster.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { FLEET_STORE, type StartPorts, type StartSettings } from './ports.js';
import { findForeignLineage } from './store-origin.js';

export interface HeldChain {
  dir: string;
  /** What it holds, as a clause. */
  text: string;
  /** Its generation began on other servers, as that of a restore drill does. */
  isFromElsewhere: boolean;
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
      const lanes = settings.lanes === '' ? [lane] : folder.lanes;
      for (const name of lanes) {
        const chain = folder.chainOf(name);
        const height = chain?.head().height ?? 0;
        if (height === 0) continue;
        const foreign = findForeignLineage(folder, lanes, ports.scope.listed);
        const origin = foreign ? `, and was last recovered on other servers (${foreign.urls.join(', ')})` : '';
        const text = `the store ${dir} holds ${height} blocks of cluster ${chain!.cluster}${origin}`;
        return { dir, text, isFromElsewhere: foreign !== undefined };
      }
    } catch (error) {
      if (!(error instanceof SeqError && error.code === 'STORE_NOT_FOUND')) throw error;
    } finally {
      await folder?.close();
    }
  }
  return undefined;
}

/** A recovery from a drill's store would replace production's chain, so that step comes only with its condition. */
export function recoveryStep({ dir, isFromElsewhere }: HeldChain): NextStep {
  const recover = seq('cluster recover', { store: dir, 'dry-run': true });
  if (!isFromElsewhere) return recover;
  return advice('check the node list, and recover only if these nodes replace those servers for good', recover);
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
 * so `seq status` leads to a recovery and not to `seq cluster init`. That recovery asks for this sequencer's store, so
 * a store from other servers leaves no trace.
 */
export async function leaveTrace(
  { nodes, nodeTimeoutMs }: FoundCluster,
  held: HeldChain,
  settings: StartSettings,
): Promise<void> {
  if (held.isFromElsewhere) return;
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
