// The metrics of a process that runs many lanes: how many lanes are in which state. Only a few busy or unhealthy lanes
// are a label, because a thousand lanes would be a thousand series of everything.
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import type { SeqEvent } from '../../../core/ports/events.js';
import type { SequencerApi } from '../../../core/ports/ports.js';
import { summarizeGroups } from '../../../core/fleet/groups.js';
import { lastingFailure } from '../../../core/format/heartbeat/child-report.js';
import type { LaneDirectory } from '../../../core/host/directory.js';
import { worstWaitMs } from '../../../core/inspect/view/sequencers/lane-load.js';
import { HELD_LANE } from '../../../core/format/heartbeat/process-lane.js';
import { countLanes, findUnnamedLane, servedLanes } from '../lanes.js';
import { laneGauges } from './metrics.js';
import { ProcessMetrics, type MetricsOptions } from './process-metrics.js';

const BUSIEST = 10;
const MAX_SLOWEST_NAMED = 10;
const WINDOW_MS = 10_000;
const MAX_UNHEALTHY_NAMED = 20;
/** The most specific first: a lane has the first one that applies, and lanes are named in this order. */
const REASONS = ['lane_failed', 'child_failed', 'state_diverged', 'child_behind', 'no_leader', 'not_ready'] as const;
type Reason = (typeof REASONS)[number];

