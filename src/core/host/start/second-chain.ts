// A sequencer without --store gets a new directory in every cluster. After a repeated `seq cluster init`, only the
// other default stores of this host show that the nodes have lost a chain (docs/PROTOCOL.md section 8). Keeps I18.
import { closing } from '../../base/disposable.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { amended, SeqError } from '../../errors/errors.js';
import { advice, seq } from '../../errors/steps.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import { reportName, reportsIn } from '../../format/node-records/start-report.js';
import { askAll } from '../../nodes/ask-all.js';
import { mayBeSameServers } from '../../nodes/discovery/address-aliases.js';
import { laneOf, readViews, withLanePorts, type LaneNodes } from '../../nodes/discovery/mistaken-init.js';
import { areSameServers, lineageOf } from '../../nodes/records/lineage.js';
import type { StoreFolder } from '../../ports/store-folder.js';
import type { NodeView } from '../../protocol/types.js';
import { storeDirFor } from './own-store.js';
import { FLEET_STORE, type StartPorts, type StartSettings } from './ports.js';

interface FormerChain {
  lane: string;
  /** Without a generation. */
  cluster: string;
  height: number;
  /** Where it ran, as a phrase. */
  servers: string;
}

type StorePorts = Pick<StartPorts, 'readStore' | 'scope' | 'hostNames'>;

const USE_NEW_STORE = advice(
  'only to give up that chain and start an empty one, name a new directory with --store, or archive that store',
);

/**
 * Throws CHAIN_EXISTS if this start would create a default store while another one, of any sequencer id, has a chain
 * that these nodes have lost. `cluster` is the one on the nodes, or the one that the start is about to create.
 */
export async function refuseSecondChain(
  at: LaneNodes,
  cluster: string,
  settings: StartSettings,
  ports: StorePorts,
): Promise<void> {
  const lane = laneOf(at);
  const stores = settings.defaultStores();
  if (stores.some(({ dir }) => dir === storeDirFor(settings, { cluster, lane }))) return;
  for (const store of stores) {
    if (store.cluster === clusterIdOf(cluster)) continue;
    const chain = await readFormerChain(store.dir, at, ports).catch((error: unknown) => {
      if (!(error instanceof SeqError)) throw error;
      // The sequencer of another lane may be creating its store right now.
      if (error.code === 'STORE_NOT_FOUND' || ![lane, FLEET_STORE].includes(store.lane)) return undefined;
      throw amended(error, {
        message: `the earlier store ${store.dir} may hold a chain of these nodes: ${error.message}`,
        next: [...error.steps, USE_NEW_STORE],
      });
    });
    if (chain && chain.cluster !== clusterIdOf(cluster) && (await isSuperseded(chain, at)))
      throw secondChain(store.dir, chain);
  }
}

/** The store's chain of this lane, or else any of its chains, if that has blocks and ran on these nodes. */
async function readFormerChain(dir: string, at: LaneNodes, ports: StorePorts): Promise<FormerChain | undefined> {
  await using folder = closing(ports.readStore(dir, { skipsPageCheck: true }));
  for (const lane of new Set([laneOf(at), ...folder.lanes])) {
    const chain = folder.chainOf(lane);
    const height = chain?.head().height ?? 0;
    if (!chain || height === 0) continue;
    const servers = await matchServers(folder, chain.config, at, ports);
    if (servers !== undefined) return { lane, cluster: clusterIdOf(chain.cluster), height, servers };
  }
  return undefined;
}

/**
 * Describes the servers of a chain, unless they are certainly other ones. A node list may name only some members, or
 * spell their addresses differently, so both the list and the members are compared.
 */
async function matchServers(
  { nodeList }: StoreFolder,
  config: string | undefined,
  at: LaneNodes,
  { scope, hostNames }: StorePorts,
): Promise<string | undefined> {
  const before = [nodeList?.urls ?? [], lineageOf({ config: config ?? '' })?.urls ?? []];
  const now = [scope.listed, at.nodes.map(({ url }) => url)];
  const pairs = before.flatMap((urls) => now.map((others) => [urls, others] as const));
  if (pairs.some(([urls, others]) => areSameServers(urls, others))) return 'these nodes';
  const matches = await Promise.all(pairs.map(([urls, others]) => mayBeSameServers(urls, others, hostNames)));
  const [urls] = pairs[matches.indexOf(true)] ?? [];
  return urls && `${urls.join(', ')} (possibly other names of these nodes)`;
}

/** A lane of `cluster init --lane` is a cluster of its own, so its chain may be alive beside this one. */
async function isSuperseded({ lane, cluster }: FormerChain, at: LaneNodes): Promise<boolean> {
  if (lane === laneOf(at)) return true;
  if (laneOf(at) !== DEFAULT_LANE) return false;
  const views = await readViews(at, lane);
  // The ACL rule of this sequencer may hide other lanes.
  return views.length > 0 && !views.some((view) => clusterIdOf(view.cluster) === cluster);
}

function secondChain(dir: string, { cluster, height, servers }: FormerChain): SeqError {
  return new SeqError({
    code: 'CHAIN_EXISTS',
    message:
      `the store ${dir} holds ${height} blocks of cluster ${cluster}, which ran on ${servers}, ` +
      'so a sequencer without --store would start a second chain',
    why: 'the nodes have lost that chain, and each new cluster gets a new default store',
    changed: 'nothing',
    next: [seq('cluster recover', { store: dir, 'dry-run': true }), USE_NEW_STORE],
  });
}

/**
 * The report of that refusal holds back the first term. A sequencer that now passes the check was given another store
 * on purpose, so it withdraws its own report. Returns whether it had one.
 */
export async function withdrawRefusal(
  at: LaneNodes,
  views: readonly NodeView[],
  { id, hostname }: StartSettings,
): Promise<boolean> {
  const drop = reportsIn(views)
    .filter((one) => one.code === 'CHAIN_EXISTS' && one.id === id && one.host === hostname && one.lane === laneOf(at))
    .filter(({ chain }) => chain !== undefined)
    .map(reportName);
  if (drop.length === 0) return false;
  const call = { script: 'report_start', name: '', text: '', ttlMs: 0, drop } as const;
  for (const lane of new Set([laneOf(at), DEFAULT_LANE]))
    await withLanePorts(at, lane, (ports) => askAll(ports, (port) => port.call(call, at.limitMs), at));
  return true;
}
