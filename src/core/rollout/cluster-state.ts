// What a rollout knows of a cluster: the sequencers and nodes of every open lane, from the survey that `seq wait` uses.
import type { SeqError } from '../errors/errors.js';
import { runsLane } from '../fleet/groups.js';
import { newestRecords, type FleetMember } from '../fleet/processes.js';
import { lastingFailure } from '../format/heartbeat/child-report.js';
import { factOf } from '../format/heartbeat/presence.js';
import { GUARDS, type SettingsSummary } from '../format/node-records/settings-summary.js';
import { meets } from '../inspect/report/wait.js';
import type { ListedLane } from '../inspect/survey/reader.js';
import type { LaneSet } from '../inspect/survey/survey.js';
import type { ClusterView } from '../inspect/view/cluster-view.js';
import { restartRisk } from '../inspect/view/nodes/restart-safety.js';
import { isRunning, type SequencerRow } from '../inspect/view/sequencers/presence.js';
import { whyUnable } from '../inspect/view/sequencers/why-unable.js';
import { statementText } from '../inspect/view/text/statements.js';
import { isOpen } from '../protocol/divergence.js';
import { serverOf, type Presence } from '../protocol/types.js';
import { DEFAULT_LANE } from '../text/default-lane.js';

/** A sequencer is ready without them, but its callers or its data suffer. */
const VITAL_SETTINGS = ['child', 'http', 'backup', ...GUARDS];

/** A running sequencer, in one lane or as a process of a fleet. */
export interface RunningProcess {
  id: string;
  /** Differs between any two processes. */
  instance: string;
  /** '' if it is unknown. */
  host: string;
  isDraining: boolean;
}

export interface LaneSequencer extends RunningProcess {
  /** Changes with every heartbeat. */
  heartbeatAtMs: number;
  /** The lane is moving to another group, or has moved, and this sequencer has not closed it yet. */
  isMovingOut: boolean;
  /** Why it could not lead the lane. '' if it could. */
  fault: string;
  /** Its child's state differs from the recorded history, or from that of another replica. */
  hasDiverged: boolean;
  /** Its child is still loading or catching up, and has not failed. */
  isLoading: boolean;
  hasChild: boolean;
  /** The latest failure of its child, even if the child works again. '' if there was none. */
  childFailure: string;
  isCaughtUp: boolean;
  /** The vital settings of an earlier start that it lacks without `--intended`. Null if its settings are unknown. */
  droppedSettings: string[] | null;
}

export interface LaneNode {
  id: string;
  url: string;
  /** The id of its server's process. '' if it did not respond. */
  runId: string;
  hasVote: boolean;
  note: string;
}

export interface LaneState {
  name: string;
  leader: string | null;
  isHeld: boolean;
  /** False for a default lane that no sequencer has ever run. The rollout's lock re-admits its nodes. */
  needsLeader: boolean;
  sequencers: LaneSequencer[];
  stopped: { id: string; host: string }[];
  /** The fleet's processes that are to run the lane, whether or not they have opened it. */
  assigned: string[];
  cordons: { id: string; reason: string }[];
  nodes: LaneNode[];
  quorum: number;
  /** Why no node may be restarted. '' if one may. */
  restartRisk: string;
}

export interface ClusterState {
  lanes: LaneState[];
  /** The processes of a fleet, including those that run no lane. */
  processes: RunningProcess[];
  /** Why lanes may be missing. */
  doubt: SeqError | null;
  /** The nodes that did not return the list of lanes, which is part of their data too. */
  withoutLaneList: string[];
}

export async function readClusterState(set: LaneSet<ListedLane>): Promise<ClusterState> {
  const { processes = [] } = (await set.outside('OK', 'availability')) ?? {};
  const { lanes, doubt, silent } = await set.survey((lane) => laneStateOf(lane, processes));
  return {
    lanes,
    processes: processes.map(({ record }) => processOf(record)),
    doubt,
    withoutLaneList: silent.map(({ node }) => node),
  };
}

/** The sequencers that could lead the lane. */
export function workingIn({ sequencers }: LaneState): LaneSequencer[] {
  return sequencers.filter(({ fault }) => fault === '');
}

