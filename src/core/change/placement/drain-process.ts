// `seq lane drain` (docs/LANES.md): leaves an order for one process on the nodes, and reads from its presence record
// what remains. The process hands its lanes over by itself, and ends. A second order takes the drain back.
import { advice, inLane, seq } from '../../errors/steps.js';
import { quorumOf } from '../../timings/config.js';
import { SeqError } from '../../errors/errors.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { sleep } from '../../base/pause.js';
import { namesText } from '../../text/names-text.js';
import {
  drainOrder,
  liveProcesses,
  memberOf,
  newestRecords,
  orderCall,
  remainingText,
  undoToken,
  type FleetMember,
  type Remaining,
} from '../../fleet/processes.js';
import { askProcessLane, processViews, requireProcess, requireProcessViews, type SteerOptions } from './fleet-state.js';
import { awaitDeparture } from '../roster/await-departure.js';
import { onlyCopyWarnings, readLaneCopies } from '../roster/only-copies.js';
import {
  claimDeparture,
  cordonWarnings,
  isOrdered,
  lanesOf,
  lastOfGroupWarnings,
  requireSuccessors,
  servedNames,
  stuckLanes,
  successorsAmong,
  type StuckLane,
} from './successors.js';
import { HOST_TIMES } from '../../timings/times.js';

export interface DrainOptions extends SteerOptions {
  /** The id of the cluster. */
  cluster: string;
  id: string;
  /** Until it has ended. Otherwise until it has begun. */
  wait: boolean;
  confirm: (plan: Drained) => Promise<void>;
  /** Called with a line when what remains has changed, or is stuck. */
  progress: (line: string) => void;
}

export interface Drained {
  id: string;
  /** `running`: a dry run, or a drain that was taken back. */
  state: 'running' | 'draining' | 'ended';
  /** Lanes that it led when it was asked. */
  led: number;
  remaining: Remaining;
  /** The processes that stay. */
  successors: string[];
  warnings: string[];
}

const POLL_MS = 200;

/** Throws NO_SUCCESSOR when a lane would be left without a process. */
export async function drainProcess(options: DrainOptions): Promise<Drained> {
  const { id, operator } = options;
  const { process, plan, staying, leaving, isAsked } = await readDrain(options);
  const lanes = isAsked ? [] : await lanesOf(process, options);
  if (!isAsked) await requireSuccessors(process, staying, lanes, options);
  plan.successors = successorsAmong(staying, process, lanes).map((one) => one.id);
  const store = { name: `the store of ${id}`, sequencer: id, leaving };
  if (!isAsked) plan.warnings = onlyCopyWarnings(store, await readLaneCopies(options, servedNames(process, lanes)));
  plan.warnings.push(...cordonWarnings(staying, lanes), ...lastOfGroupWarnings(process, staying));
  if (options.dryRun || plan.state === 'ended') return plan;
  if (!isAsked) {
    await options.confirm(plan);
    plan.successors = await claimDeparture(process, lanes, options);
    const change = { before: `${id} leads ${plan.led} lanes`, after: `${id} ends` };
    plan.warnings.push(...(await order(orderCall(drainOrder(id), process.instance, operator.by), change, options)));
  }
  const outcome = await watch(process, options);
  if (options.wait) {
    options.step(`waiting until the store of ${id} has left the roster`);
    await awaitDeparture(id, options);
  }
  return { ...plan, ...outcome };
}

/** The process takes its lanes again, and is ready again. One that is not being drained is left as it is. */
export async function undoDrain(options: Omit<DrainOptions, 'wait' | 'confirm' | 'progress'>): Promise<Drained> {
  const { id, operator, clock, timeoutMs } = options;
  const { process, plan, isAsked } = await readDrain(options);
  if (plan.state === 'ended') throw hasEnded(id, 'nothing');
  if (options.dryRun || !isAsked) return plan;
  const change = { before: `${id} is being drained`, after: `${id} stays` };
  const warnings = await order(orderCall(drainOrder(id), undoToken(process.instance), operator.by), change, options);
  options.step(`waiting until ${id} accepts lanes again`);
  for (const endAt = clock.now() + timeoutMs; clock.now() < endAt;) {
    const now = await recordOf(process, options);
    if (now?.record.role === 'stopping') throw hasEnded(id, 'some');
    if (now?.draining === false) return { ...plan, state: 'running', remaining: now.remaining, warnings };
  }
  throw unknown(
    `${id} is still draining after ${timeoutMs} ms`,
    'a drain cannot be cancelled if a signal started it; otherwise, the process may be hung',
  );
}

async function readDrain(
  options: SteerOptions & { id: string },
): Promise<{ process: FleetMember; plan: Drained; staying: FleetMember[]; leaving: string[]; isAsked: boolean }> {
  const { id } = options;
  options.step('reading the lanes and the running sequencers');
  const views = await requireProcessViews(options);
  const processes = liveProcesses(views);
  // The same command goes on waiting, also when the process has ended in between.
  const last = newestRecords(views).find((one) => one.id === id && one.role === 'stopping');
  const process = (last && memberOf(last)) ?? requireProcess(id, processes);
  const leaves = (one: FleetMember): boolean => one.draining || isOrdered(one, views, quorumOf(options.nodes.length));
  const staying = processes.filter((one) => one !== process && !leaves(one));
  const { remaining } = process;
  const state = last ? 'ended' : leaves(process) ? 'draining' : 'running';
  const successors = staying.map((one) => one.id);
  const plan: Drained = { id, state, led: remaining.lanes, remaining, successors, warnings: [] };
  const leaving = processes.filter(leaves).map((one) => one.id);
  return { process, plan, staying, leaving, isAsked: leaves(process) };
}

