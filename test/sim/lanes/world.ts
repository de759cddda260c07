// How does a run with many lanes go? Processes, lanes, clients and faults start. Then everything is healed, and the run
// waits until each lane is in order and led where it belongs. Each lane's history goes through all checkers.
import { PROCESS_LANE } from '../../../src/core/format/heartbeat/process-lane.js';
import { placementOrder } from '../../../src/core/fleet/placement.js';
import { check } from '../checkers/index.js';
import { Client, Reader } from '../clients.js';
import type { Anomaly, History } from '../history.js';
import { Prng } from '../random.js';
import { SimClock } from '../sim-clock.js';
import { finalState, missing, textOf } from '../world.js';
import { checkNothingLost, withTrimmedBlocks } from './differing.js';
import { list, startFault } from './faults.js';
import { entryOnNodes, moveBetweenGroups } from './groups.js';
import { makeLane } from './lane.js';
import { helpWithoutMember } from './lost-store.js';
import { moves } from './moves.js';
import type { FleetPlan } from './plan.js';
import { FleetHost, type SimFleet } from './process.js';

const CHECK_MS = 200;
/** Every process has read the registry within this time. */
const REGISTRY_POLL_MS = 2500;

export interface FleetResult {
  lanes: { name: string; history: History; anomalies: Anomaly[] }[];
  simulatedMs: number;
}

export async function runFleet(plan: FleetPlan): Promise<FleetResult> {
  const fleet = makeFleet(plan);
  const { clock } = fleet;
  const onError = (error: unknown): void => fleet.trouble('?', textOf(error));
  clock.onError = onError;
  process.on('unhandledRejection', onError);
  try {
    for (const [at, { startAt }] of plan.processes.entries()) clock.after(startAt, () => fleet.processes[at]!.start());
    const clients = plan.lanes.map((_, at) => useLane(fleet, at));
    for (const fault of plan.faults)
      clock.after(fault.at, () => clock.after(Math.min(fault.forMs, plan.healAt - fault.at), startFault(fleet, fault)));
    let isMoving = plan.moves !== undefined;
    if (isMoving) clock.after(1000, () => void moveBetweenGroups(fleet, plan.moves!).then(() => (isMoving = false)));
    await clock.runUntil(plan.healAt);
    fleet.note('everything is healed');
    for (const client of clients.flat()) client.stopped = true;
    if (plan.autoRecover) helpWithoutMember(fleet);
    const steadyAt = await settle(fleet, clients, () => isMoving);
    await clock.runUntil(clock.now() + plan.calmMs);
    if (plan.mistake) await checkNothingLost(fleet);
    await new Promise((resolve) => setImmediate(resolve)); // unhandled rejections are reported now
    const lanes = fleet.lanes.map(({ name, nodes, wire: { history } }, at) => {
      finalState(history, nodes, plan.mistake ? withTrimmedBlocks(seatsOf(fleet, at)) : seatsOf(fleet, at));
      return { name, history, anomalies: [...check(history), ...moves(history, plan.timing.ttlMs, steadyAt)] };
    });
    return { lanes, simulatedMs: clock.now() };
  } finally {
    process.off('unhandledRejection', onError);
  }
}

function makeFleet(plan: FleetPlan): SimFleet {
  const clock = new SimClock();
  const shared = makeLane(PROCESS_LANE, plan, clock, null);
  const lanes = [...plan.lanes.map(({ name }) => name), ''].map((name) => makeLane(name, plan, clock, shared));
  const fleet: SimFleet = {
    plan,
    clock,
    shared,
    lanes,
    processes: [],
    registry: new Map(),
    note: (text) => lanes.forEach(({ wire }) => wire.history.entries.push({ is: 'fault', t: clock.now(), text })),
    trouble: (who, text) =>
      lanes[0]!.wire.history.entries.push({ is: 'trouble', t: clock.now(), who, kind: 'bug', text }),
  };
  fleet.processes = plan.processes.map((_, at) => new FleetHost(fleet, at));
  return fleet;
}

const seatsOf = ({ processes }: SimFleet, lane: number) => processes.map(({ seats }) => seats[lane]!);

