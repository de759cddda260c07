// Writes the journal: one frame at a time, and one sync for each. The file has all its space from the start, so a sync
// changes no metadata, and a disk that fills up later takes nothing from it. Other threads do the writing: a disk that
// hangs must not stop the main loop.
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { promisify } from 'node:util';
import { syncPath } from '../../../core/base/descriptor.js';
import { unlessMissing } from '../../../core/base/missing-file.js';
import { written } from '../chain-file.js';
import { lanesPath, type Environment } from '../lmdb/environment.js';
import { isAt } from '../files/open-file.js';
import { journalPath, putCheckpoint, removeCheckpoint, type Checkpoint } from './checkpoint.js';
import { encodeEntries, entryBytes, type JournalEntry } from './entries.js';
import { FRAME_PAGES, ID_BYTES, JOURNAL_BYTES, PAIR_BYTES, RING_PAGES } from './pages.js';
import { decodePair, encodeFrame, offsetOf, pagesFor } from './pages.js';

const write = promisify(fs.write);
const fdatasync = promisify(fs.fdatasync);

/** The last free bytes of a disk are left to the blocks. */
const LEAST_FREE_BYTES = 2 * JOURNAL_BYTES;
/** Larger writes leave larger pages in the kernel's cache, and every sync then has more to go through. */
const FILLED_AT_ONCE = 64 * 1024;

export class JournalWriter {
  private readonly id = randomBytes(ID_BYTES);
  private readonly frame = Buffer.alloc(FRAME_PAGES * PAIR_BYTES);
  /** Every page below this one is synced. */
  private next = 0;
  /** The newest frame that is synced. */
  private last = 0;
  /** The frame of the newest checkpoint, which may not be synced yet. */
  private taken = 0;
  /** LMDB has the blocks of every page below this one, so their place may be used again. */
  private needed = 0;

  private constructor(
    private readonly environment: Environment,
    private readonly dir: string,
    private readonly fd: number,
  ) {}

  /**
   * LMDB must have no checkpoint (replay-journal.ts). undefined: its disk has no room for one. Throws
   * STORE_WRITE_FAILED, or what the file system throws.
   */
  static async create(environment: Environment, dir: string): Promise<JournalWriter | undefined> {
    const { bavail, bsize } = fs.statfsSync(dir);
    if (bavail * bsize < LEAST_FREE_BYTES) return undefined;
    // Whoever may read the chain in LMDB may read it here.
    const mode = fs.statSync(lanesPath(dir)).mode & 0o777;
    // A journal may have outlived its `lanes.mdb`. A reader that still has it open must not see this one in it.
    fs.rmSync(journalPath(dir), { force: true });
    const journal = new JournalWriter(environment, dir, fs.openSync(journalPath(dir), 'wx', mode));
    try {
      await journal.fill();
    } catch (error) {
      journal.close();
      fs.rmSync(journalPath(dir), { force: true });
      // Free space shows neither a quota nor a limit on the size of files.
      if (['ENOSPC', 'EDQUOT', 'EFBIG'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
      throw error;
    }
    try {
      await written(dir, putCheckpoint(environment, journal.takeCheckpoint()));
    } catch (error) {
      journal.close();
      throw error;
    }
    return journal;
  }

  /** LMDB should take the blocks now, so that frames find room while it does. */
  get isDue(): boolean {
    return this.next - this.taken > RING_PAGES - 2 * FRAME_PAGES;
  }

  /** For a transaction that has every synced frame. */
  takeCheckpoint(): Checkpoint {
    this.taken = this.next;
    return { id: this.id.toString('hex'), frame: this.next };
  }

  hasRoomFor(entries: readonly JournalEntry[]): boolean {
    const bytes = entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    return pagesFor(bytes) <= Math.min(FRAME_PAGES, this.freePages);
  }

  /** Calls `synced` before a checkpoint can pass the frame. No frame may follow one that failed: it may be torn. */
  async append(entries: readonly JournalEntry[], synced: () => void = () => {}): Promise<void> {
    const frame = encodeFrame(this.frame, { id: this.id, frame: this.next }, encodeEntries(entries));
    await this.writeAround(frame, offsetOf(this.next));
    await fdatasync(this.fd);
    this.last = this.next;
    this.next += frame.length / PAIR_BYTES;
    synced();
  }

  /** Says why a start after a crash would refuse the file. Undefined if it would not. */
  async check(): Promise<string | undefined> {
    const path = journalPath(this.dir);
    const { ino } = fs.fstatSync(this.fd);
    await using file = await fs.promises.open(path, 'r').catch(unlessMissing);
    const stats = await file?.stat();
    if (file === undefined || stats?.ino !== ino) return `${path} was deleted, moved or replaced`;
    if (stats.size !== JOURNAL_BYTES) return `${path} has ${stats.size} bytes instead of ${JOURNAL_BYTES}`;
    const { last } = this;
    const { buffer } = await file.read(Buffer.alloc(PAIR_BYTES), 0, PAIR_BYTES, offsetOf(last));
    // Later frames may have taken its place meanwhile.
    const isIntact = last !== this.last || decodePair(buffer, this.id, (frame) => frame === last) !== undefined;
    return isIntact ? undefined : `${path} was overwritten, and has lost its newest record`;
  }

  /** This checkpoint is synced. */
  release({ frame }: Checkpoint): void {
    this.needed = frame;
  }

  /** LMDB must have every block. Throws STORE_WRITE_FAILED. */
  async remove(): Promise<void> {
    await removeCheckpoint(this.environment, this.dir);
    const path = journalPath(this.dir);
    if (isAt(this.fd, path)) fs.rmSync(path, { force: true });
    // The store was moved. Its next start removes an empty journal without a warning.
    else fs.ftruncateSync(this.fd);
  }

  close(): void {
    fs.closeSync(this.fd);
  }

  private get freePages(): number {
    return RING_PAGES - (this.next - this.needed);
  }

  /** Space that is only reserved would need a change of metadata at its first write. */
  private async fill(): Promise<void> {
    const zeros = this.frame.subarray(0, FILLED_AT_ONCE);
    for (let at = 0; at < JOURNAL_BYTES; at += zeros.length) await this.writeAround(zeros, at);
    // An empty frame shows whose file this is.
    await this.append([]);
    syncPath(this.dir);
  }

  /** Goes on at the start of the file when it reaches the end. */
  private async writeAround(bytes: Buffer, offset: number): Promise<void> {
    for (let done = 0; done < bytes.length;) {
      const at = (offset + done) % JOURNAL_BYTES;
      done += (await write(this.fd, bytes, done, Math.min(bytes.length - done, JOURNAL_BYTES - at), at)).bytesWritten;
    }
  }
}
