// The operator of a fleet with groups. It runs the shipped `lane balance` and `lane move`, repeats a command that has
// failed, and starts each move's fault when a lane reaches the planned step.
import { SeqError } from '../../../src/core/errors/errors.js';
import { given } from '../../../src/core/errors/steps.js';
import type { SteerOptions } from '../../../src/core/change/placement/fleet-state.js';
import { placeLanes, type PlaceWish } from '../../../src/core/change/placement/place-lanes.js';
import { mergeLanes, parseEntries, type LaneEntry } from '../../../src/core/fleet/entries.js';
import { pause } from '../../../src/core/base/pause.js';
import { OneLife } from '../process.js';
import { Prng } from '../random.js';
import { makeMistake } from './differing.js';
import { startFault } from './faults.js';
import { pinNote } from './moves.js';
import type { GroupMove } from './plan.js';
import { clusterNow, type SimFleet } from './process.js';
import { portOf } from './recovery.js';

const RETRY_MS = 500;
/** By then, the nodes show a process that was restarted. */
const RESTART_MS = 2000;
const STEP_POLL_MS = 2;

export const stepNote = ({ step, fault }: GroupMove): string => `${fault.kind} at the step "${step}"`;

/** The newest entry on any node. */
export function entryOnNodes({ lanes }: SimFleet, lane: string): LaneEntry | undefined {
  const texts = lanes.at(-1)!.nodes.flatMap(({ server }) => server.state.lanes.get(lane) ?? []);
  return mergeLanes(texts.map((text) => parseEntries([{ name: lane, text }]))).get(lane);
}

/** Resolves when the last command has succeeded. `fleet.registry` then has the groups that the operator expects. */
export async function moveBetweenGroups(fleet: SimFleet, moves: readonly GroupMove[]): Promise<void> {
  const { clock, plan } = fleet;
  const random = new Prng(plan.seed, 'operator');
  const run = async (request: PlaceWish, timeoutMs: number): Promise<boolean> => {
    fleet.note(pinNote(JSON.stringify(request)));
    try {
      const { lanes } = await placeLanes({ ...request, acrossGroups: true }, optionsOf(fleet, random, timeoutMs));
      for (const { name, group } of lanes)
        fleet.registry = new Map(fleet.registry).set(name, { ...fleet.registry.get(name)!, group: group! });
      return true;
    } catch (error) {
      if (!(error instanceof SeqError)) throw error;
      fleet.note(`${error.code}: ${error.message}: ${error.why}`);
      return false;
    }
  };
  const repeat = async (request: PlaceWish): Promise<void> => {
    while (!(await run(request, 2 * plan.timing.ttlMs))) await pause(clock, RETRY_MS);
  };
  await repeat({ verb: 'balance' });
  for (const move of moves) {
    await pause(clock, move.afterMs);
    const { name } = plan.lanes[move.fault.lane]!;
    const from = fleet.registry.get(name)!.group!;
    const to = random.pick(plan.processes.map(({ group }) => group!).filter((group) => group !== from));
    const mistake = move === moves[0] && plan.mistake ? makeMistake(fleet, to) : undefined;
    if (mistake && plan.mistake!.when === 'before') await pause(clock, RESTART_MS);
    const struck = strikeAtStep(fleet, move, { name, to });
    const request: PlaceWish = { verb: 'move', names: [name], to };
    if (move.isReversed) {
      while (entryOnNodes(fleet, name)?.group !== to) await Promise.all([run(request, 0), pause(clock, RETRY_MS)]);
      await struck;
    }
    await repeat(move.isReversed ? { ...request, to: from } : request);
    await Promise.all([struck, mistake]);
  }
}

/** Resolves when the fault has begun, or is too late. */
async function strikeAtStep(fleet: SimFleet, move: GroupMove, lane: { name: string; to: string }): Promise<void> {
  const { clock, plan } = fleet;
  const { step, fault } = move;
  const targets = fleet.processes.flatMap(({ seats }, at) =>
    plan.processes[at]!.group === lane.to ? seats[fault.lane]! : [],
  );
  const isReached = (): boolean => {
    const entry = entryOnNodes(fleet, lane.name);
    if (entry?.group !== lane.to) return false;
    return {
      recorded: true,
      copying: targets.some(({ up }) => up),
      'handed over': targets.some(({ sequencer }) => sequencer?.holds),
      finished: entry.movingFrom === undefined,
    }[step];
  };
  while (!isReached() && clock.now() < plan.healAt) await pause(clock, STEP_POLL_MS);
  if (clock.now() >= plan.healAt) return;
  fleet.note(stepNote(move));
  clock.after(Math.min(fault.forMs, plan.healAt - clock.now()), startFault(fleet, fault));
}

function optionsOf(fleet: SimFleet, random: Prng, timeoutMs: number): SteerOptions {
  const life = new OneLife(fleet.clock);
  return {
    nodes: fleet.shared.nodes.map(({ id }) => portOf(fleet, life, { cluster: clusterNow(fleet), lane: '' }, id)),
    openLaneNode: async (identity, { id }) => portOf(fleet, life, identity, id),
    clock: fleet.clock,
    limitMs: 1000,
    random,
    timeoutMs,
    dryRun: false,
    reason: '',
    operator: { by: 'sim', host: 'sim', command: 'seq lane move' },
    command: given('lane move'),
    signal: new AbortController().signal,
    step: () => undefined,
    changing: () => undefined,
  };
}
