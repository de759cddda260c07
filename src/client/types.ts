// What a program gives to the client and gets from it. Only types.
import type { ErrorCode } from '../core/errors/error-codes.js';
import type { CommittedBlock, SequencerStatus } from '../core/ports/public-types.js';
import type { Epoch, Hash, Height } from '../core/protocol/types.js';

export interface ClientOptions {
  /** Addresses of the sequencers of one cluster: `http://HOST:PORT` or `https://…`. One that answers is enough. */
  urls: readonly string[];
  /** Sent as a bearer token (`--http-token-file` of the sequencers). */
  token?: string;
  /** PEM of the certificate authority, when no known one has signed the certificates of the sequencers. */
  ca?: string | Uint8Array;
  /** PEM of a certificate and its key, for sequencers that ask for one (`--http-client-ca`). */
  certificate?: { cert: string | Uint8Array; key: string | Uint8Array };
  /**
   * For credentials that are rotated. It is called at the start, when the client looks for a sequencer, and after a
   * refusal or a failed connection. What it returns replaces the three options above. If a later call throws, the
   * last result stays in force.
   */
  credentials?: () => Pick<ClientOptions, 'token' | 'ca' | 'certificate'>;
  /**
   * Added to every request, such as a gateway's API key or `traceparent`. A function is called for each request, and
   * must be synchronous. Undefined values are left out.
   */
  headers?: Record<string, string | undefined> | (() => Record<string, string | undefined> | undefined);
  /** `<cluster id>.<generation>`. Without it, the first sequencer that answers decides. */
  cluster?: string;
  /** The lane. Without it, the first sequencer that answers decides. The lane without a name is `''`. */
  lane?: string;
  /** How long a call goes on without any progress before it fails, ms. Default 60,000. `Infinity` never gives up. */
  giveUpMs?: number;
}

export interface CallOptions {
  /** Ends the call. `submit` and `head` reject with INTERRUPTED; `follow` and `followItems` end. */
  signal?: AbortSignal;
}

export interface RemoveLaneOptions extends CallOptions {
  /** Also deletes the lane's data from every store, and from the backup within ten rounds. It cannot be undone. */
  purge?: boolean;
}

/** The calls of `SequencerClient` for one lane. */
export interface LaneHandle {
  readonly name: string;
  submit(items: NewItem | readonly NewItem[], options?: SubmitOptions): Promise<ItemReceipt[]>;
  submitEach(items: Iterable<NewItem> | AsyncIterable<NewItem>, options?: SubmitEachOptions): Promise<SubmitResult>;
  query(query: unknown, options?: QueryOptions): Promise<QueryAnswer>;
  follow(options?: FollowOptions): AsyncGenerator<CommittedBlock, void, undefined>;
  followItems(options?: FollowItemsOptions): AsyncGenerator<ChainItem, void, undefined>;
  head(options?: CallOptions): Promise<ConfirmedHead>;
  status(options?: CallOptions): Promise<SequencerAnswer[]>;
}

export interface ListLanesOptions extends CallOptions {
  /** Also lists removed lanes. */
  removed?: boolean;
}

export interface ListedLane {
  lane: string;
  /** The group that runs the lane, or to which it is moving. */
  group: string | null;
  /** It accepts no more items. Unless it is purged, `followItems({ removed: true })` reads it. */
  removed: boolean;
  purged: boolean;
  /** The last height of a removed lane, if it is known. */
  finalHeight?: Height;
}

export interface NewItem {
  /** 1 to 256 bytes of printable text. An item that is submitted again under its key is sequenced once. */
  key: string;
  /** Text is sent as UTF-8. */
  data: string | Uint8Array;
}

/** The place of an item in the chain: it never changes. `index` counts from 0 within the block. */
export interface ItemReceipt {
  key: string;
  height: Height;
  index: number;
  /** The epoch of the leader that answered: at least the one under which the item was written. */
  epoch: Epoch;
  /** The fencing token of that leader, as decimal text. */
  fence?: string;
  /** With `wait: 'result'`: the application's JSON value for this item. An integer beyond 2^53 - 1 is a bigint. */
  result?: unknown;
  /** In place of `result`: why it is not known. The item is in the chain all the same. */
  resultUnknown?: string;
  /** Beside `resultUnknown`: the reason as a code, such as `RESULT_PENDING`. */
  resultCode?: string;
  /** Beside `resultUnknown`: submitting the key again later may bring the result. */
  askAgain?: true;
}

