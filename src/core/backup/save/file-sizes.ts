// The sizes of a backup's compressed files, so that a listing shows a truncated one (docs/BACKUP.md). A file's name has
// its checksum and not its size, so the sizes are kept in a table of their own. The table is only a hint. A file is
// damaged only if its checksum says so, and a lost entry only leaves a file unchecked.
import { SeqError } from '../../errors/errors.js';
import type { Clock } from '../../ports/ports.js';
import { digestOf, digits, matchesName, REGISTRY_FOLDER } from '../layout/files.js';
import type { BackupTarget, ListedFile } from '../target.js';

const PREFIX = `${REGISTRY_FOLDER}/sizes-`;
const TABLE_NAME = new RegExp(`^${PREFIX}\\d{15}-[0-9a-f]{32}\\.bin$`);
const PACKED_FILE = /([0-9a-f]{12})[0-9a-f]{20}\.gz$/;
/** The beginning of the file's digest, and its size as a signed number. */
const KEY_BYTES = 6;
const ENTRY_BYTES = KEY_BYTES + 4;
/** Bounds the memory of a writer. That is about 1 TB in segments. */
const MAX_ENTRIES = 250_000;
/** Writers that did not see each other have each left a table. */
const TABLES_READ = 3;
/** A running writer waits for this much time and this share of news, because it writes the whole table. */
const SAVE_AFTER = { ms: 60_000, share: 0.1 };

/** `seen` is the size of the first listing, at which the file may have been truncated already. */
export type SizeMatch = 'proven' | 'seen' | 'differs' | 'unknown';

export class FileSizes {
  /** By key. A size is negative if it was only seen. */
  private older = new Map<number, number>();
  /** The entries of the files that were listed or written since the last save. */
  private current = new Map<number, number>();
  private tables: ListedFile[] | undefined;
  private changes = 0;
  private savedAtMs = -Infinity;

  constructor(private readonly clock: Pick<Clock, 'wall'>) {}

  /** Reads the table once. Throws BACKUP_UNREACHABLE. */
  async load(target: BackupTarget): Promise<void> {
    if (this.tables !== undefined) return;
    const tables = (await Array.fromAsync(target.list(PREFIX))).filter(({ name }) => TABLE_NAME.test(name));
    for (const { name, bytes } of tables.slice(-TABLES_READ)) {
      const table = bytes > MAX_ENTRIES * ENTRY_BYTES ? undefined : await target.read(name).catch(ignoreFailure);
      if (table === undefined || !(await matchesName(name, table))) continue;
      for (let at = 0; at + ENTRY_BYTES <= table.length; at += ENTRY_BYTES) {
        const key = table.readUIntBE(at, KEY_BYTES);
        if ((this.older.get(key) ?? 0) <= 0) this.older.set(key, table.readInt32BE(at + KEY_BYTES));
      }
    }
    this.tables = tables;
  }

  /** Compares a listed file with its entry, and keeps that entry for the next table. Undefined for other files. */
  visit({ name, bytes }: ListedFile): SizeMatch | undefined {
    const key = keyOf(name);
    if (key === undefined) return undefined;
    const size = this.current.get(key) ?? this.older.get(key);
    if (size === undefined) return 'unknown';
    this.current.set(key, size);
    return size === bytes ? 'proven' : size === -bytes ? 'seen' : 'differs';
  }

  record({ name, bytes }: ListedFile, how: 'proven' | 'seen'): void {
    const key = keyOf(name);
    const size = how === 'proven' ? bytes : -bytes;
    if (key === undefined || this.current.get(key) === size) return;
    if (this.current.size >= MAX_ENTRIES && !this.current.has(key)) return;
    this.current.set(key, size);
    this.changes++;
  }

  /** The same target, with a record of each file that is written to it. */
  recordingWrites(target: BackupTarget): BackupTarget {
    return {
      ...target,
      write: async (name, bytes) => {
        await target.write(name, bytes);
        this.record({ name, bytes: bytes.length }, 'proven');
      },
    };
  }

  get isSaveDue(): boolean {
    const { ms, share } = SAVE_AFTER;
    return this.clock.wall() - this.savedAtMs >= ms && this.changes >= share * this.current.size;
  }

  /** `hasVisitedAll`: the entries that were not visited are of deleted files. Returns a warning if it fails. */
  async save(target: BackupTarget, { hasVisitedAll }: { hasVisitedAll: boolean }): Promise<string[]> {
    if (this.changes === 0) return [];
    const sizes = hasVisitedAll ? this.current : new Map([...this.older, ...this.current]);
    const table = Buffer.alloc(Math.min(sizes.size, MAX_ENTRIES) * ENTRY_BYTES);
    let at = 0;
    for (const [key, size] of sizes.entries().take(MAX_ENTRIES))
      at = table.writeInt32BE(size, table.writeUIntBE(key, at, KEY_BYTES));
    this.savedAtMs = Math.floor(this.clock.wall());
    const name = `${PREFIX}${digits(this.savedAtMs, 15)}-${await digestOf(table)}.bin`;
    try {
      await target.write(name, table);
    } catch (error) {
      if (!(error instanceof SeqError)) throw error;
      return [`the sizes of the new files were not recorded, so a later truncation may go unnoticed: ${error.why}`];
    }
    // A writer need not have the right to delete, so it tries only a few.
    const replaced = (this.tables ?? []).filter((one) => one.name !== name).slice(-2 * TABLES_READ);
    for (const old of replaced) await target.remove(old.name).catch(ignoreFailure);
    this.tables = [{ name, bytes: table.length }];
    this.older = sizes;
    this.current = new Map();
    this.changes = 0;
    return [];
  }
}

function keyOf(name: string): number | undefined {
  const [, digest] = PACKED_FILE.exec(name) ?? [];
  return digest === undefined ? undefined : Number.parseInt(digest, 16);
}

function ignoreFailure(error: unknown): undefined {
  if (error instanceof SeqError) return undefined;
  throw error;
}
