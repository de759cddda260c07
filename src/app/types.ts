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

/** `State` is changed in place. `Saved` is what a snapshot holds. */
export interface Application<State extends object, Saved = State> {
  /** Up to 64 bytes. A build that names its version neither leads nor answers on a state that contradicts history. */
  version?: string;
  /** The state of a lane before its first block. The default lane is ''. */
  initial(lane: string): State;
  /** Returns the item's result as JSON. If it throws, the lane stops at this block. */
  apply(state: State, item: Item, block: Block): unknown;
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
}
