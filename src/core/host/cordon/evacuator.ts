// While this process is cordoned, hands over every lane that it leads, as soon as the lane has a ready successor that
// is not cordoned. That includes the lanes that the process has taken over as the last resort.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { HOST_TIMES } from '../../timings/times.js';
import type { Cordon } from '../../format/heartbeat/cordon.js';
import { factOf, runsManyLanes } from '../../format/heartbeat/presence.js';
import type { Sequencer } from '../../lane/sequencer.js';
import { recordTtl } from '../../nodes/records/announced.js';
import { mapConcurrently } from '../../base/concurrency.js';
import { pause } from '../../base/pause.js';
import { backoffMs } from '../../protocol/backoff.js';
import type { Presence } from '../../protocol/types.js';
import type { HostParts, LaneSource } from '../lane-source.js';

/** The recent handovers of one lane under one cordon. */
interface Attempts {
  cordon: Cordon;
  count: number;
  lastAt: number;
  lastSuccessor: string;
}

const MAX_CONCURRENT = 8;
/** Each attempt reads the lane on every node, so many lanes without a successor are tried less often. */
const PAUSE_PER_LANE_MS = 10;
/** A successor that fails costs the lane downtime, so a lane that keeps coming back waits longer each time. */
const BACKOFF_LEASES = { first: 3, max: 100 };
/** A lane that stayed away this long had a working successor. */
const STABLE_LEASES = 20;

export class Evacuator {
  private readonly attempts = new WeakMap<Sequencer, Attempts>();

  constructor(
    private readonly host: Pick<HostParts, 'settings' | 'ports' | 'lanes'>,
    private readonly source: Pick<LaneSource, 'placementOrder'>,
  ) {}

  async run(signal: AbortSignal): Promise<void> {
    const { clock, facts } = this.host.ports;
    const held = () => (facts.cordoned ? this.host.lanes.running().filter(({ lane }) => lane.sequencer.holds) : []);
    while (!signal.aborted) {
      await mapConcurrently(held(), MAX_CONCURRENT, async ({ name, lane }) => {
        if (facts.cordoned && !signal.aborted) await this.handOver(name, lane.sequencer, facts.cordoned);
      });
      await pause(clock, HOST_TIMES.cordonPollMs + held().length * PAUSE_PER_LANE_MS, signal);
    }
  }

  private async handOver(lane: string, sequencer: Sequencer, cordon: Cordon): Promise<void> {
    const { id, timing } = this.host.settings;
    const { clock } = this.host.ports;
    const before = this.recentAttempts(sequencer, cordon);
    const backoff = { firstMs: BACKOFF_LEASES.first * timing.ttlMs, mostMs: BACKOFF_LEASES.max * timing.ttlMs };
    if (before && clock.now() < before.lastAt + backoffMs(backoff, before.count)) return;
    const choose = (heartbeats: readonly Presence[]): string[] => {
      const ids = this.successors(lane, heartbeats);
      const next = before ? ids.indexOf(before.lastSuccessor) + 1 : 0;
      return [...ids.slice(next), ...ids.slice(0, next)];
    };
    const result = await sequencer.handOver(choose, `${id} is cordoned`, true);
    if (result.outcome === 'kept') return;
    const count = (before?.count ?? 0) + 1;
    this.attempts.set(sequencer, { cordon, count, lastAt: clock.now(), lastSuccessor: result.to });
  }

  private recentAttempts(sequencer: Sequencer, cordon: Cordon): Attempts | undefined {
    const attempts = this.attempts.get(sequencer);
    const stableMs = STABLE_LEASES * this.host.settings.timing.ttlMs;
    return attempts?.cordon === cordon && sequencer.heldSince - attempts.lastAt < stableMs ? attempts : undefined;
  }

  /** Best first. Following the fleet's placement spares the lane a second move. */
  private successors(lane: string, heartbeats: readonly Presence[]): string[] {
    const priorityOf = (one: Presence): number => factOf(one, 'priority') ?? 0;
    const eligible = heartbeats
      .filter((one) => one.id !== this.host.settings.id && one.pttlMs >= recordTtl(one) / 2 && !factOf(one, 'cordoned'))
      .sort((a, b) => priorityOf(a) - priorityOf(b) || (a.id < b.id ? -1 : 1));
    const placed = this.source.placementOrder?.(lane).filter((id) => eligible.some((one) => one.id === id));
    // A fleet accepts no items in the default lane, so it cannot replace a sequencer of that lane.
    const others = placed || lane === DEFAULT_LANE ? eligible.filter((one) => !runsManyLanes(one)) : eligible;
    return [...new Set([...(placed ?? []), ...others.map(({ id }) => id)])];
  }
}
