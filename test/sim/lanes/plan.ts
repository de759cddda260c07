// What is a run with many lanes made of? Servers, processes, lanes, and faults with their times, all drawn from a seed.
import { DEFAULT_TIMING, type Timing } from '../../../src/core/timings/config.js';
import { HOST_TIMES } from '../../../src/core/timings/times.js';
import type { Service } from '../../../src/core/format/heartbeat/presence.js';
import { Prng } from '../random.js';

const KINDS = [
  'kill',
  'drain',
  'pause',
  'cut',
  'isolate',
  'silent',
  'restart',
  'noise',
  'disk',
  'pin',
  'lane-disk',
  'lane-lost',
] as const;

/** A sync that a slow disk has begun outlasts its fault, and a post counts as live for some seconds. */
const SLOW_SYNCS_MS = 8000;

/** Each kind takes the targets that it needs. They are indices. */
export interface FleetFault {
  kind: (typeof KINDS)[number] | 'power';
  at: number;
  forMs: number;
  process: number;
  node: number;
  lane: number;
  store?: LostStore;
}

/** What a power cut does to the store of one process (lost-store.ts). */
export interface LostStore {
  /** `restored`: from a backup. `copied`: from an older copy of its folder, which has its roster. */
  how: 'missing' | 'emptied' | 'restored' | 'copied';
  /** When that backup or copy was made. */
  savedAt: number;
  /** The missing store comes back when everything is healed. Otherwise an operator recovers without it. */
  returns: boolean;
}

const MOVE_STEPS = ['recorded', 'copying', 'handed over', 'finished'] as const;

/** The fault's lane moves to another group, and the fault strikes at `step` (groups.ts). */
export interface GroupMove {
  afterMs: number;
  step: (typeof MOVE_STEPS)[number];
  fault: FleetFault;
  /** The operator moves the lane back at that step. */
  isReversed: boolean;
}

export interface FleetPlan {
  seed: number;
  nodes: number;
  timing: Timing;
  retainBlocks: number;
  processes: { id: string; capacity: number; startAt: number; group?: string }[];
  /** `thinkMs`: the mean pause of its client. null: it has none, and rests. */
  lanes: { name: string; addedAt: number; thinkMs: number | null }[];
  faults: FleetFault[];
  /** In a fleet with groups. They follow each other, after all lanes have been assigned. */
  moves?: GroupMove[];
  /** Present if the groups differ (differing.ts). It is made before or during the first move. */
  mistake?: { lacks: Service; when: 'before' | 'during'; forMs: number };
  healAt: number;
  /** For so long the run goes on when all is in order. No lane may move then. */
  calmMs: number;
  /** No operator helps after a power cut. */
  autoRecover: boolean;
  /** The nodes keep blocks until they have a second copy. */
  holdsUncopied?: boolean;
}

export function drawFleet(seed: number): FleetPlan {
  const prng = new Prng(seed, 'fleet');
  const timing = { ...DEFAULT_TIMING, ...prng.pick([{}, { ttlMs: 1500, blockTimeMs: 500 }]) };
  const { ttlMs } = timing;
  const healAt = prng.int(2 * ttlMs, 6 * ttlMs);
  const sometimesLate = (): number => prng.int(0, prng.chance(0.2) ? healAt : 300);
  const nodes = prng.chance(0.1) ? 5 : 3;
  const processes = [...'abcd'.slice(0, prng.pick([2, 2, 3, 3, 3, 4]))].map((letter) => ({
    id: `seq-${letter}`,
    capacity: prng.pick([1, 1, 3]),
    startAt: sometimesLate(),
  }));
  // Small fleets are likelier: a seed costs in proportion to its lanes. The names decide the placement.
  const lanes = Array.from({ length: 2 + Math.floor(19 * prng.unit() ** 4) }, (_, i) => ({
    name: `l${i}-${prng.hex(1)}`,
    addedAt: sometimesLate(),
    thinkMs: i === 0 || prng.chance(0.3) ? prng.pick([300, 1000, 3000]) : null,
  }));
  const faults: FleetFault[] = Array.from({ length: prng.int(1, 7) }, () => ({
    kind: prng.pick(KINDS),
    at: prng.int(0, healAt - 1),
    forMs: prng.int(10, prng.pick([300, ttlMs, 3 * ttlMs])),
    process: prng.int(0, processes.length - 1),
    node: prng.int(0, nodes - 1),
    lane: prng.int(0, lanes.length - 1),
  })).sort((a, b) => a.at - b.at);
  // Some strike into the hand-overs or takeovers that the fault before them has set off.
  for (const [i, fault] of faults.entries())
    if (i > 0 && prng.chance(0.3)) fault.at = Math.min(fault.at, faults[i - 1]!.at + prng.int(0, 15));
  const calmMs = prng.chance(0.15) ? 5 * ttlMs : 0;
  // A power cut comes when all lanes are listed: the simulated operator cannot add a lane to nodes that are down.
  const listedAt = Math.max(...lanes.map(({ addedAt }) => addedAt));
  if (prng.chance(0.25) && listedAt < healAt - 1)
    faults.push({ ...faults[0]!, kind: 'power', at: prng.int(listedAt + 1, healAt - 1), forMs: prng.int(10, ttlMs) });
  return {
    seed,
    nodes,
    timing,
    retainBlocks: prng.pick([10, 100]),
    processes,
    lanes,
    faults,
    healAt,
    calmMs,
    autoRecover: false,
  };
}