/** The seats in the group to which the operator has assigned the lane. */
function runnersOf(fleet: SimFleet, lane: number): ReturnType<typeof seatsOf> {
  const group = fleet.registry.get(fleet.lanes[lane]!.name)?.group;
  return seatsOf(fleet, lane).filter((_, at) => group === undefined || fleet.plan.processes[at]!.group === group);
}

/** Lists the lane at its time. A lane that does not rest gets a client and a reader then. */
function useLane(fleet: SimFleet, at: number): Client[] {
  const { clock, plan } = fleet;
  const { name, addedAt, thinkMs } = plan.lanes[at]!;
  const entry = { name, version: 1, state: 'open', writer: '0'.repeat(16), by: 'sim', atMs: 0 } as const;
  clock.after(addedAt, () => list(fleet, entry));
  if (thinkMs === null) return [];
  let calls = 0;
  const { history } = fleet.lanes[at]!.wire;
  const setting = { clock, history, processes: seatsOf(fleet, at), nextCall: () => ++calls };
  // Groups that differ have a short de-duplication window.
  const resend = plan.mistake === undefined;
  const client = new Client(name, setting, new Prng(plan.seed, `client ${at}`), { thinkMs, resend });
  const reader = new Reader('t1', setting, new Prng(plan.seed, `reader ${at}`));
  // The reader cannot continue at a store that has trimmed its next block.
  for (const one of plan.mistake ? [client] : [client, reader]) clock.after(addedAt, () => one.start());
  return [client];
}

/** Runs until all lanes are in order at one moment, or the bound has passed. Returns when the fleet was steady. */
async function settle(fleet: SimFleet, clients: readonly Client[][], isMoving: () => boolean): Promise<number> {
  const { clock, plan, lanes } = fleet;
  const end = plan.healAt + fleet.shared.wire.history.boundMs;
  const until = async (holds: () => boolean): Promise<void> => {
    while (!holds() && clock.now() < end) await clock.runUntil(clock.now() + CHECK_MS);
  };
  // A drain, and a sync that a slow disk has begun, outlast the healing.
  await clock.runUntil(clock.now() + CHECK_MS);
  await until(
    () =>
      !isMoving() &&
      fleet.processes.every(({ stays }) => stays) &&
      lanes.every((_, at) =>
        runnersOf(fleet, at).every(({ up, store }) => up && store.syncedHeight() === store.head().height),
      ),
  );
  if (isMoving()) fleet.trouble('operator', 'a move between groups has not finished');
  await clock.runUntil(clock.now() + REGISTRY_POLL_MS + plan.timing.ttlMs);
  const steadyAt = clock.now();
  const open = (at: number): string =>
    missing(lanes[at]!.nodes, runnersOf(fleet, at), clients[at] ?? [], plan.retainBlocks, []) || unsettled(fleet, at);
  await until(() => lanes.every((_, at) => open(at) === ''));
  for (const [at, { wire }] of lanes.entries()) {
    wire.history.missing = open(at);
    if (wire.history.missing === '') wire.history.convergedAt = clock.now();
  }
  return steadyAt;
}

/** What a lane of a fleet still lacks when it is in order as a cluster, or ''. */
function unsettled(fleet: SimFleet, at: number): string {
  const { name } = fleet.lanes[at]!;
  const runners = runnersOf(fleet, at);
  const { group, movingFrom } = entryOnNodes(fleet, name) ?? {};
  if (group !== fleet.registry.get(name)?.group || movingFrom) return `the registry has the lane in group ${group}`;
  const outsider = seatsOf(fleet, at).find((seat) => seat.up && !runners.includes(seat));
  if (outsider) return `${outsider.id} runs the lane of another group`;
  const all = fleet.plan.processes
    .filter((one) => runners.some(({ id }) => id === one.id))
    .map((one) => ({ ...one, priority: 0, draining: false, runs: () => true }));
  const first = placementOrder(name, all, fleet.registry.get(name)?.place?.on)[0]!;
  const leader = runners.find(({ sequencer }) => sequencer?.status().role === 'leader')!;
  // No further block comes that would bring a follower of a resting lane up.
  const behind = runners.find(({ store }) => store.head().height < leader.store.head().height);
  if (behind) return `${behind.id} lacks the newest block`;
  // The default lane is only held. It is never moved.
  return leader.id === first.id || name === '' ? '' : `${leader.id} leads, and ${first.id} comes first`;
}
