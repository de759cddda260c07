// Decides whether a rollout may restart a target, and whether that target is done. Each check returns the first
// obstacle, or undefined. An unknown state is an obstacle. Pure.
import { runningProcesses, workingIn, type ClusterState, type LaneState } from './cluster-state.js';
import { instancesOf, laneNames, type Plan, type Target } from './plan.js';

export interface Obstacle {
  kind:
    'unknown' | 'worse' | 'unsafe' | 'not-restarted' | 'wrong-target' | 'unready' | 'crashed' | 'dropped' | 'diverged';
  text: string;
  lane?: string;
}

/** One target's turn. */
export interface Turn {
  plan: Plan;
  target: Target;
  /** The cluster before the rollout's first step. */
  start: ClusterState;
}

/** Why the target may not be restarted now. */
export function checkBeforeRestart(turn: Turn, now: ClusterState): Obstacle | undefined {
  const isUnsafe = turn.plan.kind === 'nodes' ? checkSpareNode : checkStandbys;
  return checkNewChildren(turn, now) ?? checkKnown(now) ?? checkNotWorse(turn.start, now) ?? isUnsafe(turn, now);
}

/**
 * The heartbeat of a killed sequencer stays on the nodes for seconds. A sequencer counts as running only if it has
 * renewed its heartbeat since `earlier` was read.
 */
export function checkHeartbeats(earlier: ClusterState, now: ClusterState): Obstacle | undefined {
  const before = lanesByName(earlier);
  return firstIn(now.lanes, (lane) => {
    const known = before.get(lane.name)?.sequencers ?? [];
    const silent = workingIn(lane).find(({ id, heartbeatAtMs }) =>
      known.some((one) => one.id === id && one.heartbeatAtMs === heartbeatAtMs),
    );
    return silent && { kind: 'unknown', text: `${silent.id} has not renewed its heartbeat yet` };
  });
}

/** The lanes that the target cannot hand over, because no other sequencer works there without a cordon. */
export function lanesWithoutSuccessor({ id }: Target, now: ClusterState): string[] {
  const hasSuccessor = (lane: LaneState): boolean =>
    standbysOf(id, lane).some((standby) => !lane.cordons.some((one) => one.id === standby));
  return now.lanes.filter((lane) => !hasSuccessor(lane)).map(({ name }) => name);
}

/** Why the target is not done. `before` was read just before its command. */
export function checkAfterRestart(turn: Turn, before: ClusterState, now: ClusterState): Obstacle | undefined {
  const isBack = turn.plan.kind === 'nodes' ? checkNodeIsBack : checkSequencerIsBack;
  const own = checkNewChildren(turn, now) ?? isBack(turn, before, now);
  return own ?? checkKnown(now) ?? checkNotWorse(turn.start, now) ?? checkVotes(before, now);
}

/** The lanes in which the restarted sequencer is ready, but still lacks committed blocks. */
export function lanesBehind({ id }: Target, now: ClusterState): string[] {
  const isBehind = (lane: LaneState): boolean => workingIn(lane).some((one) => one.id === id && !one.isCaughtUp);
  return now.lanes.filter((lane) => lane.leader !== null && isBehind(lane)).map(({ name }) => name);
}

function checkKnown({ doubt }: ClusterState): Obstacle | undefined {
  return doubt ? { kind: 'unknown', text: doubt.message } : undefined;
}

/**
 * A child that crashes again and again is ready in between, so one failure since the restart counts. A poison item
 * crashes the child that all lanes of a process share, so a process with a dead lane is exempt.
 */
function checkNewChildren({ plan, start }: Turn, now: ClusterState): Obstacle | undefined {
  if (plan.kind !== 'sequencers') return undefined;
  const deadLanes = now.lanes.filter(({ name }) => plan.deadLanes.includes(name));
  const exempt = new Set(runningProcesses(start).map(({ instance }) => instance));
  const mayRunPoison = new Set(deadLanes.flatMap((lane) => [...lane.assigned, ...lane.sequencers.map(({ id }) => id)]));
  return firstIn(now.lanes, ({ sequencers }) => {
    const failed = sequencers.find((one) => one.childFailure && !exempt.has(one.instance) && !mayRunPoison.has(one.id));
    const text = failed && `the child process of ${failed.id} has failed since its restart (${failed.childFailure})`;
    return text === undefined ? undefined : { kind: 'crashed', text };
  });
}

