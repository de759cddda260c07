// What a host shows to its HTTP server: the process itself, and the lanes that it serves (docs/HTTP.md).
import type { CommittedBlock, SequencerApi } from '../ports/ports.js';
import type { SnapshotSource } from '../ports/snapshots.js';
import type { LaneEntry, Lanes, LaneState } from '../fleet/entries.js';
import type { FleetMember } from '../fleet/processes.js';
import type { RemovalLog } from '../fleet/removal-ledger.js';
import type { Head } from '../protocol/roster.js';
import type { Height } from '../protocol/types.js';

export interface HostStatus {
  id: string;
  cluster: string;
  /** The lane that --lane names. '' for the default lane, and for a process of a fleet. */
  lane: string;
  startedAtMs: number;
  /** Time since the event loop last ran a timer. */
  loopAgeMs: number;
}

/** Who asks for a change, as the audit record shows it. */
export interface LaneActor {
  by: string;
  host: string;
  command: string;
}

export interface LaneRemoval {
  /** False if the lane was already removed, and already purged if a purge was requested. */
  changed: boolean;
  /** After a purge, the ids of the sequencers whose stores have not reported the deletion yet. */
  pendingStores?: string[];
  warnings: string[];
}

export interface LanePageRequest {
  /** The last name of the previous page, or ''. */
  after: string;
  fits(lane: string): boolean;
  includesRemoved: boolean;
}

export interface LanePage {
  entries: LaneEntry[];
  hasMore: boolean;
}

/** Reads the registry from a quorum for each call, and throws SeqError if that fails. */
export interface LaneCatalog {
  /** `undecided`: fewer nodes than a quorum have an entry. */
  lookUp(lane: string): Promise<LaneState | 'absent' | 'undecided'>;
  page(request: LanePageRequest): Promise<LanePage>;
}

/** Adds and removes lanes for applications. Both calls are idempotent, and any process can repeat them. */
export interface LaneAdmin {
  readonly catalog?: LaneCatalog | undefined;
  readonly fleet?: FleetDirectory | undefined;
  /** Throws BAD_LANE, LANE_NOT_SERVED, LANE_REMOVED, LANE_LIMIT, or an error of `seq lane add`. */
  add(lane: string, actor: LaneActor): Promise<{ created: boolean; warnings: string[] }>;
  /** Throws BAD_LANE, LANE_NOT_SERVED, LANE_NOT_FOUND, or an error of `seq lane rm`. */
  remove(lane: string, actor: LaneActor, options: { purge: boolean }): Promise<LaneRemoval>;
}

/** A lane that the store holds and the process does not run. */
export interface StoredLane {
  lane: string;
  /** With the generation in which this store last ran the lane. */
  cluster: string;
  /** Undefined for the default lane. */
  entry: LaneEntry | undefined;
  firstHeight: Height;
  height: Height;
  maxBlockBytes: number;
  /** The lane's last configuration, as text. */
  config?: string | undefined;
  /** Ends at the store's head. Throws BLOCK_TRIMMED, STORE_DAMAGED, or LANE_REMOVED after a purge. */
  read(from: Height): Iterable<CommittedBlock>;
  /** Those that its child wrote while the lane ran here. */
  snapshots?: SnapshotSource | undefined;
}

/** What a process with `--group` knows about the lanes of all groups. */
export interface GroupDirectory {
  /** The group of this process. */
  readonly name: string;
  /** Whether the lane matches `--lanes`. */
  matches(lane: string): boolean;
  /** The latest reading of the registry. It may lack removed lanes. */
  entries(): Lanes;
  /** The live processes, including this one. */
  processes(): readonly FleetMember[];
  /** The other live processes that run the lane, with the likely leader first. */
  runners(lane: string): FleetMember[];
  /** False for another group's lane, even if it still runs here, and for a lane that is still being copied here. */
  servesLocally(lane: string): boolean;
}

/** What a process with `--lanes` knows of the whole fleet, for the feed of many lanes. */
export interface FleetDirectory {
  readonly removals: RemovalLog;
  /** The live processes, including this one. */
  processes(): readonly FleetMember[];
  /** The time since `removals` was last known to be complete. */
  registryAgeMs(): number;
  /** Resolves with whether `entries` and `removals` have every change from before the call. The wait is bounded. */
  syncRegistry(): Promise<boolean>;
}

export interface LaneDirectory {
  /** When the scrub last found the copy intact, in the lane where that is longest ago. Undefined while one has not. */
  verifiedAtMs?(): Record<'store' | 'nodes', number | undefined>;
  /** Absent in a process without --group. */
  readonly groups?: GroupDirectory | undefined;
  /** Absent in a process without --lanes. */
  readonly admin?: LaneAdmin | undefined;
  /** Starts a lane that was added a moment ago. The wait is bounded, and never rejects. Call it when `get` fails. */
  awaitLane?(lane: string): Promise<void>;
  /** As `awaitLane`, and also waits for a new lane's first leader. Undefined if there is nothing to wait for. */
  awaitFirstLeader?(lane: string): Promise<void> | undefined;
  status(): HostStatus;
  /** The lane of a process without --lanes. Paths without a lane, health and metrics answer for it. */
  readonly only?: SequencerApi | undefined;
  /** Its `--lanes` names the default lane, so paths without a lane answer for that one. */
  readonly servesDefaultLane?: boolean | undefined;
  get(lane: string): SequencerApi | undefined;
  /** The named lanes that run. */
  list(): { name: string; api: SequencerApi }[];
  /** The heads of the open lanes that its store has and that do not run here, for the plan of a recovery. */
  stored?(): ReadonlyMap<string, Head>;
  /** See `StoredLanes.open`. */
  openStored?(lane: string): Promise<StoredLane | undefined>;
  /** The block size that this lane has agreed on. The lane runs here. */
  maxBlockBytes(lane: string): number;
  /** How many named lanes should run here: of all, or of those that fit. */
  wanted(fits?: (lane: string) => boolean): number;
  /** How many of those have failed, and wait for their next attempt. */
  failed(): number;
  failedLanes?(): string[];
  /** False until the process has read which lanes there are, and while it has none and cannot read the list. */
  isListed(): boolean;
  /** A fleet's latest reading of the registry. */
  entries?(): Lanes | undefined;
  /** Whether `seq lane rm` has closed or removed the lane. */
  isClosed(lane: string): boolean;
  /** The address that another process of this fleet has announced. */
  processUrl?(id: string): string | undefined;
  /** Aborted when the process begins to hand all its lanes over. It is replaced when that is taken back. */
  readonly draining?: AbortSignal | undefined;
}
