// Joins the records of checks to a cluster. The backup commands use them too, although they need no cluster.
import { resolve } from 'node:path';
import type { Catalog } from '../../core/backup/catalog/catalog.js';
import type { Damage } from '../../core/backup/errors.js';
import type { ChainNote } from '../../core/backup/layout/files.js';
import { closing } from '../../core/base/disposable.js';
import { SeqError } from '../../core/errors/errors.js';
import { clusterIdOf } from '../../core/format/chain/generation.js';
import type { FoundDamage } from '../../core/format/node-records/copy-check.js';
import { copiesOfBackup } from '../../core/verify/backup-copies.js';
import { recallBackupDamage, rememberCopies, type CopiesContext } from '../../core/verify/remember.js';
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

interface CommandContext {
  surroundings(): Promise<Surroundings>;
  signal: AbortSignal;
}

/** Records the damage that `seq backup verify` has found, or withdraws the damage that it has found cured. */
export async function rememberBackup(
  catalog: Catalog,
  damages: readonly Damage[],
  command: CommandContext,
): Promise<void> {
  const ids = catalog.clusters.map(({ id }) => id);
  await onCluster(ids, command, (context) =>
    rememberCopies(copiesOfBackup(catalog, damages), context, { isCompared: false }),
  );
}

/** What a check has found in the backup of these chains, and no later check has found cured. */
export async function recallBackup(
  target: string,
  chains: readonly ChainNote[],
  command: CommandContext,
): Promise<FoundDamage[]> {
  const ids = chains.map(({ cluster }) => clusterIdOf(cluster));
  const lanes = chains.map(({ lane }) => lane);
  return (await onCluster(ids, command, (context) => recallBackupDamage(target, lanes, context))) ?? [];
}

/** Does nothing unless the settings name one of these clusters and it responds, because its nodes may be lost. */
async function onCluster<Value>(
  ids: readonly string[],
  { surroundings, signal }: CommandContext,
  use: (context: CopiesContext) => Promise<Value>,
): Promise<Value | undefined> {
  try {
    await using cluster = closing(await openCluster(await surroundings(), { signal }));
    if (!ids.includes(clusterIdOf(cluster.identity.cluster))) return undefined;
    return await use(await copiesContext(cluster, []));
  } catch (error) {
    if (!(error instanceof SeqError) || signal.aborted) throw error;
    return undefined;
  }
}
