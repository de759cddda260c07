// What the engine needs from outside: nodes, clock, randomness, store, producer. Production, simulator and tests each
// bring their own implementation.
import type { BlockCheck, StartCheck, StartCheckOptions } from './block-check.js';
import type { GenerationProof } from '../protocol/provenance.js';
import type { Configuration } from '../protocol/configuration.js';
import type {
  Block,
  EntriesRead,
  Epoch,
  Hash,
  Height,
  LaneText,
  StoredLogName,
  NodeCall,
  NodeReply,
  ReplyTo,
  WriteMode,
} from '../protocol/types.js';
import type { LoadApi } from './load.js';
import type { SnapshotApi } from './snapshots.js';
import type { StoreBackfill } from './store-backfill.js';
import type { StateHistory } from './state-history.js';
import type { StateMachine } from './state-machine.js';
import type { CommittedBlock, SequencerStatus } from './public-types.js';

export type { CommittedBlock, SeenNodeState, SequencerStatus } from './public-types.js';

/** The identity that every call carries. A node of another identity answers WRONG_CLUSTER. */
export interface ClusterIdentity {
  /** `<clusterId>.<generation>`. */
  cluster: string;
  lane: string;
}

/** A range of committed blocks to send to one node in order. Sending stops at the first reply that is not accepted. */
export interface BackfillBatch {
  owner: string;
  epoch: Epoch;
  ttlMs: number;
  mode: WriteMode;
  /** When set, the node is being re-admitted under this nonce. Then `backfill` is called instead of `write_block`. */
  nonce?: string;
  /** With a nonce: what the node answered when the admission was begun. */
  challenge?: string;
  blocks: { block: Block; entryEpoch: Epoch }[];
}

/**
 * One Redis server. Whatever a node does or fails to do, no method throws: outcomes are data. Every step has a
 * deadline.
 */
export interface NodePort {
  readonly id: string;
  /** Without secrets. */
  readonly url: string;
  /** The address in the operator's node list, if the node was found at another one. */
  readonly listedUrl?: string | undefined;
  /** Whose keys it reads and writes. '' or absent: the default lane. */
  readonly lane?: string;
  /**
   * Runs one script once and never resends it by itself. One exception: a NOSCRIPT reply proves that nothing ran, so
   * the port loads the script and tries once more.
   */
  call<C extends NodeCall>(call: C, limitMs: number): Promise<ReplyTo<C>>;
  /**
   * Has the effect of pipelined write_block calls (or backfill calls, with a nonce). It resolves with one reply per
   * block sent, up to the first reply that is not accepted.
   */
  backfill(batch: BackfillBatch, limitMs: number): Promise<ReplyTo<Extract<NodeCall, { script: 'write_block' }>>[]>;
  /** Entries from…to (inclusive heights), at most `limit` of them. Their hashes are checked when `data` is set. */
  read(
    range: { from: Height; to: Height; limit: number; data: boolean; newestFirst?: boolean },
    limitMs: number,
  ): Promise<NodeReply<EntriesRead>>;
  /**
   * Waits up to waitMs for entries with an id above `afterId`. It has its own connection, so it never delays `call`. An
   * empty result means that nothing came.
   */
  tail(afterId: string, waitMs: number, limit: number): Promise<NodeReply<EntriesRead>>;
  /** How reading over the tail's connection goes. A port without this reads at once. */
  readonly reading?: NodeReading;
  /** The newest operator records (`seq:ops:audit`), newest first. When a port cannot read them, history omits them. */
  readAudit?(limit: number, limitMs: number): Promise<NodeReply<Record<string, string>[]>>;
  /** The names of the lanes that have keys on this server, listed or not; and its list, whether that counts or not. */
  scanLanes?(limitMs: number, mostKeys?: number): Promise<NodeReply<LanesScanned>>;
  /** Entries that were superseded or set aside on this node (`seq:block:orphans`), newest first, without payloads. */
  readOrphans?(limit: number, limitMs: number): Promise<NodeReply<OrphansRead>>;
  /** One orphan with its payload, by its id in that stream. Its hash is checked. */
  readOrphan?(id: string, limitMs: number): Promise<NodeReply<Block>>;
  /** The entries of these heights in one place, with their payloads. Unlike `read`, it returns damaged ones too. */
  readCopies?(place: CopyPlace, range: { from: Height; to: Height }, limitMs: number): Promise<NodeReply<KeptCopy[]>>;
  /**
   * Opens the connection for calls, or also those for blocks, ahead of requests whose timeout is `limitMs`. False: a
   * connection has failed. Without this, the first request connects within its own timeout.
   */
  connect?(which: 'calls' | 'all', limitMs: number): Promise<boolean>;
  /**
   * Prepares what a promotion will use on this node (scripts, connections). It changes nothing that the node remembers.
   */
  prepare?(limitMs: number): Promise<void>;
  /**
   * For `seq doctor`: reads facts about the server itself. With `start`, it leaves out the settings, and every test
   * that the server could log as a denial.
   */
  checkup?(limitMs: number, purpose?: 'start'): Promise<NodeReply<NodeCheckup>>;
  /** Whether the server is beyond loopback, and lets a client without any credentials use the keys of this lane. */
  isOpen?(limitMs: number): Promise<NodeReply<boolean>>;
  /** The part of `checkup` that differs between the lanes of one server. */
  checkRights?(limitMs: number): Promise<NodeReply<RightsCheckup>>;
  /** Only for a recorded node (in a bundle): how long its last answer took at the time. null: it gave no answer. */
  readonly recordedRttMs?: number | null;
  /** Calls the listener for each hint. A hint proves nothing. Returns a function that stops it. */
  onHint(listener: (hint: NodeHint) => void): () => void;
  /** Publishes the hint `leaving`. Like every hint it may be lost, so there is no answer. */
  hintLeaving?(limitMs: number): void;
  /**
   * From now on, this node is the server at another address (`seq node replace`). The credentials stay the same. A port
   * without this method keeps its address.
   */
  moveTo?(url: string): void;
  /** The same node at another address, with the same credentials, on connections of its own. The caller closes it. */
  elsewhere?(url: string): NodePort;
  /** The same server in another lane, at its present address. The caller closes it. */
  inLane?(lane: string): NodePort;
  /** Grows each time the connection is lost. Data that was read before may be stale. */
  readonly connectionGeneration: number;
  close(): Promise<void>;
}

