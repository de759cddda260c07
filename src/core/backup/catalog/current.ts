// Which chain of each lane does a reader take? It never guesses between two clusters.
import { clusterIdOf } from '../../format/chain/generation.js';
import type { Catalog } from './catalog.js';
import { twoClusters } from '../errors.js';
import { headOf, type BackedChain } from './holdings.js';
import { headersAt } from '../read/read.js';

const clusterOf = ({ note }: BackedChain): string | undefined => note && clusterIdOf(note.cluster);

/** Throws BACKUP_FOREIGN (76). One store may hold lanes of several clusters, but never one lane of two. */
export function mustBeOneCluster({ target, chains, clusters, cache }: Catalog): void {
  const ids = clusters.filter(({ hasBlocks }) => hasBlocks).map(({ id }) => id);
  if (ids.length < 2) return;
  const noted = chains.filter(({ note }) => note !== undefined);
  const lanes = new Set(noted.map(({ lane }) => lane));
  if (cache.logs.size < 2 && new Set(noted.map((one) => `${one.lane} ${clusterOf(one)}`)).size === lanes.size) return;
  const last = noted.filter((chain) => clusterOf(chain) === ids.at(-1));
  const logs = [...cache.logs.values()].filter(({ record }) => record.chains.has(last[0]!.folder));
  const folders = [...logs, ...last].map(({ folder }) => folder);
  throw twoClusters(target.name, ids, folders.length > 5 ? [...folders.slice(0, 5), 'and more'] : folders);
}

/**
 * One chain for each lane. An old store may bring a lane's abandoned chain into the backup after the one that was made
 * anew, so the chain with the newer last block counts. `timesMs`: of those blocks, where the chains end earlier.
 */
export async function currentChains(
  catalog: Catalog,
  timesMs?: ReadonlyMap<BackedChain, number>,
): Promise<BackedChain[]> {
  mustBeOneCluster(catalog);
  const lastMs = async (chain: BackedChain): Promise<number | undefined> => {
    if (timesMs || headOf(chain) === 0) return timesMs?.get(chain);
    return chain.blocks.lastMs ?? (await headersAt(catalog, [{ chain, height: headOf(chain) }]))[0]?.timestamp;
  };
  const isAbandoned = async (chain: BackedChain, savedEarlier: BackedChain): Promise<boolean> => {
    const own = await lastMs(chain);
    const other = await lastMs(savedEarlier);
    if (timesMs) return (own ?? 0) < (other ?? 0);
    if (own !== undefined && other !== undefined) return own < other;
    // Without two such blocks, a chain that was made anew counts before the lane's first one.
    const isAnew = ({ note }: BackedChain): boolean =>
      note === undefined || clusterIdOf(`${note.cluster}.1`) !== note.cluster;
    return !isAnew(chain) && isAnew(savedEarlier);
  };
  const newest = new Map<string, BackedChain>();
  for (const chain of catalog.chains) {
    const other = newest.get(chain.lane);
    if (other === undefined || !(await isAbandoned(chain, other))) newest.set(chain.lane, chain);
  }
  return [...newest.values()];
}
