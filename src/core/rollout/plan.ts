// Decides what a rollout restarts, in which order, and which restarts mean an outage. Pure.
import { refused } from '../change/operator-change.js';
import { SeqError } from '../errors/errors.js';
import { advice, inLane, seq } from '../errors/steps.js';
import type { RolloutKind } from '../format/node-records/rollout-record.js';
import { DEFAULT_LANE } from '../text/default-lane.js';
import { namesText } from '../text/names-text.js';
import { runningProcesses, workingIn, type ClusterState, type LaneState } from './cluster-state.js';

/** Tells a rollout's cordon from an operator's, also after the rollout was killed. */
export const ROLLOUT_CORDON_REASON = 'seq rollout';

export interface Target {
  id: string;
  /** Null if it is unknown. */
  host: string | null;
  role: 'stopped' | 'unready' | 'standby' | 'leader' | 'voter';
  /** An earlier rollout has stopped at it, so its state at the start may be the result of a bad restart. */
  isResumed: boolean;
  /** The lanes that stop while it restarts. */
  outageLanes: string[];
}

export interface Plan {
  kind: RolloutKind;
  /** Limits the sequencers to the processes that run this lane. The default lane does not limit them. */
  lane: string;
  targets: Target[];
  /** The lanes that no sequencer could lead at the start. */
  deadLanes: string[];
  /** Every sequencer or node of the cluster. */
  knownIds: string[];
  warnings: string[];
}

export interface Selection {
  kind: RolloutKind;
  lane: string;
  /** Undefined selects every target that is running. */
  only: readonly string[] | undefined;
  /** The targets of an unfinished rollout, whose command may have left one of them stopped. */
  unfinished: readonly string[];
}

/** Throws if the state of the cluster is unknown, or rules the rollout out. */
export function planRollout(state: ClusterState, selection: Selection): Plan {
  if (state.doubt !== null) throw state.doubt;
  const { kind, lane } = selection;
  const dead = state.lanes.filter((one) => one.needsLeader && workingIn(one).length === 0);
  const planned = kind === 'nodes' ? planNodes(state, selection, dead) : planSequencers(state, selection, dead);
  return { kind, lane, deadLanes: dead.map(({ name }) => name), ...planned };
}

/** The running processes that a restart of this sequencer must replace. One id may have a process for each lane. */
export function instancesOf(id: string, state: ClusterState, lane: string): Set<string> {
  const processes =
    lane === DEFAULT_LANE ? runningProcesses(state) : (state.lanes.find(({ name }) => name === lane)?.sequencers ?? []);
  return new Set(processes.filter((one) => one.id === id).map(({ instance }) => instance));
}

export function cordonsOf(id: string, { lanes }: ClusterState): ('rollout' | 'operator')[] {
  const cordons = lanes.flatMap((lane) => lane.cordons.filter((one) => one.id === id));
  return [...new Set(cordons.map(({ reason }) => (reason === ROLLOUT_CORDON_REASON ? 'rollout' : 'operator')))];
}

export function laneNames(lanes: readonly string[]): string {
  return namesText(lanes.map((name) => (name === DEFAULT_LANE ? 'the default lane' : name)));
}

type PlannedTargets = Pick<Plan, 'targets' | 'knownIds' | 'warnings'>;

function planSequencers(state: ClusterState, selection: Selection, dead: readonly LaneState[]): PlannedTargets {
  const isInScope = ({ name }: LaneState): boolean => selection.lane === DEFAULT_LANE || name === selection.lane;
  const scope = state.lanes.filter(isInScope);
  const running = selection.lane === DEFAULT_LANE ? runningProcesses(state) : scope.flatMap((one) => one.sequencers);
  const stopped = scope.flatMap((one) => one.stopped).filter(({ id }) => !running.some((one) => one.id === id));
  const draining = idsOf(running.filter(({ isDraining }) => isDraining));
  const active = idsOf(running).filter((id) => !draining.includes(id));
  const { ids, warnings } = select(selection, active, [...idsOf(stopped), ...draining], 'is stopped or draining');
  const candidates = ids.map((id) => {
    const instances = instancesOf(id, state, selection.lane);
    const isOwn = (one: { id: string; instance: string }): boolean => one.id === id && instances.has(one.instance);
    // The sequencer at which an earlier rollout has stopped may still run the build or the flags that stopped it.
    const isResumed = selection.unfinished[0] === id || cordonsOf(id, state).includes('rollout');
    const returnsTo = (lane: LaneState): boolean =>
      (instances.size === 0 || isResumed) && isInScope(lane) && lane.stopped.some((one) => one.id === id);
    const lanes = state.lanes.filter((lane) => lane.sequencers.some(isOwn) || returnsTo(lane));
    const isUnready = lanes.some((lane) => !dead.includes(lane) && !workingIn(lane).some(isOwn));
    const ledCount = lanes.filter(({ leader }) => leader === id).length;
    const role = instances.size === 0 ? 'stopped' : isUnready ? 'unready' : ledCount > 0 ? 'leader' : 'standby';
    const hosts = [...running, ...stopped].filter((one) => one.id === id).map(({ host }) => host);
    const rank = role === 'stopped' ? -3 : isUnready ? -2 : isResumed ? -1 : ledCount;
    return { id, host: onlyValue(hosts), role, isResumed, lanes, rank } as const;
  });
  candidates.sort((a, b) => a.rank - b.rank);
  rejectIfHeld(candidates.flatMap(({ lanes }) => lanes));
  const targets = candidates.map(({ id, host, role, isResumed, lanes }, at): Target => {
    // Each earlier target is ready in all its lanes by then, or the rollout has stopped.
    const isStandby = (lane: LaneState): boolean =>
      workingIn(lane).some((one) => one.id !== id && !one.isDraining) ||
      candidates.slice(0, at).some((earlier) => earlier.lanes.includes(lane));
    const alone = lanes.filter((lane) => workingIn(lane).some((one) => one.id === id) && !isStandby(lane));
    return { id, host, role, isResumed, outageLanes: alone.map(({ name }) => name) };
  });
  warnings.push(...candidates.flatMap(({ id, lanes }) => cordonedStandbyWarning(id, lanes)));
  const knownIds = idsOf([...runningProcesses(state), ...state.lanes.flatMap((lane) => lane.stopped)]);
  return { targets, knownIds, warnings };
}

