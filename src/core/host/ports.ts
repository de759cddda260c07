// What a host is given: its settings, and its ports to the outside. `seq run` builds them from Redis, LMDB, HTTP and
// child processes (cli/compose/run-host.ts), and the simulator from memory.
import type { Limits, Timing } from '../timings/config.js';
import type { EmitEvent, SeqEvent } from '../ports/events.js';
import type { LaneAccess } from '../nodes/discovery/find-lane.js';
import type { ChainStore, Clock, ClusterIdentity, NodePort, Producer, Random, RegistryCopy } from '../ports/ports.js';
import type { HostFacts } from '../format/heartbeat/presence.js';
import type { OwnSummary } from '../format/node-records/settings-summary.js';
import type { AgreedSettings, Member } from '../protocol/configuration.js';
import type { ChosenSettings } from '../protocol/open-settings.js';
import type { NodeView } from '../protocol/types.js';
import type { CatchUpOptions } from '../lane/follow/catch-up.js';
import type { UncopiedOptions } from '../lane/options.js';
import type { ClientTls } from '../net/http-call.js';
import type { FetchBlock, PeerPort } from '../ports/peer-port.js';
import type { SnapshotPorts } from '../ports/snapshots.js';
import type { LocalStoreFolder } from '../change/recovery/read-store.js';
import type { BackedBlocks } from '../ports/trimmed.js';
import type { Tombstone, TombstoneReader } from '../ports/tombstones.js';
import type { LaneDirectory } from './directory.js';
import type { Bound } from './trim/trim-plan.js';
import type { EventLoopDelays } from '../ports/load.js';
import type { HostLog } from '../ports/log.js';

/** What all lanes of a host have alike. */
export interface LaneSettings {
  id: string;
  version: string;
  pid: number;
  timing: Timing;
  retention: Pick<Limits, 'retainBlocks' | 'retainBytes'>;
  /** `--keep`. */
  keep?: Bound | undefined;
  eager: boolean;
  /** `--max-queue-time`. */
  maxQueueMs?: number | undefined;
  /** A lane without work extends its lease, and makes no empty blocks. */
  rests: boolean;
  priority: number;
  readmit: boolean;
  /** A node is also sought at the address that the cluster has for it. */
  seeksNodes: boolean;
  /** The producer of this process, as lanes agree on it. '': it is not compared. */
  producer: string;
  adoptProducer: boolean;
  /** An operator says that its children's states are right, where replicas differ without a majority. */
  trustsState?: boolean;
  chosen: ChosenSettings;
  /** Addresses of other hosts, for blocks that the nodes have trimmed. */
  peers: readonly string[];
}

export interface HostSettings extends LaneSettings {
  hostname: string;
  /** The pattern of --lanes. '': the host runs the one lane that its cluster was opened for. */
  lanes: string;
  /** `--rest` itself, which `--lanes` does not imply for a default lane that it names. */
  restsInDefaultLane?: boolean;
  /** `--retain-uncopied`, which is undefined at its default. Absent: copies are not tracked. */
  uncopied?: ({ capBytes: number | undefined } & Pick<UncopiedOptions, 'requiresSecondDisk'>) | undefined;
  /** `--group`. */
  group?: string | undefined;
  /** Its share of a fleet's lanes, relative to the other processes. */
  capacity: number;
  /** How long a signal lets it hand lanes over, before the ordinary stop. */
  drainTimeoutMs: number;
  /** How many changes of leader in a second are a burst (host/fleet/pace.ts). */
  busyLanes?: number;
}

/** The cluster as the process found it at its start: in the lane of --lane, or in the default lane. */
export interface HostCluster extends Pick<LaneAccess, 'openLaneNode' | 'limitMs'> {
  identity: ClusterIdentity;
  agreed: AgreedSettings;
  nodes: NodePort[];
  /** Opens a member of that lane that is not among `nodes`. */
  openNode(member: Pick<Member, 'id' | 'url'>): Promise<NodePort>;
  /** Opens a member of that lane on connections of its own, after a recovery. Absent: `openLaneNode` does. */
  openOwnNode?: LaneAccess['openLaneNode'];
  /** The settings by which a lane runs whose nodes show these views. Throws SETTINGS_DIFFER. */
  agreedIn(lane: string, views: readonly NodeView[], chosen: ChosenSettings): AgreedSettings;
}