/** Returns warnings. */
async function order(
  call: ReturnType<typeof orderCall>,
  change: { before: string; after: string },
  options: SteerOptions & { id: string },
): Promise<string[]> {
  const { id, nodes } = options;
  options.step(`writing the drain request for ${id} to the nodes`);
  options.changing('unknown', []);
  const stored = await askProcessLane(options, call);
  if (stored.size < quorumOf(nodes.length))
    throw unknown(
      `only ${stored.size} of ${nodes.length} nodes accepted the drain request for ${id}`,
      'the request takes effect when a quorum has it, and nodes that did not respond may have received it',
    );
  options.changing('some', [...stored.keys()]);
  return auditChange(options, { what: 'lane drain', ...change, outcome: 'asked' });
}

/** After a pause, what the process says of itself. Null: too few nodes show it. */
async function recordOf({ id, instance }: FleetMember, options: SteerOptions): Promise<FleetMember | null> {
  await sleep(options, POLL_MS);
  const record = newestRecords((await processViews(options)) ?? []).find((one) => one.id === id);
  const now = record === undefined ? null : memberOf(record);
  if (now === null || now.instance === instance) return now;
  throw unknown(
    `${id} was restarted before this command saw the drain finish`,
    'a restart cancels a drain, so the restarted process is assigned lanes again',
  );
}

async function watch(process: FleetMember, options: DrainOptions): Promise<Pick<Drained, 'state' | 'remaining'>> {
  const { id, clock, timeoutMs, wait, progress } = options;
  const endAt = clock.now() + timeoutMs;
  let now: FleetMember | null;
  let told = '';
  let stuckAt = Infinity;
  options.step(`waiting until ${id} has ${wait ? 'ended' : 'begun to drain'}`);
  do {
    now = await recordOf(process, options);
    if (now?.draining === false && told !== '') throw takenBack(id);
    if (!now?.draining) continue;
    const { remaining } = now;
    if (wait && remainingText(remaining) !== told) {
      progress(`remaining: ${remainingText(remaining)}`);
      stuckAt = clock.now() + HOST_TIMES.drainStuckMs;
    }
    told = remainingText(remaining);
    if (now.record.role === 'stopping') return { state: 'ended', remaining };
    if (!wait) return { state: 'draining', remaining };
    if (clock.now() < stuckAt) continue;
    stuckAt = Infinity;
    const stuck = await stuckLanes(process, await lanesOf(process, options), options);
    if (stuck.length > 0) progress(`waiting for ${stuckText(stuck)}`);
  } while (clock.now() < endAt);
  if (!now?.draining)
    throw unknown(
      `${id} did not report the ${told === '' ? 'start' : 'end'} of its drain within ${timeoutMs} ms`,
      'the process is hung, was killed, or cannot reach the nodes',
    );
  const stuck = await stuckLanes(process, await lanesOf(process, options), options);
  const held = stuck.length > 0 ? `; it is waiting for ${stuckText(stuck)}` : '';
  throw new SeqError({
    code: 'LANES_NOT_MOVED',
    message: `${id} still has ${told} after ${timeoutMs} ms${held}`,
    why:
      "the drain continues until other processes lead all of this process's lanes, including those " +
      'that currently have no leader',
    changed: 'some',
    next: [
      ...stuck.slice(0, 1).flatMap(({ lane }) => inLane(lane, [seq('status')])),
      seq('lane ls', { sort: 'trouble' }),
      options.command,
      advice(`to cancel the drain: seq lane drain ${id} --undo`),
    ],
    retryable: true,
  });
}

/** Lanes with the same reason are named together. */
function stuckText(stuck: readonly StuckLane[]): string {
  const reasons = [...new Set(stuck.map(({ why }) => why))].slice(0, 3);
  const lanesWith = (reason: string): string[] =>
    stuck.flatMap(({ lane, why }) => (why === reason ? lane || 'the default lane' : []));
  return reasons.map((reason) => `${namesText(lanesWith(reason))} (${reason})`).join('; ');
}

function takenBack(id: string): SeqError {
  return new SeqError({
    code: 'EXPECTATION',
    message: `the drain of ${id} was cancelled`,
    why: 'somebody ran seq lane drain --undo',
    changed: 'some',
    next: [seq('history')],
  });
}

function hasEnded(id: string, changed: 'nothing' | 'some'): SeqError {
  return new SeqError({
    code: 'CANDIDATE_NOT_FOUND',
    message: `${id} has already finished draining and exited`,
    why: 'a drain can be cancelled only while the process is running',
    changed,
    next: [advice(`start ${id} again to give it back its share of the lanes`), seq('lane ls')],
  });
}

function unknown(message: string, why: string): SeqError {
  const next = [seq('lane ls')];
  return new SeqError({
    code: 'OUTCOME_UNKNOWN',
    message,
    why,
    changed: 'unknown',
    next,
    retryable: true,
  });
}
