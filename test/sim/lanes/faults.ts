// What does each fault of a fleet do? It returns what ends it: after its time, or when everything is healed.
import { entryText, type LaneEntry } from '../../../src/core/fleet/entries.js';
import { Prng } from '../random.js';
import { QUIET, type Link, type SimNode } from '../wire.js';
import type { SimLane } from './lane.js';
import { loseStore } from './lost-store.js';
import { pinNote } from './moves.js';
import type { FleetFault } from './plan.js';
import { recoverFleet } from './recovery.js';
import { SYNC_MS, type FleetHost, type SimFleet } from './process.js';

type End = () => void;
const NOTHING: End = () => {};

export function startFault(fleet: SimFleet, fault: FleetFault): End {
  const prng = new Prng(fleet.plan.seed, `${fault.kind} ${fault.at}`);
  const all = [fleet.shared, ...fleet.lanes];
  const host = fleet.processes[fault.process]!;
  const lane = fleet.lanes[fault.lane]!;
  const { life } = host;
  fleet.note(`${fault.kind} for ${fault.forMs} ms (${host.id}, r${fault.node + 1}, ${lane.name})`);
  switch (fault.kind) {
    case 'kill':
      host.downMs = fault.forMs;
      life?.dieAfter(prng.int(1, 40));
      return () => life?.die();
    case 'drain':
      host.downMs = fault.forMs;
      life?.deliver(() => host.drain());
      return NOTHING;
    case 'pause':
      if (life) life.paused = true;
      return () => life?.resume();
    case 'cut':
      return cut(
        fleet,
        all.map(({ links }) => links[fault.process]![fault.node]!),
        prng,
      );
    case 'isolate':
      return cut(
        fleet,
        all.flatMap(({ links }) => links[fault.process]!),
        prng,
      );
    case 'silent':
      for (const { nodes } of all) nodes[fault.node]!.silent++;
      return () => all.forEach(({ nodes }) => nodes[fault.node]!.wakeUp());
    case 'restart':
      return fleet.lanes.every((one) => survives(one, fault.node)) ? restart(all, fault.node, prng) : NOTHING;
    case 'power':
      return powerCut(fleet, fault, prng);
    case 'lane-lost':
      if (survives(lane, fault.node)) forgetful(lane, fault.node).wipe();
      return NOTHING;
    case 'noise': {
      const share = prng.between(0, 0.2);
      for (const { wire } of all) wire.noise = { drop: share, lost: share, twice: share, lateMs: 1000, delayMs: 150 };
      return () => {
        for (const { wire } of all) wire.noise = QUIET;
        // The tail of a resting lane waits for minutes. On real servers the shared connection notices a lost answer.
        for (const link of all.flatMap(({ links }) => links.flat())) link.reset();
      };
    }
    case 'disk':
    case 'lane-disk': {
      const seats = fault.kind === 'disk' ? host.seats : [host.seats[fault.lane]!];
      const syncMs = prng.pick([50, 400, 4000]);
      for (const { disk } of seats) disk.syncMs = syncMs;
      return () => seats.forEach(({ disk }) => (disk.syncMs = SYNC_MS));
    }
    case 'pin':
      pin(fleet, lane, host.id);
      return NOTHING;
  }
}

/** An operator's change of the registry. It reaches every node. */
export function list(fleet: SimFleet, entry: LaneEntry): void {
  fleet.registry = new Map(fleet.registry).set(entry.name, entry);
  for (const { server } of fleet.lanes.at(-1)!.nodes)
    server.state.lanes = new Map(server.state.lanes).set(entry.name, entryText(entry));
}

function pin(fleet: SimFleet, { name, wire }: SimLane, on: string): void {
  const entry = fleet.registry.get(name);
  if (entry === undefined) return;
  list(fleet, { ...entry, version: entry.version + 1, place: { on, pinned: true } });
  wire.history.entries.push({ is: 'fault', t: wire.clock.now(), text: pinNote(on) });
}

