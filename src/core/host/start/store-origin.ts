// Keeps a store whose generation began on other servers from starting (nodes/records/lineage.ts). The check only reads,
// and comes before the store, the port and the backup target are opened. Keeps I17.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { EXIT, SeqError } from '../../errors/errors.js';
import { advice, seq } from '../../errors/steps.js';
import type { StoreFolder } from '../../ports/store-folder.js';
import { laneAccess } from '../../fleet/lane-access.js';
import { clusterIdOf, familyOf } from '../../format/chain/generation.js';
import { parseMembership } from '../../format/node-records/roster-text.js';
import { findLane, memberViews } from '../../nodes/discovery/find-lane.js';
import { lineagesOf } from '../../nodes/records/foreign-heartbeats.js';
import type { OpenCluster } from '../../nodes/discovery/found-cluster.js';
import {
  areSameServers,
  beganElsewhere,
  lineageOf,
  serversOf,
  withWitnesses,
  type Lineage,
} from '../../nodes/records/lineage.js';
import { RosterHeartbeats } from '../../nodes/records/roster-heartbeats.js';
import type { NodeView } from '../../protocol/types.js';
import { readOwnStore, storeDirFor } from './own-store.js';
import type { RememberedCluster, StartPorts, StartSettings } from './ports.js';
import { announceWait } from './wait.js';

interface StoredLineage {
  lane: string;
  /** The cluster id of the lane, without a generation. */
  family: string;
  lineage: Lineage;
}

/**
 * Throws CHAIN_MISMATCH if a voting quorum proves that the store is from other servers. Returns false if only addresses
 * say so, and the sequencer must wait. `remembered`: the nodes are empty, and the store would recover them.
 */
export async function checkStoreOrigin(
  cluster: OpenCluster,
  { shown, remembered }: { shown: readonly NodeView[]; remembered: RememberedCluster | undefined },
  settings: StartSettings,
  ports: StartPorts,
): Promise<boolean> {
  const identity = { ...cluster.identity, ...(remembered && { cluster: remembered.cluster }) };
  const dir = storeDirFor(settings, identity);
  const stored = await readOwnStore(ports, dir, (folder) => ({
    lineages: lineagesIn(folder, settings.lanes === '' ? [identity.lane] : folder.lanes),
    hasRunHere: hasRunOn(folder, ports.scope.listed),
  }));
  if (!stored?.lineages.length) return true;
  const access = { ...(await laneAccess(cluster)), seeksNodes: settings.seeksNodes };
  const urls = cluster.nodes.map(({ url }) => url);
  const viewsOf = async (lane: string) => (lane === identity.lane ? shown : memberViews(await findLane(access, lane)));
  for (const { lane, family, lineage } of stored.lineages) {
    const views = (await viewsOf(lane)).filter((view) => familyOf(view.cluster) === family);
    const servers = serversOf(urls, views);
    const isComparable = servers.known.length > 0 || (remembered !== undefined && lane === DEFAULT_LANE);
    if (!isComparable || !beganElsewhere(lineage, servers)) continue;
    if (servers.voting) throw storeFromElsewhere(dir, lineage);
    if (stored.hasRunHere) continue;
    const { posts } = await new RosterHeartbeats(clusterIdOf(family), access).exchange(cluster.nodes);
    if (!beganElsewhere(lineage, withWitnesses(servers, lineagesOf(posts)))) continue;
    const text =
      `${originText(dir, lineage)}. The listed nodes have no quorum, and this sequencer does not recover ` +
      'them. Check the node list. Only if these nodes replace those servers for good, run seq cluster recover';
    announceWait(ports, { code: 'NO_QUORUM', message: text }, 'store from other servers', { event: 'recovery' });
    return false;
  }
  return true;
}

/** The store's generation if it began on other servers than these empty ones, judging by addresses. */
export function findForeignLineage(
  folder: StoreFolder,
  lanes: readonly string[],
  urls: readonly string[],
): Lineage | undefined {
  const lineage = lineagesIn(folder, lanes).at(-1)?.lineage;
  return lineage && !hasRunOn(folder, urls) && beganElsewhere(lineage, { urls, known: [] }) ? lineage : undefined;
}

function hasRunOn({ nodeList }: StoreFolder, urls: readonly string[]): boolean {
  return nodeList?.isCopy === false && areSameServers(nodeList.urls, urls);
}

export function storeFromElsewhere(dir: string, lineage: Lineage): SeqError {
  return new SeqError({
    code: 'CHAIN_MISMATCH',
    exit: EXIT.precondition,
    message: originText(dir, lineage),
    why: 'the listed nodes run another chain with the same cluster id, as production does beside a restore drill',
    changed: 'nothing',
    next: [
      seq('config show', { origin: true }),
      advice('if the node list is wrong, start the sequencer with the nodes on which its store was recovered'),
      advice('to join the cluster on the listed nodes, keep this store unchanged and start with an empty directory'),
    ],
  });
}

function originText(dir: string, { generation, urls }: Lineage): string {
  return `the store ${dir} belongs to generation ${generation}, which began on other servers (${urls.join(', ')})`;
}

/** That of the roster, and that of the lane that was recovered last. The first generation is common to all copies. */
function lineagesIn(folder: StoreFolder, lanes: readonly string[]): StoredLineage[] {
  const record = parseMembership(folder.roster);
  const ofRoster = record && lineageOf(record.post.roster.home);
  const ofChains = lanes
    .flatMap((lane) => {
      const chain = folder.chainOf(lane);
      const lineage = chain && lineageOf({ config: chain.config ?? '' });
      return lineage ? { lane, family: chain.cluster, lineage } : [];
    })
    .sort((a, b) => Number(b.lineage.timeUs - a.lineage.timeUs));
  return [
    ...(ofRoster ? [{ lane: DEFAULT_LANE, family: record.cluster, lineage: ofRoster }] : []),
    ...ofChains.slice(0, 1),
  ].filter(({ lineage }) => lineage.generation > 1);
}
