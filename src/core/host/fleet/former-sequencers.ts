// Deletes the old group's heartbeats from a lane that has moved. The nodes would remember them for a day, and `status`
// would ask the operator to restart sequencers that no longer run the lane.
import type { Clock } from '../../ports/ports.js';
import { LANES_AT_ONCE } from '../../fleet/lanes-held.js';
import { forgetCall } from '../../fleet/processes.js';
import { runsManyLanes } from '../../format/heartbeat/presence.js';
import { BY_PROCESS } from '../../format/heartbeat/process-lane.js';
import { askAll } from '../../nodes/ask-all.js';
import { findLane, memberViews, openFound, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import { mapConcurrently } from '../../base/concurrency.js';

/** How long a move's new leader waits for the old group to stop the lane. */
const STOP_TIMEOUT_MS = 30_000;

export class FormerSequencers {
  private readonly moved = new Map<string, { staying: readonly string[]; until: number }>();

  constructor(private readonly clock: Clock) {}

  get lanes(): number {
    return this.moved.size;
  }

  /** `staying` are the ids of the processes that keep running the lane. */
  watch(lane: string, staying: readonly string[]): void {
    this.moved.set(lane, { staying, until: this.clock.now() + STOP_TIMEOUT_MS });
  }

  unwatch(lane: string): void {
    this.moved.delete(lane);
  }

  async forgetStopped(access: LaneAccess): Promise<void> {
    await mapConcurrently([...this.moved], LANES_AT_ONCE, async ([lane, { staying, until }]) => {
      if (this.clock.now() > until) return this.unwatch(lane);
      const found = await findLane(access, lane);
      const views = memberViews(found);
      const present = views.flatMap(({ sequencers }) => sequencers.filter(runsManyLanes));
      const absent = views.flatMap((view) => view.absent ?? []).filter(({ lanes }) => lanes === 'many');
      const former = [...new Set([...present, ...absent].map(({ id }) => id))].filter((id) => !staying.includes(id));
      if (former.length === 0 && views.length === found.members.length) return this.unwatch(lane);
      const stopped = former.filter((id) => !present.some((one) => one.id === id && one.role !== 'stopping'));
      if (stopped.length === 0) return;
      await using nodes = await openFound(access, found);
      for (const id of stopped) {
        const call = forgetCall(id + BY_PROCESS);
        await askAll(nodes, (node) => node.call(call, access.limitMs), access);
      }
    });
  }
}
