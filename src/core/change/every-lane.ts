// The one way to change a set of lanes, of which a single lane is the small case: plan every lane, confirm once, apply
// the plans side by side, and report what is left. Each lane is changed and verified by the rules for one lane. No
// progress is stored: a second run finds on the nodes what is done.
import { setMaxListeners } from 'node:events';
import { DEFAULT_LANE } from '../text/default-lane.js';
import { distinct, inLane, type NextStep } from '../errors/steps.js';
import { SeqError } from '../errors/errors.js';
import { namesText } from '../text/names-text.js';
import { ProgressCounter, type BeginPhase } from '../text/progress.js';
import { mapConcurrently } from '../base/concurrency.js';
import { requireCurrentLevel } from '../format/versions/level.js';
import { quorumOf } from '../protocol/quorum.js';
import { findLane, memberViews, type FoundLane, type LaneAccess } from '../nodes/discovery/find-lane.js';
import { LANES_AT_ONCE } from '../fleet/lanes-held.js';

/** `Result`: what the change says in detail about one lane. */
export interface LanePlan<Result = unknown> {
  /** What happens to the lane, in words that lanes in the same state share. */
  text: string;
  /** Nothing is to be done in this lane. Absent: it is `planned`. */
  state?: 'not-needed' | 'left';
  /** Of a plan that decides data. */
  digest?: string;
  /** Why an acknowledged block may be lost. */
  doubts?: string[];
  result?: Result;
}

/** Both throw SeqError when this lane cannot be changed. */
export interface LaneChange<Result = unknown> {
  /** Reads only. Null: the lane needs nothing. `before`: for the home lane, the plans of all others. */
  plan(found: FoundLane, before: readonly LaneOutcome<Result>[]): Promise<LanePlan<Result> | null>;
  make(found: FoundLane, planned: LaneOutcome<Result>): Promise<{ warnings: string[]; result?: Result }>;
  /** Whether the home lane must wait for this one. By default it waits for every lane that is not done. */
  holdsHome?(lane: LaneOutcome<Result>): boolean;
  /** The home lane is changed before the others, and they are left as they are if that fails. */
  isHomeFirst?: boolean;
  /** The change also works on a lane that needs `seq cluster upgrade`. */
  acceptsLowerLevel?: boolean;
}

export interface LaneOutcome<Result = unknown> extends Omit<LanePlan<Result>, 'state'> {
  /** '' for the default lane. */
  lane: string;
  /** `left`: the pattern leaves it out, or it is the home lane and waits for other lanes. */
  state: 'planned' | 'changed' | 'not-needed' | 'refused' | 'left';
  error?: SeqError;
}

/** Which lanes a change is about. */
export interface LaneScope {
  /** The lane whose nodes the command was given: as a rule the default lane. Others are found through it. */
  home: string;
  /** The other lanes. */
  names: readonly string[];
  wanted(lane: string): boolean;
  /** The home lane is changed although other lanes are not. */
  leavesLanes: boolean;
}

export interface EveryLaneOptions<Result = unknown> extends LaneScope {
  access: LaneAccess;
  change: LaneChange<Result>;
  /** The command that goes on after a break. */
  again: NextStep;
  signal: AbortSignal;
  step(doing: string): void;
  beginPhase?: BeginPhase | undefined;
}

export interface EveryLaneDone<Result = unknown> {
  /** The home lane is the last. */
  lanes: LaneOutcome<Result>[];
  warnings: string[];
}

export interface EveryLaneChange<Result = unknown> extends EveryLaneOptions<Result> {
  dryRun: boolean;
  /** Judges the plan as a whole, also in a dry run. It may throw, or leave lanes out. Returns warnings. */
  review?(plan: LaneOutcome<Result>[]): string[] | Promise<string[]>;
  /** Every lane, as it is now. One that was added meanwhile has begun without the change, and gets it afterwards. */
  relist?: (() => Promise<readonly string[]>) | undefined;
  /** Throws when the operator does not agree. */
  confirm(plan: readonly LaneOutcome<Result>[]): Promise<void>;
}

