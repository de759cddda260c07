// What a running sequencer tells a scraper about the nodes: it asks them once, as `seq status` does, and judges the
// answers by the same rules. So an alert and `seq status` never contradict each other. It runs at a scrape and at no
// other time.
import type { HostFacts } from '../../../core/format/heartbeat/presence.js';
import type { LaneDirectory } from '../../../core/host/directory.js';
import { medianClock, readingOf } from '../../../core/nodes/node-clocks.js';
import type { NodePort, Clock } from '../../../core/ports/ports.js';
import { newest } from '../../../core/protocol/configuration.js';
import type { NodeRow } from '../../../core/inspect/view/cluster-view.js';
import type { NodeProbe } from '../../../core/nodes/node-probe.js';
import { inspectWithProbes } from '../../../core/inspect/view/inspect.js';
import type { ClusterReading, NodeReading } from './cluster-metrics.js';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { VERDICT_RANK } from '../../../core/errors/verdicts.js';
import { laneFindings } from '../../../core/inspect/view/planner/cluster-report.js';
import { countRecentFailovers, type FleetReader } from './fleet-reading.js';
import { exportFindings, onePerCode } from './lane-sample.js';

/**
 * `members`: the nodes that count now. `facts`: this sequencer's presence record, for the space on its disk. A process
 * of many lanes follows a recovery into its generation, so it expects no cluster.
 */
export function clusterReader(
  cluster: { clock: Clock; nodeTimeoutMs: number },
  members: () => readonly NodePort[],
  facts: HostFacts,
  host: Pick<LaneDirectory, 'only' | 'verifiedAtMs'>,
  fleet: FleetReader | undefined,
): () => Promise<ClusterReading> {
  const { clock } = cluster;
  return async () => {
    const nodes = [...members()];
    const { view, probes } = await inspectWithProbes({
      nodes,
      limitMs: cluster.nodeTimeoutMs,
      clock,
      expectedCluster: host.only?.status().cluster ?? '',
      settle: true,
    });
    const clocks = clockReadings(probes);
    const median = medianClock(clocks.values(), view.quorum);
    const ahead = (ms: number | undefined) => (median === null || ms === undefined ? null : ms - median.ms);
    const configuration = newest(
      ...probes
        .map(({ reply }) => (reply.outcome === 'accepted' ? reply.value.config : ''))
        .filter((one) => one !== ''),
    );
    // Without a quorum, every lane would only repeat the finding of the default lane.
    const lanes = view.answered >= view.quorum ? await fleet?.read(nodes, view) : undefined;
    const findings = onePerCode([...exportFindings(laneFindings(DEFAULT_LANE, view)), ...(lanes?.findings ?? [])]);
    const verdicts = findings.flatMap(({ verdict }) => verdict ?? []);
    return {
      verdict: verdicts.sort((a, b) => VERDICT_RANK[b] - VERDICT_RANK[a])[0] ?? (fleet && !lanes ? 'UNKNOWN' : 'OK'),
      findings,
      evaluatedLanes: lanes?.evaluated,
      failovers: Math.max(countRecentFailovers(view), lanes?.failovers ?? 0),
      nodes: view.nodes.map((row) => ({
        ...nodeReading(row),
        lostConnections: nodes.find(({ id }) => id === row.id)?.connectionGeneration ?? 0,
        clockAheadMs: ahead(clocks.get(row.id)?.ms),
      })),
      quorum: view.quorum,
      margin: view.margin,
      configuration: configuration?.version ?? null,
      clockAheadMs: ahead(clock.wall() - clock.now()),
      backupLagMs: facts.backupLagMs ?? null,
      verifiedAtMs: {
        ...host.verifiedAtMs?.(),
        backup: view.checks?.find(({ kind }) => kind === 'backup-read')?.atMs,
      },
      storeBytes: facts.storeBytes,
      isOverBound: facts.keep === undefined ? undefined : facts.overBound !== undefined,
      storeFreeBytes: facts.storeFreeBytes ?? null,
    };
  };
}

function nodeReading(row: NodeRow): Omit<NodeReading, 'lostConnections' | 'clockAheadMs'> {
  const limit = numberOf(row.info['maxmemory']);
  return {
    id: row.id,
    latencyMs: row.rttMs,
    lagBlocks: row.lag,
    epoch: row.epoch,
    admitted: row.admitted,
    usedMemoryBytes: numberOf(row.info['used_memory']),
    maxMemoryBytes: limit === 0 ? null : limit,
  };
}

/** Each node's clock against the monotonic clock of this process. */
function clockReadings(probes: readonly NodeProbe[]) {
  return new Map(
    probes.flatMap(({ id, reply, rttMs, askedAt }) =>
      reply.outcome !== 'accepted' || reply.value.admission === 'foreign' || rttMs === null || askedAt === undefined
        ? []
        : [[id, readingOf(reply.value.timeMs, askedAt, askedAt + rttMs)] as const],
    ),
  );
}

function numberOf(text: string | undefined): number | null {
  const number = text === undefined || text === '' ? NaN : Number(text);
  return Number.isFinite(number) ? number : null;
}
