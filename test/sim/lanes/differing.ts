// A fleet whose groups differ. Every process runs a child with snapshots and `--keep`. In each group, the first one
// keeps few blocks, and the second one keeps all and has the backup. For a while, one process of a new group lacks the
// child or the backup. The backup is only declared, and no file is written.
import type { PeerPort } from '../../../src/core/ports/peer-port.js';
import type { Clock } from '../../../src/core/ports/ports.js';
import type { SnapshotSource } from '../../../src/core/ports/snapshots.js';
import { BlockTrimmed, type Bound } from '../../../src/core/ports/trimmed.js';
import { keysOf } from '../../../src/core/format/chain/items.js';
import type { Service } from '../../../src/core/format/heartbeat/presence.js';
import type { HostPorts } from '../../../src/core/host/ports.js';
import { catchUpFromPeers } from '../../../src/core/lane/follow/catch-up.js';
import { pause } from '../../../src/core/base/pause.js';
import { applyProducer } from '../../../src/core/child/apply.js';
import { batchProducer } from '../../../src/core/child/batch.js';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { virtualChild } from '../../support/memory/virtual-child.js';
import type { SeenProcess } from '../process.js';
import { entryOnNodes } from './groups.js';
import { balancedTo } from './moves.js';
import type { FleetHost, SimFleet } from './process.js';

const POLL_MS = 5;
const READ_MS = 5;
const QUERY_MS = 100;
const KEEP_FEW: Bound = { unit: 'blocks', amount: 5, text: '5' };
const KEEP_ALL: Bound = { unit: 'ms', amount: 86_400_000, text: '1d' };

export const mistakeNote = (lacks: Service): string => `a process of the new group starts without its ${lacks}`;

const isSecond = (index: number): boolean => index % 2 === 1;

export const keepOf = (index: number): Bound => (isSecond(index) ? KEEP_ALL : KEEP_FEW);

/** For one life of a process. */
export function differingPorts(fleet: SimFleet, index: number, clock: Clock): Partial<HostPorts> {
  const { id, seats, lacks } = fleet.processes[index]!;
  const seatAt = async (url: string, lane: string) => {
    await pause(clock, READ_MS);
    const peer = fleet.processes.find((one) => url.startsWith(`http://${one.id}`));
    if (!peer?.running || peer.life!.paused) throw new Error(`${url} does not respond`);
    return peer.seats.find((seat) => seat.lane.name === lane)!;
  };
  const peerPort = (lane: string): PeerPort => ({
    async *blocks(url, from, to) {
      const { store } = await seatAt(url, lane);
      for (let height = from; height <= Math.min(to, store.syncedHeight()); height++) {
        if (height < store.first()) throw new BlockTrimmed(height, store.first(), url);
        yield store.get(height)!;
      }
    },
    async lowestHeights(url) {
      const { store } = await seatAt(url, lane);
      return { firstHeight: store.backfill.state?.target ?? store.first(), keysFrom: store.keysFrom() };
    },
  });
  const snapshotsAt = (url: string, lane: string): SnapshotSource => ({
    name: url,
    list: async () => (await seatAt(url, lane)).snapshots.list(),
    manifest: async (snapshot) => (await seatAt(url, lane)).snapshots.manifest(snapshot),
    content: (snapshot) => seats[0]!.snapshots.content(snapshot),
  });
  const settings = {
    lanes: '*',
    group: fleet.plan.processes[index]!.group!,
    ...(lacks !== 'child' && { child: 'apply' }),
    ...(lacks !== 'backup' && isSecond(index) && { backup: '/backup' }),
  };
  return {
    summary: { settings, changes: [], lost: [], intended: [] },
    storeBytes: () => 0,
    peerPort: peerPort(fleet.lanes[0]!.name),
    catchUp: (options, lane) => catchUpFromPeers({ ...options, peerPort: peerPort(lane) }),
    snapshots: ({ lane }) => ({
      folder: seats[0]!.snapshots,
      every: { blocks: 5, ms: Infinity },
      turns: { disk: (work) => work() },
      peer: (url) => snapshotsAt(url, lane),
    }),
    makeProducer({ identity, store, maxBlockBytes }) {
      if (identity.lane === '' || lacks === 'child') return batchProducer({ maxBlockBytes });
      const spawn = virtualChild(clock, () => ({ adds: () => 1, features: ['query', 'empty-blocks', 'snapshot'] }));
      const host = new ChildHost({ clock, maxBlockBytes, id, spawn, manyLanes: false });
      return applyProducer({ clock, maxBlockBytes, host, identity, chain: store, rests: true });
    },
  };
}

/** Makes the plan's mistake in the group to which the lane moves first, and checks that the move waits for its end. */
export async function makeMistake(fleet: SimFleet, group: string): Promise<void> {
  const { clock, plan } = fleet;
  const { lacks, when, forMs } = plan.mistake!;
  const { name, wire } = fleet.lanes[0]!;
  const members = fleet.processes.filter((_, at) => plan.processes[at]!.group === group);
  const host = members[lacks === 'backup' ? 1 : plan.seed % 2]!;
  while (when === 'during' && entryOnNodes(fleet, name)?.group !== group) await pause(clock, POLL_MS);
  fleet.note(mistakeNote(lacks));
  restart(host, lacks);
  const since = clock.now();
  const until = clock.now() + forMs;
  while (clock.now() < until) {
    await pause(clock, POLL_MS);
    const entry = entryOnNodes(fleet, name);
    if (entry?.group === group && entry.movingFrom === undefined)
      return fleet.trouble(host.id, `the move has finished, and the lane has lost its ${lacks}`);
  }
  if (lacks === 'child' && wire.history.entries.some((entry) => entry.t > since && balancedTo(entry) === host.id))
    fleet.trouble(host.id, 'the lane was handed to a process without its child');
  restart(host, undefined);
}

function restart(host: FleetHost, lacks: Service | undefined): void {
  host.lacks = lacks;
  host.downMs = 0;
  host.life?.die();
}

/** Each child of the lane's group must have counted every item, and one store must have every block. */
export async function checkNothingLost(fleet: SimFleet): Promise<void> {
  const { clock, plan, lanes, processes, registry } = fleet;
  const group = registry.get(lanes[0]!.name)?.group;
  const seats = processes.flatMap((host, at) => (plan.processes[at]!.group === group ? host.seats[0]! : []));
  const { store } = seats[1]!;
  if (store.first() > 1) return fleet.trouble(seats[1]!.id, `the kept blocks below ${store.first()} are lost`);
  const blocks = Array.from({ length: store.head().height }, (_, at) => store.get(at + 1)!);
  const items = blocks.flatMap(({ data }) => keysOf(data)).length;
  const totals = new Map<string, unknown>();
  for (const { id, sequencer } of seats)
    void sequencer?.machine
      ?.query('{}', store.head().height, QUERY_MS)
      .then((one) => totals.set(id, one.outcome === 'answered' ? JSON.parse(one.json).total : one.why));
  await clock.runUntil(clock.now() + QUERY_MS);
  for (const { id } of seats)
    if (totals.get(id) !== items) fleet.trouble(id, `its state is ${String(totals.get(id))} after ${items} items`);
}

/** The checkers read whole chains, so a trimmed store is completed from the others. They verify the links. */
export function withTrimmedBlocks(seats: readonly SeenProcess[]): SeenProcess[] {
  const anyHas = (height: number) => seats.find(({ store }) => store.get(height))?.store.get(height);
  return seats.map(({ id, store }) => {
    const get = (height: number) => store.get(height) ?? anyHas(height);
    return { id, store: { head: () => store.head(), get } } as SeenProcess;
  });
}
