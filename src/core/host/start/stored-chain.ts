// Whether a store of this sequencer holds a chain that empty nodes have lost. A new cluster on them would be another
// chain, so no start makes one then, or advises it.
import { closing } from '../../base/disposable.js';
import { SeqError } from '../../errors/errors.js';
import type { ClusterIdentity } from '../../ports/ports.js';
import { advice, seq, type NextStep } from '../../errors/steps.js';
import { clusterIdOf, familyOf } from '../../format/chain/generation.js';
import type { ReportedChain, StartReport } from '../../format/node-records/start-report.js';
import { areSameServers, lineageOf } from '../../nodes/records/lineage.js';
import { FLEET_STORE, type StartPorts, type StartSettings } from './ports.js';
import { findForeignLineage } from './store-origin.js';
import { readOwnStore, storeDirFor } from './own-store.js';

export interface StoredChain {
  dir: string;
  /** What it holds, as a clause. */
  text: string;
  /** Its generation began on other servers, as that of a restore drill does. */
  isFromElsewhere: boolean;
  chain: ReportedChain;
}

export type StoreSummary = Pick<StartReport, 'store' | 'chain' | 'isStoreUnreadable' | 'origin'>;

type StoreSettings = Pick<StartSettings, 'lanes' | 'storeDir' | 'formerStores'>;
type StorePorts = Pick<StartPorts, 'readStore'> & { scope: { listed: readonly string[] } };

/** `cluster` is '' when nobody names one. Throws for a store that is there and cannot be read. */
export async function storeWithChain(
  identity: ClusterIdentity,
  settings: StoreSettings,
  ports: StorePorts,
): Promise<StoredChain | undefined> {
  const former = identity.cluster === '' ? settings.formerStores() : [];
  for (const dir of new Set([...namedStores(identity, settings), ...former])) {
    const held = await readHeldChain(dir, identity.lane, settings, ports);
    if (held !== undefined) return held;
  }
  return undefined;
}

/** For a start report. A store at the default location may be of any cluster, so it counts only if it ran here. */
export async function summarizeStore(
  identity: ClusterIdentity,
  settings: StoreSettings,
  ports: StorePorts,
): Promise<StoreSummary> {
  const named = namedStores(identity, settings);
  // The report is renewed every second, and a check of every page would take longer.
  const quick: StorePorts = { ...ports, readStore: (dir) => ports.readStore(dir, { skipsPageCheck: true }) };
  for (const store of new Set([...named, ...settings.formerStores()])) {
    try {
      const { chain } = (await readHeldChain(store, identity.lane, settings, quick)) ?? {};
      if (chain && (chain.ranHere || named.includes(store))) return { store, chain };
    } catch {
      if (named.includes(store)) return { store, isStoreUnreadable: true };
    }
  }
  return { store: '' };
}

/** Whether the store that this start would open belongs to another cluster. */
export async function isStoreForeign(
  identity: ClusterIdentity,
  settings: StartSettings,
  ports: StartPorts,
): Promise<boolean> {
  const stored = await readOwnStore(
    ports,
    storeDirFor(settings, identity),
    (folder) => folder.chainOf(settings.lanes === '' ? identity.lane : (folder.lanes[0] ?? identity.lane))?.cluster,
  );
  return stored !== undefined && clusterIdOf(stored) !== clusterIdOf(identity.cluster);
}

function namedStores({ cluster, lane }: ClusterIdentity, settings: StoreSettings): string[] {
  return [lane, FLEET_STORE].map((name) => settings.storeDir(familyOf(cluster), name));
}

async function readHeldChain(
  dir: string,
  lane: string,
  settings: StoreSettings,
  { readStore, scope: { listed } }: StorePorts,
): Promise<StoredChain | undefined> {
  try {
    await using folder = closing(readStore(dir));
    // The lanes of a fleet are lost with the default lane, which the fleet may never have held.
    const lanes = settings.lanes === '' ? [lane] : folder.lanes;
    for (const name of lanes) {
      const stored = folder.chainOf(name);
      const height = stored?.head().height ?? 0;
      if (stored === undefined || height === 0) continue;
      const foreign = findForeignLineage(folder, lanes, listed);
      const origin = foreign ? `, and was last recovered on other servers (${foreign.urls.join(', ')})` : '';
      const text = `the store ${dir} holds ${height} blocks of cluster ${stored.cluster}${origin}`;
      // A store may have no node list, and the list may spell the members' addresses differently.
      const addresses = [folder.nodeList?.urls, lineageOf({ config: stored.config })?.urls];
      const ranHere = foreign === undefined && addresses.some((urls = []) => areSameServers(urls, listed));
      const chain = { cluster: clusterIdOf(stored.cluster), height, ranHere };
      return { dir, text, chain, isFromElsewhere: foreign !== undefined };
    }
  } catch (error) {
    if (!(error instanceof SeqError && error.code === 'STORE_NOT_FOUND')) throw error;
  }
  return undefined;
}

/** A recovery from a drill's store would replace production's chain, so that step comes only with its condition. */
export function recoveryStep({ dir, isFromElsewhere }: StoredChain): NextStep {
  const recover = seq('cluster recover', { store: dir, 'dry-run': true });
  if (!isFromElsewhere) return recover;
  return advice('check the node list, and recover only if these nodes replace those servers for good', recover);
}