/** The same fleet with automatic recovery, and with power cuts of which one may strike into the recovery of another. */
export function drawAutoFleet(seed: number): FleetPlan {
  const plan = drawFleet(seed);
  const prng = new Prng(seed, 'power cuts');
  // The simulated operator does not wait until the stores have a pin.
  const faults = plan.faults.filter(({ kind }) => kind !== 'power' && kind !== 'pin');
  let at = Math.max(...plan.lanes.map(({ addedAt }) => addedAt), ...plan.processes.map(({ startAt }) => startAt));
  at += prng.int(1500, 4000);
  for (let cuts = prng.int(1, 3); cuts > 0; cuts--) {
    const forMs = prng.int(10, plan.timing.ttlMs);
    faults.push({ ...plan.faults[0]!, kind: 'power', at, forMs });
    at += forMs + prng.int(1, prng.pick([1000, 6000]));
  }
  const auto = { ...plan, faults, healAt: Math.max(plan.healAt, at), autoRecover: true };
  return withLostStore(auto);
}

/** Two or three groups of two. In eight consecutive seeds, the first move has a kill and a power cut at each step. */
export function drawGroupFleet(seed: number, autoRecover: boolean): FleetPlan {
  const plan = drawFleet(seed);
  const prng = new Prng(seed, 'groups');
  const processes = [...'abcdef'.slice(0, prng.pick([4, 4, 6]))].map((letter, at) => ({
    id: `seq-${letter}`,
    capacity: 1,
    group: `g${at >> 1}`,
    // The later groups start empty.
    startAt: at < 2 ? 0 : 5000,
  }));
  const lanes = plan.lanes.slice(0, 2).map((lane, at) => ({ ...lane, addedAt: 0, ...(at === 0 && { thinkMs: 300 }) }));
  const moves = Array.from({ length: prng.int(1, 3) }, (_, at): GroupMove => {
    const first = (seed >> 2) % 2 === 0 ? 'kill' : 'power';
    return {
      afterMs: at === 0 ? 6000 : prng.int(0, 4000),
      step: at === 0 ? MOVE_STEPS[seed % MOVE_STEPS.length]! : prng.pick(MOVE_STEPS),
      isReversed: prng.chance(0.3),
      fault: {
        kind: at === 0 ? first : prng.pick(['kill', 'drain', 'pause', 'isolate', 'restart', 'noise'] as const),
        at,
        forMs: prng.int(10, plan.timing.ttlMs),
        process: prng.int(0, processes.length - 1),
        node: prng.int(0, plan.nodes - 1),
        lane: at === 0 ? 0 : prng.int(0, 1),
      },
    };
  });
  return { ...plan, processes, lanes, moves, faults: [], healAt: 10_000 + 8000 * moves.length, autoRecover };
}

/** One lane, in groups that differ. Four consecutive seeds have each mistake before and during a move. */
export function drawDifferingFleet(seed: number): FleetPlan {
  const plan = drawGroupFleet(seed, false);
  const prng = new Prng(seed, 'mistake');
  const mistake = {
    lacks: seed % 4 < 2 ? 'child' : 'backup',
    when: (seed + (seed >> 2)) % 2 === 0 ? 'before' : 'during',
    forMs: prng.int(6000, 10_000),
  } as const;
  const moves = plan.moves!.map(({ fault, ...move }, at): GroupMove => {
    // The simulated recovery cannot read a trimmed store.
    const kind = fault.kind === 'power' ? 'drain' : fault.kind;
    const step = at === 0 ? prng.pick(MOVE_STEPS) : move.step;
    return { ...move, step, afterMs: at === 0 ? 10_000 : move.afterMs, fault: { ...fault, kind, lane: 0 } };
  });
  const healAt = plan.healAt + 4000 + mistake.forMs;
  return { ...plan, lanes: plan.lanes.slice(0, 1), retainBlocks: 10, moves, mistake, healAt };
}

/** In a quarter of the seeds the last power cut takes a store, too. */
function withLostStore(plan: FleetPlan): FleetPlan {
  const prng = new Prng(plan.seed, 'lost store');
  if (!prng.chance(0.25)) return plan;
  const cut = plan.faults.at(-1)!;
  const how = prng.pick(['missing', 'missing', 'emptied', 'restored', 'copied'] as const);
  const store = { how, savedAt: prng.int(0, cut.at - 1), returns: how === 'missing' && prng.chance(0.6) };
  const faults = [...plan.faults.slice(0, -1), { ...cut, store, process: prng.int(0, plan.processes.length - 1) }];
  // The others get the time in which they would recover without it, and must say for which store they wait.
  const quietAt = Math.max(cut.at + 2 * plan.timing.ttlMs, ...faults.map(({ at, forMs }) => at + forMs));
  const { tellMs, calmMs } = HOST_TIMES.recovery;
  return { ...plan, faults, healAt: Math.max(plan.healAt, quietAt + tellMs + calmMs + SLOW_SYNCS_MS) };
}