/** In one direction or both. What was sent meanwhile arrives afterwards, or the connection breaks. */
function cut({ clock }: SimFleet, links: readonly Link[], prng: Prng): End {
  const ways = prng.pick<('requestsCut' | 'repliesCut')[]>([
    ['requestsCut'],
    ['repliesCut'],
    ['requestsCut', 'repliesCut'],
  ]);
  const late = prng.chance(0.5);
  for (const link of links) for (const way of ways) link[way]++;
  return () => {
    for (const link of links) {
      for (const way of ways) link[way]--;
      if (link.requestsCut + link.repliesCut > 0) continue;
      const held = link.held.splice(0);
      if (late) for (const arrive of held) clock.after(prng.between(0, 20), arrive);
      else link.reset();
    }
  };
}

/** A quorum remembers the lane without this node. Below that only an operator's recovery helps. */
function survives({ name, nodes, wire }: SimLane, node: number): boolean {
  const others = nodes.filter((one, at) => at !== node && one.intact && (name !== '' || remembersLanes(one)));
  return !nodes[node]!.down && others.length >= wire.history.quorum;
}

function remembersLanes({ server: { state } }: SimNode): boolean {
  const { incarnation } = state.record!;
  return state.lanesMark === incarnation || incarnation.includes('.');
}

/** Tells the checkers that this server is about to lose what it promised, and returns it. */
function forgetful({ nodes, wire }: SimLane, node: number) {
  wire.history.memoryFaults = true;
  nodes[node]!.memory++;
  return nodes[node]!.server;
}

function restart(lanes: readonly SimLane[], at: number, prng: Prng): End {
  const keep = prng.pick(['all', 'none', 1] as const);
  for (const { nodes } of lanes) {
    nodes[at]!.down = true;
    nodes[at]!.waiting.length = 0;
  }
  return () => {
    for (const lane of lanes) {
      forgetful(lane, at).restart(keep);
      lane.nodes[at]!.down = false;
      for (const link of lane.nodes[at]!.links) link.reset();
    }
  };
}

/**
 * Every server stops, and some processes with them. The servers come back with their data, or one of them empty. When
 * the stores have every block, all servers may come back empty. Then the fleet is recovered.
 */
function powerCut(fleet: SimFleet, { node: weakest, process, store }: FleetFault, prng: Prng): End {
  const all = [fleet.shared, ...fleet.lanes];
  // What only a store has that never returns would be lost by the operator's word. The checkers allow no loss.
  const lost = fleet.plan.faults.find((fault) => fault.store?.returns === false);
  const lasting = fleet.processes.filter((_, at) => at !== lost?.process);
  const losesAll = prng.chance(0.5) && fleet.lanes.every((_, at) => isStored(fleet, lasting, at));
  const losesOne = prng.chance(0.5) && fleet.lanes.every((lane) => survives(lane, weakest));
  fleet.note(`${losesAll ? 'every server' : losesOne ? 'one server' : 'no server'} loses its data`);
  for (const node of all.flatMap(({ nodes }) => nodes)) {
    node.down = true;
    node.waiting.length = 0;
  }
  for (const host of fleet.processes.filter(() => prng.chance(0.5))) {
    host.downMs = prng.between(0, 2 * fleet.plan.timing.ttlMs);
    host.life?.die();
  }
  if (store) loseStore(fleet, fleet.processes[process]!, store);
  return () => {
    for (const lane of all)
      for (const [at, node] of lane.nodes.entries()) {
        lane.wire.history.memoryFaults = true;
        if (losesAll || (losesOne && at === weakest)) forgetful(lane, at).restart('none');
        else node.server.restart('all');
        node.down = false;
        for (const link of node.links) link.reset();
      }
    if (!fleet.plan.autoRecover) fleet.clock.after(prng.between(0, 3000), () => void recoverFleet(fleet));
  };
}

/** Some store has synced every block that a node has of this lane. A named lane needs one block to be known. */
function isStored({ lanes }: SimFleet, processes: readonly FleetHost[], at: number): boolean {
  const { name, nodes } = lanes[at]!;
  const head = Math.max(name === '' ? 0 : 1, ...nodes.map(({ server }) => server.state.record?.head ?? 0));
  return processes.some(({ seats }) => seats[at]!.store.syncedHeight() >= head);
}
