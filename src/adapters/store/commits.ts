// The way of a block to the disk, for all lanes of a store. Keeps I10 (docs/PROTOCOL.md section 3): `append` resolves
// only once the block is synced. What is appended while a sync runs shares the next one. As a rule that is one frame of
// the journal, and LMDB takes the blocks later, many in one transaction. What the journal has no room for goes straight
// to LMDB, together with everything before it. So LMDB's chains never have a gap, and the journal continues them.
import { setImmediate } from 'node:timers/promises';
import { commitReason, type Writes } from './chain-file.js';
import type { Environment } from './lmdb/environment.js';
import { putCheckpoint } from './journal/checkpoint.js';
import type { JournalEntry } from './journal/entries.js';
import type { JournalTail } from './journal/reader.js';
import { JournalWriter } from './journal/writer.js';
import type { IndexSnapshot } from './keys/key-index.js';
import { writeFailed } from './store-errors.js';

export interface Appended extends JournalEntry {
  keys: IndexSnapshot;
  /** Gives the writes that put these next blocks of its lane into LMDB. */
  writesOf(blocks: readonly Appended[]): Writes;
}

interface Unsynced {
  appended: Appended;
  synced(): void;
  failed(error: unknown): void;
}

/** Most bytes in one transaction, besides those of the journal. A long backlog must not become one huge write. */
const TRANSACTION_BYTES = 64 * 1024 * 1024;
/** LMDB takes a block of the journal after this time at the latest. */
const STORE_AFTER_MS = 1000;
/** It takes them earlier when they have this many records and keys, which keeps a transaction short. */
const STORE_AT_RECORDS = 8192;

export class Commits implements JournalTail {
  private journal: JournalWriter | undefined;
  private unsynced: Unsynced[] = [];
  private writing: Promise<void> | undefined;
  private mustBypass = false;
  /** The last frame had a single block and none came during its sync, which is usual for a leader with one lane. */
  private blocksComeSingly = false;
  /** The blocks that only the journal has, by lane. */
  private readonly journaled = new Map<string, Appended[]>();
  /** The records that they have added since the last transaction began. */
  private records = 0;
  private timer: NodeJS.Timeout | undefined;
  /** Transactions run one after another. This is the end of the last one. */
  private storing: Promise<void> = Promise.resolve();
  /** A transaction that has not begun, and so will take every block that is in the journal now. */
  private waiting: Promise<void> | undefined;
  /** The end of the last background step. */
  private background: Promise<void> = Promise.resolve();
  /** After a failed write no block may be acknowledged: the chain on disk would have a hole. */
  private error: unknown;

  constructor(
    private readonly environment: Environment,
    private readonly dir: string,
  ) {}

  /** Why nothing can be appended any more; undefined while all is well. */
  get failure(): unknown {
    return this.error;
  }

  /** Call it before the first append. False: the disk has no room for a journal. Throws STORE_WRITE_FAILED. */
  async startJournal(): Promise<boolean> {
    try {
      this.journal = await JournalWriter.create(this.environment, this.dir);
    } catch (error) {
      throw this.fail(error);
    }
    return this.journal !== undefined;
  }

  /** Rejects with STORE_WRITE_FAILED. */
  append(appended: Appended): Promise<void> {
    return new Promise((synced, failed) => {
      this.unsynced.push({ appended, synced, failed });
      this.writing ??= this.write();
    });
  }

  /** See `JournalWriter.check`. */
  async checkJournal(): Promise<string | undefined> {
    return this.journal?.check();
  }

  /** The next blocks go straight to LMDB, so that none of them is synced before what was put there so far. */
  bypassOnce(): void {
    this.mustBypass = true;
  }

  /** For a write beside the commits. See `MapRoom.reserve`. */
  reserve(bytes: number): () => void {
    return this.environment.room.reserve(bytes);
  }

  entriesOf(lane: string): readonly JournalEntry[] {
    return this.journaled.get(lane) ?? [];
  }

  /** Resolves when LMDB has every block that is synced now. Rejects with STORE_WRITE_FAILED. */
  flush(): Promise<void> {
    this.waiting ??= this.inTurn(() => {
      this.waiting = undefined;
      return this.transaction([]);
    });
    return this.waiting;
  }

  /** Runs the steps of all lanes one at a time, so that a thousand lanes delay a commit no more than one does. */
  inBackground(step: () => Promise<void>): Promise<void> {
    const done = this.background.then(step);
    this.background = done.catch(() => {});
    return done;
  }

