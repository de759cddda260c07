// What nodes and stores show to a recovery (docs/PROTOCOL.md section 8), and how their chains are compared. Pure.
import type { AgreedSettings, Configuration } from '../../protocol/configuration.js';
import type { Provenance } from '../../protocol/provenance.js';
import type { Fork, Seat } from '../../protocol/roster.js';
import type { Epoch, Hash, Height, NodeView } from '../../protocol/types.js';
import type { AccessDenial } from '../../sequencer-api/access-denial.js';
import type { Limits } from '../../timings/config.js';

export type Retention = Pick<Limits, 'retainBlocks' | 'retainBytes'>;

/** A verified block without its payload. */
export interface Link {
  height: Height;
  hash: Hash;
  parent: Hash;
  epoch: Epoch;
  bytes?: number | undefined;
  /** No intact copy of the block was read. Its hash comes from the next block, and its other fields are unknown. */
  isDamaged?: boolean;
}

export interface StoreDamage {
  height: Height;
  /** The node or store that has supplied an intact copy of the block. */
  suppliedBy: string | undefined;
}

/** Blocks floor+1 … top, linked, every hash recomputed. */
export interface Chain {
  floor: Height;
  floorHash: Hash;
  links: readonly Link[];
  /** Of single blocks below the floor. The store that has supplied them is trusted for the links in between. */
  olderHashes?: ReadonlyMap<Height, Hash> | undefined;
}

export interface NodeEvidence {
  id: string;
  url: string;
  /** Null when it did not answer. `why` says at which step. */
  view: NodeView | null;
  /** Null when it has nothing usable. `why` says what is wrong. */
  chain: Chain | null;
  why: string;
  /** Why its stream must not be kept. `chain` then has its intact blocks, linked by the blocks of other nodes. */
  damage?: string | undefined;
  /** An unfinished recovery has marked it and has appended nothing, perhaps because Redis refuses the ids. */
  mayRefuseBlocks?: boolean;
  /** The agreed address is another name of the same server process. */
  isAlsoAtAgreed?: boolean;
}

/** A running sequencer's own chain: every block in it was committed (I10). */
export interface StoreEvidence {
  id: string;
  url: string;
  cluster: string;
  chain: Chain | null;
  why: string;
  /** Its sequencer runs, but the command lacks the credentials to read its blocks. */
  denial?: AccessDenial | undefined;
  /** A quorum has just confirmed that its sequencer leads. */
  leads?: boolean;
  /** The configuration with the settings that its sequencer last worked by. A store may have none. */
  config?: string | undefined;
  /** Absent: it has not said, and its name is all that is known of its generation. */
  provenance?: Provenance | undefined;
  /** See `StoreReader.isLossAccepted`. */
  isLossAccepted?: boolean | undefined;
  /** The operator has passed it with `--store`. */
  isGiven?: boolean;
  /** It has only posted its head, so no block can be taken from it. */
  isHeadOnly?: boolean;
  /** A store that is ahead of it has the block at its head. */
  isLinked?: boolean;
  /** Where it is, if that is known, and whether its sequencer runs. */
  seat?: (Seat & { isRunning: boolean }) | undefined;
  /** The id of the sequencer that runs on it, or did so last. */
  owner?: string | undefined;
  /** In ascending order. When its head is damaged and has no intact copy, `chain` ends below the head. */
  damaged?: readonly StoreDamage[];
  /** The time of its newest block. */
  timeMs?: number | undefined;
}

export interface RosterEvidence {
  /** Every store of the roster has given up `givenUp`, and is among the evidence with its head since. */
  isVouched: boolean;
  givenUp: number | undefined;
  least: { generation: number; height: Height } | undefined;
  /** The configuration of the default lane, as the stores have kept it. */
  home: string;
  /** The generation of that configuration. */
  homeGeneration?: number;
  /** A fence that a lock could have got lately. */
  fence?: string;
  /** Every member of the roster is away. Nodes that fell back to a dump know nothing of the recoveries since. */
  isEveryMemberAway?: boolean | undefined;
  /** Automatic recovery was turned off, so the roster knows no store that has started since. */
  isOff?: boolean;
  /** The roster is on, and the record or the live post of a member is among its sources. */
  isCurrent?: boolean | undefined;
  /** Stores on the roster of which only a copy was passed. */
  copies?: readonly string[] | undefined;
  /** The unresolved fork of this lane. */
  fork?: Fork | undefined;
  /** The plan is for another lane than the default lane. */
  isOtherLane?: boolean;
  /** Stores that were not given. One whose sequencer runs may be asked. `isReplaced`: another store has its path. */
  others: readonly { id: string; text: string; seat: Seat; isRunning: boolean; isReplaced?: boolean }[];
}