export interface LanesScanned {
  names: string[];
  listed: { name: string; text: string }[];
  /** The scan stopped at its limit of keys, so `names` may lack lanes. */
  isPartial?: boolean;
}

/** What the reads of a node's stream have shown of the link to it. */
export interface NodeReading {
  /** Bytes per second while a read filled the link. Null: no read has. */
  bytesPerS: number | null;
  /** What cuts reads off; '' while they pass. */
  trouble: string;
  /** How long to wait before the next read, after several that failed. */
  pauseMs: number;
  /** A long answer has begun to arrive, and is not complete yet. */
  arriving: boolean;
}

/**
 * `released`: the holder gave the lock back, and anybody may take it. `gone`: the lock is no longer there (it expired,
 * or somebody else got it), so a probe is useful. `request`: a request arrived. `leaving`: a release is near.
 */
export type NodeHint = 'released' | 'gone' | 'request' | 'leaving';

export interface Clock {
  /** Monotonic, in ms with fractions. For leases and durations. */
  now(): number;
  /** Wall clock, whole ms. For timestamps only, never for safety (I9). */
  wall(): number;
  /** Calls `run` after ms (≥ 0). Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void;
  /** Calls `run` at this time of now(), never before it. A clock with exact timers does not need this method. */
  at?(time: number, run: () => void): () => void;
}

export interface Random {
  /** `bytes` random bytes as hex. */
  hex(bytes: number): string;
  /** Uniform in [0, 1). */
  unit(): number;
}

/** The receipt of a submission: the position of its item in the chain. `index` counts from 0 within the block. */
export interface Receipt {
  height: Height;
  index: number;
  epoch: Epoch;
  /** Of the term that answered (protocol/fence.ts). A store has none. */
  fence?: string;
}

/** A block whose bytes in the store are not the ones that were appended. */
export interface DamagedBlock {
  height: Height;
  why: string;
  /** A valid copy could not be written, because the structure of the file is damaged. */
  isUnrepairable?: boolean;
}

/** The lane registry as a process last read it. Its store keeps it for a recovery. */
export interface RegistryCopy {
  cluster: string;
  entries: LaneText[];
  /** How far the store has copied the removed entries of each node, and the store's group, as JSON. */
  cursor?: string | undefined;
}

