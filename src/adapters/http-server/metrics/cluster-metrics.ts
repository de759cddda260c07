// What the nodes show at the time of a scrape, judged as `seq status` judges it: findings, and the figures of each
// node. The sequencer's own events cannot tell this, because a follower asks nodes rarely and a leader asks only what
// it needs. Several scrapes at a time share one reading.
import { Counter, Gauge, type Registry } from 'prom-client';
import type { ExportedFinding } from './lane-sample.js';

/** What is known of one node. null: it did not answer, or did not say. */
export interface NodeReading {
  id: string;
  latencyMs: number | null;
  lagBlocks: number | null;
  epoch: number | null;
  /** It may vote. */
  admitted: boolean;
  /** Connections that were lost since this process started. */
  lostConnections: number;
  /** How far its clock is ahead of the median of the nodes' clocks. */
  clockAheadMs: number | null;
  usedMemoryBytes: number | null;
  /** null: no limit, or not known. */
  maxMemoryBytes: number | null;
}

/** One reading of the whole cluster. */
export interface ClusterReading {
  verdict: string;
  /** All of them, not only the worst one. */
  findings: readonly ExportedFinding[];
  /** How many named lanes of a fleet `findings` covers. */
  evaluatedLanes?: number | undefined;
  /** The unplanned failovers of the last ten minutes, in the lane that had most. */
  failovers?: number;
  nodes: readonly NodeReading[];
  quorum: number;
  /** How many more nodes may fail. */
  margin: number;
  /** The epoch and the turn of the newest configuration that the nodes know. */
  configuration: { epoch: number; turn: number } | null;
  /** How far the clock of this sequencer is ahead of that median. */
  clockAheadMs: number | null;
  storeFreeBytes: number | null;
  storeBytes?: number | undefined;
  /** Absent without --keep. */
  isOverBound?: boolean | undefined;
  /** Absent without --backup. */
  backupLagMs?: number | null;
  /** By kind of copy, when it was last found intact. */
  verifiedAtMs?: Record<string, number | undefined>;
}

const VERDICTS = ['OK', 'WARN', 'CRIT', 'UNKNOWN'];
const FINDING_LABELS = ['code', 'verdict', 'lane'];
/** However many scrapers there are, the nodes are asked no more often. */
const EVERY_MS = 1000;

export class ClusterMetrics {
  readonly #gauges;
  readonly #reconnects: Counter;
  #reading: Promise<ClusterReading | null> | undefined;
  #readAt = -Infinity;