export interface SubmitOptions extends CallOptions {
  /** `'result'`: each receipt waits until the application has applied its item, and has its `result`. */
  wait?: 'result';
  /**
   * Called for an item that the producer has refused. The call goes on, and that item has no receipt. Without it, the
   * call rejects with ITEM_REFUSED.
   */
  onRefused?(refusal: { key: string; reason: string }): void;
  /**
   * When you repeat a call: the time at which the first call began, as a Date or in ms since 1970 (seconds if it has
   * ten digits). If the keys may have been forgotten since, the call adds nothing, and rejects with an OUTCOME_UNKNOWN
   * that is not `retryable`.
   */
  firstSentAt?: Date | number;
}

export interface QueryOptions extends CallOptions {
  /** A receipt, an answer, a height or a cursor. A state at that place or later answers, and no node is asked. */
  after?: { height: Height } | Height | string;
}

export interface QueryAnswer {
  /** The last block that the answering state had applied. */
  height: Height;
  /** The JSON value that the application gave. An integer beyond 2^53 - 1 is a bigint. */
  answer: unknown;
}

export interface SubmitEachOptions extends SubmitOptions {
  /** Called with the receipt of every item, in the order of the items, each once. */
  onReceipt?(receipt: ItemReceipt): void;
}

export interface SubmitResult {
  /** How many items have their receipt: all that were given. */
  items: number;
  /** How many attempts had to be repeated. */
  retries: number;
}

export interface FollowOptions extends CallOptions {
  /**
   * The first height that is wanted, from 1. Its parent is proven for height 1 only. Default: the block after `after`,
   * or 1.
   */
  from?: Height;
  /**
   * Instead of `from`: starts at the first block with at least this timestamp. A number is ms since the Unix epoch, or
   * seconds if it has ten digits. A string is a time with a zone, or an age such as `8h`. `after` overrides it.
   */
  since?: Date | number | string;
  /** The last block that the caller has. The next block must link to it. */
  after?: { height: Height; hash: Hash };
  /** The last height that is wanted. Without it, blocks come as they are committed, and the loop has no end. */
  to?: Height;
  /** A sequencer that sends nothing for this long is left for another one, ms. Default 30,000. */
  idleMs?: number;
  /** If the lane is removed, reads on to its final block and then ends, instead of rejecting with LANE_REMOVED. */
  removed?: boolean;
}

export interface FollowItemsOptions extends CallOptions {
  /** The first height that is wanted, from 1. Default 1. */
  from?: Height;
  /** As in `FollowOptions`. */
  since?: Date | number | string;
  /**
   * The `cursor` of the last item that the caller has processed. Reading starts with the next item. It replaces `from`.
   * A bare position is taken too, but cannot tell that a recovery has given its place to another item.
   */
  after?: string | { height: Height; index: number };
  /** The last height that is wanted. */
  to?: Height;
  /** As in `FollowOptions`. */
  idleMs?: number;
  /** As in `FollowOptions`. */
  removed?: boolean;
}

/** One item of the chain. */
export interface ChainItem {
  /** Empty for the default lane. Only `itemsOf` leaves it out, because a block does not name its lane. */
  lane?: string;
  height: Height;
  index: number;
  /** Undefined for an item that was submitted without a key. */
  key: string | undefined;
  /** `null` where a child process made the block (`--producer exec`): such a block keeps the digest alone. */
  data: Uint8Array | null;
  /** SHA-256 of the item's bytes, as 64 hex digits. */
  digest: string;
  /** The time of its block, ms since the Unix epoch. It never goes back. */
  timestamp: number;
  /** Opaque text that names this item of this chain. Save it, and pass it as `after` at the next start. */
  cursor: string;
}

/** The committed head, confirmed on a quorum after the call began. */
export interface ConfirmedHead {
  height: Height;
  hash: Hash;
  epoch: Epoch;
}

/** Sizes in bytes. */
export interface SequencerLimits {
  maxBlockBytes: number;
  maxItemBytes: number;
  maxKeyBytes: number;
  maxBatchItems: number;
  maxBodyBytes: number;
}

/** What one address answered. `why` is a sentence. `code` is there when a sequencer refused. */
export type SequencerAnswer =
  | { url: string; answered: true; status: SequencerStatus & { limits: SequencerLimits } }
  | { url: string; answered: false; why: string; code?: ErrorCode };
