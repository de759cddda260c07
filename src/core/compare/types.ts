// The versions of the block at one height, how they differ, and what became of their items.
import type { CopyPlace } from '../ports/ports.js';
import type { Epoch, Height } from '../protocol/types.js';

export interface HeightComparison {
  height: Height;
  /** The name of the committed version. Null if no version that was found is known to be committed. */
  committed: string | null;
  /** In the order of their names. */
  versions: BlockVersion[];
  /** The places that may hold a further version. */
  unread: UnreadSource[];
}

export interface UnreadSource {
  source: string;
  why: string;
}

export interface Holder {
  /** A node, a sequencer, a store or a backup. */
  name: string;
  place: CopyPlace | 'store';
  epoch: Epoch | bigint | null;
  /** What is wrong with this copy, or why it does not count. */
  note: string;
}

/** The fields of a damaged copy may be missing, or hold any text. */
export interface VersionHeader {
  height: Height | null;
  hash: string;
  parent: string;
  timestamp: number | null;
  writer: string;
  size: number;
}

export interface BlockVersion extends VersionHeader {
  /** A letter. A block in a node's stream has the letter that the table of heights shows for it. */
  name: string;
  /** `uncommitted`: another block is committed. `undecided`: no block is known to be committed. */
  state: 'committed' | 'uncommitted' | 'undecided' | 'damaged';
  holders: Holder[];
  /** Undefined if the source has no payloads. */
  data: Uint8Array | undefined;
  /** Null if the data is missing, or is not in a format of `seq`. */
  itemCount: number | null;
  /** Of a damaged version: the intact version of which it is a copy. */
  copyOf?: string | undefined;
  /** From the committed version, or else from the first one. */
  difference?: BlockDifference | undefined;
  /** The items of a version that has nothing to be compared with. */
  content?: BlockListing | undefined;
  acknowledged?: Acknowledgement | undefined;
  fates?: ItemFates | undefined;
}

export interface Acknowledgement {
  answer: 'yes' | 'no' | 'unknown';
  why: string;
}

export interface BlockListing {
  items: { index: number; key: string | undefined; preview: string }[];
  /** The data of a producer, or a payload without items. */
  data: string | undefined;
}

export interface BlockDifference {
  /** The name of the version on the `base` side. */
  base: string;
  header: { field: keyof VersionHeader; base: string; other: string }[];
  /** Null if the payload of either version is missing. */
  payload: PayloadDifference | null;
}

export interface PayloadDifference {
  counts: Record<ItemChange['kind'] | 'same', number>;
  /** The items that both versions have are in another order. */
  isReordered: boolean;
  /** The first of the changes that `counts` covers. */
  items: ItemChange[];
  /** Whether the data of a producer differs, or a payload that has no readable items. */
  isDataChanged: boolean;
  data?: ContentDifference | undefined;
  /** Set if the payloads differ in exactly one bit. Bit 0 is the least significant. */
  flippedBit?: { offset: number; bit: number } | undefined;
}

export interface ItemChange {
  /** `removed`: only the base has it. `added`: only the other version has it. */
  kind: 'removed' | 'added' | 'changed';
  key: string | undefined;
  baseIndex: number | null;
  otherIndex: number | null;
  /** The beginning of an item that only one side has. */
  preview?: string | undefined;
  content?: ContentDifference | undefined;
}

export interface ContentDifference {
  changes: ContentChange[];
  /** There are further changes, which are not listed. */
  hasMore: boolean;
}

/** Bytes are given as hex. A long value is cut, and then ends with `…`. */
export interface ContentChange {
  kind: 'json' | 'text' | 'bytes';
  path?: string;
  /** In the base, counted from 1. */
  line?: number;
  /** Set if the values are parts of a longer one. It counts the base's bytes or characters from 0. */
  offset?: number;
  /** Null if that side lacks the member or the lines. */
  base: string | null;
  other: string | null;
  /** With `offset`: the complete lengths of both parts, and the unchanged surroundings. */
  baseLength?: number;
  otherLength?: number;
  before?: string;
  after?: string;
}

export interface ItemFates {
  /** The committed blocks that were searched. Null if none was. */
  searched: { heightFrom: Height; heightTo: Height } | null;
  counts: Record<ItemFate['fate'], number>;
  items: ItemFate[];
}

export interface ItemFate {
  index: number;
  key: string | undefined;
  /**
   * `key-reused`: an item with this key and other bytes is committed. `absent`: the key is not in the chain.
   * `undecided`: the item is committed if this version is.
   */
  fate: 'committed' | 'key-reused' | 'absent' | 'undecided' | 'unknown';
  position?: { height: Height; index: number } | undefined;
  /** The reason for `undecided` and `unknown`. */
  why?: string | undefined;
}