export function runningProcesses({ lanes, processes }: ClusterState): RunningProcess[] {
  return [...lanes.flatMap(({ sequencers }) => sequencers), ...processes];
}

function laneStateOf({ name, entry, isListed, view, probes }: ListedLane, fleet: readonly FleetMember[]): LaneState {
  const isDefault = name === DEFAULT_LANE;
  const records = newestRecords(probes.flatMap(({ reply }) => (reply.outcome === 'accepted' ? reply.value : [])));
  const known = [...view.sequencers, ...view.absent];
  // A fleet that only holds the default lane takes no items there, so it replaces no sequencer that does.
  const isServed = isDefault && view.sequencers.some(({ lanes }) => lanes === undefined);
  const running = view.sequencers.filter((one) => isRunning(one) && !(isServed && one.lanes));
  const needsLeader = !view.locksOnly && !(isDefault && known.length === 0 && !view.committed?.height);
  const isMovingOut = (id: string): boolean =>
    entry.group !== undefined && fleet.some((one) => one.id === id && (one.group ?? entry.group) !== entry.group);
  return {
    name,
    leader: view.leader?.id ?? null,
    isHeld: view.heldOn.length > 0,
    needsLeader,
    sequencers: records.flatMap((record) => {
      const row = running.find(({ id }) => id === record.id);
      return row ? { ...sequencerOf(row, record, view), isMovingOut: isMovingOut(record.id) } : [];
    }),
    stopped: [
      ...view.sequencers.filter((one) => !isRunning(one)).map(({ id, host }) => ({ id, host })),
      ...view.absent.map(({ id, summary, launch }) => ({ id, host: summary?.host ?? launch?.host ?? '' })),
    ],
    assigned: isListed && !isDefault ? fleet.filter((one) => runsLane(one, entry)).map(({ id }) => id) : [],
    cordons: (view.cordons ?? []).map(({ id, reason }) => ({ id, reason })),
    nodes: view.nodes
      .filter(({ state }) => state !== 'STRANGER')
      .map(({ id, url, runId, admitted, note }) => ({ id, url, runId: serverOf(runId), hasVote: admitted, note })),
    quorum: view.quorum,
    restartRisk: restartRisk({ ...view, locksOnly: !needsLeader }),
  };
}

function processOf(record: Presence): RunningProcess {
  return {
    id: record.id,
    instance: factOf(record, 'instance') ?? '',
    host: factOf(record, 'host') ?? '',
    isDraining: factOf(record, 'draining') ?? false,
  };
}

function sequencerOf(row: SequencerRow, record: Presence, view: ClusterView): Omit<LaneSequencer, 'isMovingOut'> {
  const { id, child, dispute = null } = row;
  return {
    ...processOf(record),
    heartbeatAtMs: factOf(record, 'seenAtMs') ?? 0,
    fault: faultOf(row),
    hasDiverged: child?.rewrite !== undefined || isOpen(dispute),
    isLoading: child?.loading === true,
    hasChild: child !== undefined,
    droppedSettings: row.summary ? droppedSettingsOf(row.summary) : null,
    childFailure: child?.failure?.why ?? '',
    isCaughtUp: view.leader?.id === id || meets(view, { is: 'follower', id }).met,
  };
}

function droppedSettingsOf({ lost, settings, intended }: SettingsSummary): string[] {
  return lost
    .filter(({ name }) => VITAL_SETTINGS.includes(name) && settings[name] === undefined)
    .filter(({ name, atMs }) => !intended.some((one) => one.name === name && one.atMs >= atMs))
    .map(({ name }) => name);
}

/** A sequencer may call itself ready while its child fails, or leads only as a last resort with a changed history. */
function faultOf(row: SequencerRow): string {
  if (!row.ready) return statementText(whyUnable(row));
  if (row.child?.rewrite) return `the child process of ${row.id} differs from the recorded state history`;
  const failure = lastingFailure(row.child);
  return failure ? `the child process of ${row.id} has failed (${failure.why})` : '';
}