/** Sequencers are counted and not compared by id, because a lane may move to another group meanwhile. */
function checkNotWorse(start: ClusterState, now: ClusterState): Obstacle | undefined {
  const earlier = lanesByName(start);
  const ofLeaders = (): Obstacle | undefined =>
    firstIn(now.lanes, (lane) => {
      const before = earlier.get(lane.name);
      const staying = before ? workingIn(before).filter((one) => !one.isDraining && !one.isMovingOut) : [];
      const working = workingIn(lane);
      if (working.length >= staying.length) {
        const isLeaderLost = staying.length > 0 && before?.leader !== null && lane.leader === null;
        return isLeaderLost ? { kind: 'worse', text: 'there is no leader' } : undefined;
      }
      const { id } = staying.find((one) => !working.some((other) => other.id === one.id))!;
      return { kind: 'worse', text: whyNotWorking(id, lane) };
    });
  return checkVotes(start, now) ?? ofLeaders();
}

function checkVotes(earlier: ClusterState, now: ClusterState): Obstacle | undefined {
  const before = lanesByName(earlier);
  return firstIn(now.lanes, ({ name, nodes }) => {
    const hadVote = (id: string): boolean =>
      before.get(name)?.nodes.some((one) => one.id === id && one.hasVote) ?? false;
    const lost = nodes.find(({ id, hasVote }) => !hasVote && hadVote(id));
    return lost && { kind: 'worse', text: `${lost.id} has no vote (${lost.note})` };
  });
}

function checkStandbys({ plan, target }: Turn, now: ClusterState): Obstacle | undefined {
  const instances = instancesOf(target.id, now, plan.lane);
  return firstIn(now.lanes, (lane) => {
    if (!workingIn(lane).some(({ id, instance }) => id === target.id && instances.has(instance))) return undefined;
    if (lane.isHeld) return { kind: 'unsafe', text: 'failover is paused (seq hold)' };
    if (target.outageLanes.includes(lane.name) || standbysOf(target.id, lane).length > 0) return undefined;
    return { kind: 'unsafe', text: `${target.id} is the only sequencer that can lead` };
  });
}

/** The rule of `seq wait --for restart-safe`, in the lanes where the restart costs a vote. */
function checkSpareNode({ target }: Turn, now: ClusterState): Obstacle | undefined {
  const hasVoteIn = ({ nodes }: LaneState): boolean => nodes.some(({ id, hasVote }) => id === target.id && hasVote);
  const lanes = now.lanes.filter((lane) => hasVoteIn(lane) && !target.outageLanes.includes(lane.name));
  const ofLanes = firstIn(lanes, ({ restartRisk: text }) => (text === '' ? undefined : { kind: 'unsafe', text }));
  const isVoter = (id: string): boolean => lanes.some(({ nodes }) => nodes.some((one) => one.id === id && one.hasVote));
  const unlisted = now.withoutLaneList.find((id) => id !== target.id && isVoter(id));
  return ofLanes ?? (unlisted ? { kind: 'unsafe', text: `${unlisted} did not return the list of lanes` } : undefined);
}

function checkNodeIsBack({ target }: Turn, before: ClusterState, now: ClusterState): Obstacle | undefined {
  const oldRows = before.lanes.flatMap(({ nodes }) => nodes).filter(({ runId }) => runId !== '');
  const oldRuns = new Set(oldRows.map(({ runId }) => runId));
  const oldIds = new Set(oldRows.map(({ id }) => id));
  const rows = now.lanes.flatMap(({ nodes }) => nodes);
  const other = rows.find(({ id, runId }) => id !== target.id && runId !== '' && oldIds.has(id) && !oldRuns.has(runId));
  if (other) return wrongTarget(other.id, target);
  if (rows.some(({ id, runId }) => id === target.id && oldRuns.has(runId))) return notRestarted(target);
  return firstIn(now.lanes, ({ nodes }) => {
    const own = nodes.find(({ id, hasVote }) => id === target.id && !hasVote);
    return own && { kind: 'unready', text: `${own.id} has no vote (${own.note})` };
  });
}

