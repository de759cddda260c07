// What a program tells the kit, and what it gets (docs/APPLICATIONS.md). These types name nothing of Node, so that a
// project needs no @types/node for them.

export interface Item {
  /** Its idempotency key, if the submitter gave one. */
  key: string | undefined;
  bytes: Uint8Array;
  /** The bytes as UTF-8. Invalid bytes become U+FFFD. */
  text: string;
}

export interface Block {
  height: number;
  /** In ms since 1970. It is the only time that a state may depend on. */
  timestamp: number;
}

/** A block that `produce` has built, here or on another sequencer. */
export interface CommittedBlock extends Block {
  lane: string;
  hash: string;
  /** The hash of the block before it. */
  parent: string;
  /** The `data` that `produce` returned. */
  bytes: Uint8Array;
  /** The bytes as UTF-8. */
  text: string;
}

export interface BlockRequest<State> {
  lane: string;
  /** The id of this sequencer. */
  sequencer: string;
  height: number;
  /** The hash of the block before it. */
  parent: string;
  /** For writes to another system, which must reject a lower fence than it has seen. */
  fence: string;
  /** The limit for `data`. If the block is larger, `produce` is called again with fewer items. */
  maxBytes: number;
  /** The time that is left for this block. */
  deadlineMs: number;
  /** The waiting items, the oldest first. There may be none. */
  items: Item[];
  /** Keeps an item out of the chain. Its submitter gets the reason once the block is committed. */
  refuse: (item: Item, reason: string) => void;
  /** Returns a deep copy of the state, which `produce` may change. */
  draft: () => State;
}

export interface Proposal {
  /** A string is stored as UTF-8. */
  data: string | Uint8Array;
  /** The items in the block, in the order of the request. None may be skipped unless it is refused. */
  taken: readonly Item[];
}

/** A state machine for `--apply`. */
export interface Application<State extends object, Saved = State> extends CommonOptions<State, Saved> {
  /** Returns the item's result as JSON. If it throws, the lane stops at this block. */
  apply(state: State, item: Item, block: Block): unknown;
}

/** An application that builds its blocks, for `--producer exec`. */
export interface Producer<State extends object, Saved = State> extends CommonOptions<State, Saved> {
  /** Runs on the leader. The block may never commit, so `state` is read-only. It may throw `Unavailable`. */
  produce(state: Readonly<State>, request: BlockRequest<State>): Proposal | Promise<Proposal>;
  /**
   * Runs on every replica. It may return one result for each taken item. If it throws, the lane stops at this block.
   */
  applyBlock(state: State, block: CommittedBlock): unknown;
}

/** `State` is changed in place. `Saved` is what a snapshot holds. */
export interface CommonOptions<State extends object, Saved> {
  /** Up to 64 bytes. A build that names its version neither leads nor answers on a state that contradicts history. */
  version?: string;
  /** The state of a lane before its first block. The default lane is ''. */
  initial(lane: string): State;
  /** Changes nothing. `question` is any JSON that a caller has sent. If it throws, the answer is `{ error }`. */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- as JSON.parse: the program knows its questions
  query?(state: State, question: any): unknown;
  /** What a snapshot holds instead of the state: JSON, or a Uint8Array. It needs `load`. */
  save?(state: State): Saved | Promise<Saved>;
  /** `version` is that of the build that wrote the snapshot. Undefined declines the snapshot. */
  load?(saved: Saved, version: string | undefined): State | undefined | Promise<State | undefined>;
  /** Equal states must give equal digests, in every version. Undefined: this block goes without one. */
  digest?(state: State): string | undefined;
  /** Called for every block, also an empty one, before its items. */
  tick?(state: State, block: Block): unknown;
  /** The time, in ms since 1970, at which `tick` has something to do. A resting lane makes a block then. */
  wakeAt?(state: State): number | undefined;
  /** Called once a second, with the id of this sequencer. While it throws, the sequencer does not lead. */
  health?(sequencer: string): unknown;
}
