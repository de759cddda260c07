// The one reader of the journal: for a start, and for other processes beside a running writer. It gives the blocks of
// every whole frame from the checkpoint on. A frame is written only after the one before it is synced. So a frame that
// cannot be read is torn if it is the last one, and nobody has a receipt for it. Any other is damaged.
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { exists, readIfExists } from '../../../core/base/missing-file.js';
import { lastHeight, readHeader, syncIfPossible, type ChainFile } from '../chain-file.js';
import type { Environment } from '../lmdb/environment.js';
import { acceptLossPath, damagedJournal, journalOutruns } from './errors.js';
import { journalPath, journaledChains, readCheckpoint, type Checkpoint } from './checkpoint.js';
import { decodeEntries, type JournalEntry } from './entries.js';
import { JOURNAL_BYTES, PAIR_BYTES, RING_PAGES, decodePair, namedFrame, offsetOf } from './pages.js';

/** Synced blocks that LMDB may lack. */
export interface JournalTail {
  /** In order, without a gap. After the call, LMDB's read transaction has every block of the lane below them. */
  entriesOf(lane: string): readonly JournalEntry[];
}

/** Those entries that continue the chain in LMDB. Throws STORE_UNREADABLE when they do not follow its head. */
export function entriesAbove(file: ChainFile, dir: string, entries: readonly JournalEntry[]): readonly JournalEntry[] {
  if (entries.length === 0) return entries;
  const stored = lastHeight(file);
  const known = stored + 1 - entries[0]!.block.height;
  const above = known > 0 ? entries.slice(known) : entries;
  const next = above[0]?.block;
  if (next === undefined) return above;
  if (next.height === stored + 1 && (stored === 0 || next.parent === readHeader(file, stored)?.hash)) return above;
  if (exists(acceptLossPath(dir))) return [];
  throw damagedJournal(dir, `the journal's block ${next.height} does not follow block ${stored} of lanes.mdb`);
}

/** A round is repeated when the writer's checkpoint has passed the reader meanwhile. */
const ROUNDS = 100;

export class JournalReader implements JournalTail {
  private frames: Frames | undefined;

