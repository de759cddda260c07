// Joins the records of checks to a cluster. `seq backup verify` records damage, and only `seq verify` withdraws it,
// because only that command compares the backup with the other copies.
import { resolve } from 'node:path';
import type { Catalog } from '../../core/backup/catalog/catalog.js';
import { describeDamage, type Damage } from '../../core/backup/errors.js';
import { closing } from '../../core/base/disposable.js';
import { SeqError } from '../../core/errors/errors.js';
import { clusterIdOf } from '../../core/format/chain/generation.js';
import { emptyCopy, type LaneCopy } from '../../core/verify/lane-copy.js';
import { rememberCopies, type CopiesContext } from '../../core/verify/remember.js';
import type { StoppedStore } from '../../core/verify/stopped-stores.js';
import type { Surroundings } from '../cluster/settings.js';
import { openCluster, type Cluster } from './open-cluster.js';

export async function copiesContext(cluster: Cluster, stores: readonly StoppedStore[]): Promise<CopiesContext> {
  const lanes = await cluster.lanes();
  return {
    clock: cluster.clock,
    limitMs: cluster.nodeTimeoutMs,
    openLane: (lane) => lanes.open(lane, ''),
    absoluteTarget: (target) => (target.startsWith('s3://') ? target : resolve(target)),
    isStoreOf: (dir, id) => stores.some((store) => store.dir === dir && store.belongsTo(id)),
  };
}

/** Does nothing unless the settings name the backup's cluster and it responds, because its nodes may be lost. */
export async function rememberBackupDamage(
  { target, chains, clusters }: Catalog,
  damages: readonly Damage[],
  { surroundings, signal }: { surroundings(): Promise<Surroundings>; signal: AbortSignal },
): Promise<void> {
  const copyOf = (lane: string): LaneCopy[] => {
    const damage = damages.find((one) => one.of === 'round' || one.lane === lane);
    if (damage === undefined) return [];
    const problem = { code: 'BACKUP_DAMAGED', height: null, why: describeDamage(damage), next: [] };
    return [emptyCopy({ kind: 'backup', name: target.name }, lane, { result: 'damaged', ...problem })];
  };
  try {
    await using cluster = closing(await openCluster(await surroundings(), { signal }));
    if (!clusters.some(({ id }) => id === clusterIdOf(cluster.identity.cluster))) return;
    const copies = [...new Set(chains.map(({ lane }) => lane))].flatMap(copyOf);
    await rememberCopies(copies, await copiesContext(cluster, []));
  } catch (error) {
    if (!(error instanceof SeqError) || signal.aborted) throw error;
  }
}