function checkSequencerIsBack({ plan, target }: Turn, before: ClusterState, now: ClusterState): Obstacle | undefined {
  const oldProcesses = runningProcesses(before);
  const oldInstances = new Set(oldProcesses.map(({ instance }) => instance));
  const oldIds = new Set(oldProcesses.map(({ id }) => id));
  const running = runningProcesses(now);
  const started = running.filter(({ instance }) => !oldInstances.has(instance));
  const other = started.find(({ id }) => id !== target.id && oldIds.has(id));
  if (other) return wrongTarget(other.id, target);
  const replaced = instancesOf(target.id, before, plan.lane);
  if (running.some(({ id, instance }) => id === target.id && replaced.has(instance))) return notRestarted(target);
  const own = new Set(started.filter(({ id }) => id === target.id).map(({ instance }) => instance));
  if (own.size === 0) return { kind: 'unready', text: `${target.id} is not running` };
  const isFleet = now.processes.some(({ instance }) => own.has(instance));
  const obstacles = now.lanes.flatMap((lane) => {
    const obstacle = checkReady(target.id, lane, { own, isFleet, wasDead: plan.deadLanes.includes(lane.name) });
    return obstacle ? inLane(lane, obstacle) : [];
  });
  const diverged = obstacles.find(({ kind }) => kind === 'diverged');
  return diverged ?? checkSettingsKept(target, own, before, now) ?? obstacles[0];
}

function checkSettingsKept(
  { id, isResumed }: Target,
  own: ReadonlySet<string>,
  before: ClusterState,
  now: ClusterState,
): Obstacle | undefined {
  const earlier = lanesByName(before);
  const oldLosses = before.lanes.flatMap(({ sequencers }) =>
    sequencers.flatMap((one) => (one.id === id && !isResumed ? (one.droppedSettings ?? []) : [])),
  );
  const dropped = now.lanes.flatMap(({ name, sequencers }) => {
    const row = sequencers.find(({ instance }) => own.has(instance));
    const hadChild = earlier.get(name)?.sequencers.some((one) => one.id === id && one.hasChild);
    return row === undefined ? [] : (row.droppedSettings ?? (hadChild && !row.hasChild ? ['child'] : []));
  });
  const name = dropped.find((one) => !oldLosses.includes(one));
  if (name === undefined) return undefined;
  const what = name === 'child' ? 'its child process' : `--${name}`;
  return { kind: 'dropped', text: `${id} has restarted without ${what}, and without --intended ${name}` };
}

function checkReady(
  id: string,
  lane: LaneState,
  { own, isFleet, wasDead }: { own: ReadonlySet<string>; isFleet: boolean; wasDead: boolean },
): Obstacle | undefined {
  const row = lane.sequencers.find(({ instance }) => own.has(instance));
  if (row === undefined) {
    const isExpected = isFleet && !wasDead && lane.assigned.includes(id);
    return isExpected ? { kind: 'unready', text: `${id} has not opened the lane` } : undefined;
  }
  // A build that fixes a dead lane gets the time to show it.
  if (wasDead && workingIn(lane).length === 0 && !row.isLoading) return undefined;
  if (row.hasDiverged) return { kind: 'diverged', text: row.fault || `the application state of ${id} has diverged` };
  if (row.fault !== '') return { kind: 'unready', text: row.fault };
  return row.isLoading ? { kind: 'unready', text: `the child process of ${id} is catching up` } : undefined;
}

function wrongTarget(other: string, { id }: Target): Obstacle {
  return { kind: 'wrong-target', text: `${other} has restarted, although it was the turn of ${id}` };
}

function notRestarted({ id }: Target): Obstacle {
  return { kind: 'not-restarted', text: `${id} has not restarted` };
}

function standbysOf(id: string, lane: LaneState): string[] {
  return workingIn(lane).flatMap((one) => (one.id === id || one.isDraining ? [] : one.id));
}

function whyNotWorking(id: string, { sequencers }: LaneState): string {
  return sequencers.find((one) => one.id === id)?.fault ?? `${id} is not running`;
}

function lanesByName({ lanes }: ClusterState): Map<string, LaneState> {
  return new Map(lanes.map((lane) => [lane.name, lane]));
}

function firstIn(lanes: readonly LaneState[], check: (lane: LaneState) => Obstacle | undefined): Obstacle | undefined {
  for (const lane of lanes) {
    const obstacle = check(lane);
    if (obstacle) return inLane(lane, obstacle);
  }
  return undefined;
}

function inLane({ name }: LaneState, obstacle: Obstacle): Obstacle {
  return { ...obstacle, lane: name, text: `in ${laneNames([name])}, ${obstacle.text}` };
}
