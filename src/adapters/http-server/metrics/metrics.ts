// The metrics of a sequencer that runs one lane: its role, its lease, its heights.
import type { SeqEvent } from '../../../core/ports/events.js';
import type { LoadSummary } from '../../../core/ports/load.js';
import type { SequencerApi, SequencerStatus } from '../../../core/ports/ports.js';
import { ProcessMetrics, type MetricsOptions } from './process-metrics.js';

const ROLES = ['follower', 'promoting', 'leader', 'stopping'] as const;

/** Declares the gauges of the lane that a process serves under paths without a lane. Returns their setter. */
export function laneGauges(gauge: ProcessMetrics['gauge']): (status: SequencerStatus) => void {
  const show = {
    height: gauge('committed_height', 'Highest committed height known'),
    stored: gauge('store_height', 'Highest block in the local store, synced'),
    role: gauge('role', '1 for the role this sequencer has', ['role']),
    epoch: gauge('epoch', "Epoch of this sequencer's current term, or 0 without one"),
    lease: gauge('lease_seconds', 'Remaining lease time, by the clock of this process'),
    ready: gauge('ready', '1 when this sequencer is ready to lead'),
    inboxLimit: gauge('inbox_limit_bytes', 'Inbox capacity in bytes, above which submissions get BUSY'),
    node: gauge('node_state', '1 for the state each node is in', ['node', 'state']),
  };
  return (status) => {
    show.height.set(Math.max(status.height, status.seenHeight));
    show.stored.set(status.height);
    for (const role of ROLES) show.role.set({ role }, role === status.role ? 1 : 0);
    show.epoch.set(status.epoch);
    show.lease.set(Math.max(0, status.leaseMs) / 1000);
    show.ready.set(status.ready ? 1 : 0);
    show.inboxLimit.set(status.inbox.limitBytes);
    show.node.reset();
    for (const node of status.nodes) show.node.set({ node: node.id, state: node.state }, 1);
  };
}

export class Metrics extends ProcessMetrics {
  readonly #showLane = laneGauges((...declaration) => this.gauge(...declaration));

  constructor(
    private readonly api: Pick<SequencerApi, 'status' | 'dedupWindow'> & {
      childVersion?(): string | undefined;
      loadSummary?(): LoadSummary | undefined;
    },
    options: MetricsOptions,
  ) {
    super(options);
  }

  /** Its events need no lane to tell them apart. */
  override observe(event: SeqEvent): void {
    super.observe(event);
  }

  protected childVersion(): string | undefined {
    return this.api.childVersion?.();
  }

  protected show(): { items: number; bytes: number } {
    const status = this.api.status();
    this.#showLane(status);
    const load = this.api.loadSummary?.();
    this.showLoad(load ? [load] : []);
    this.showDedupWindow([this.api]);
    return status.inbox;
  }
}
