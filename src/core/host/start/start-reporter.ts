// Writes a sequencer's start report to the nodes of its node list, and withdraws it when the sequencer runs
// (docs/PROTOCOL.md section 8, "Start reports"). It has its own connections, which expect no particular cluster,
// because the cluster on the nodes may be the very reason for the report.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { HostLog } from '../../ports/log.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import { clusterIdOf, clusterNamed } from '../../format/chain/generation.js';
import {
  encodeReport,
  reportName,
  reportsIn,
  reportTtlMs,
  type StartReport,
} from '../../format/node-records/start-report.js';
import { askAll } from '../../nodes/ask-all.js';
import { clusterIn, laneOf, readViews, withLanePorts, type LaneNodes } from '../../nodes/discovery/mistaken-init.js';
import { quorumOf } from '../../protocol/quorum.js';
import type { NodeCall, NodeView } from '../../protocol/types.js';
import type { StoreSummary } from './stored-chain.js';
import type { StartObstacle, StartSettings } from './ports.js';

/** A listed node may be gone for good. A report that stays on it expires. */
const MAX_WITHDRAWALS = 10;

export interface ReporterPorts {
  clock: Clock;
  log: Pick<HostLog, 'line'>;
  timeoutMs: number;
  openListedNodes(): Promise<NodePort[]>;
  /** `listed`: the addresses of those nodes. */
  summarizeStore(listed: readonly string[]): Promise<StoreSummary>;
}

export class StartReporter {
  private nodes: NodePort[] | undefined;
  /** Writes are serialised, so that a late report cannot follow its withdrawal. */
  private queue: Promise<void> = Promise.resolve();
  private queued = 0;
  private withdrawalsLeft = MAX_WITHDRAWALS;
  private isClosed = false;
  /** This sequencer's reports that may be on the nodes. */
  private readonly names = new Set<string>();

  constructor(
    private readonly settings: Pick<StartSettings, 'id' | 'hostname' | 'lanes'>,
    private readonly ports: ReporterPorts,
  ) {}

  /** Returns at once, so that a silent node does not slow the retries of the start. */
  reportWaiting(obstacle: StartObstacle): void {
    if (this.queued === 0) void this.enqueue(async (at) => this.write(at, await readViews(at), 'waiting', obstacle));
  }

  reportExit(obstacle: StartObstacle): Promise<void> {
    return this.enqueue(async (at) => this.write(at, await readViews(at), 'exited', obstacle));
  }

  /** Whether reports of this sequencer may still be on the nodes. */
  get hasReports(): boolean {
    return this.names.size > 0;
  }

  /**
   * For a sequencer that runs in `cluster`. Withdraws its reports if the nodes hold that cluster. Reports if they hold
   * another one, which rejects its heartbeats, or if they are still empty and it `awaitsRecovery`.
   */
  refresh(cluster: string, awaitsRecovery: boolean): Promise<void> {
    return this.enqueue(async (at) => {
      const views = await readViews(at);
      const shown = clusterIn(views);
      if (shown === '') {
        const message = `the nodes are empty, and it waits for the recovery of cluster ${cluster}`;
        if (awaitsRecovery) await this.write(at, views, 'waiting', { code: 'NO_QUORUM', message });
      } else if (clusterIdOf(shown) === clusterIdOf(cluster)) {
        await this.withdraw(at);
      } else if (views.filter((view) => view.cluster === shown).length >= quorumOf(at.nodes.length)) {
        const message = `the nodes now hold cluster ${shown}, but this sequencer runs in ${cluster}`;
        await this.write(at, views, 'waiting', { code: 'WRONG_CLUSTER', message });
      }
    });
  }

  /** Notes the reports of earlier processes with this id, so that they are withdrawn too. */
  adopt(views: readonly NodeView[], lane: string): void {
    for (const report of reportsIn(views))
      if (report.id === this.settings.id && report.lane === lane) this.names.add(reportName(report));
  }

  close(): Promise<void> {
    this.isClosed = true;
    return this.disconnect();
  }

  /** The next report connects again. */
  async disconnect(): Promise<void> {
    const { nodes = [] } = this;
    this.nodes = undefined;
    await Promise.all(nodes.map((node) => node.close()));
  }

  /** If a node does not respond, the next call tries again. */
  private async withdraw(at: LaneNodes): Promise<void> {
    if (!this.hasReports) return;
    const isAnswered = await this.send(at, { name: '', text: '', ttlMs: 0, drop: [...this.names] });
    this.withdrawalsLeft -= 1;
    if (isAnswered || this.withdrawalsLeft <= 0) this.names.clear();
  }

  private async write(
    at: LaneNodes,
    views: readonly NodeView[],
    state: StartReport['state'],
    { code, message }: StartObstacle,
  ): Promise<void> {
    if (views.length === 0) return;
    const { id, hostname: host, lanes: pattern } = this.settings;
    const lane = laneOf(at);
    const summary = await this.ports.summarizeStore(at.nodes.map(({ url }) => url));
    const report: StartReport = { id, host, lane, pattern, state, code, message, ...summary };
    // Beside the store's own cluster, the report has no chain to protect.
    if (views.filter((view) => idOn(view) === summary.chain?.cluster).length >= quorumOf(views.length))
      delete report.chain;
    this.names.add(reportName(report));
    this.withdrawalsLeft = MAX_WITHDRAWALS;
    const drop = [reportName({ lane, id }), reportName({ lane, id, chain: summary.chain })];
    await this.send(at, { name: reportName(report), text: encodeReport(report), ttlMs: reportTtlMs(report), drop });
  }

  /**
   * A named lane's report is copied to the default lane, where `cluster init` and plain `status` look. The ACL rule of
   * a single lane refuses that copy. Returns whether every node has responded.
   */
  private async send(
    at: LaneNodes,
    args: Omit<Extract<NodeCall, { script: 'report_start' }>, 'script'>,
  ): Promise<boolean> {
    if (this.isClosed) return false;
    const replies = await Promise.all(
      [...new Set([laneOf(at), DEFAULT_LANE])].map((lane) =>
        withLanePorts(at, lane, (ports) =>
          askAll(ports, (port) => port.call({ script: 'report_start', ...args }, at.limitMs), at),
        ),
      ),
    );
    return replies.flat().every(({ outcome }) => outcome !== 'unknown');
  }

  /** Never rejects, because the reason for a report matters more than a failure to write it. */
  private enqueue(task: (at: LaneNodes) => Promise<void>): Promise<void> {
    const { clock, log, timeoutMs } = this.ports;
    this.queued += 1;
    this.queue = this.queue
      .then(async () => {
        // Ports connect lazily, so those that are opened after `close` hold nothing.
        const nodes = (this.nodes ??= await this.ports.openListedNodes());
        if (!this.isClosed) await task({ nodes, limitMs: timeoutMs, clock });
      })
      .catch((error: Error) => log.line('debug', `cannot write the start report: ${error.message}`, { event: 'start' }))
      .finally(() => (this.queued -= 1));
    return this.queue;
  }
}

function idOn({ cluster }: NodeView): string {
  return clusterIdOf(clusterNamed(cluster));
}
