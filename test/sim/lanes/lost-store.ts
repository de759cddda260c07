// A power cut that also takes one store of the roster. The others must not recover without it, and must say that they
// wait for it. When everything is healed the store returns, or an operator recovers without it, as `seq status` advises.
import { generationOf } from '../../../src/core/format/chain/generation.js';
import { parsePost } from '../../../src/core/format/node-records/roster-text.js';
import type { Membership } from '../../../src/core/protocol/roster.js';
import type { LostStore } from './plan.js';
import type { FleetHost, SimFleet } from './process.js';
import { recoverFleet } from './recovery.js';

export const WAITED = 'the recovery has waited for the lost store';

export function loseStore(fleet: SimFleet, host: FleetHost, planned: LostStore): void {
  const { how, returns } = hasOnlyCopy(fleet, host) ? { how: 'missing', returns: true } : planned;
  const said = parsePost(host.rosterDisk.text ?? '');
  // Nobody waits for a store that has never been able to lead.
  if (said === null || said === 'newer' || !said.post.joined) return;
  const { clock, plan } = fleet;
  fleet.note(`the store ${said.post.id} of ${host.id} is ${how}`);
  const switchOn = host.switchOff();
  if (how !== 'missing') {
    for (const putBack of how === 'emptied' ? host.emptied : host.saved) putBack();
    clock.after(plan.timing.ttlMs, switchOn);
  }
  clock.after(plan.healAt - clock.now(), () => {
    const isWaiting = checkWaiting(fleet, said.post);
    const atHand = fleet.processes.filter((one) => one !== host || how !== 'missing');
    const recovered = isWaiting && !returns ? recoverFleet(fleet, atHand) : Promise.resolve();
    // A store that was given up for lost comes back all the same.
    if (how === 'missing') void recovered.then(switchOn);
  });
}

/** Of blocks that the nodes have trimmed. Nothing could bring them back, and the checkers allow no loss. */
function hasOnlyCopy({ lanes, processes }: SimFleet, host: FleetHost): boolean {
  return lanes.some(({ nodes }, at) => {
    const floor = Math.max(...nodes.map(({ server }) => server.state.record?.floor ?? 0));
    return processes.every((one) => one === host || one.seats[at]!.store.syncedHeight() < floor);
  });
}

/** False when a round that the store had answered before the cut has recovered every lane. */
function checkWaiting(fleet: SimFleet, { id, round }: Membership): boolean {
  const states = fleet.lanes.map(({ nodes }) => nodes.map(({ server }) => server.state));
  const generation = Math.max(...states.flat().map(({ record }) => generationOf(record?.cluster ?? '')));
  if (generation > Math.max(1, round)) fleet.trouble(id, `generation ${generation} was begun without this store`);
  const { entries, quorum } = fleet.lanes[0]!.wire.history;
  const counting = (lane: (typeof states)[number]) =>
    lane.filter(({ record, runId }) => record?.pending === '' && record.run === runId);
  if (states.every((lane) => counting(lane).length >= quorum)) return false;
  const told = entries.findLast((entry) => entry.is === 'fault' && entry.text.includes(' waits: '));
  // Newcomers that have never heard of it cannot name it.
  const isKnown = fleet.processes.some(
    ({ rosterDisk: { text } }) => text?.includes(id) && !text.includes(`"id":"${id}"`),
  );
  if (told?.is === 'fault' && told.text.includes(isKnown ? `store ${id}` : 'does not have the list of stores'))
    fleet.note(WAITED);
  else fleet.trouble(id, 'nobody says that the recovery waits for this store');
  return true;
}

/** The power was cut before any store had joined. The sequencers must ask for an operator, who then recovers. */
export function helpWithoutMember(fleet: SimFleet): void {
  const { entries } = fleet.lanes[0]!.wire.history;
  const hasNote = (text: string): boolean => entries.some((entry) => entry.is === 'fault' && entry.text.includes(text));
  const help = (): void => {
    if (hasNote('is registered for automatic recovery as')) return;
    if (hasNote('no running store is registered')) void recoverFleet(fleet);
    else fleet.clock.after(500, help);
  };
  help();
}
