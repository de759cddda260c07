// Which lanes are there for a process that runs many? Reads the registry until it is told to stop, and keeps it in the
// memory of the nodes. Its home is the default lane: who the nodes are, and whose memory counts, is agreed there, and
// only a leader of that lane brings a node back. So the process holds the default lane where nobody else runs it.
import { mergeLanes, type Lanes } from '../../core/fleet/entries.js';
import { keepRegistry, remembersWhole } from '../../core/fleet/keep-registry.js';
import type { DefaultLaneNodes } from '../../core/fleet/members/default-lane.js';
import { memberViews } from '../../core/fleet/members/find-lane.js';
import { MANY_LANES, type LaneSet } from '../../core/fleet/lane-set.js';
import type { FleetProcess } from '../../core/fleet/process/fleet-process.js';
import type { SeqError } from '../../core/errors.js';
import type { SeqLog } from '../../core/log/log.js';
import { newest } from '../../core/protocol/configuration.js';
import { AGREED_PRODUCERS } from '../../core/protocol/producers.js';
import type { NodeView } from '../../core/protocol/types.js';
import type { FleetLane } from './lane-starter.js';
import { tellWritten, type RegistryTurns } from './keep-lanes.js';

/** How often the registry is read. A large one less often: it is read from every node, and a change asks for it. */
const REGISTRY_MS = 2000;
const REGISTRY_MS_A_LANE = 10;
const MOST_REGISTRY_MS = 20_000;
/** The default lane is held when so many readings in a row have shown nobody who runs it. */
const UNATTENDED_READINGS = 3;

export interface WatchLanesOptions {
  home: DefaultLaneNodes;
  set: LaneSet<FleetLane>;
  fleet: FleetProcess;
  turns: RegistryTurns;
  log: SeqLog;
  signal: AbortSignal;
}

/** What cannot be read now is read later: the lanes that run go on. */
export async function watchLanes(options: WatchLanesOptions): Promise<void> {
  const { home, set, fleet, turns, log, signal } = options;
  const defaultLane = new DefaultLane();
  let known: Lanes = new Map();
  let told = false;
  while (!signal.aborted) {
    const views = memberViews(await home.follow());
    let read = false;
    let whole = false;
    try {
      const { registry, written } = await keepRegistry(home.now, known);
      read = true;
      whole = remembersWhole(registry);
      // An entry is never taken back. What is missing was deleted by hand, and is written again.
      known = mergeLanes([known, registry.lanes]);
      tellWritten(log, written);
    } catch (error) {
      const { message, code } = error as SeqError;
      log.line('warn', `the lanes cannot be read: ${message}`, { code }, `lanes ${code}`);
    }
    fleet.takeLanes(known);
    set.update(known, defaultLane.isToBeHeld(views));
    if (read && set.size === 0 && !told)
      log.line('warn', 'no open lane fits the pattern yet: it waits', { event: 'lanes' });
    if (read) told = set.size === 0;
    const everyMs = Math.min(MOST_REGISTRY_MS, Math.max(REGISTRY_MS, set.size * REGISTRY_MS_A_LANE));
    await turns.next(defaultLane.undecided ? REGISTRY_MS : everyMs, whole, signal);
  }
}

/** Whether this process holds the default lane: nobody runs it, and its blocks are not made by a child. */
class DefaultLane {
  private unattended = 0;
  private held = false;

  /** Nobody runs it, and the next readings decide. */
  get undecided(): boolean {
    return this.unattended > 0 && this.unattended < UNATTENDED_READINGS;
  }

  isToBeHeld(views: readonly NodeView[]): boolean {
    const others = views.flatMap(({ sequencers }) =>
      sequencers.filter(({ role, extra }) => role !== 'stopping' && extra['lanes'] !== MANY_LANES.lanes),
    );
    this.unattended = others.length > 0 ? 0 : views.length > 0 ? this.unattended + 1 : this.unattended;
    if (this.unattended >= UNATTENDED_READINGS) this.held = hasNoOtherProducer(views);
    // Who could not lead yet does not get it.
    if (others.some(({ role, extra }) => role === 'leader' || extra['ready'] === 'yes')) this.held = false;
    return this.held;
  }
}

function hasNoOtherProducer(views: readonly NodeView[]): boolean {
  const { producer = '' } = newest(...views.map(({ config }) => config))?.settings ?? {};
  return producer === '' || producer === AGREED_PRODUCERS.batch;
}
