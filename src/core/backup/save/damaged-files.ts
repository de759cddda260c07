// A writer does not read its backup. It reads only the files whose listed size is not the recorded one, and those that
// a check has named. It treats the damaged ones as missing, and so saves their content again.
import type { Clock } from '../../ports/ports.js';
import { matchesName, MOST_FILE_BYTES, ROOT } from '../layout/files.js';
import type { BackupTarget, ListedFile } from '../target.js';
import { FileSizes } from './file-sizes.js';

/** The header and the trailer of gzip. */
const MIN_PACKED_BYTES = 18;
const CHECKSUM_FILE = /[0-9a-f]{32}\.(?:gz|json)$/;
/** What a writer may read in each period, of the files without a proven size. */
const READ_BUDGET = { bytes: 32 * 1024 ** 2, minFileBytes: 32 * 1024, periodMs: 60_000 };

/** The target for one round. */
export interface FilteredTarget {
  target: BackupTarget;
  /** The damaged files that listings have left out, and that were not overwritten since. They are never deleted. */
  damaged: ReadonlySet<string>;
  /** The number of listed files that may have been truncated before their size was recorded. */
  countUnchecked(): number;
  /** Records the sizes after a round, unless that can wait for a later one. Returns a warning if it fails. */
  saveSizes(options: { isLast: boolean }): Promise<string[]>;
}

export class DamagedFileFilter {
  private readonly sizes: FileSizes;
  /** By name: the size at which a file was found truncated. */
  private readonly damagedAt = new Map<string, number>();
  private budget = { bytes: 0, sinceMs: -Infinity };

  /** `readsUnproven` is false for a bucket, which charges for reads and may have archived old files. */
  constructor(
    private readonly clock: Pick<Clock, 'wall'>,
    private readonly options: { readsUnproven: boolean },
  ) {
    this.sizes = new FileSizes(clock);
  }

  /** The names of `suspects` come from the nodes, so a file is read only if a listing shows it. */
  async open(target: BackupTarget, suspects: Iterable<string>): Promise<FilteredTarget> {
    const { sizes, damagedAt } = this;
    await sizes.load(target);
    const unread = new Set(suspects);
    const damaged = new Set<string>();
    const unchecked = new Set<string>();
    let hasVisitedAll = false;
    const isDamaged = async (file: ListedFile): Promise<boolean> => {
      const { name, bytes } = file;
      const match = sizes.visit(file);
      if (damaged.has(name) || damagedAt.get(name) === bytes || (match && bytes < MIN_PACKED_BYTES)) return true;
      const isUnproven = match === 'unknown' || match === 'seen';
      const isSuspect = match === 'differs' || (unread.delete(name) && CHECKSUM_FILE.test(name));
      if (isSuspect || (isUnproven && (bytes > MOST_FILE_BYTES || this.takeBudget(bytes))))
        return this.checkContent(target, file);
      if (match === 'unknown') sizes.record(file, 'seen');
      if (isUnproven) unchecked.add(name);
      return false;
    };
    const recording = sizes.recordingWrites(target);
    const filtered: BackupTarget = {
      ...target,
      async *list(prefix, after) {
        for await (const file of target.list(prefix, after))
          if (await isDamaged(file)) damaged.add(file.name);
          else yield file;
        // A survey lists the rounds first, and these files last.
        hasVisitedAll ||= prefix === `${ROOT}/` && after === undefined;
      },
      async write(name, bytes) {
        await recording.write(name, bytes);
        for (const names of [damaged, damagedAt, unchecked]) names.delete(name);
      },
    };
    return {
      target: filtered,
      damaged,
      countUnchecked: () => unchecked.size,
      saveSizes: async ({ isLast }) =>
        isLast || (hasVisitedAll && sizes.isSaveDue) ? sizes.save(target, { hasVisitedAll }) : [],
    };
  }

  /** Resolves with true if the file is damaged. */
  private async checkContent(target: BackupTarget, { name, bytes }: ListedFile): Promise<boolean> {
    const content = bytes > MOST_FILE_BYTES ? Buffer.alloc(0) : await target.read(name);
    if (content === undefined) return false;
    const isIntact = await matchesName(name.replaceAll('/', '-'), content);
    if (isIntact) this.sizes.record({ name, bytes: content.length }, 'proven');
    // A file with a changed bit has the size of the intact copy that an operator may put in its place.
    else if (this.sizes.visit({ name, bytes }) === 'differs') this.damagedAt.set(name, bytes);
    return !isIntact;
  }

  private takeBudget(bytes: number): boolean {
    if (!this.options.readsUnproven) return false;
    const nowMs = this.clock.wall();
    if (nowMs - this.budget.sinceMs >= READ_BUDGET.periodMs) this.budget = { bytes: READ_BUDGET.bytes, sinceMs: nowMs };
    if (this.budget.bytes <= 0) return false;
    this.budget.bytes -= Math.max(bytes, READ_BUDGET.minFileBytes);
    return true;
  }
}
