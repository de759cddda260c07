// `seq rollout` (docs/MAINTENANCE.md): restarts the targets of a plan one at a time, each when checks.ts allows it. At
// the first failure it changes nothing more, so the target keeps its cordon, and the record shows what is left.
import { settledWithin, sleep } from '../base/pause.js';
import { SeqError } from '../errors/errors.js';
import { inLane, seq } from '../errors/steps.js';
import type { CommandProcess } from '../format/node-records/rollout-record.js';
import type { Clock } from '../ports/ports.js';
import { duration } from '../text/duration.js';
import { namesText } from '../text/names-text.js';
import {
  checkAfterRestart,
  checkBeforeRestart,
  checkHeartbeats,
  lanesBehind,
  lanesWithoutSuccessor,
  type Obstacle,
  type Turn,
} from './checks.js';
import { workingIn, type ClusterState } from './cluster-state.js';
import { cordonsOf, laneNames, ROLLOUT_CORDON_REASON, type Plan, type Target } from './plan.js';

export interface StartedCommand {
  /** Undefined if it could not be started. */
  process: CommandProcess | undefined;
  /** Resolves with '' after exit code 0, and otherwise with the failure, such as `exited with 1`. */
  ended: Promise<string>;
}

export interface CordonChange {
  id: string;
  undo: boolean;
  /** '' keeps the cordon that is there. */
  reason: string;
  exemptLanes: readonly string[];
}

export interface RolloutPorts {
  clock: Clock;
  signal: AbortSignal;
  /** For each wait, and for each run of the command. */
  timeoutMs: number;
  read(): Promise<ClusterState>;
  /** Throws unless this rollout holds its lock. */
  requireLock(): Promise<void>;
  setCordon(change: CordonChange): Promise<void>;
  startCommand(target: Target): StartedCommand;
  /** Stores on the nodes which targets are not done, and the command that may be running. */
  record(left: readonly string[], command?: CommandProcess): Promise<void>;
  audit(outcome: string): Promise<void>;
  /** Names the current step, for the error after a signal. */
  step(doing: string): void;
  progress(line: string): void;
}

export interface RolloutProgress {
  done: string[];
  /** The first one may have been restarted. */
  left: string[];
  /** False if nothing was changed. */
  hasBegun: boolean;
  warnings: string[];
  failure?: unknown;
}

type TurnPorts = RolloutPorts & {
  beforeChange(): Promise<void>;
  onCommand(command: StartedCommand): Promise<void>;
};

const POLL_MS = 200;
const PROGRESS_MS = 5000;
/** Replicas need about a second to compare their states, and a faulty build often fails with its first blocks. */
const STABLE_MS = 5000;
/** The obstacles that waiting does not cure. A verdict from before the restart lapses with the next comparison. */
const GRACE_MS: Partial<Record<Obstacle['kind'], number>> = {
  'wrong-target': 0,
  crashed: 0,
  dropped: 5000,
  diverged: 15_000,
};

const WHY: Record<Obstacle['kind'], string> = {
  unknown: 'a rollout takes no step while the state of the cluster is unknown',
  worse: 'the cluster is worse than at the start of the rollout',
  unsafe: 'the restart could have stopped a lane',
  'not-restarted': 'the command has succeeded, but the same process is still running',
  'wrong-target': 'the command may restart another target than the one that it is given',
  unready: 'the next restart needs this target to work again',
  crashed: 'the new build may fail in the same way on every sequencer that gets it',
  dropped: 'the command would take that setting from every sequencer',
  diverged: 'the new build computes another state, so it would stop every sequencer that gets it',
};

