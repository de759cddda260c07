// Makes one change in many lanes (`--lanes` of node replace, cluster resize and cluster recover): one plan, one
// confirmation, the lanes side by side, and the default lane last. Each lane is changed by the rules for one lane. No
// progress is stored: a second run finds on the nodes what is done.
import { EXIT, SeqError } from '../../errors.js';
import { namesText } from '../add-lanes.js';
import { inTurns } from '../lane-nodes.js';
import { findLane, type FoundLane, type LaneAccess } from './find-lane.js';
import { LANES_AT_ONCE } from './lanes-held.js';

export interface LanePlan {
  /** What happens to the lane, in words that lanes in the same state share. */
  text: string;
  /** Of a plan that decides data. */
  digest?: string;
  /** Why an acknowledged block may be lost. */
  doubts?: string[];
}

/** Both throw SeqError where the command for one lane would. */
export interface LaneChange {
  /** Reads only. Null: the lane needs nothing. */
  plan(found: FoundLane): Promise<LanePlan | null>;
  /** Returns warnings. */
  make(found: FoundLane, plan: LanePlan): Promise<string[]>;
}

export interface LaneOutcome extends LanePlan {
  /** '' for the default lane. */
  lane: string;
  /** `left`: the pattern leaves it out, or it is the default lane and waits for other lanes. */
  state: 'planned' | 'changed' | 'not-needed' | 'refused' | 'left';
  error?: SeqError;
}

export interface EveryLaneOptions {
  access: LaneAccess;
  /** Every lane but the default one. */
  names: readonly string[];
  wanted(lane: string): boolean;
  change: LaneChange;
  /** The default lane is changed although other lanes are not. */
  leavesLanes: boolean;
  dryRun: boolean;
  /** Throws when the operator does not agree. */
  confirm(plan: readonly LaneOutcome[]): Promise<void>;
  /** What follows once the default lane is done and waits for no other lane. A second run repeats it. */
  finish?(): Promise<void>;
  /** The command that goes on after a break. */
  again: string;
  signal: AbortSignal;
  step(doing: string): void;
}

export interface EveryLaneDone {
  /** The default lane is the last. */
  lanes: LaneOutcome[];
  warnings: string[];
}

/** Throws a lane's own error when no lane can be changed, and PARTIAL when some were changed and others were not. */
export async function changeEveryLane(options: EveryLaneOptions): Promise<EveryLaneDone> {
  const { names, signal, step } = options;
  step(`planning ${names.length} lanes and the default lane`);
  const lanes = await inTurns([...names, ''], LANES_AT_ONCE, (lane) => planLane(options, lane));
  const home = lanes.at(-1)!;
  const awaited = (): LaneOutcome[] =>
    options.leavesLanes ? [] : lanes.slice(0, -1).filter(({ state }) => state === 'left' || state === 'refused');
  const holdBack = (): void => {
    if (home.state === 'planned' && awaited().length > 0)
      Object.assign(home, { state: 'left', text: `it goes last, after ${laneNamesText(awaited())}` });
  };
  holdBack();
  const planned = lanes.filter(({ state }) => state === 'planned');
  if (options.dryRun) {
    if (planned.length === 0) refuseUnfinished(lanes, options.again);
    return { lanes, warnings: [] };
  }
  if (planned.length > 0) await options.confirm(lanes);
  const warnings = new Set<string>();
  let [ended, failed] = [0, 0];
  const make = async (one: LaneOutcome): Promise<void> => {
    signal.throwIfAborted();
    // So many failures have one cause, and each further lane would wait for its whole timeout.
    if (one.state !== 'planned' || (failed >= LANES_AT_ONCE && one !== home)) return;
    step(`${ended} of ${planned.length} lanes are done`);
    try {
      for (const text of await options.change.make(await findLane(options.access, one.lane), one)) warnings.add(text);
      one.state = 'changed';
      ended += 1;
    } catch (error) {
      Object.assign(one, refusal(error, signal));
      failed += 1;
    }
  };
  await inTurns(lanes.slice(0, -1), LANES_AT_ONCE, make);
  holdBack();
  await make(home);
  if (home.state !== 'refused' && awaited().length === 0) await options.finish?.();
  refuseUnfinished(lanes, options.again);
  return { lanes, warnings: [...warnings] };
}

async function planLane({ access, change, wanted, signal }: EveryLaneOptions, lane: string): Promise<LaneOutcome> {
  signal.throwIfAborted();
  const outcome = await change.plan(await findLane(access, lane)).then(
    (plan): LaneOutcome =>
      plan === null ? { lane, state: 'not-needed', text: '' } : { lane, state: 'planned', ...plan },
    (error: unknown) => ({ lane, ...refusal(error, signal) }),
  );
  const isLeft = lane !== '' && !wanted(lane) && outcome.state !== 'not-needed';
  return isLeft ? { lane, state: 'left', text: 'the pattern leaves it out' } : outcome;
}

/** One lane's trouble is its own. An interrupt and a bug are everybody's. */
function refusal(error: unknown, signal: AbortSignal): Omit<LaneOutcome, 'lane'> {
  signal.throwIfAborted();
  if (!(error instanceof SeqError)) throw error;
  return { state: 'refused', text: error.message, error };
}

function refuseUnfinished(lanes: readonly LaneOutcome[], again: string): void {
  const refused = lanes.filter(({ state }) => state === 'refused');
  const first = refused[0]?.error;
  if (first === undefined) return;
  const others = refused.length === 1 ? '' : ` (also refused: ${laneNamesText(refused.slice(1))})`;
  const where = refused[0]!.lane === '' ? 'the default lane' : `lane ${refused[0]!.lane}`;
  const message = `${where}: ${first.message}${others}`;
  const { code, exit, why, changed, next, retryable } = first;
  if (!lanes.some(({ state, error }) => state === 'changed' || (error && error.changed !== 'nothing')))
    throw new SeqError({ code, exit, message, why, changed, next, retryable, cause: first });
  const done = lanes.filter(({ state }) => state === 'changed' || state === 'not-needed').length;
  throw new SeqError({
    code: 'PARTIAL',
    exit: EXIT.partial,
    message: `${done} of ${lanes.length} lanes are done; ${message}`,
    why,
    changed: 'some',
    next: [...new Set([...next, again])],
    retryable: true,
    cause: first,
  });
}

export function laneNamesText(lanes: readonly { lane: string }[]): string {
  return namesText(lanes.map(({ lane }) => lane || 'the default lane'));
}