/**
 * The store remembers every key above `height`, and so every key whose block is newer than `timestamp`. If the store
 * cannot tell which older blocks had keys, for example because it never held them, both values are upper bounds.
 */
export interface KeyEviction {
  height: Height;
  timestamp: number;
  /** The limit that evicted the keys: `dedupItems` or `dedupMs`. `unknown`: the values are only upper bounds. */
  cause: 'count' | 'age' | 'unknown';
}

/** How far back a sequencer recognises keys, once it has evicted one. */
export interface DedupWindow extends KeyEviction {
  /** The age of the block at `height`, by the clock of the block timestamps. */
  lengthMs: number;
}

/** This sequencer's own copy of the committed chain (LMDB in production). It has one writer and many readers. */
export interface ChainStore {
  /** Highest block appended (it may not be synced yet). When the store is empty: height 0 and the genesis hash. */
  head(): { height: Height; hash: Hash; timestamp: number; epoch: Epoch };
  /** The lowest block. 1 until the store is trimmed, or begins higher. It holds every block from here to the head. */
  first(): Height;
  /** The lowest block that the remembered keys need. */
  keysFrom(): Height;
  /** How far one call of `yieldKeyFloor` could raise `keysFrom`. */
  keysFromWithoutFloor?(): Height;
  /**
   * Evicts the keys below this block that only the floor of the window keeps (protocol/key-window.ts). `keysFrom` rises
   * once that is stored, at the latest with the next block.
   */
  yieldKeyFloor?(maxFrom: Height): Promise<void>;
  /** The number of remembered keys. */
  keysInWindow?(): number;
  /** The newest block whose keys have left the de-duplication window. Undefined: no key has ever left it. */
  lastEviction?(): KeyEviction | undefined;
  /**
   * Removes the blocks below `first`, but never the newest synced one, nor any from `keysFrom` on. Readers see it at
   * once. Resolves when the space can be used again.
   */
  trim(first: Height): Promise<void>;
  /**
   * Gives up all blocks and keys, and begins with this block above head+1. The caller has proven it, and the
   * de-duplication window of block `keysWholeAt` does not reach below it. Resolves once it is synced. Nothing may be
   * appended meanwhile. A `backfillTo` below the block becomes the target of a backfill.
   */
  begin(block: CommittedBlock, keysWholeAt: Height, backfillTo?: Height): Promise<void>;
  /** Absent in a store that cannot grow downwards. */
  readonly backfill?: StoreBackfill;
  /** While its head is below this height, it may lack keys of the window that lie in blocks below its first one. */
  readonly keysWholeAt?: Height;
  /** From which head on it is of the generation in which it was opened. Absent: that is not proven. */
  readonly proof?: GenerationProof | undefined;
  /**
   * Sees appended blocks at once, whether they are synced or not. A block whose hash does not match is given to nobody:
   * undefined, and `damaged` knows it.
   */
  get(height: Height): CommittedBlock | undefined;
  /** What the lane's child made of its blocks. Absent: nothing is recorded. */
  readonly history?: StateHistory;
  /** The damaged blocks found so far, by height. A store in memory has none. */
  readonly damaged?: ReadonlyMap<Height, DamagedBlock>;
  /** The listener gets every damaged block, also those that were found before. */
  onDamage?(listener: (damaged: DamagedBlock) => void): void;
  /**
   * Puts the right bytes in the place of a damaged block. Resolves once they are synced. False when this is not the
   * block that was there.
   */
  repair?(block: CommittedBlock): Promise<boolean>;
  /**
   * For stores that must fetch blocks before `get` sees them. It fetches from `from` on, as many as fit into one batch.
   */
  prefetch?(from: Height, to: Height): Promise<void>;
  /** Has another thread read the first blocks from `from` on into memory, so that `get` does not wait for the disk. */
  warm?(from: Height, limits: { blocks: number; bytes: number }): Promise<void>;
  /** The block without its payload. Cheaper than get. */
  header(height: Height): (Omit<CommittedBlock, 'data'> & { size: number }) | undefined;
  /**
   * Appends block head+1 and its items' receipts. Any other height throws InvariantError. Resolves once the block is
   * synced to disk.
   */
  append(block: CommittedBlock): Promise<void>;
  /** Checks that a start would accept the store's files. Throws if that is unknown. A store in memory has none. */
  checkFiles?(options: StartCheckOptions): Promise<Pick<StartCheck, 'bytes' | 'faults'>>;
  /** Syncs a write that changes nothing. It measures the disk. A store in memory has none. */
  checkDisk?(): Promise<void>;
  /** Keeps the lane's agreed settings, so that a recovery has them when every node has lost them. */
  keepSettings?(configuration: Configuration): void;
  /** What `keepSettings` has kept, as text; '' when there is nothing. */
  keptSettings?(): string;
  /** Notes who leads under this epoch, for `seq history`. Nobody waits for the write. */
  noteLeader?(epoch: Epoch, leader: { id: string; height: Height }): void;
  leaderOf?(epoch: Epoch): { id: string; height: Height } | undefined;
  /** The store's copy of a log, one record per line. Nobody waits for the write. */
  saveLog?(log: StoredLogName, text: string): void;
  savedLog?(log: StoredLogName): string;
  /** The de-duplication window from the next block on. Keys that have left it do not come back. */
  keepKeys?(window: { dedupMs: number; dedupItems: number }): void;
  /**
   * The first receipt of this key within the de-duplication window, with the SHA-256 of the item's bytes (hex).
   * 'unproven': what it remembers of this key is damaged, and nobody can say whether the item is in the chain.
   */
  receipt(key: string): (Receipt & { digest: string }) | 'unproven' | undefined;
  /** As `receipt`, for many keys in a row. A promise: the store has a record of the key, and reads its block later. */
  receiptSoon?(key: string): ReturnType<ChainStore['receipt']> | Promise<ReturnType<ChainStore['receipt']>>;
  /** Checks some more of the key index. False: it has checked all of it. A store in memory has none. */
  scrub?(): Promise<boolean>;
  /** True while the key index is rebuilt: a missing key may then still be a duplicate. */
  readonly keysInDoubt?: boolean;
  /** The listener is called once damaged keys are repaired, with what was wrong and the first block affected. */
  onKeysRepaired?(listener: (height: Height, what: string) => void): void;
  /** The lowest floor f so that blocks f+1…head keep within both limits (exact). At least first − 1. */
  retainedFloor(limits: { blocks: number; bytes: number }): Height;
  close(): Promise<void>;
}

