// Closes the entries of the roster that stay open until a lane has a quorum again: a fork, and an unknown height of a
// forgotten store (docs/PROTOCOL.md section 8).
import type { Clock } from '../../ports/ports.js';
import { HOST_TIMES } from '../../timings/times.js';
import { headOnNodes } from '../../change/roster/edit-roster.js';
import { LANES_AT_ONCE } from '../../fleet/lanes-held.js';
import { findLane, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import { mapConcurrently } from '../../base/concurrency.js';
import { leastOf, openForks, resolvingForks, type Roster } from '../../protocol/roster.js';
import { MAX_NUMBER } from '../../protocol/types.js';
import { laneQuorumStateOf } from './lane-quorum-state.js';

export class RosterResolver {
  private nextAt = 0;

  /** `cluster`: its id. */
  constructor(
    private readonly cluster: string,
    private readonly clock: Clock,
  ) {}

  /** What the roster should learn. Asks the nodes only while an entry is open. */
  async changes(roster: Roster, access: LaneAccess): Promise<Partial<Roster>> {
    const unbounded = [...roster.least.keys()].filter((lane) => leastOf(roster, lane)?.height === MAX_NUMBER);
    const lanes = [...new Set([...unbounded, ...openForks(roster).keys()])];
    if (lanes.length === 0 || this.clock.now() < this.nextAt) return {};
    const found = await mapConcurrently(lanes, LANES_AT_ONCE, (lane) => findLane(access, lane));
    this.nextAt = this.clock.now() + lanes.length * HOST_TIMES.recovery.surveyLaneMs;
    const healthy = found.filter((one) => laneQuorumStateOf(one, this.cluster, roster) === 'whole');
    const { gone, switched } = roster;
    const bounds = healthy
      .filter(({ lane }) => unbounded.includes(lane))
      .map((one) => [one.lane, { gone: gone.size, switched, height: headOnNodes(one) ?? MAX_NUMBER }] as const);
    return {
      bounds: new Map(bounds),
      ...resolvingForks(
        roster,
        healthy.map(({ lane }) => lane),
      ),
    };
  }
}
