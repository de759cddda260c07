// What is known of one cluster after its nodes were asked: each node's answer, the row per node, the leader, the
// findings and the verdict. This file has only types. model.ts computes them, verdict.ts judges them.
import type { RosterReading } from '../../nodes/records/roster-heartbeats.js';
import type { NextStep } from '../../errors/steps.js';
import type { Finding as AnyFinding, Impact, Assessment, Subject } from '../../errors/verdicts.js';
import type { SequencerRelease } from '../../format/versions/skew.js';
import type { AdmissionState, Epoch, Hash, Height, Owner, RefusalReason, Step } from '../../protocol/types.js';
import type { AbsentSequencer, SequencerRow, SignOfLife } from './sequencers/presence.js';
import type { Committed, Conflict, Fork, Pending } from './nodes/proof.js';
import type { ReportedSettings } from './lane-settings.js';
import type { ReportedCheck } from './sequencers/checks.js';
import type { CordonMarks, ReportedCordon } from './sequencers/cordons.js';
import type { ReportedWindow } from './dedup-window.js';
import type { ReportedFreeze } from './freeze.js';
import type { FaultId } from './text/fault-id.js';
import type { AutoRecoveryOutlook } from './sequencers/auto-recovery-outlook.js';
import type { MissingService } from '../../fleet/move-needs.js';
import type { SettingsSummary } from '../../format/node-records/settings-summary.js';
import type { StartFacts } from '../../format/node-records/start-report.js';

/**
 * findings/registry.ts adds the codes that the topics declare, which needs this export.
 * @public
 */
export interface ReasonCodes {
  healthy: 'OK';
}

export type ReasonCode = ReasonCodes[keyof ReasonCodes];

/** A `peak` is an upper bound. The other kinds differ only in their format. */
export interface StatedTime {
  ms: number;
  kind: 'exact' | 'rounded' | 'seconds' | 'peak';
}

/** It has no text. The rest of its statement describes these faults. */
export interface Mention {
  faults: readonly FaultId[];
}

/** One fact of a finding. The planner compares it as a whole with those of other lanes (statements.ts). */
export type Statement = string | readonly (string | StatedTime | Mention)[];

/** What a rule may add to a finding for the cluster report. */
export interface FindingDetails {
  /** What `reason` was written from. The first one is the headline. */
  statements?: readonly Statement[];
  /** The default is its only node, or else its lane. Lanes that report one code of one subject share a finding. */
  subject?: Subject;
  /** The subject's own error. A terminal states it for only one of the subjects that report it under this code. */
  sharedError?: string | undefined;
  /** The faults of which it is the complete account. It takes the place of any mention of them. */
  describes?: readonly FaultId[] | undefined;
  /**
   * Below the line that describes this fault, a terminal replaces the finding by `text`, or by nothing. `lane` is set
   * if the fault is in another lane, and is null if it may be in any lane.
   */
  resultOf?: { fault: FaultId; text?: string; lane?: string | null } | undefined;
  /** The default is that of the declaration, or else `callers` for CRIT and `margin` for the rest. */
  impact?: Impact;
  /** How long ago it began, by a fact on the nodes. Never the time for which the observer has seen it. */
  ageMs?: number;
}

export interface Finding extends AnyFinding<ReasonCode>, FindingDetails {
  /** The root cause, where it is known. `reason` and `next` begin with it. */
  cause?: { code: ReasonCode; reason: string; statements: readonly Statement[] };
}

/** A past event that an operator should know about. It changes no verdict. */
export type Notice = Omit<Finding, 'verdict'>;

export type NodeState =
  /** Admitted, at the committed head, and with the leader's lock when there is a leader. */
  | 'OK'
  /** Admitted, but something keeps it from counting fully. `note` says what. */
  | 'WARN'
  /** Answers, but is not admitted: nothing may be counted on it. */
  | 'OUT'
  /** Holds no key of this project. */
  | 'EMPTY'
  /** Belongs to another cluster, generation or node id. */
  | 'FOREIGN'
  /** Was named, but the cluster's configuration does not contain it: it counts for nothing. */
  | 'STRANGER'
  /** Answered with a refusal by Redis itself (password, rights, loading). */
  | 'REFUSED'
  /** Did not answer in time. */
  | 'DOWN';

interface NodeError {
  /** The step that did not end. null when the node refused. */
  step: Step | null;
  limitMs: number | null;
  /** The word of a refusal, e.g. NOAUTH. For a timeout, the cause is in the sentence. */
  code: RefusalReason | 'NO_ANSWER';
  message: string;
  /** NOPERM: the command of the server that gives what is missing. */
  grant?: string;
  /** The server runs, but is at `maxclients`. */
  atClientLimit?: true;
}