/** No command hands a lane to a cordoned sequencer, but it takes over when the leader has stopped. */
function cordonedStandbyWarning(id: string, lanes: readonly LaneState[]): string[] {
  const affected = lanes.filter((lane) => {
    const standbys = workingIn(lane).filter((one) => one.id !== id);
    const cordoned = lane.cordons.filter(({ reason }) => reason !== ROLLOUT_CORDON_REASON).map((one) => one.id);
    return standbys.length > 0 && standbys.every((one) => cordoned.includes(one.id));
  });
  if (affected.length === 0) return [];
  const names = laneNames(affected.map(({ name }) => name));
  return [`every standby of ${id} is cordoned, so its restart pauses ${names} for about one lease`];
}

function planNodes(state: ClusterState, selection: Selection, dead: readonly LaneState[]): PlannedTargets {
  if (dead[0] !== undefined)
    throw refused(
      'NO_SUCCESSOR',
      `no sequencer can lead ${laneNames(dead.map(({ name }) => name))}`,
      'only a leader re-admits a restarted node, so that lane would lose its quorum',
      inLane(dead[0].name, [seq('status')]),
    );
  const rows = state.lanes.flatMap(({ nodes }) => nodes);
  const knownIds = idsOf(rows);
  const responding = idsOf(rows.filter(({ runId }) => runId !== ''));
  const silent = knownIds.filter((id) => !responding.includes(id));
  const { ids, warnings } = select(selection, responding, silent, 'does not respond');
  const isVoter = (id: string): boolean => rows.every((one) => one.id !== id || one.hasVote);
  // The command of an earlier rollout may still restart the node at which that rollout has stopped.
  const rankOf = (id: string): number => (!isVoter(id) ? 0 : id === selection.unfinished[0] ? 1 : 2);
  const order = ids.toSorted((a, b) => rankOf(a) - rankOf(b));
  const targets = order.map((id, at): Target => {
    const losesQuorum = ({ nodes, quorum }: LaneState): boolean =>
      nodes.some((one) => one.id === id && one.hasVote) &&
      nodes.filter((one) => one.id !== id && (one.hasVote || order.slice(0, at).includes(one.id))).length < quorum;
    return {
      id,
      host: onlyValue(rows.filter((one) => one.id === id).map(({ url }) => hostOfNode(url))),
      role: silent.includes(id) ? 'stopped' : isVoter(id) ? 'voter' : 'unready',
      isResumed: id === selection.unfinished[0],
      outageLanes: state.lanes.filter(losesQuorum).map(({ name }) => name),
    };
  });
  return { targets, knownIds, warnings };
}

/** An inactive target may be down for a reason, so it is started only if it was named or a rollout has left it. */
function select(
  { kind, lane, only, unfinished }: Selection,
  active: readonly string[],
  inactive: readonly string[],
  inactivity: string,
): { ids: string[]; warnings: string[] } {
  const known = [...active, ...inactive].sort();
  const ids = known.filter((id) => only?.includes(id) ?? (active.includes(id) || unfinished.includes(id)));
  const unknown = only?.filter((id) => !known.includes(id)) ?? [];
  if (unknown.length > 0 || ids.length === 0)
    throw new SeqError({
      code: 'CANDIDATE_NOT_FOUND',
      message:
        unknown.length > 0
          ? `--only names ${namesText(unknown.map((id) => id.slice(0, 80)))}, but the ${kind} are ` +
            (namesText(known) || 'unknown')
          : `none of the ${kind} is running${lane && ` in lane ${lane}`}`,
      why: 'a rollout restarts only what the nodes know, because it must see each restart',
      changed: 'nothing',
      next: [seq('status')],
    });
  const skipped = only === undefined ? inactive.filter((id) => !ids.includes(id)) : [];
  return { ids, warnings: skipped.map((id) => `${id} ${inactivity}, so it is left out; name it with --only`) };
}

function rejectIfHeld(lanes: readonly LaneState[]): void {
  const held = lanes.find(({ isHeld }) => isHeld);
  if (held === undefined) return;
  throw refused(
    'HELD',
    `failover is paused in ${laneNames([held.name])} (seq hold)`,
    'while failover is paused, no standby can replace a leader that restarts',
    inLane(held.name, [advice('when the pause is no longer needed', seq('resume'))]),
  );
}

/** '' for a Unix socket, and for a node behind Sentinel, whose URL names only the sentinels. */
function hostOfNode(url: string): string {
  const parsed = URL.parse(url);
  return parsed && ['redis:', 'rediss:'].includes(parsed.protocol) ? parsed.hostname.replace(/^\[(.*)\]$/, '$1') : '';
}

function idsOf(rows: readonly { id: string }[]): string[] {
  return [...new Set(rows.map(({ id }) => id))];
}

function onlyValue(values: readonly string[]): string | null {
  const distinct = [...new Set(values.filter((value) => value !== ''))];
  return distinct.length === 1 ? distinct[0]! : null;
}