  constructor(
    registry: Registry,
    private readonly read: () => Promise<ClusterReading>,
  ) {
    const registers = [registry];
    const gauge = (name: string, help: string, labelNames: string[] = []) =>
      new Gauge({ name: `seq_${name}`, help, labelNames, registers });
    this.#reconnects = new Counter({
      name: 'seq_node_reconnects_total',
      help: 'Connections from this process to the node that were lost',
      labelNames: ['node'],
      registers,
    });
    this.#gauges = {
      verdict: gauge('verdict', '1 for the current verdict of the cluster, as in seq status', ['verdict']),
      finding: gauge('finding', '1 for each finding code that seq status currently reports', FINDING_LABELS),
      harm: gauge(
        'finding_harm',
        'For each finding, 1 if it harms callers now, or 0 if it only costs margin',
        FINDING_LABELS,
      ),
      notice: gauge('notice', '1 for each notice that seq status currently shows', ['code', 'lane']),
      evaluated: gauge('lanes_evaluated', 'Named lanes of the fleet that were evaluated for this scrape'),
      failovers: gauge('recent_failovers', 'Unplanned failovers of the last ten minutes, once they repeat'),
      quorum: gauge('quorum', 'Number of nodes required for a quorum'),
      margin: gauge('margin', 'Further node failures tolerated; negative when the cluster is short of a quorum'),
      configuration: gauge(
        'configuration_version',
        'Version of the newest membership, with one series per version component',
        ['part'],
      ),
      up: gauge('node_up', '1 when the node responded to the latest probe', ['node']),
      admitted: gauge('node_admitted', '1 when the node may vote', ['node']),
      latency: gauge('node_latency_seconds', 'Round-trip time of one request to the node', ['node']),
      lag: gauge('node_lag_blocks', 'Committed blocks that the node lacks', ['node']),
      epoch: gauge('node_epoch', 'Fencing epoch of the node', ['node']),
      clock: gauge(
        'node_clock_difference_seconds',
        "How far the node's clock is ahead of the median of the nodes' clocks",
        ['node'],
      ),
      used: gauge('node_memory_used_bytes', "Memory used by the node's Redis server", ['node']),
      most: gauge('node_memory_limit_bytes', "maxmemory of the node's server", ['node']),
      ownClock: gauge(
        'clock_difference_seconds',
        "How far this sequencer's clock is ahead of the median of the nodes' clocks",
      ),
      backupLag: gauge(
        'backup_lag_seconds',
        'Age of the newest point in time up to which the store is completely backed up',
      ),
      verified: gauge('verified_timestamp_seconds', 'When the store, the nodes or a backup were last found intact', [
        'copy',
      ]),
      stored: gauge('store_bytes', "Bytes held in this sequencer's store"),
      overBound: gauge('store_over_bound', '1 while the store holds more than --keep allows'),
      free: gauge('store_free_bytes', "Free space on the disk of this sequencer's store"),
      failed: gauge('reading_failed', '1 when the nodes could not be read for this scrape'),
    };
  }

  /** Asks the nodes, and shows what they answered. What is not known has no sample. */
  async update(nowMs: number): Promise<void> {
    if (nowMs - this.#readAt >= EVERY_MS) {
      this.#readAt = nowMs;
      this.#reading = this.read().catch(() => null);
    }
    this.show((await this.#reading) ?? null);
  }

  private show(reading: ClusterReading | null): void {
    const show = this.#gauges;
    for (const gauge of Object.values(show)) gauge.reset();
    this.#reconnects.reset();
    // An unset gauge without labels would read 0, and 0 is an answer.
    const set = (gauge: Gauge, value: number | null, node: string) => {
      if (value !== null) gauge.set({ node }, value);
    };
    const setOwn = (gauge: Gauge, value: number | null | undefined) => {
      if (value === null || value === undefined) gauge.remove();
      else gauge.set(value);
    };
    setOwn(show.failed, reading === null ? 1 : 0);
    setOwn(show.evaluated, reading?.evaluatedLanes);
    setOwn(show.failovers, reading?.failovers);
    setOwn(show.quorum, reading?.quorum);
    setOwn(show.margin, reading?.margin);
    setOwn(show.ownClock, seconds(reading?.clockAheadMs ?? null));
    setOwn(show.backupLag, seconds(reading?.backupLagMs ?? null));
    setOwn(show.stored, reading?.storeBytes);
    setOwn(show.overBound, reading?.isOverBound === undefined ? null : Number(reading.isOverBound));
    setOwn(show.free, reading?.storeFreeBytes);
    if (reading === null) return;
    for (const [copy, atMs] of Object.entries(reading.verifiedAtMs ?? {}))
      if (atMs !== undefined) show.verified.set({ copy }, atMs / 1000);
    for (const verdict of VERDICTS) show.verdict.set({ verdict }, verdict === reading.verdict ? 1 : 0);
    for (const { harmsCallers = false, ...labels } of reading.findings) {
      (labels.verdict ? show.finding : show.notice).set(labels, 1);
      if (labels.verdict) show.harm.set(labels, Number(harmsCallers));
    }
    if (reading.configuration !== null)
      for (const [part, value] of Object.entries(reading.configuration)) show.configuration.set({ part }, value);
    for (const node of reading.nodes) {
      show.up.set({ node: node.id }, node.latencyMs === null ? 0 : 1);
      show.admitted.set({ node: node.id }, node.admitted ? 1 : 0);
      this.#reconnects.inc({ node: node.id }, node.lostConnections);
      set(show.latency, seconds(node.latencyMs), node.id);
      set(show.lag, node.lagBlocks, node.id);
      set(show.epoch, node.epoch, node.id);
      set(show.clock, seconds(node.clockAheadMs), node.id);
      set(show.used, node.usedMemoryBytes, node.id);
      set(show.most, node.maxMemoryBytes, node.id);
    }
  }
}

function seconds(ms: number | null): number | null {
  return ms === null ? null : ms / 1000;
}
