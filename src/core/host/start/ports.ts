// What the start of a host is given: its settings, and its ways to the nodes, to stores and to peers.
import type { Clock, ClusterIdentity, NodePort, Random } from '../../base/ports.js';
import type { StoreFolder } from '../../base/store-folder.js';
import type { askStatus } from '../../nodes/sequencer-client.js';
import type { Configuration, Member } from '../../protocol/configuration.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';
import type { HostLog, HostSettings } from '../ports.js';
import type { AgreedGiven } from './agreed-settings.js';

/** Stands for the lane in the default directory of a process with --lanes. No lane can have this name. */
export const FLEET_STORE = '+lanes';

export interface StartSettings extends HostSettings {
  storeDir(cluster: string, lane: string): string;
  /** The stores that this sequencer has at the usual place. [] when its store is named. */
  formerStores(): string[];
  bootstrap: boolean;
  /** Settings that the cluster fixes when it is made. */
  agreed: AgreedGiven;
}

interface ListedNode {
  /** Null: it was listed without a name. */
  id: string | null;
  url: string;
}

/** What the operator has named. `cluster` is '' when it is to be discovered. */
export interface Listing extends ClusterIdentity {
  nodes: readonly ListedNode[];
}

/** The nodes of a cluster, opened, with what they said about who they are. */
export interface FoundCluster {
  settings: Listing;
  identity: ClusterIdentity;
  /** The members as the nodes know them. Null when no node knows. */
  configuration: Configuration | null;
  /** Every member of the configuration. Without a configuration: every listed node, in order. Counts are over these. */
  nodes: NodePort[];
  /** How each of them was listed. Null for a member that was not listed. */
  listed: (ListedNode | null)[];
  /** Listed nodes that are not members: shown, never counted. */
  strangers: { port: NodePort; listed: ListedNode }[];
  /** Listed members that are asked at the configuration's address: the listed one shows another memory, or nothing. */
  readdressed: { id: string; from: string; to: string }[];
  quorum: number;
  nodeTimeoutMs: number;
  /** What discovery read, by node id. Empty when nothing was asked. */
  views: Map<string, NodeReply<NodeView>>;
  /** Opens every node again, as a node of that cluster (`<id>.<generation>`). The caller closes them. */
  reopen(cluster: string): Promise<NodePort[]>;
  close(): Promise<void>;
}

/** A cluster as a store remembers it. */
export interface Remembered {
  /** `<id>.<generation>`. */
  cluster: string;
  members: readonly Member[];
  /** Of the lane that the process is opened for. */
  config: string;
}

export interface StartPorts<Cluster extends FoundCluster = FoundCluster> {
  clock: Clock;
  random: Random;
  log: HostLog;
  /** Opens the listed nodes, or else the members of the remembered cluster under its name. */
  openCluster(remembered?: Remembered): Promise<Cluster>;
  /** Throws SeqError STORE_NOT_FOUND, STORE_FOREIGN or STORE_UNREADABLE. */
  readStore(dir: string): StoreFolder;
  /** `onHang`: the peer took the connection, and did not answer in time. */
  askPeer(url: string, limitMs: number, onHang: () => void): ReturnType<typeof askStatus>;
}
