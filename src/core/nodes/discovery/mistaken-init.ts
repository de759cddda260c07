// Detects a cluster that was created on nodes which had lost a chain, and decides whether that cluster has ever
// committed (docs/PROTOCOL.md section 8, "Start reports"). Reads only. Keeps I18.
import { closingAll } from '../../base/disposable.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { isLaneName } from '../../text/lane-name.js';
import type { NodePort } from '../../ports/ports.js';
import { clusterIdOf, clusterNamed, generationOf, isRetired } from '../../format/chain/generation.js';
import {
  formerChains,
  reportsIn,
  type ChainReport,
  type ClusterUsage,
} from '../../format/node-records/start-report.js';
import { newest } from '../../protocol/configuration.js';
import { quorumOf } from '../../protocol/quorum.js';
import type { NodeView } from '../../protocol/types.js';
import { askAll, type AskOptions } from '../ask-all.js';
import { commonCluster } from './cluster-name.js';
import { mapConcurrently } from '../../base/concurrency.js';

const LANES_AT_ONCE = 16;

/** The nodes of one lane. Other lanes are reached through them. */
export interface LaneNodes extends AskOptions {
  nodes: readonly NodePort[];
}

export interface MistakenInit {
  /** The new cluster. */
  cluster: string;
  /** The stores that hold the former chain. */
  reports: ChainReport[];
  usage: ClusterUsage;
  /** The lanes of the new cluster, with the default lane last. Complete only if it is unused. */
  lanes: string[];
}

export function laneOf({ nodes }: Pick<LaneNodes, 'nodes'>): string {
  return nodes[0]?.lane ?? DEFAULT_LANE;
}

/** Calls `use` with the same servers in `lane`, and closes the ports that it had to open. */
export async function withLanePorts<T>(
  { nodes }: Pick<LaneNodes, 'nodes'>,
  lane: string,
  use: (ports: readonly NodePort[]) => Promise<T>,
): Promise<T> {
  if (lane === laneOf({ nodes })) return use(nodes);
  await using ports = closingAll(nodes.flatMap((node) => node.inLane?.(lane) ?? []));
  return await use(ports);
}

/** The views of the nodes that respond. */
export async function readViews(at: LaneNodes, lane: string = laneOf(at)): Promise<NodeView[]> {
  const replies = await withLanePorts(at, lane, (ports) =>
    askAll(ports, (port) => port.call({ script: 'inspect', brief: true }, at.limitMs), at),
  );
  return replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : []));
}

/** The cluster that most of the views name, or ''. */
export function clusterIn(views: readonly NodeView[]): string {
  return commonCluster(views.map((value) => ({ outcome: 'accepted', incarnation: '', value })));
}

function belongsTo(view: NodeView, cluster: string): boolean {
  return clusterIdOf(clusterNamed(view.cluster)) === clusterIdOf(cluster);
}

/** What one lane shows about `cluster`. A committed block is on a quorum, so any intact quorum would show it. */
export function laneUsage(views: readonly NodeView[], cluster: string, listedNodes: number): ClusterUsage {
  const own = views.filter((view) => belongsTo(view, cluster));
  const showsUse = (view: NodeView): boolean =>
    view.head + view.length > 0 || view.knowsLocks === true || isRetired(view) || generationOf(view.cluster) !== 1;
  if (own.some(showsUse)) return 'used';
  const members = newest(...own.map(({ config }) => config))?.members.length ?? listedNodes;
  const intact = own.filter(({ pending, runId, admittedRunId }) => pending === '' && runId === admittedRunId);
  return views.length >= members || intact.length >= quorumOf(members) ? 'unused' : 'unknown';
}

/** `views` are those of the lane of `at`. Undefined: no store has reported a former chain. */
export async function findMistakenInit(
  at: LaneNodes,
  cluster: string,
  views: readonly NodeView[],
): Promise<MistakenInit | undefined> {
  const lane = laneOf(at);
  const defaultViews = lane === DEFAULT_LANE ? views : await readViews(at, DEFAULT_LANE);
  // A lane of `cluster init --lane` is a cluster of its own.
  const isSeparate = !defaultViews.some((view) => belongsTo(view, cluster));
  const reports = formerChains(reportsIn(isSeparate ? views : [...views, ...defaultViews]), cluster);
  if (reports.length === 0) return undefined;
  const usage = laneUsage(isSeparate ? views : defaultViews, cluster, at.nodes.length);
  if (isSeparate || usage === 'used') return { cluster, reports, usage, lanes: [lane] };
  const listed = await readListedLanes(at, cluster);
  return { cluster, reports, usage: combine(usage, listed.usage), lanes: [...listed.lanes, DEFAULT_LANE] };
}

function combine(...usages: ClusterUsage[]): ClusterUsage {
  return usages.includes('used') ? 'used' : usages.includes('unknown') ? 'unknown' : 'unused';
}

/** The lanes of `seq lane add` can commit while the default lane has no block. */
async function readListedLanes(at: LaneNodes, cluster: string): Promise<Pick<MistakenInit, 'usage' | 'lanes'>> {
  const scans = await Promise.all(at.nodes.flatMap((node) => node.scanLanes?.(at.limitMs, 0) ?? []));
  const lists = scans.flatMap((scan) => (scan.outcome === 'accepted' ? [scan.value.listed] : []));
  const lanes = [...new Set(lists.flat().map(({ name }) => name))].filter(isLaneName);
  let usage: ClusterUsage = scans.length > 0 && lists.length < quorumOf(scans.length) ? 'unknown' : 'unused';
  await mapConcurrently(lanes, LANES_AT_ONCE, async (lane) => {
    if (usage === 'used') return;
    const views = await readViews(at, lane);
    usage = combine(usage, laneUsage(views, cluster, at.nodes.length));
  });
  return { usage, lanes };
}

/** The reports that keep `cluster` from starting its first term. */
export async function findFirstTermBlockers(
  at: LaneNodes,
  cluster: string,
  views: readonly NodeView[],
): Promise<ChainReport[]> {
  if (laneUsage(views, cluster, at.nodes.length) === 'used') return [];
  const mistake = await findMistakenInit(at, cluster, views);
  return mistake === undefined || mistake.usage === 'used' ? [] : mistake.reports;
}