export interface NodeRow {
  id: string;
  url: string;
  state: NodeState;
  admitted: boolean;
  /** The admission word of section 8. null when the node did not answer. */
  admission: AdmissionState | null;
  /** It has no vote because its server has restarted. */
  hasRestarted?: boolean;
  /** Id of the sequencer that holds its lock. null when the lock is free or unknown (see `state`). */
  holder: string | null;
  owner: Owner | null;
  ttlMs: number | null;
  /** Why its lock cannot be a running lease: nobody renews it, and nobody may take it. '' otherwise. */
  lockStuck: string;
  epoch: Epoch | null;
  floor: Height | null;
  head: Height | null;
  headEpoch: Epoch | null;
  headHash: Hash | null;
  /** The number of committed blocks that it lacks. null when either side is unknown. */
  lag: number | null;
  /** Its head is another block than the committed one at that height. null when it is not, or when nobody read it. */
  diverged: { height: Height; has: Hash; committed: Hash; epoch: Epoch } | null;
  /** The lowest height at which it is known to hold another block than the committed chain. null when there is none. */
  firstDivergentHeight: Height | null;
  /** Round trip of the last call that it answered. null when it answered none. */
  rttMs: number | null;
  error: NodeError | null;
  /** Its server takes connections, and does not answer. */
  hangs?: boolean;
  /** It holds a configuration that no term has made. */
  strayConfig?: boolean;
  /** One sentence, for every state except OK. */
  note: string;
  cluster: string;
  runId: string;
  /** From the server's INFO. May be empty. */
  info: Record<string, string>;
}

export interface LeaderRow {
  id: string;
  epoch: Epoch;
  owner: Owner;
  /** Time until a quorum no longer holds the lock, by the nodes' own count. */
  ttlMs: number;
  /** How long ago its lease was renewed on a quorum, by the nodes' own count. null when nobody says how long one is. */
  renewedMs: number | null;
  /** Ids of the nodes that hold the leader's lock under its claim. */
  nodes: string[];
}

/** What the rules make of the facts. The verdict covers availability only (service.ts). */
export interface Diagnosis extends Assessment<ReasonCode> {
  /** All findings, worst first. The first one is the verdict's. Empty when the verdict is OK. */
  findings: Finding[];
  /** The absent sequencers that have failed, and of which no finding tells. */
  untoldFailures: AbsentSequencer[];
  /** The findings of the kind `service`, worst first. Undefined when there is none, or when `findings` has them. */
  serviceFindings?: Finding[] | undefined;
  notices: Notice[];
}

export interface ClusterView extends Diagnosis {
  /** The `<id>.<generation>` that most answers name. '' when no answer names one. */
  cluster: string;
  /** The number of nodes in the cluster: those of its configuration. Without a configuration: those that were named. */
  configured: number;
  answered: number;
  quorum: number;
  /** Healthy admitted nodes minus the quorum: how many more nodes may fail. Negative: how many are missing. */
  margin: number;
  leader: LeaderRow | null;
  /** False when too few nodes answered to say whether there is a leader. */
  leaderKnown: boolean;
  /** The cluster has granted locks, and its default lane shows no trace of a sequencer. It needs no leader. */
  locksOnly: boolean;
  committed: Committed | null;
  pending: Pending | null;
  conflicts: Conflict[];
  hold: { by: string; reason: string; ttlMs: number; nodes: number } | null;
  /** The admitted nodes with a hold, also where they are no quorum. Each of them votes for no new leader. */
  heldOn: string[];
  handover: { to: string; ttlMs: number; nodes: number } | null;
  nodes: NodeRow[];
  sequencers: SequencerRow[];
  /** Sequencers of the last day that no node shows any more. */
  absent: AbsentSequencer[];
  /** Null when no node shows the lane's configuration. */
  settings: ReportedSettings | null;
  /** Undefined unless the lane is frozen. */
  freeze?: ReportedFreeze | undefined;
  dedupWindow?: ReportedWindow | undefined;
  /** The members whose server `node replace` has retired, and whose new address no leader has recorded yet. */
  replacements?: { id: string; to: string }[];
  /** Also those of sequencers that are down. */
  cordons?: ReportedCordon[] | undefined;
  /** What checks have found in the lane's copies. */
  checks?: ReportedCheck[] | undefined;
  /** By the id of each admitted node, the id of its copy of the data. */
  incarnations?: Record<string, string>;
  /** Whether the lane has automatic recovery turned on. */
  autoRecover: boolean;
  /** As far as this lane and the roster of stores say. */
  powerCut: AutoRecoveryOutlook;
  /** The format level, and the release of each sequencer. Absent while no node is admitted. */
  format?: { level: number; sequencers: SequencerRelease[] };
}

