// Chooses the processes to which a lane's requests are relayed, and decides when to stop waiting for one.
import type { FleetMember } from '../../../core/fleet/processes.js';
import type { GroupDirectory } from '../../../core/host/directory.js';
import type { RelayTarget } from '../../../core/routing/relay-routing.js';
import type { Liveness } from './liveness.js';

/** Lanes come and go, and a forgotten lane costs only one more hop. */
const MAX_REMEMBERED_LANES = 16_384;
/** After this many missed probes, a process counts as lost although its heartbeat still reaches the nodes. */
const MAX_MISSES = 5;

export class RelayTargets {
  readonly #lanes = new Map<string, { leader?: string; runners: RelayTarget[] }>();

  constructor(
    private readonly selfId: string,
    private readonly groups: GroupDirectory,
    private readonly liveness: Liveness,
  ) {}

  /** The last known leader comes first, and silent processes come last. */
  ofOpenLane(lane: string): RelayTarget[] {
    const { groups, liveness } = this;
    if (this.#lanes.size > MAX_REMEMBERED_LANES) this.#lanes.clear();
    const known = this.#lanes.getOrInsert(lane, { runners: [] });
    const runners = toTargets(groups.runners(lane));
    // One slow reading of the nodes shows no process at all.
    if (runners.length > 0) known.runners = runners;
    // The lane may move here while a request is being relayed.
    const self = groups.servesLocally(lane) ? toTargets(groups.processes().filter(({ id }) => id === this.selfId)) : [];
    const rank = ({ id, url }: RelayTarget): number => (liveness.isSilent(url) ? 2 : Number(id !== known.leader));
    return [...known.runners, ...self].sort((a, b) => rank(a) - rank(b));
  }

  /** The registry forgets the group of a removed lane, so any process that matches the name may have the blocks. */
  ofRemovedLane(lane: string): RelayTarget[] {
    const others = toTargets(this.groups.processes().filter((one) => one.id !== this.selfId && one.runs(lane)));
    return others.sort((a, b) => Number(this.liveness.isSilent(a.url)) - Number(this.liveness.isSilent(b.url)));
  }

  recordLeader(lane: string, id: string): void {
    const known = this.#lanes.get(lane);
    if (known) known.leader = id;
  }

  /**
   * Aborts the call if the target falls silent, which is sooner if one of `alternatives` can take the request. Returns
   * the function that ends the watch.
   */
  watch(
    { id, url }: RelayTarget,
    call: { abort(reason: string): void },
    alternatives: () => readonly RelayTarget[],
  ): (hasResponded: boolean) => void {
    return this.liveness.watch(url, (misses) => {
      const isLost = misses >= MAX_MISSES || (misses > 1 && !this.groups.processes().some((one) => one.id === id));
      if (isLost || alternatives().some((other) => !this.liveness.isSilent(other.url)))
        call.abort(`${id} stopped responding`);
    });
  }
}

function toTargets(processes: readonly FleetMember[]): RelayTarget[] {
  return processes.filter(({ record }) => record.url !== '').map(({ id, record }) => ({ id, url: record.url }));
}