  /** Throws STORE_UNREADABLE for a damaged journal, unless an operator has accepted the loss. */
  constructor(
    private readonly environment: Environment,
    private readonly dir: string,
  ) {
    try {
      // Twice, because a writer may begin its journal between two reads.
      const isLost = (): boolean => this.checkpoint() === undefined && journaledChains(environment).length > 0;
      if (isLost() && isLost()) this.report('lanes.mdb has no checkpoint record for the journal');
      this.readOn();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** The lanes that had entries at the last read. */
  get lanes(): string[] {
    return [...(this.frames?.lanes.keys() ?? [])];
  }

  entriesOf(lane: string): readonly JournalEntry[] {
    this.readOn();
    return this.frames?.lanes.get(lane) ?? [];
  }

  close(): void {
    this.frames?.close();
    this.frames = undefined;
  }

  private readOn(): void {
    let checkpoint = this.checkpoint();
    for (let round = 0; round < ROUNDS; round++) {
      if (this.frames?.id !== checkpoint?.id) this.close();
      if (checkpoint === undefined) return;
      const frames = (this.frames ??= new Frames(journalPath(this.dir), checkpoint.id));
      frames.forgetBelow(checkpoint.frame);
      const damage = frames.readOn();
      // A place in the ring is used again only after the checkpoint has passed it.
      checkpoint = this.checkpoint();
      if (checkpoint?.id !== frames.id || checkpoint.frame > frames.next) continue;
      frames.forgetBelow(checkpoint.frame);
      if (damage !== undefined) this.report(damage);
      return;
    }
    throw journalOutruns(this.dir);
  }

  /** Begins a new read transaction. */
  private checkpoint(): Checkpoint | undefined {
    this.environment.root.resetReadTxn();
    const checkpoint = readCheckpoint(this.environment);
    if (checkpoint !== 'damaged') return checkpoint;
    this.report("the journal's checkpoint record in lanes.mdb is damaged");
    return undefined;
  }

  private report(damage: string): void {
    if (!exists(acceptLossPath(this.dir))) throw damagedJournal(this.dir, damage);
  }
}

/** The frames of one journal, as far as they were read. */
class Frames {
  readonly lanes = new Map<string, (JournalEntry & { frame: number })[]>();
  /** The first frame that is not read yet. */
  next = 0;
  private first = 0;
  /** undefined: the file is missing. */
  private readonly fd: number | undefined;
  private readonly idBytes: Buffer;
  private readonly pair = Buffer.alloc(PAIR_BYTES);
  /** The last frame of which the file had a page when it was opened; -1 for none. */
  private newest: number | undefined;

  constructor(
    path: string,
    readonly id: string,
  ) {
    this.idBytes = Buffer.from(id, 'hex');
    this.fd = readIfExists(() => openSync(path, 'r'));
  }

  forgetBelow(frame: number): void {
    if (frame <= this.first) return;
    this.first = frame;
    this.next = Math.max(this.next, frame);
    for (const [lane, entries] of this.lanes) {
      const kept = entries.filter((entry) => entry.frame >= frame);
      if (kept.length > 0) this.lanes.set(lane, kept);
      else this.lanes.delete(lane);
    }
  }

  /** Returns what is damaged, if anything. */
  readOn(): string | undefined {
    const { fd } = this;
    if (fd === undefined) return 'the file is missing';
    // Before the frames are read, so that a frame that the writer adds meanwhile is not taken for one behind a gap.
    this.newest ??= this.findNewest(fd);
    const found = this.wholeFrames(fd);
    // The writer's sync may still be under way, and a backup must not get a block that a power cut takes back.
    if (found.length > 0) syncIfPossible(fd);
    for (const { frame, count, payload } of found) {
      for (const entry of decodeEntries(payload)) {
        this.lanes.getOrInsert(entry.lane, []).push({ ...entry, frame });
      }
      this.next = frame + count;
    }
    const { size } = fstatSync(fd);
    if (size !== JOURNAL_BYTES) return `the file has ${size} bytes instead of ${JOURNAL_BYTES}`;
    if (this.newest < 0) return 'the journal file does not belong to this lanes.mdb';
    if (this.newest > this.next)
      return `journal record ${this.next} cannot be read, although the later record ${this.newest} exists`;
    return undefined;
  }

  close(): void {
    if (this.fd !== undefined) closeSync(this.fd);
  }

  private findNewest(fd: number): number {
    let newest = -1;
    for (let page = 0; page < RING_PAGES; page++) {
      const pair = this.pairAt(fd, page);
      newest = Math.max(newest, namedFrame(pair, this.idBytes) ?? -1);
      // Twice, because a write that was torn can leave two frames in one pair.
      for (let copy = 0; copy < 2; copy++)
        newest = decodePair(pair, this.idBytes, (frame) => frame > newest)?.frame ?? newest;
    }
    return newest;
  }

  /** At most one lap of the ring, however fast the writer is. */
  private wholeFrames(fd: number): { frame: number; count: number; payload: Buffer }[] {
    const found = [];
    for (let frame = this.next; frame < this.next + RING_PAGES;) {
      const payloads: Buffer[] = [];
      for (let count = 1; payloads.length < count;) {
        const page = decodePair(this.pairAt(fd, frame + payloads.length), this.idBytes, (its) => its === frame);
        if (page?.index !== payloads.length) return found;
        payloads.push(Buffer.from(page.payload));
        count = page.count;
      }
      found.push({ frame, count: payloads.length, payload: Buffer.concat(payloads) });
      frame += payloads.length;
    }
    return found;
  }

  private pairAt(fd: number, page: number): Buffer {
    return this.pair.subarray(0, readSync(fd, this.pair, 0, PAIR_BYTES, offsetOf(page)));
  }
}
