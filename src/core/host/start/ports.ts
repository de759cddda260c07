// What the start of a host is given: its settings, and its ways to the nodes, to stores and to peers.
import type { Clock, Random } from '../../ports/ports.js';
import type { StoreFolder, StoreReadOptions } from '../../ports/store-folder.js';
import type { HostNames } from '../../nodes/discovery/address-aliases.js';
import type { AddressScope } from '../../nodes/discovery/address-scope.js';
import type { askStatus } from '../../sequencer-api/sequencer-client.js';
import type { Member } from '../../protocol/configuration.js';
import type { HostSettings } from '../ports.js';
import type { HostLog } from '../../ports/log.js';
import type { AgreedGiven } from './agreed-settings.js';
import type { FoundCluster } from '../../nodes/discovery/found-cluster.js';
import type { ErrorCode } from '../../errors/error-codes.js';

/** Stands for the lane in the default directory of a process with --lanes. No lane can have this name. */
export const FLEET_STORE = '+lanes';

export interface DefaultStore {
  dir: string;
  /** The cluster id and the lane that the path names. */
  cluster: string;
  lane: string;
}

export interface StartSettings extends HostSettings {
  storeDir(cluster: string, lane: string): string;
  /** The stores that this sequencer has at the usual place. [] when its store is named. */
  formerStores(): string[];
  /** The stores of all sequencers at the usual place. [] when this sequencer's store is named. */
  defaultStores(): DefaultStore[];
  /** The node list comes from the record of the last start, so the members may have changed since. */
  repeatsNodes?: boolean;
  bootstrap: boolean;
  /** A cluster may be created on servers beyond loopback that ask for no credentials. */
  allowsOpenNodes?: boolean;
  /** The sequencers that create the cluster together if all their stores are empty. */
  bootstrapWith: readonly string[];
  /** Settings that the cluster fixes when it is made. */
  agreed: AgreedGiven;
}

/** A cluster as a store remembers it. */
export interface RememberedCluster {
  /** `<id>.<generation>`. */
  cluster: string;
  members: readonly Member[];
  /** Of the lane that the process is opened for. */
  config: string;
}

/** What keeps a sequencer from starting. */
export interface StartObstacle {
  code: ErrorCode;
  message: string;
}

export interface StartPorts<Cluster extends FoundCluster = FoundCluster> {
  clock: Clock;
  random: Random;
  log: HostLog;
  scope: Pick<AddressScope, 'listed' | 'allows'>;
  hostNames: HostNames;
  /** Called at each attempt that ends in a wait. */
  onWait(obstacle: StartObstacle): void;
  /** Opens the listed nodes, or else the members of the remembered cluster under its name. */
  openCluster(remembered?: RememberedCluster): Promise<Cluster>;
  /** Throws SeqError STORE_NOT_FOUND, STORE_FOREIGN or STORE_UNREADABLE. */
  readStore(dir: string, options?: StoreReadOptions): StoreFolder;
  /** `onHang`: the peer took the connection, and did not answer in time. */
  askPeer(url: string, limitMs: number, onHang: () => void): ReturnType<typeof askStatus>;
}