export class FleetMetrics extends ProcessMetrics {
  readonly #failures = this.counter('lane_failures_total', 'Times that this process restarted a lane after an error');
  readonly #roles = this.gauge('lanes', 'Lanes of this process, by role', ['role']);
  readonly #wanted = this.gauge('lanes_wanted', 'Lanes that should run in this process');
  readonly #ready = this.gauge('lanes_ready', 'Lanes that this sequencer leads or could lead');
  readonly #leaderless = this.gauge('lanes_leaderless', 'Lanes in which this process sees no leader');
  readonly #height = this.gauge('lanes_committed_height', 'Sum of the committed heights of the lanes');
  readonly #stored = this.gauge('lanes_store_height', 'Sum of the heights of the lanes in the local store');
  readonly #lease = this.gauge('lanes_lease_seconds', 'Shortest remaining lease of the lanes that this process leads');
  readonly #ledItems = this.counter('lanes_led_items_total', 'Items that this process committed as the leader');
  readonly #rates = this.gauge(
    'lane_items_per_second',
    'Recent commit rate in items per second, for the busiest lanes',
    ['lane'],
  );
  readonly #waits = this.gauge('lane_wait_seconds', 'Recent wait for a receipt, for the slowest lanes', ['lane']);
  readonly #unhealthy = this.gauge('lanes_unhealthy', 'Unhealthy lanes of this process, by reason', ['reason']);
  readonly #named = this.gauge(
    'lane_unhealthy',
    'Constant 1, with one series for each unhealthy lane (at most 20 lanes)',
    ['lane', 'reason'],
  );
  readonly #ownGroup = this.gauge('group_info', 'Constant 1, labelled with the group of this process', ['group']);
  readonly #groupGauges = {
    processes: this.gauge('group_processes', 'Running processes of each group; below 2 it has no standby', ['group']),
    lanes: this.gauge('group_lanes', 'Open lanes that are assigned to each group', ['group']),
    moving: this.gauge('group_moving_lanes', 'Lanes that are moving into each group', ['group']),
  };
  readonly #showDefaultLane: ReturnType<typeof laneGauges> | undefined;
  /** Items by lane since `#countedSince`. */
  readonly #items = new Map<string, number>();
  #countedSince = performance.now();
  #ratesDueAt = 0;
  #uncountedLedItems = 0;

  constructor(
    private readonly directory: LaneDirectory,
    options: MetricsOptions,
  ) {
    super(options);
    if (directory.servesDefaultLane) this.#showDefaultLane = laneGauges((...declaration) => this.gauge(...declaration));
  }

  override observe(event: SeqEvent, lane = DEFAULT_LANE): void {
    // The terms and blocks of a lane that is only held are nobody's work.
    if (lane === DEFAULT_LANE && !this.directory.servesDefaultLane && event.type !== 'alarm') return;
    super.observe(event, lane);
    if (event.type === 'fatal-error') this.#failures.inc();
    if (event.type !== 'committed' || event.items === 0) return;
    if (event.by === 'leader') this.#uncountedLedItems += event.items;
    const label = lane || HELD_LANE;
    this.#items.set(label, (this.#items.get(label) ?? 0) + event.items);
  }

  /** One child serves all lanes. */
  protected childVersion(): string | undefined {
    return servedLanes(this.directory).find(({ api }) => api.machine)?.api.machine?.replica?.version;
  }

  protected show(): { items: number; bytes: number } {
    const counts = countLanes(this.directory);
    for (const role of ['leader', 'follower', 'promoting'] as const) this.#roles.set({ role }, counts[role]);
    this.#wanted.set(counts.wanted);
    this.#ready.set(counts.ready);
    this.#ledItems.inc(this.#uncountedLedItems);
    this.#uncountedLedItems = 0;
    const defaultLane = findUnnamedLane(this.directory);
    if (defaultLane) this.#showDefaultLane?.(defaultLane.status());
    this.#showChains();
    this.#showUnhealthy();
    this.#showLoads();
    this.#showGroups();
    this.showDedupWindow(servedLanes(this.directory).map(({ api }) => api));
    this.#showBusiest(performance.now());
    return { items: counts.inboxItems, bytes: counts.inboxBytes };
  }

  #showChains(): void {
    const lanes = servedLanes(this.directory).map(({ api }) => api.status());
    const leasesMs = lanes.flatMap(({ role, leaseMs }) => (role === 'leader' ? Math.max(0, leaseMs) : []));
    this.#leaderless.set(lanes.filter(({ leader }) => leader === null).length);
    this.#height.set(lanes.reduce((sum, { height, seenHeight }) => sum + Math.max(height, seenHeight), 0));
    this.#stored.set(lanes.reduce((sum, { height }) => sum + height, 0));
    this.#lease.set(leasesMs.length === 0 ? 0 : Math.min(...leasesMs) / 1000);
  }

  #showGroups(): void {
    const { groups } = this.directory;
    if (groups === undefined) return;
    const gauges = this.#groupGauges;
    this.#ownGroup.set({ group: groups.name }, 1);
    for (const gauge of Object.values(gauges)) gauge.reset();
    for (const { name: group, ...summary } of summarizeGroups(groups.entries().values(), groups.processes())) {
      gauges.processes.set({ group }, summary.processes.length);
      gauges.lanes.set({ group }, summary.lanes);
      gauges.moving.set({ group }, summary.movingIn);
    }
  }

  #showLoads(): void {
    const lanes = servedLanes(this.directory).flatMap(({ name, api }) =>
      api.load ? { name, load: api.load.summary() } : [],
    );
    this.showLoad(lanes.map(({ load }) => load));
    const waits = lanes.map(({ name, load }) => ({ lane: name, ms: worstWaitMs(load) })).filter(({ ms }) => ms > 0);
    this.#waits.reset();
    for (const { lane, ms } of waits.sort((a, b) => b.ms - a.ms).slice(0, MAX_SLOWEST_NAMED))
      this.#waits.set({ lane }, ms / 1000);
  }

  #showUnhealthy(): void {
    const { directory } = this;
    const lanes = [
      ...(directory.failedLanes?.() ?? []).map((lane) => ({ lane, reason: 'lane_failed' })),
      ...servedLanes(directory).map(({ name, api }) => ({ lane: name, reason: unhealthyReason(api) })),
    ];
    let room = MAX_UNHEALTHY_NAMED;
    this.#named.reset();
    for (const reason of REASONS) {
      const names = lanes.flatMap((one) => (one.reason === reason ? one.lane : [])).sort();
      this.#unhealthy.set({ reason }, names.length);
      for (const lane of names.slice(0, Math.max(0, room))) this.#named.set({ lane, reason }, 1);
      room -= names.length;
    }
  }

  /** Scrapes that follow each other closely see the same rates. */
  #showBusiest(now: number): void {
    if (now < this.#ratesDueAt) return;
    this.#rates.reset();
    for (const [lane, items] of [...this.#items].sort(([, a], [, b]) => b - a).slice(0, BUSIEST))
      this.#rates.set({ lane }, (1000 * items) / (now - this.#countedSince));
    this.#items.clear();
    this.#countedSince = now;
    this.#ratesDueAt = now + WINDOW_MS;
  }
}

export function unhealthyReason(api: SequencerApi): Reason | undefined {
  const report = api.machine?.replica?.report();
  const failure = lastingFailure(report);
  if (failure !== undefined && failure.otherLane === undefined) return 'child_failed';
  if (api.machine?.doubted) return 'state_diverged';
  if (report?.behind !== undefined) return 'child_behind';
  const { leader, ready } = api.status();
  if (leader === null) return 'no_leader';
  return ready ? undefined : 'not_ready';
}
