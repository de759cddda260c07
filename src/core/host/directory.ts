// What a host shows to its HTTP server: the process itself, and the lanes that it serves (docs/HTTP.md).
import type { SequencerApi } from '../base/ports.js';
import type { Head } from '../protocol/roster.js';

export interface HostStatus {
  id: string;
  cluster: string;
  /** The lane that --lane names. '' for the default lane, and for a process of a fleet. */
  lane: string;
  startedAtMs: number;
  /** Time since the event loop last ran a timer. */
  loopAgeMs: number;
}

export interface LaneDirectory {
  status(): HostStatus;
  /** The lane of a process without --lanes. Paths without a lane, health and metrics answer for it. */
  readonly only?: SequencerApi | undefined;
  get(lane: string): SequencerApi | undefined;
  /** The named lanes that run. */
  list(): { name: string; api: SequencerApi }[];
  /** The heads of the open lanes that its store has and that do not run here, for the plan of a recovery. */
  stored?(): ReadonlyMap<string, Head>;
  /** The block size that this lane has agreed on. The lane runs here. */
  maxBlockBytes(lane: string): number;
  /** How many named lanes should run here: of all, or of those that fit. */
  wanted(fits?: (lane: string) => boolean): number;
  /** How many of those have failed, and wait for their next attempt. */
  failed(): number;
  failedLanes?(): string[];
  /** False until the process has read which lanes there are, and while it has none and cannot read the list. */
  isListed(): boolean;
  /** Whether `seq lane rm` has closed or removed the lane. */
  isClosed(lane: string): boolean;
  /** The address that another process of this fleet has announced. */
  processUrl?(id: string): string | undefined;
  /** Aborted when the process begins to hand all its lanes over. It is replaced when that is taken back. */
  readonly draining?: AbortSignal | undefined;
}