/**
 * How the processes of this cluster are started, where that is known. So every command with a verdict suggests the same
 * next step.
 */
export type StartCommands = Pick<SummarizeOptions, 'startCommand' | 'startSequencers' | 'newId'>;

export interface SummarizeOptions {
  /** The cluster that the operator means, e.g. from the context. '' or absent: the cluster that the nodes name. */
  expectedCluster?: string;
  /**
   * The result of an earlier probe of the same nodes. Each node must have now what was committed then. Otherwise it
   * really lags.
   */
  earlier?: {
    committed: Committed | null;
    pending: Pending | null;
    /** The highest block that a sequencer had announced then: q nodes held it. */
    announced?: { id: string; height: Height };
  };
  /** The sequencer that has probed the nodes. Absent for a command. */
  observer?: string;
  /** The leader has committed a block while this command, which reaches no quorum, was watching. */
  hasSeenCommit?: boolean;
  /** Where the streams part. Without it, a divergence is reported at the head of the node. */
  forks?: readonly Fork[];
  /** The fleet's processes that run, and have not opened this lane yet. */
  waiting?: readonly string[];
  /** By the id of a silent sequencer. */
  signsOfLife?: ReadonlyMap<string, SignOfLife>;
  /** The lane that the nodes were opened for. '' or absent: the default lane. */
  lane?: string;
  /** The list of lanes names this lane, so nodes that hold nothing of it have lost it. */
  isListed?: boolean;
  /** The list of lanes has it as closed or removed. Read only where the lane has no quorum. */
  wasRemoved?: boolean;
  /** The default lane has lost its quorum, so the `fitting` processes cannot read the list of lanes. */
  isHomeLost?: boolean;
  /** A change of the members needs that leader. Read only for one of many lanes, while a node is down. */
  isDefaultLaneLeaderless?: boolean;
  /** The command that starts a node's server, when it is known. */
  startCommand?: (nodeId: string) => NextStep | undefined;
  /** The commands that start the cluster's sequencers again, when they are known. */
  startSequencers?: (id?: string) => NextStep[];
  /** The posts of the stores, in a cluster that may have automatic recovery. */
  roster?: RosterReading | undefined;
  /** The same, for one of many lanes. It only describes absent sequencers; the default lane reports on the stores. */
  sharedRoster?: RosterReading;
  /** The running processes of the fleet whose pattern fits the lane. Read only where nobody is seen to lead it. */
  fitting?: readonly string[];
  /** The lane's group, the processes that run the lane, and whether another group could. Read only on a fault. */
  group?: {
    name: string;
    /** The group of the absent sequencers, which during a move may differ from `name`. Null if unknown. */
    ofAbsent?: string | null;
    runners: readonly string[];
    hasOthers: boolean;
    /** False if none of the other groups' processes has a backup. */
    mayHaveBackup: boolean;
    pattern?: string | undefined;
  };
  /** The lane is moving to `group`, which lacks something that the lane needs. */
  blockedMove?: { group: string; missing: readonly MissingService[] };
  /** No group needs the absent processes. Read only while automatic recovery may wait for one. */
  areGroupsComplete?: boolean;
  /** The running processes of the fleet, if the pattern of none of them matches the lane. */
  unmatching?: readonly { id: string; pattern: string }[];
  /** Other lanes have sequencers that run with `--lane`. Read only for a lane that no process has run yet. */
  hasLoneLanes?: boolean;
  /** The cordon marks of the default lane, where a fleet keeps its own. Read only while a process is down. */
  fleetCordons?: CordonMarks;
  /** The sequencers of the default lane, when this is one of many lanes. */
  hosts?: readonly SequencerRow[];
  /** The summaries of settings that the lane's own probes lack: those of a fleet, and all after brief probes. */
  summaries?: readonly SettingsSummary[] | undefined;
  /** The start reports, with what other lanes add to them. Without it, only the lane's own nodes count. */
  start?: StartFacts;
  /** The reports of a fleet's starts that met a locked store. Read only while one of its processes is silent. */
  fleetLockedStarts?: StartFacts['reports'];
  /** The id to suggest where no sequencer is known. */
  newId?: string;
}
