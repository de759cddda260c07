// Checks that the files in a store's directory are still those that its writer has open, and that a start would accept
// them. A writer keeps working on files that were deleted, and on pages that it does not need, so nothing else notices.
import { open, stat } from 'node:fs/promises';
import { unlessMissing } from '../../../core/base/missing-file.js';
import type { StartCheck, StartCheckOptions, StoreFault } from '../../../core/ports/block-check.js';
import { StoreDamage } from '../../../core/ports/store-folder.js';
import type { Commits } from '../commits.js';
import { lanesPath, type Environment } from '../lmdb/environment.js';
import { newestSnapshot } from '../lmdb/meta-pages.js';
import { MOST_PAGES, walkPages } from '../lmdb/tree-pages.js';
import { closed } from '../store-errors.js';

interface PageCheck {
  bytes: number;
  damage: string | undefined;
}

export class OpenFiles {
  private walking: Promise<PageCheck> | undefined;
  /** What the last check of the pages has found. It concerns every lane. */
  private pageDamage: string | undefined;
  private isClosed = false;

  constructor(
    private readonly dir: string,
    private readonly environment: Environment,
    private readonly commits: Commits,
  ) {}

  /** It does not read through LMDB, which ends the process at a page that was cut off. */
  async check({ pages, pace }: StartCheckOptions): Promise<Pick<StartCheck, 'bytes' | 'faults'>> {
    const fault = (code: StoreFault['code'], why: string): StoreFault[] => [{ code, height: null, why }];
    const path = lanesPath(this.dir);
    const found = await stat(path, { bigint: true }).catch(unlessMissing);
    if (found?.ino !== this.environment.onDisk.stat().ino)
      return { bytes: 0, faults: fault('STORE_DELETED', `${path} was deleted, moved or replaced`) };
    if (pages) this.walking ??= this.checkPages().finally(() => (this.walking = undefined));
    const bytes = (await this.walking)?.bytes ?? 0;
    if (pages) await pace?.(bytes);
    if (this.pageDamage !== undefined) return { bytes, faults: fault('STORE_UNREADABLE', this.pageDamage) };
    const ofJournal = await this.commits.checkJournal();
    return { bytes, faults: ofJournal === undefined ? [] : fault('STORE_DELETED', ofJournal) };
  }

  /** The environment may be closed once this resolves. */
  async stop(): Promise<void> {
    this.isClosed = true;
    await this.walking?.catch(() => {});
  }

  private async checkPages(): Promise<PageCheck> {
    let check = await this.walk();
    // A commit may have been writing the first pages while they were read.
    if (check.damage !== undefined) check = await this.walk();
    this.pageDamage = check.damage;
    return check;
  }

  /** Reads the pages that a start checks, on other threads. */
  private async walk(): Promise<PageCheck> {
    const path = lanesPath(this.dir);
    await using file = await open(path, 'r');
    using cleanup = new DisposableStack();
    let bytes = 0;
    try {
      // This also brings the first pages into memory. LMDB must not begin a transaction before they are checked.
      await file.read({ position: 0 });
      newestSnapshot(file.fd, this.dir, path);
      if (this.isClosed) throw closed(this.dir);
      // While a transaction reads, LMDB reuses no page of that state or of a later one.
      const reader = this.environment.root.useReadTransaction();
      cleanup.defer(() => reader.done());
      const snapshot = newestSnapshot(file.fd, this.dir, path);
      const { pageSize } = snapshot;
      const read = async (page: bigint): Promise<Buffer> => {
        const { buffer, bytesRead } = await file.read(
          Buffer.allocUnsafe(pageSize),
          0,
          pageSize,
          Number(page) * pageSize,
        );
        bytes += bytesRead;
        return buffer.subarray(0, bytesRead);
      };
      const walk = walkPages(snapshot, MOST_PAGES);
      for (let step = walk.next(); ; step = walk.next(await Promise.all(step.value.map(read)))) {
        if (step.done) return { bytes, damage: step.value && `${path} is damaged: ${step.value}` };
        if (this.isClosed) throw closed(this.dir);
      }
    } catch (error) {
      if (error instanceof StoreDamage) return { bytes, damage: error.why };
      if ((error as NodeJS.ErrnoException).code === 'EIO') return { bytes, damage: `the disk cannot read ${path}` };
      throw error;
    }
  }
}
