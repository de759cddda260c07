// The parts and settings that one sequencer is made of (lane/sequencer.ts).
import type { PeerPort } from '../ports/peer-port.js';
import type { Limits, Timing } from '../timings/config.js';
import type { EmitEvent } from '../ports/events.js';
import type { EventLoopDelays } from '../ports/load.js';
import type { ChainStore, Clock, ClusterIdentity, NodePort, Producer, Random } from '../ports/ports.js';
import type { HostFacts, SequencerFacts } from '../format/heartbeat/presence.js';
import type { AgreedSettings } from '../protocol/configuration.js';
import type { BackedBlocks, Bound } from '../ports/trimmed.js';
import type { ChosenSettings } from '../protocol/open-settings.js';
import type { Schedule } from '../ports/schedule.js';
import type { SnapshotPorts } from '../ports/snapshots.js';
import type { PeerIds } from './copies/other-stores.js';
import type { PeerBackups } from './copies/peer-backups.js';
import type { UncopiedBudgets } from './copies/uncopied-budget.js';
import type { CatchUpOptions } from './follow/catch-up.js';
import type { BackfillBudget } from './follow/backfill-budget.js';
import type { Inbox } from './lead/inbox.js';

/** How the lanes of a process retain blocks that have no second copy. */
export interface UncopiedOptions extends PeerIds {
  budgets: UncopiedBudgets;
  /** The lanes of a group have no store elsewhere, so only the nodes and the backup outlast the group. */
  /** False with `--accept-single-copy`. */
  requiresSecondDisk?: boolean | undefined;
  isInGroup?: boolean;
}

export interface SequencerOptions {
  id: string;
  /** Members that are not in this process's node list are added at the end. */
  nodes: NodePort[];
  /** Opens a member that is not in this process's node list, with the credentials of the others. */
  openNode?: (member: { id: string; url: string }) => Promise<NodePort>;
  /**
   * Its producer, as lanes agree on it. `adopts`: an operator says that it becomes the producer of the lane. Absent:
   * the producer is not checked.
   */
  agreedProducer?: { own: string; adopts: boolean };
  /** The agreed settings that its operator named. They count where nobody has chosen a value. */
  chosen?: ChosenSettings;
  /** Called when the lane has agreed on all of them. */
  chosenConfirmed?: (() => void) | undefined;
  /** Why its store must not lead or follow with these settings; '' when it may. Every configuration is passed. */
  whyBarred?: ((settings: AgreedSettings) => string) | undefined;
  /** The agreed setting of this name, as it was at the start. */
  lossless?: string | undefined;
  /** The settings that it was started with, for a manual recovery when the nodes show no settings. */
  rememberedConfig?: string;
  identity: ClusterIdentity;
  store: ChainStore;
  inbox: Inbox;
  producer: Producer;
  /** Absent: no snapshots are kept, and a verdict on the child's state ends with the process. */
  snapshots?: SnapshotPorts | undefined;
  /** An operator says that its child's state is right, in the dispute that its store remembers. */
  trustsState?: boolean | undefined;
  clock: Clock;
  random: Random;
  eventLoop?: EventLoopDelays | undefined;
  timing: Timing;
  limits: Limits;
  /** Absent: the nodes are trimmed to `limits`, and copies are not tracked. */
  uncopied?: UncopiedOptions | undefined;
  /** Bytes of items that fit into one block of this producer. */
  maxItemsBytes: number;
  eager: boolean;
  /** Without work, the lease is extended without a block. Absent: a block each block time. */
  rests?: boolean;
  /** false: a node is asked at its listed address alone while this process runs (lead/node-addresses.ts). */
  seeksNodes?: boolean;
  /** Re-admit nodes that lost their data, when leading. */
  readmit: boolean;
  /** 0 promotes first. Each higher number waits one turn more. */
  priority: number;
  /** When this lane may act. */
  schedule: Schedule;
  version: string;
  url: string;
  pid: number;
  /** Differs between any two processes. Absent: two processes of one id are not told apart. */
  instance?: string;
  /** For its presence record: settings that do not change. */
  facts: SequencerFacts;
  /** For the records of all lanes of the process. They change while it runs. */
  hostFacts?: HostFacts;
  emit: EmitEvent;
  /** Peers named with --peer. Peers from presence records are asked, too. */
  peers: readonly string[];
  peerPort: PeerPort;
  /** With `--backup`. */
  backup?: BackedBlocks | undefined;
  /** An earlier start had a `--backup`, which may lack any block. `--keep` then deletes none. */
  isBackupDropped?: boolean | undefined;
  keep?: Bound | undefined;
  /** With `--keep` and without `--backup`. */
  peerBackups?: PeerBackups | undefined;
  /** Shared by all lanes of the store. Absent: the free space is unknown. */
  backfillBudget?: BackfillBudget | undefined;
  /** Fetches blocks that the nodes have trimmed. The default reads them through `peerPort`. */
  catchUp?: (options: CatchUpOptions) => Promise<void>;
}