  /** Nothing is appended any more. After a failure the journal stays, for the next start. */
  async close(): Promise<void> {
    await this.writing;
    const { journal } = this;
    if (journal === undefined) return;
    try {
      await this.flush();
      await journal.remove();
    } catch (error) {
      this.fail(error);
    }
    this.journal = undefined;
    clearTimeout(this.timer);
    journal.close();
  }

  private async write(): Promise<void> {
    while (this.unsynced.length > 0) {
      // All appends of one turn of the event loop share a sync. Without a journal, LMDB waits for the end of the turn.
      // A block that comes singly is written at once, while the main loop finishes its commit.
      if (!this.blocksComeSingly) await (this.journal && setImmediate());
      const batch = this.nextBatch();
      try {
        await this.sync(batch.map(({ appended }) => appended));
        for (const { synced } of batch) synced();
      } catch (error) {
        for (const { failed } of batch) failed(this.fail(error));
      }
      this.blocksComeSingly = this.journal !== undefined && batch.length === 1 && this.unsynced.length === 0;
    }
    this.writing = undefined;
  }

  private nextBatch(): Unsynced[] {
    let count = 0;
    for (let bytes = 0; count < this.unsynced.length && bytes < TRANSACTION_BYTES; count++)
      bytes += this.unsynced[count]!.appended.header.size;
    return this.unsynced.splice(0, count);
  }

  private sync(blocks: readonly Appended[]): Promise<void> {
    if (this.error !== undefined) return Promise.reject(this.error);
    const { journal } = this;
    if (journal !== undefined && !this.mustBypass && journal.hasRoomFor(blocks))
      return journal.append(blocks, () => this.keep(blocks, journal));
    this.mustBypass = false;
    return this.inTurn(() => this.transaction(blocks));
  }

  /** These blocks are synced in the journal. */
  private keep(blocks: readonly Appended[], journal: JournalWriter): void {
    addByLane(this.journaled, blocks);
    for (const { header } of blocks) this.records += 2 + header.keyed;
    // A transaction that fails is reported by the next append.
    const flush = (): void => void this.flush().catch(() => {});
    // The receipts of these blocks leave first: handing the records to LMDB takes the main loop many milliseconds.
    if (this.records >= STORE_AT_RECORDS || journal.isDue) void setImmediate().then(flush);
    else this.timer ??= setTimeout(flush, STORE_AFTER_MS).unref();
  }

  private inTurn(transaction: () => Promise<void>): Promise<void> {
    const stored = this.storing.then(transaction).catch((error: unknown) => Promise.reject(this.fail(error)));
    this.storing = stored.catch(() => {});
    return stored;
  }

  /** Puts the blocks of the journal into LMDB, and behind them `direct`. The checkpoint moves with them. */
  private async transaction(direct: readonly Appended[]): Promise<void> {
    const { environment, journal } = this;
    clearTimeout(this.timer);
    this.timer = undefined;
    this.records = 0;
    if (this.error !== undefined) throw this.error;
    const taken = new Map([...this.journaled].map(([lane, blocks]) => [lane, [...blocks]]));
    const checkpoint = taken.size > 0 ? journal?.takeCheckpoint() : undefined;
    addByLane(taken, direct);
    if (taken.size === 0) return;
    const lanes = [...taken.values()];
    const writes = lanes.map((blocks) => blocks[0]!.writesOf(blocks));
    const release = environment.room.reserve(lanes.flat().reduce((sum, { header }) => sum + header.size, 0));
    try {
      await environment.root.batch(() => {
        for (const { put } of writes) put();
        if (checkpoint) void putCheckpoint(environment, checkpoint);
      });
    } catch (error) {
      throw await commitReason(error);
    } finally {
      release();
    }
    if (checkpoint) journal?.release(checkpoint);
    for (const [lane, blocks] of taken) {
      const later = this.journaled.get(lane)?.slice(blocks.length) ?? [];
      if (later.length > 0) this.journaled.set(lane, later);
      else this.journaled.delete(lane);
    }
    for (const { done } of writes) done();
  }

  private fail(error: unknown): unknown {
    this.error ??= writeFailed(this.dir, error);
    return this.error;
  }
}

function addByLane(lanes: Map<string, Appended[]>, blocks: readonly Appended[]): void {
  for (const block of blocks) {
    const own = lanes.get(block.lane);
    if (own === undefined) lanes.set(block.lane, [block]);
    else own.push(block);
  }
}
