// Finds out whose chain a folder holds when it has no sound note. Its name ends in a digest of the cluster id, so an id
// that another file names can be tested. The lane's generation and agreed settings stay unknown.
import { advice, type NextStep } from '../../errors/steps.js';
import { familyOf } from '../../format/chain/generation.js';
import { eachAhead, fewAtOnce } from '../ahead.js';
import { clustersOf, readCatalog, type Catalog } from './catalog.js';
import { laneName } from '../errors.js';
import { chainFolder } from '../layout/files.js';
import type { BackedChain } from './holdings.js';
import { asDamage, manifestIn } from '../verify/prove-snapshots.js';
import { BackedSnapshots } from '../layout/snapshots.js';
import type { BackupTarget } from '../target.js';

/** The lowest there is, so the store claims no more than is known. */
const FIRST_GENERATION = 1;
const MOST_MANIFESTS = 8;

/** The catalog for a reader: chains whose cluster is found have a note without settings. A writer must not use it. */
export async function withFoundNotes(catalog: Catalog): Promise<Catalog> {
  const { target, cache } = catalog;
  const lacking = catalog.chains.filter(({ note }) => note === undefined);
  if (lacking.length === 0) return catalog;
  const known = idsIn(catalog.lane === undefined ? catalog : await readCatalog(target, { cache }));
  const found = new Map<string, BackedChain>();
  await eachAhead(lacking, fewAtOnce(target), async (chain) => {
    const { lane, folder } = chain;
    const fits = (cluster: string): boolean => chainFolder({ lane, cluster }) === folder;
    const cluster = known.find(fits) ?? (await idInSnapshots(target, chain));
    if (cluster === undefined || !fits(cluster)) return;
    found.set(folder, { ...chain, note: { cluster, lane, generation: FIRST_GENERATION }, hasLostNotes: true });
  });
  const chains = catalog.chains.map((chain) => found.get(chain.folder) ?? chain);
  const isOfFound = (file: string | null): boolean => found.has(file?.split('/', 2).join('/') ?? '');
  return {
    ...catalog,
    chains,
    clusters: clustersOf(chains),
    damages: catalog.damages.map((damage) => (isOfFound(damage.file) ? { ...damage, isHarmless: true } : damage)),
  };
}

function idsIn({ chains, registry }: Catalog): string[] {
  const ids = new Set(chains.flatMap(({ note }) => note?.cluster ?? []));
  if (registry) ids.add(familyOf(registry.cluster));
  return [...ids];
}

async function idInSnapshots(target: BackupTarget, chain: BackedChain): Promise<string | undefined> {
  const backed = new BackedSnapshots(target, chain.folder);
  let tried = 0;
  for (const { id } of chain.snapshots.newestFirst()) {
    if (++tried > MOST_MANIFESTS) break;
    try {
      return (await manifestIn(backed, id, undefined)).cluster;
    } catch (error) {
      asDamage(error, backed, { lane: chain.lane, id });
    }
  }
  return undefined;
}

/** For a chain whose cluster was not found either. */
export function stepsWithoutNote({ lane, folder }: BackedChain): NextStep[] {
  return [
    advice(
      `no remaining file in the backup identifies the cluster of ${laneName(lane)}, so the lane cannot ` +
        'be restored from this backup',
    ),
    advice(
      `if another copy of the backup has a note-….json in ${folder}, copy that file here; or pass any ` +
        'store of the lane, however old, to seq backup create. Otherwise the lane cannot be restored',
    ),
  ];
}