/** The blocks of one epoch in a store. */
export interface StoredTerm {
  epoch: Epoch;
  /** '' when this sequencer did not see who led. */
  leader: string;
  heightFrom: Height;
  heightTo: Height;
  firstAt: number;
  lastAt: number;
  /** It may have begun earlier: the store lacks the block below, or its epoch. */
  trimmed: boolean;
  gapBeforeMs: number | null;
}

/** One submitted item. An item without a key is not de-duplicated. */
export interface Item {
  key?: string;
  /**
   * The key under which an earlier release may have stored the item: the key's bytes read as Latin-1, or a line's key
   * that covers the body of its batch. Its receipt is this item's receipt.
   */
  formerKey?: string;
  data: Uint8Array;
}

export interface ProduceRequest {
  height: Height;
  parent: Hash;
  epoch: Epoch;
  /** The fencing token of this term. */
  fence?: string;
  /** After this many ms from now, the answer is useless. */
  deadlineMs: number;
  items: Item[];
}

export interface Produced {
  data: Uint8Array;
  /** How many of the offered items, from the front, the producer has dealt with. */
  taken: number;
  /** Those of them that it has left out of the block: the reason, by the index among the offered items. */
  refused?: ReadonlyMap<number, string>;
  /** The block is small only because the producer is searching for an item that makes it fail. */
  isTrial?: true;
}

/**
 * Makes the content of blocks. `produce` rejects with a SeqError when the producer failed. That ends the term, never
 * the chain.
 */