/** Never throws. The failure is ROLLOUT_STOPPED, an error of a cordon or of the lock, or the reason of the signal. */
export async function runRollout(plan: Plan, start: ClusterState, ports: RolloutPorts): Promise<RolloutProgress> {
  const ids = plan.targets.map(({ id }) => id);
  const result: RolloutProgress = { done: [], left: [...ids], hasBegun: false, warnings: [...plan.warnings] };
  const beforeChange = async (): Promise<void> => {
    await ports.requireLock();
    if (result.hasBegun) return;
    await ports.record(result.left);
    result.hasBegun = true;
    await ports.audit(`began with ${namesText(ids)}`);
  };
  let hasCommandEnded = false;
  const onCommand = (command: StartedCommand): Promise<void> => {
    hasCommandEnded = false;
    void command.ended.then(() => (hasCommandEnded = true));
    return ports.record(result.left, command.process);
  };
  try {
    let state = start;
    for (const [at, target] of plan.targets.entries()) {
      const progress = (line: string): void => ports.progress(`[${at + 1}/${ids.length}] ${target.id}: ${line}`);
      state = await takeTurn({ plan, target, start }, { ...ports, progress, beforeChange, onCommand });
      result.done.push(result.left.shift()!);
      await ports.record(result.left);
      progress('done');
    }
    const dead = state.lanes.filter((lane) => plan.deadLanes.includes(lane.name) && workingIn(lane).length === 0);
    if (dead.length > 0) result.warnings.push(`still no sequencer can lead ${laneNames(dead.map(({ name }) => name))}`);
  } catch (error) {
    result.failure = error;
    // Without the lock, the record may be that of another rollout.
    if (hasCommandEnded)
      await ports
        .requireLock()
        .then(() => ports.record(result.left))
        .catch(() => undefined);
  }
  if (result.hasBegun) await ports.audit(outcomeOf(result)).catch(() => undefined);
  return result;
}

function outcomeOf({ done, left }: RolloutProgress): string {
  const restarted = `restarted ${namesText(done) || 'none'}`;
  return left.length === 0 ? restarted : `${restarted}, and stopped with ${namesText(left)} left`;
}

async function takeTurn(turn: Turn, ports: TurnPorts): Promise<ClusterState> {
  const { plan, target } = turn;
  const { id } = target;
  ports.step(`waiting until it is safe to restart ${id}`);
  const safe = await waitUntil(ports, (now) => checkBeforeRestart(turn, now));
  if (plan.kind === 'sequencers') await cordon(target, safe, ports);
  ports.step(`waiting until it is safe to restart ${id}`);
  const before = await waitUntil(ports, (now) => checkBeforeRestart(turn, now) ?? checkHeartbeats(safe, now));
  await runCommand(target, ports);
  ports.step(`waiting until ${id} has restarted and works`);
  const after = await waitUntil(ports, backCheck(turn, before, ports.clock));
  if (plan.kind === 'sequencers' && cordonsOf(id, after).join() === 'rollout') {
    await ports.beforeChange();
    await ports.setCordon({ id, undo: true, reason: ROLLOUT_CORDON_REASON, exemptLanes: [] });
  }
  return after;
}

/**
 * A standby is cordoned too, so that it takes no lane before its new process has been checked. Where nobody else can
 * lead, a cordon would only delay its return.
 */
async function cordon(target: Target, now: ClusterState, ports: TurnPorts): Promise<void> {
  const { id } = target;
  const exemptLanes = lanesWithoutSuccessor(target, now);
  const lanes = now.lanes.filter(({ name }) => !exemptLanes.includes(name));
  const isNeeded = lanes.some(({ sequencers }) => sequencers.some((one) => one.id === id));
  const handsOver = lanes.some(({ leader }) => leader === id);
  const isOperators = cordonsOf(id, now).includes('operator');
  if (!isNeeded || (isOperators && !handsOver)) return;
  await ports.beforeChange();
  ports.progress(handsOver ? 'handing over' : 'cordoning');
  await ports.setCordon({ id, undo: false, reason: isOperators ? '' : ROLLOUT_CORDON_REASON, exemptLanes });
}