/** All steps in their order. Throws as `requireFinished` does. */
export async function changeEveryLane<Result>(options: EveryLaneChange<Result>): Promise<EveryLaneDone<Result>> {
  const lanes = await planLanes(options);
  const warnings = (await options.review?.(lanes)) ?? [];
  const isAnyPlanned = lanes.some(({ state }) => state === 'planned');
  if (options.dryRun && isAnyPlanned) return { lanes, warnings: [...warnings, ...partialWarnings(lanes)] };
  if (isAnyPlanned) await options.confirm(lanes);
  const done = await applyLanes(lanes, options);
  requireFinished(done.lanes, options.again);
  const late = isAnyPlanned ? await changeLateLanes(done.lanes, options) : { lanes: [], warnings: [] };
  const all = [...late.lanes, ...done.lanes];
  requireFinished(all, options.again);
  return { lanes: all, warnings: [...new Set([...warnings, ...done.warnings, ...late.warnings])] };
}

/** For a plan that changes some lanes although others are refused. */
export function partialWarnings(plan: readonly LaneOutcome[]): string[] {
  const refused = plan.filter(({ state }) => state === 'refused');
  if (refused.length === 0) return [];
  return [`${laneNamesText(refused)} cannot be changed now; the command changes the others, and ends with PARTIAL`];
}

/** The home lane is changed by now, so lanes that are added from here on begin with the change. */
async function changeLateLanes<Result>(
  done: readonly LaneOutcome<Result>[],
  options: EveryLaneChange<Result>,
): Promise<EveryLaneDone<Result>> {
  const known = new Set(done.map(({ lane }) => lane));
  const names = ((await options.relist?.()) ?? []).filter((lane) => !known.has(lane));
  if (names.length === 0) return { lanes: [], warnings: [] };
  options.step(`also changing lanes that were added in the meantime: ${namesText(names)}`);
  const late = await mapConcurrently(names, LANES_AT_ONCE, (lane) => planLane(options, lane, []));
  const plan = [...late, done.at(-1)!];
  const warnings = (await options.review?.(plan)) ?? [];
  const applied = await applyLanes(plan, options);
  return { lanes: applied.lanes.slice(0, -1), warnings: [...warnings, ...applied.warnings] };
}

/** Reads only. A lane that cannot be changed is `refused`, with its error. */
export async function planLanes<Result>(options: EveryLaneOptions<Result>): Promise<LaneOutcome<Result>[]> {
  const { names, home, step } = options;
  if (names.length > 0) step(`planning ${names.length} lanes and the default lane`);
  const counter = countLanes(options, 'planned', names.length);
  const others = await mapConcurrently(names, LANES_AT_ONCE, (lane) =>
    planLane(options, lane, []).finally(() => counter.advance(1)),
  );
  return [...others, heldBack(await planLane(options, home, others), others, options)];
}

function countLanes(
  { beginPhase }: Pick<EveryLaneOptions, 'beginPhase'>,
  what: string,
  lanes: number,
): ProgressCounter {
  const counter = new ProgressCounter(lanes > 1 ? beginPhase?.(what, 'lanes') : undefined);
  counter.expect(lanes);
  return counter;
}

/** What the runner needs once the plans exist. */
type ApplyOptions<Result> = Omit<EveryLaneOptions<Result>, 'names' | 'wanted' | 'again' | 'change'> & {
  change: Omit<LaneChange<Result>, 'plan'>;
};

/** Carries out what is `planned`, as a rule the home lane last. A lane that fails is `refused`, with its error. */
export async function applyLanes<Result>(
  plan: readonly LaneOutcome<Result>[],
  options: ApplyOptions<Result>,
): Promise<EveryLaneDone<Result>> {
  const { access, change, home, signal, step } = options;
  // Every lane that waits listens to the signal.
  setMaxListeners(0, signal);
  const planned = plan.filter(({ state }) => state === 'planned').length;
  const warnings = new Set<string>();
  const counter = countLanes(options, 'finished', planned);
  let ended = 0;
  let failed = 0;
  const make = async (one: LaneOutcome<Result>): Promise<LaneOutcome<Result>> => {
    signal.throwIfAborted();
    // A whole batch of failures has one cause, and each further lane would wait for its whole timeout.
    if (one.state !== 'planned' || (failed >= LANES_AT_ONCE && one.lane !== home)) return one;
    if (planned > 1) step(`${ended} of ${planned} lanes are done`);
    try {
      const { warnings: own, ...made } = await change.make(await findLane(access, one.lane), one);
      for (const text of own) warnings.add(text);
      ended += 1;
      counter.advance(1);
      return { ...one, ...made, state: 'changed' };
    } catch (error) {
      failed += 1;
      return { ...one, ...refusal(error, signal) };
    }
  };
  const first = change.isHomeFirst ? await make(plan.at(-1)!) : undefined;
  const others =
    first?.state === 'refused' ? plan.slice(0, -1) : await mapConcurrently(plan.slice(0, -1), LANES_AT_ONCE, make);
  const last = first ?? (await make(heldBack(plan.at(-1)!, others, options)));
  return { lanes: [...others, last], warnings: [...warnings] };
}

