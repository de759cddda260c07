// Decides whether a fleet's process runs the default lane. That lane's configuration says which nodes hold the registry
// and which are admitted, and only its leader re-admits a node. So the fleet runs it when no other sequencer does,
// unless its blocks are made by a child.
import { factOf, runsManyLanes } from '../format/heartbeat/presence.js';
import { newest } from '../protocol/configuration.js';
import { AGREED_PRODUCERS } from '../protocol/producers.js';
import type { NodeView } from '../protocol/types.js';

/** The default lane is held when this many readings in a row have shown nobody who runs it. */
const UNATTENDED_READINGS = 3;

export class DefaultLaneHold {
  private unattended = 0;
  private held = false;

  /** Nobody runs it, and the next readings decide. */
  get undecided(): boolean {
    return this.unattended > 0 && this.unattended < UNATTENDED_READINGS;
  }

  isToBeHeld(views: readonly NodeView[]): boolean {
    const running = views.flatMap(({ sequencers }) => sequencers.filter(({ role }) => role !== 'stopping'));
    const others = running.filter((record) => !runsManyLanes(record));
    // One that is below the retained range needs the blocks that this store may have.
    if (others.some((record) => factOf(record, 'margin') !== 'outside')) this.unattended = 0;
    // Another process of the fleet has waited already. Until this one joins, `seq status` would miss it.
    else if (running.length > others.length) this.unattended = UNATTENDED_READINGS;
    else if (views.length > 0) this.unattended++;
    if (this.unattended >= UNATTENDED_READINGS) this.held = hasNoOtherProducer(views);
    // It is left only to a sequencer that could lead.
    if (hasReadyServer(views)) this.held = false;
    return this.held;
  }
}

/** Whether a sequencer that accepts items for the default lane leads it, or could. */
export function hasReadyServer(views: readonly NodeView[]): boolean {
  return views
    .flatMap(({ sequencers }) => sequencers)
    .some((one) => !runsManyLanes(one) && one.role !== 'stopping' && (one.role === 'leader' || factOf(one, 'ready')));
}

function hasNoOtherProducer(views: readonly NodeView[]): boolean {
  const { producer = '' } = newest(...views.map(({ config }) => config))?.settings ?? {};
  return producer === '' || producer === AGREED_PRODUCERS.batch;
}