export interface Producer {
  readonly name: string;
  /**
   * True for a state machine that must be warm: it needs the acknowledgement of `committed` for H before `produce` for
   * H+1.
   */
  readonly needsChain?: boolean;
  /** The lowest block that it needs, now or at its next start. Absent: 1 with `needsChain`, and otherwise none. */
  neededFrom?(): Height;
  /** Called before a store that is far behind asks `neededFrom`, so that a snapshot can be fetched from these peers. */
  prepareStart?(peers: readonly string[], signal: AbortSignal): Promise<void>;
  ready(): { ready: true } | { ready: false; why: string };
  /** The application's state that `committed` feeds. Absent: there is no child. */
  readonly machine?: StateMachine;
  produce(request: ProduceRequest): Promise<Produced>;
  /** Why it takes this item in no block: it has failed at it again and again. null: it may. */
  refusal?(item: Item): string | null;
  /** Gets every committed block once, in order, on leaders and followers alike. */
  committed(block: CommittedBlock): Promise<void>;
  /** The term has ended. A `produce` call that still runs has no effect any more. */
  revoked(reason: string): void;
  /** The listener is called when the producer exits, or sends garbage, on its own. */
  onFailure(listener: (why: string) => void): void;
  close(): Promise<void>;
}

/** A batch's place among those of one caller, by names that the caller has chosen. */
export interface BatchOrder {
  batch?: string | undefined;
  /** The new items behind one that is set aside are refused, so that a later retry keeps their order. */
  stopsAtSetAside?: boolean;
  /** It came through another process, so its submitter takes longer to return with the next one. */
  isForwarded?: boolean;
  /** The items are refused unless this term has taken all items of that batch. */
  after?: string | undefined;
  /** An attempt that began this long ago may have committed the items. */
  retryAgeMs?: number;
  /** The items with a `formerKey` have their keys from one Idempotency-Key (format/chain/batch-keys.ts). */
  hasBatchKey?: boolean;
}

/**
 * The outcome of one submitted item. `unknown`: the item was proposed, and the term was lost before its commit was
 * established. Ask again with the same key.
 */
export type SubmitOutcome =
  | { outcome: 'committed'; receipt: Receipt; duplicate: boolean }
  /** The sequencer accepted nothing of this submission. */
  | {
      outcome: 'refused';
      reason:
        'not-leader' | 'busy' | 'too-large' | 'key-conflict' | 'stopping' | 'set-aside' | 'by-producer' | 'frozen';
      why: string;
      retryAfterMs?: number;
    }
  /** With `dedupWindowMs`, an earlier attempt is older than that window, so asking again cannot help. */
  | { outcome: 'unknown'; why: string; dedupWindowMs?: number };

/** A sequencer as the HTTP server and the tests see it. */
/** When one process saw a block: ms since 1970 by its own clock. null: it has not happened here. */
export interface BlockTimes {
  height: Height;
  hash: Hash;
  /** Its term sent the block to the nodes. */
  proposedMs: number | null;
  /** It knew that the block is committed. */
  committedMs: number | null;
  /** The block was on this disk. Receipts are given from then on. */
  syncedMs: number | null;
}

export interface SequencerApi {
  /** At most `limit` terms of the local store that have blocks below this height, newest first. */
  terms?(below: Height, limit: number): StoredTerm[];
  /** Checks the first blocks of `from`…`to` in the local store. A damaged block is repaired in the background. */
  checkStore?(from: Height, to: Height): Promise<BlockCheck>;
  /** Checks the local store's files and snapshots, and replaces a bad snapshot. Throws if it could not check. */
  checkStart?(options: StartCheckOptions): Promise<StartCheck>;
  /** Of its child's state. Absent: it has no child. */
  readonly snapshots?: SnapshotApi | undefined;
  /** Absent: it runs without a child. */
  readonly machine?: StateMachine | undefined;
  readonly load?: LoadApi | undefined;
  status(): SequencerStatus;
  /** Resolves when the outcome of every item is settled. Outcomes come in the order of the items. */
  submit(items: Item[]): Promise<SubmitOutcome[]>;
  /** As `submit`, for a caller with several batches in flight. */
  submitInOrder(items: Item[], order: BatchOrder): Promise<SubmitOutcome[]>;
  /**
   * Calls back when this sequencer begins to lead (before it makes its first block), when it stops leading, and when it
   * sees another leader. Returns a function that stops it.
   */
  onLeadership(listener: (status: SequencerStatus) => void): () => void;
  /**
   * The committed head, confirmed after the call on q nodes under this term's epoch. Otherwise the reason why it could
   * not be confirmed.
   */
  confirmHead(): Promise<
    { confirmed: true; height: Height; hash: Hash; epoch: Epoch } | { confirmed: false; why: string }
  >;
  /** Resolves when the store has synced every block that is known here to be committed. */
  synced(): Promise<void>;
  /** From the local store. */
  block(height: Height): CommittedBlock | undefined;
  /** Where the item of this key is, from the local store. See ChainStore. */
  receipt(key: string): ReturnType<ChainStore['receipt']>;
  /** Undefined while no key has been evicted. */
  dedupWindow?(): DedupWindow | undefined;
  /** An item with this key waits for its commit here, whether or not its caller still does. */
  isQueued(key: string): boolean;
  /** When this process saw the block at this height. undefined: not in this process' life, or too long ago. */
  blockTimes(height: Height): BlockTimes | undefined;
  /**
   * Committed (and synced) blocks from `from` on, live. It ends when it is aborted or the process stops. Below the
   * store's own first block it throws SeqError BLOCK_TRIMMED.
   */
  follow(from: Height, signal: AbortSignal): AsyncIterable<CommittedBlock>;
}