async function planLane<Result>(
  { access, change, wanted, home, signal }: EveryLaneOptions<Result>,
  lane: string,
  before: readonly LaneOutcome<Result>[],
): Promise<LaneOutcome<Result>> {
  signal.throwIfAborted();
  const found = await findLane(access, lane);
  const planFound = async (): Promise<LanePlan<Result> | null> => {
    if (!change.acceptsLowerLevel) requireCurrentLevel(memberViews(found), quorumOf(found.members.length));
    return change.plan(found, before);
  };
  const outcome = await planFound().then(
    (plan): LaneOutcome<Result> =>
      plan === null ? { lane, state: 'not-needed', text: '' } : { lane, state: 'planned', ...plan },
    (error: unknown): LaneOutcome<Result> => ({ lane, ...refusal(error, signal) }),
  );
  const isLeft = lane !== home && !wanted(lane) && outcome.state !== 'not-needed';
  return isLeft ? { ...outcome, state: 'left', text: 'not matched by --lanes', doubts: [] } : outcome;
}

function heldBack<Result>(
  home: LaneOutcome<Result>,
  others: readonly LaneOutcome<Result>[],
  { leavesLanes, change }: ApplyOptions<Result>,
): LaneOutcome<Result> {
  const awaited = others.filter(
    (one) => (one.state === 'left' || one.state === 'refused') && change.holdsHome?.(one) !== false,
  );
  if (leavesLanes || home.state !== 'planned' || awaited.length === 0) return home;
  return { ...home, state: 'left', text: `must be changed last, after ${laneNamesText(awaited)}` };
}

/** One lane's trouble is its own. An interrupt and a bug concern all lanes. */
function refusal(error: unknown, signal: AbortSignal): { state: 'refused'; text: string; error: SeqError } {
  signal.throwIfAborted();
  if (!(error instanceof SeqError)) throw error;
  return { state: 'refused', text: error.message, error };
}

/** Throws a lane's own error when no lane was changed, and PARTIAL when some were changed and others were not. */
export function requireFinished(
  lanes: readonly LaneOutcome[],
  again: NextStep,
  refused = lanes.filter(({ state }) => state === 'refused'),
): void {
  const home = lanes.at(-1)!;
  // What is wrong with the home lane is as a rule wrong with the servers, so it is named first.
  const first = refused.includes(home) ? home : refused[0];
  if (first?.error === undefined) return;
  if (lanes.length === 1) throw first.error;
  const rest = refused.filter((one) => one !== first);
  const others = rest.length === 0 ? '' : ` (also refused: ${laneNamesText(rest)})`;
  const where = first.lane === DEFAULT_LANE ? 'the default lane' : `lane ${first.lane}`;
  const message = `${where}: ${first.error.message}${others}`;
  const { code, exit, why, changed, steps, retryable } = first.error;
  const next = inLane(first.lane, steps);
  if (!lanes.some(({ state, error }) => state === 'changed' || (error && error.changed !== 'nothing')))
    throw new SeqError({ code, exit, message, why, changed, next, retryable, cause: first.error });
  const done = lanes.filter(({ state }) => state === 'changed' || state === 'not-needed').length;
  throw new SeqError({
    code: 'PARTIAL',
    message: `${done} of ${lanes.length} lanes are done; ${message}`,
    why,
    changed: 'some',
    next: distinct([...next, again]),
    retryable: true,
    cause: first.error,
  });
}

export function laneNamesText(lanes: readonly { lane: string }[]): string {
  return namesText(lanes.map(({ lane }) => lane || 'the default lane'));
}
