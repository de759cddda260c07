// The processes of a fleet that should run a lane in which nobody is seen to lead. A process opens a lane some seconds
// after it is added or recovered. An operator who is told to start a sequencer meanwhile starts one too many.
import { DEFAULT_LANE } from '../../base/default-lane.js';
import type { Clock, NodePort } from '../../base/ports.js';
import { liveProcesses } from '../../fleet/processes.js';
import { clusterIdOf } from '../../format/generation.js';
import { PROCESS_LANE } from '../../format/process-lane.js';
import { bounded } from '../../nodes/ask-all.js';
import type { NodeView } from '../../protocol/types.js';
import type { ClusterView } from './cluster-view.js';

interface Asking {
  nodes: readonly NodePort[];
  lane: string;
  isListed?: boolean;
  limitMs: number;
  clock: Clock;
}

/** Their ids. */
export async function fittingProcesses(view: ClusterView, asking: Asking): Promise<string[]> {
  const { nodes, lane, isListed } = asking;
  const isUnled = view.reasonCode === 'NO_LEADER' || view.reasonCode === 'LEADER_SILENT';
  if (!isUnled || view.sequencers.some(({ alive }) => alive) || isListed === false) return [];
  const admitted = nodes.filter((node) => view.nodes.some(({ id, admitted }) => id === node.id && admitted));
  const fitting = liveProcesses(await viewsIn(PROCESS_LANE, admitted, asking)).filter(
    (one) => one.runs(lane) && !one.draining,
  );
  if (fitting.length === 0 || isListed || lane === DEFAULT_LANE) return fitting.map(({ id }) => id);
  // A lane of `cluster init --lane` is a cluster of its own, which no fleet runs.
  const home = await viewsIn(DEFAULT_LANE, admitted, asking);
  return home.some(({ cluster }) => clusterIdOf(cluster) === clusterIdOf(view.cluster))
    ? fitting.map(({ id }) => id)
    : [];
}

async function viewsIn(lane: string, nodes: readonly NodePort[], { limitMs, clock }: Asking): Promise<NodeView[]> {
  const replies = await Promise.all(
    nodes
      .flatMap((node) => node.inLane?.(lane) ?? [])
      .map((port) =>
        bounded(port.call({ script: 'inspect', brief: true }, limitMs), limitMs, clock).finally(() => port.close()),
      ),
  );
  return replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : []));
}
