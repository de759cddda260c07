// `seq run --bootstrap-with`: the listed sequencers create a cluster only when each of them has reported an empty store
// (docs/PROTOCOL.md section 8). A sequencer that has not reported may hold a chain, so the others wait for it.
import { SeqError } from '../../errors/errors.js';
import { orderCall, orderIn } from '../../fleet/processes.js';
import { PROCESS_LANE } from '../../format/heartbeat/process-lane.js';
import type { FoundCluster } from '../../nodes/discovery/found-cluster.js';
import { firstBootstrap } from './first-start.js';
import type { StartPorts, StartSettings } from './ports.js';
import { announceWait } from './wait.js';

/** A waiting sequencer renews its report about once a second. */
const REPORT_TTL_MS = 10_000;

/** A report has the form of an operator's order, which no release mistakes for a sequencer that once ran. */
const reportId = (lane: string, id: string): string => `!empty:${lane}:${id}`;

/** Whether this sequencer is listed, and its store has never been in a cluster. Throws for an unreadable store. */
export async function canBootstrapJointly(settings: StartSettings, ports: StartPorts): Promise<boolean> {
  if (!settings.bootstrapWith.includes(settings.id)) return false;
  try {
    // The setting needs --store, so the directory depends on neither the cluster nor the lane.
    const folder = ports.readStore(settings.storeDir('', ''));
    const isEmpty = folder.lanes.length === 0 && folder.roster === undefined;
    await folder.close();
    return isEmpty;
  } catch (error) {
    if (error instanceof SeqError && error.code === 'STORE_NOT_FOUND') return true;
    throw error;
  }
}

/** One attempt on empty nodes. The lowest listed id creates the cluster when every node has every report. */
export async function bootstrapJointly(
  cluster: FoundCluster,
  settings: StartSettings,
  ports: StartPorts,
  signal: AbortSignal,
): Promise<void> {
  const waitsFor = await exchangeReports(cluster, settings);
  if (waitsFor !== null) {
    const text = `the nodes and this sequencer's store are empty; before a cluster is created, ${waitsFor}`;
    announceWait(ports, { code: 'NOT_INITIALISED', message: text }, waitsFor, { event: 'start' });
  } else if (settings.bootstrapWith[0] === settings.id) await firstBootstrap(cluster, settings, ports, signal);
}

/** Writes this sequencer's report, and reads those of the others. Returns what is missing, or null. */
async function exchangeReports(
  { nodes, identity: { lane }, nodeTimeoutMs }: FoundCluster,
  { id, bootstrapWith }: StartSettings,
): Promise<string | null> {
  const report = { ...orderCall(reportId(lane, id), 'empty', id), ttlMs: REPORT_TTL_MS };
  const replies = await Promise.all(
    nodes.map(async (node) => {
      const port = node.inLane!(PROCESS_LANE);
      await port.call(report, nodeTimeoutMs);
      return port.call({ script: 'inspect', brief: true }, nodeTimeoutMs).finally(() => port.close());
    }),
  );
  const unread = nodes.filter((_, at) => replies[at]!.outcome !== 'accepted').map((node) => node.id);
  if (unread.length > 0) return `every node must be readable (waiting for ${unread.join(', ')})`;
  const views = replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : []));
  const missing = bootstrapWith.filter((other) => orderIn(views, reportId(lane, other), nodes.length) === undefined);
  return missing.length === 0 ? null : `${missing.join(', ')} must also report an empty store`;
}