export interface LanePorts {
  /** Why no lane of this process may start a term, or ''. */
  whyBarred?(): string;
  clock: Clock;
  random: Random;
  /** Absent: the delays of the event loop are not measured. */
  eventLoop?: EventLoopDelays | undefined;
  /** Absent: no peer can be reached. */
  peerPort?: PeerPort;
  makeProducer(lane: {
    identity: ClusterIdentity;
    store: ChainStore;
    backup?: BackedBlocks | undefined;
    maxBlockBytes: number;
    emit: EmitEvent;
  }): Producer;
  /** Where a lane with a child keeps and finds snapshots. */
  snapshots?(identity: ClusterIdentity): SnapshotPorts;
  /** What adapters add to the presence records, such as the free space of the store. It changes while the host runs. */
  facts: HostFacts;
  /** A lane's blocks in the backup of `--backup`. */
  backedBlocks?(identity: ClusterIdentity): BackedBlocks;
  /** The store once had a `--backup`, and no operator has stated that dropping it is intended. */
  isBackupDropped?: boolean;
  /** Fetches blocks that the nodes have trimmed. The default reads them through `peerPort`. */
  catchUp?(options: CatchUpOptions, lane: string): Promise<void>;
}

export interface HostPorts extends LanePorts {
  cluster: HostCluster;
  log: HostLog;
  /** The current credentials with which automatic recovery calls other sequencers. */
  peerToken?: () => string;
  peerTls?: () => ClientTls;
  /** A lane's chain in the host's one store. Closing that store closes the chains that are still open. */
  openStore(identity: ClusterIdentity, agreed: AgreedSettings, fetchHead?: FetchBlock): Promise<ChainStore>;
  /** Resolves when the store has synced this copy of the lane registry. */
  keepRegistry?(copy: RegistryCopy, tombstones?: readonly Tombstone[]): Promise<void>;
  /** Absent: removed lanes stay in the copy of the registry, and the store deletes none. */
  removals?: RemovalStore;
  /** The store notes whether any sequencer of a lane has a child. It knows already where this host has one. */
  children?: { hasOwn(lane: string): boolean; note(lane: string, hasChild: boolean): Promise<void> };
  /** Absent: the host takes no part in automatic recovery. */
  roster?: RosterStore;
  /** Absent: the host cannot be cordoned. */
  cordon?: CordonStore;
  /** Absent: the host publishes no summary of its settings. */
  summary?: OwnSummary;
  /** Starts the HTTP server. `members`: the nodes that count now. Absent: the host has no address. */
  serve?(lanes: LaneDirectory, members: () => readonly NodePort[]): Promise<HostServer>;
  /** What the store's lanes take on the disk, without the space that can be used again. */
  storeBytes?(): number;
  /** How many lanes the store holds that are not open. */
  dormantLanes?(): number;
  /** The host checks its copies in the background (scrub/scrub.ts). */
  scrubs?: boolean | undefined;
  supervisor?: Supervisor;
  /** The share of the time since the last call in which the event loop had work, 0 to 1. */
  utilization?(): number;
}

/** The host's store, as removed and purged lanes need it. */
export interface RemovalStore {
  readonly tombstones: TombstoneReader;
  /** The copy of the registry without any tombstone. */
  registryBlob(): RegistryCopy | undefined;
  /** The marked lanes whose data is not deleted yet. */
  erasing(): string[];
}

/** The host's store, as the roster needs it (protocol/roster.ts). */
export interface RosterStore {
  dir: string;
  /** `isCopy`: the record was written into another file than this one. */
  read(): { text: string; isCopy: boolean } | undefined;
  /** Whether `seq store forget` has marked the store under this identity. */
  isForgotten?(id: string): boolean;
  /** Resolves when it is synced, together with all that was put before. */
  write(text: string): Promise<void>;
  /** What is synced of every chain. */
  folder(): LocalStoreFolder;
}

/** The store's copy of the host's cordon mark (format/heartbeat/cordon.ts). */
export interface CordonStore {
  /** '' if there is none. */
  read(): string;
  write(mark: string): Promise<void>;
}

export interface HostServer {
  /** The address that is announced to other hosts. '' when there is none that they could use. */
  readonly url: string;
  observe(event: SeqEvent, lane: string): void;
  /** Who waits for this process now. */
  callers(): { submissions: number; readers: number };
  /** The time since a client's submission was last answered. */
  quietMs(): number;
  close(): Promise<void>;
}

/** The supervisor that started the process. */
interface Supervisor {
  /** The host serves. `loopAgeMs`: the time since its event loop last ran a timer. */
  ready(loopAgeMs: () => number, lanes: LaneDirectory): void;
  stopping(): void;
}
