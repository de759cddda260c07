// The record of a chaos run: everything that anybody did or was told, on one clock (ms since the start, of the watching
// process). Checkers read this and nothing else. One NDJSON line per entry.
import type { Epoch, Hash, Height } from '../../core/protocol/types.js';

/**
 * A reader received a committed block. A reader asks for one height after the other; a name stands for one such
 * sequence.
 */
interface BlockSeen {
  is: 'block';
  t: number;
  reader: string;
  height: Height;
  hash: Hash;
  parent: Hash;
  epoch: Epoch;
}

/**
 * One submitted item and what its client finally knows about it. `order`: its position among the client's items, from
 * 1.
 */
export interface ItemFate {
  is: 'item';
  client: string;
  order: number;
  /** Unique. The item's bytes begin with it. */
  token: string;
  digest: string;
  keyed: boolean;
  /** When it was first sent, and when its answer was complete; null while there is none. */
  sentAt: number;
  answeredAt: number | null;
  /**
   * `refused`: every answer said that nothing was accepted. `unknown`: at least one attempt has no answer, and no
   * answer said committed.
   */
  outcome: 'committed' | 'refused' | 'unknown';
  receipt: { height: Height; index: number; epoch: Epoch } | null;
  attempts: number;
}

/** What a receipt said of its item's result. A key that is sent again has several. */
type ResultTold = { is: 'result'; t: number; token: string } & ({ result: unknown } | { unknown: string });

/** `/v1/query`. `after` null: a linearizable read. */
interface AnswerRead {
  is: 'answer';
  from: number;
  t: number;
  who: string;
  after: Height | null;
  height: Height;
  answer: unknown;
}

/** `/v1/head`, or `/v1/sync` with epoch 0: the committed head, confirmed by a quorum after `from`. */
interface HeadRead {
  is: 'head';
  from: number;
  t: number;
  who: string;
  height: Height;
  hash: Hash;
  epoch: Epoch;
}

/** `/v1/status` of one sequencer: height and hash of its own store, synced. */
export interface StatusRead {
  is: 'status';
  from: number;
  t: number;
  who: string;
  height: Height;
  hash: Hash;
  role: string;
  epoch: Epoch;
  leaseMs: number;
}

/** From a sequencer's log: a block committed under its own epoch. In the order of its log. */
export interface LeaderCommit {
  is: 'commit';
  who: string;
  epoch: Epoch;
  height: Height;
  hash: Hash;
  /** The number of earlier power cuts. */
  cutsBefore?: number;
}
/** From a sequencer's log: it led under this epoch. */
export interface Term {
  is: 'term';
  who: string;
  epoch: Epoch;
  cutsBefore?: number;
}

/** From a sequencer's log: it handed the lane over for the sake of placement. */
export interface Move {
  is: 'move';
  who: string;
  /** Its wall clock, in leases. */
  atLeases: number;
}

/** A time at which all faults were healed, and what followed. */
export interface Healing {
  is: 'healing';
  /** When the last fault was healed. */
  t: number;
  boundMs: number;
  /**
   * ms until the next commit, until every sequencer had it, and until every node was admitted and had it. Null: not
   * within the bound.
   */
  commitMs: number | null;
  followersMs: number | null;
  nodesMs: number | null;
  missing: string;
}

/**
 * An event that no fault explains: a process that ended by itself, an answer that no sequencer gives, an alarm about
 * the chain.
 */
export interface Trouble {
  is: 'trouble';
  t: number;
  who: string;
  kind: 'ended' | 'answer' | 'alarm' | 'bug';
  text: string;
}

/** A power cut, when every process had ended. `height`, `epoch`: the highest that any store's head had. */
export interface Cut {
  is: 'cut';
  t: number;
  height: Height;
  epoch: Epoch;
}

interface Note {
  is: 'note';
  t: number;
  text: string;
}

export type Entry =
  | BlockSeen
  | ItemFate
  | ResultTold
  | AnswerRead
  | HeadRead
  | StatusRead
  | LeaderCommit
  | Term
  | Move
  | Healing
  | Cut
  | Trouble
  | Note;

export interface ChainBlock {
  height: Height;
  hash: Hash;
  parent: Hash;
  epoch: Epoch;
  items: { token: string; digest: string }[];
  /** In a block of examples/journal.mjs: its digest over the blocks that it had applied. */
  after?: string;
}
interface FinalStore {
  who: string;
  blocks: { height: Height; hash: Hash; parent: Hash }[];
}
export interface FinalNode {
  id: string;
  admission: string;
  floor: Height;
  head: Height;
  entries: { height: Height; hash: Hash; parent: Hash }[];
  damaged: number;
  unread: string;
}

export interface History {
  genesis: Hash;
  entries: Entry[];
  /** The committed chain, from the longest store. */
  chain: ChainBlock[];
  stores: FinalStore[];
  nodes: FinalNode[];
}

export interface Anomaly {
  checker: string;
  /** One sentence. */
  what: string;
  /** The entries that show it. */
  witness: unknown[];
}

export type Checker = (history: History) => Anomaly[];

/** The names of the readers of the nodes' streams begin with this. */
export const NODE_READER = 'tail of the nodes';

/** The entries of one kind. */
export function only<K extends Entry['is']>(history: Pick<History, 'entries'>, is: K): Extract<Entry, { is: K }>[] {
  return history.entries.filter((entry): entry is Extract<Entry, { is: K }> => entry.is === is);
}