async function runCommand(target: Target, ports: TurnPorts): Promise<void> {
  const { clock, signal, timeoutMs } = ports;
  await ports.beforeChange();
  signal.throwIfAborted();
  ports.progress('running the command');
  const command = ports.startCommand(target);
  const pid = command.process?.pid;
  await ports.onCommand(command);
  ports.step(`waiting for the command for ${target.id} (pid ${pid}), which was left running`);
  const failure = await settledWithin(clock, timeoutMs, command.ended, signal);
  signal.throwIfAborted();
  if (failure === '') return;
  throw new SeqError({
    code: 'ROLLOUT_STOPPED',
    message: `the command for ${target.id} ${failure ?? `has not ended after ${duration(timeoutMs)}`}`,
    why:
      failure === undefined
        ? `it still runs as pid ${pid}, because a rollout never kills it; the next one on this machine waits for it`
        : 'a rollout stops at the first failure',
    changed: 'some',
    next: [seq('status')],
  });
}

/** Under load, some lane is always a few blocks ahead, so it is enough that each lane has been caught up once. */
function backCheck(turn: Turn, before: ClusterState, clock: Clock): (now: ClusterState) => Obstacle | undefined {
  const { plan, target } = turn;
  let stable: { sinceMs: number; state: ClusterState; behind: string[] } | undefined;
  return (now) => {
    const obstacle = checkAfterRestart(turn, before, now);
    if (obstacle !== undefined || plan.kind === 'nodes') {
      stable = undefined;
      return obstacle;
    }
    const behind = lanesBehind(target, now).filter((lane) => stable?.behind.includes(lane) ?? true);
    if (stable === undefined || stable.behind.length > 0) stable = { sinceMs: clock.now(), state: now, behind };
    if (behind.length > 0) return { kind: 'unready', text: `${target.id} is catching up in ${laneNames(behind)}` };
    const hasChild = now.lanes.some(({ sequencers }) => sequencers.some((one) => one.id === target.id && one.hasChild));
    if (hasChild && clock.now() - stable.sinceMs < STABLE_MS)
      return { kind: 'unready', text: `the child process of ${target.id} has only just become ready` };
    return checkHeartbeats(stable.state, now);
  };
}

/** Returns the first reading without an obstacle. */
async function waitUntil(
  ports: RolloutPorts,
  check: (now: ClusterState) => Obstacle | undefined,
): Promise<ClusterState> {
  const { clock, timeoutMs } = ports;
  const startedAt = clock.now();
  let progressAt = startedAt + PROGRESS_MS;
  let lasting: { kind: Obstacle['kind']; sinceMs: number } | undefined;
  for (;;) {
    const readAt = clock.now();
    const state = await ports.read();
    ports.signal.throwIfAborted();
    const obstacle = check(state);
    if (obstacle === undefined) return state;
    const now = clock.now();
    if (lasting?.kind !== obstacle.kind) lasting = { kind: obstacle.kind, sinceMs: now };
    if (now - lasting.sinceMs >= (GRACE_MS[obstacle.kind] ?? Infinity)) throw stopped(obstacle, '');
    if (now - startedAt >= timeoutMs) throw stopped(obstacle, `after ${duration(timeoutMs)}, `);
    if (now >= progressAt) {
      ports.progress(`waiting for ${duration(now - startedAt)}: ${obstacle.text}`);
      progressAt = now + Math.max(PROGRESS_MS, (now - startedAt) / 4);
    }
    // A reading of many lanes costs the nodes time that they need for what is waited for.
    await sleep(ports, Math.max(POLL_MS, now - readAt));
  }
}

function stopped({ kind, text, lane }: Obstacle, prefix: string): SeqError {
  return new SeqError({
    code: 'ROLLOUT_STOPPED',
    message: `${prefix}${text}`,
    why: WHY[kind],
    changed: 'some',
    next: lane === undefined ? [seq('status')] : inLane(lane, [seq('status')]),
  });
}
