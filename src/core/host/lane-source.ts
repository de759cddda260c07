// Which lanes a host runs, and with whom it shares them: the one lane that it was started for (one-lane.ts), or the
// lanes of a fleet (fleet-lanes.ts). All that differs between `seq run` and `seq run --lanes` is behind this port.
import type { SeqError } from '../errors/errors.js';
import type { SeqEvent } from '../ports/events.js';
import type { NodePort } from '../ports/ports.js';
import type { LaneDirectory } from './directory.js';
import type { HostedLane, LaneSeat } from './hosted-lane.js';
import type { LaneSet } from './lane-set.js';
import type { HostPorts, HostServer, HostSettings } from './ports.js';
import type { ChosenSettings } from '../protocol/open-settings.js';
import type { StoredRegistry } from './registry/stored-registry.js';
import type { RegistryTurns } from './registry-turns.js';

export interface LaneSource extends Pick<
  LaneDirectory,
  | 'entries'
  | 'isListed'
  | 'isClosed'
  | 'processUrl'
  | 'draining'
  | 'admin'
  | 'groups'
  | 'servesDefaultLane'
  | 'awaitLane'
  | 'awaitFirstLeader'
> {
  /** The lane that is known from the start. It is opened before the host listens. */
  readonly only?: string;
  /** Finds the lane on the nodes. Throws when it cannot be started now. */
  seat(lane: string, chosen: ChosenSettings): Promise<LaneSeat>;
  /** Whether this failure of one lane ends the process. Otherwise the lane is started again. */
  endsHost(error: SeqError): boolean;
  /** Whether a lane that has run is opened again at once after this failure. Then `seat` decides. */
  reopensAfter?(error: SeqError): boolean;
  /** In a fleet: the ids of the processes that may lead the lane, best first. */
  placementOrder?(lane: string): readonly string[];
  log(lane: string, event: SeqEvent): void;
  /** The members of the lane that the cluster was opened for, as they are now. */
  members(): readonly NodePort[];
  /** Until `over`: keeps the lane registry on the nodes, and says which lanes are wanted. */
  watch(over: AbortSignal): Promise<void>;
  /** Resolves when the lanes may be stopped: after `asked`, or after a drain that an operator ordered. */
  leave(asked: AbortSignal): Promise<void>;
  /** The lanes have stopped. */
  close(): Promise<void>;
}

/** What a source uses of its host. */
export interface HostParts {
  settings: HostSettings;
  ports: HostPorts;
  /** Differs between any two processes. */
  instance: string;
  lanes: LaneSet<HostedLane>;
  turns: RegistryTurns;
  stored: StoredRegistry;
  /** The registry has changed, so the store should look for new removals now. */
  followRemovals(): void;
  /** The store has every removal that the nodes had at this time, by the monotonic clock. */
  removalsAsOf(): number;
  server(): HostServer | undefined;
  fail(error: SeqError): void;
  /** The process has its port, and no other one has its id. Only now its store may join the roster. */
  accepted(): void;
  /** Stops the lanes whose generation the store has given up. Resolves when all their blocks are synced. */
  stopGivenUp(): Promise<void>;
}