export interface Evidence {
  nodes: readonly NodeEvidence[];
  stores: readonly StoreEvidence[];
  /** Nodes of which the operator says that no other server runs for them any more. */
  oldGone?: readonly string[];
  /** Nodes on which a process of the cluster announces itself, outside this lane. */
  announcedOn?: readonly string[] | undefined;
  /** Nodes on which a sequencer of the default lane announces itself, in the plan of another lane. */
  homeRunsOn?: readonly string[] | undefined;
  /** What the roster says of this lane, in a cluster that has one. */
  roster?: RosterEvidence | undefined;
  /** The members as stores know them, where nodes that do not count have fallen back to an older configuration. */
  remembered?: Configuration | undefined;
  /** Running sequencers, by id, that were asked and have no chain of this lane. */
  without?: readonly string[] | undefined;
  /** For the default lane: the given or running stores that are a fleet's, and have blocks only of other lanes. */
  fleetStoresWithout?: readonly Owned[] | undefined;
  /** For a lane of a fleet: the ids of the processes that are away, when the store of one was not given. */
  unreadProcesses?: readonly string[] | undefined;
  /** What the nodes may be given. Absent: no sequencer has said. */
  retention?: Retention | undefined;
  /** So many lanes may be filled on the same nodes. */
  laneCount?: number | undefined;
  /** The `share` of the confirmed plan. The free memory shrinks while other lanes are filled. */
  share?: number | undefined;
  /** The operator says that fences up to this one may have been given out. */
  fenceAbove?: bigint | undefined;
  /** By the clock of the process that plans. */
  nowMs?: number | undefined;
  /** When the newest of the given stores that come from a backup was restored. */
  restoredAtMs?: number;
  /** The operator has named the lane with `--abandon-gap`. It restarts at `genesis` if no store has a block of it. */
  abandonGap?: { genesis: Hash } | undefined;
  /** The lane may begin at its genesis, in this cluster, if no node and no store has a chain of it. */
  emptyChain?: { cluster: string; genesis: Hash; settings: AgreedSettings | undefined } | undefined;
}

export type AnsweringNode = NodeEvidence & { view: NodeView };

type Owned = Pick<StoreEvidence, 'owner'>;

/** Those of these sequencers whose store may not be among `read`. A store that names no owner counts for any one. */
export function withoutStore(ids: readonly string[], read: readonly Owned[]): string[] {
  const unread = ids.filter((id) => !read.some(({ owner }) => owner === id)).sort();
  return unread.length > read.filter(({ owner }) => owner === undefined).length ? unread : [];
}

/** Whether this answer came from that sequencer, at its own address or that of one of its lanes. */
export function isAt({ url }: StoreEvidence, sequencer: { url: string }): boolean {
  const own = sequencer.url;
  return own !== '' && (url === own || url.startsWith(`${own.replace(/\/+$/, '')}/lanes/`));
}

export function topOf(chain: Chain): Pick<Link, 'height' | 'hash' | 'epoch'> {
  return chain.links.at(-1) ?? { height: chain.floor, hash: chain.floorHash, epoch: 0 };
}

function linkAt(chain: Chain, height: Height): Link | undefined {
  return chain.links[height - chain.floor - 1];
}

export function hashAt(chain: Chain, height: Height): Hash | undefined {
  if (height < chain.floor) return chain.olderHashes?.get(height);
  return height === chain.floor ? chain.floorHash : linkAt(chain, height)?.hash;
}

export function blockText(top: { height: Height; hash: Hash }): string {
  return `${top.height} (${top.hash.slice(0, 8)})`;
}

export function linkOf({ height, hash, parent, epoch, data }: Link & { data?: Uint8Array | null | undefined }): Link {
  return { height, hash, parent, epoch, bytes: data?.byteLength };
}