/** One entry that a node keeps as evidence after another entry replaced it (docs/PROTOCOL.md section 2). */
export interface OrphanEntry {
  /** Its id in the stream of orphans: the time when it came there, by the node's clock. */
  id: string;
  height: Height | null;
  epoch: Epoch | null;
  hash: Hash;
  parent: Hash;
  owner: string;
  timestamp: number | null;
  size: number;
  /** The block that is now at this height. */
  supersededBy: Hash;
  /** ms, by the node's clock. */
  at: number | null;
  /** '' when its hash matches its content. Otherwise what is wrong with it. */
  damage: string;
}

/** Where a node keeps entries: in its stream, among its orphans, or in the stream that it had before a rebuild. */
export type CopyPlace = 'stream' | 'superseded' | 'set-aside';

/** An entry as far as it can be read. `data` is absent if the entry, or a bundle, has no payload. */
export interface KeptCopy extends OrphanEntry {
  data?: Uint8Array | undefined;
}

export interface OrphansRead {
  /** Newest first. */
  superseded: OrphanEntry[];
  /** How many the node keeps. */
  total: number;
  /** A whole stream that was set aside at a re-admission or rebase. It expires by itself. */
  setAside: { nonce: string; entries: number; from: Height | null; to: Height | null; expiresMs: number | null } | null;
}

export interface ExpiringKey {
  key: string;
  ttlMs: number;
}

/** What `seq doctor` reads on one node besides `inspect`. A value that could not be read is null, with the reason. */
export interface NodeCheckup {
  /** The answer of INFO, all sections. */
  info: Record<string, string>;
  /** CONFIG GET of the settings that matter. null when the user has no right to ask. */
  config: Record<string, string> | null;
  /** The Redis user that asks. */
  user: string;
  /**
   * Commands (with the key or channel) that this user may not run. null: the server cannot tell (it has no ACL DRYRUN,
   * or the user may not run that).
   */
  denied: string[] | null;
  /** The command that gives the user what it lacks. '' when it lacks nothing, or the server cannot tell. */
  grant: string;
  /** Denied commands of transactions. Without them, seq cannot prove that a new replication id has lost no data. */
  scriptsOnly?: string[];
  /** See `NodePort.isOpen`. Absent if that is unknown. */
  isOpen?: boolean | undefined;
  /** The keys of seq that must last, and have an expiry. */
  expiringKeys?: ExpiringKey[] | undefined;
  /** Round trips of consecutive PINGs, ms. */
  roundTripsMs: number[];
  /** The server's clock minus this machine's clock, ms. It may be off by half a round trip. */
  clockMs: number;
  /** The ACL rule that gives exactly the rights that seq needs. */
  aclRule: string;
}

export type RightsCheckup = Pick<NodeCheckup, 'user' | 'denied' | 'grant' | 'scriptsOnly' | 'aclRule'>;

/** What `seq bench` does on one server besides writing blocks. A result is true when the server confirmed it. */
export interface BenchServer {
  /** A plain SET of the same bytes, under a key of the measuring lane. */
  set(data: Uint8Array, lifeMs: number, limitMs: number): Promise<boolean>;
  /** Gives the lane's keys (or those of another measurement's lane) a lifetime, after which they expire. */
  limitLife(lifeMs: number, limitMs: number, lane?: string): Promise<boolean>;
  /** Deletes the lane and checks that it is gone. */
  remove(limitMs: number): Promise<boolean>;
  close(): void;
}
