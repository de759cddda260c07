// What the metadata says about the key index. It is a field of the window's record, so it shares that record's
// checksum and transaction.
import type { KeyEviction } from '../../../core/ports/ports.js';
import type { Hash, Height } from '../../../core/protocol/types.js';
import { META, readHeader, readRetained, type ChainFile } from '../chain-file.js';
import type { KeyWindow, StoredHeader } from '../records/records.js';
import type { LogExtent } from './key-log.js';
import { unknownEviction, type WindowState } from './sliding-window.js';

/** The blocks whose keys the log still lacks. Both ends are inclusive. */
export interface Backlog {
  from: Height;
  to: Height;
}

export interface IndexRecord {
  window: WindowState;
  /** Undefined: the store has no log that matches its chain. */
  log: LogExtent | undefined;
  backlog: Backlog | undefined;
}

interface StoredWindow extends KeyWindow {
  index?: Omit<IndexRecord, 'window'> & { head: string; evicted: KeyEviction | undefined };
}

/**
 * Says that a key table has every key of the backlog. Release 0.9.0 writes it, and answers lookups from the table while
 * it is present.
 */
const KEY_TABLE_INTACT = Buffer.of(0);

const shortHash = (hash: Hash): string => hash.slice(0, 16);

export function readIndexRecord(file: ChainFile, head: StoredHeader | undefined): IndexRecord {
  const { from, keyed, index }: StoredWindow = readRetained(file);
  if (head === undefined) return { window: { from, keyed, evicted: undefined }, log: undefined, backlog: undefined };
  const unindexed = { log: undefined, backlog: { from, to: head.height } };
  // The field is stale if a writer that kept a key table has extended the chain.
  if (index?.head !== shortHash(head.hash)) {
    const { timestamp } = readHeader(file, from) ?? head;
    return { window: { from, keyed, evicted: unknownEviction({ height: from, timestamp }) }, ...unindexed };
  }
  const { log, backlog, evicted } = index;
  // Without this flag, a key table has replaced the log.
  const hasLog = file.meta.get(META.rebuild) !== undefined;
  return { window: { from, keyed, evicted }, ...(hasLog ? { log, backlog } : unindexed) };
}

/** Call it inside the transaction that first stores a new log, or that deletes records of a key table. */
export function markKeyTableStale({ meta, keys }: ChainFile): void {
  void meta.put(META.rebuild, Buffer.from('1'));
  void keys.remove(KEY_TABLE_INTACT);
}

/** Call it inside the transaction that stores the block `head`, or while that block is the newest. */
export function putIndexRecord(file: ChainFile, head: Hash, { window, log, backlog }: IndexRecord): void {
  const { from, keyed, evicted } = window;
  const index = { head: shortHash(head), log, backlog, evicted };
  const record: StoredWindow = { from, keyed, prunedTo: from - 1, index };
  void file.meta.put(META.window, Buffer.from(JSON.stringify(record)));
}
