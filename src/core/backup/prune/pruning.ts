// What the steps of a prune share. A file is removed only after its replacement was written and read back, or after a
// floor above it was. A replacement ranks strictly higher in a fixed order (merge.ts), so two prunes cannot remove each
// other's.
import { eachAhead } from '../ahead.js';
import type { Damage } from '../errors.js';
import { REGISTRY_FOLDER, laneOfFolder, type NewFile } from '../layout/files.js';
import { targetFailed, type BackupTarget, type ListedFile, type Watcher } from '../target.js';

const PROBE = `${REGISTRY_FOLDER}/may-be-deleted`;
/** Another prune may have merged a file before it is read back. */
const MOST_WRITES = 3;

export interface PruneCounts {
  writtenFiles: number;
  writtenBytes: number;
  removedFiles: number;
  removedBytes: number;
}

export class Pruning {
  readonly counts: PruneCounts = { writtenFiles: 0, writtenBytes: 0, removedFiles: 0, removedBytes: 0 };
  /** Files that were left as they are. */
  readonly damages: Damage[] = [];
  /** The purged lanes of which this prune has dropped a file, or a part of a round. */
  readonly purgedLanes: Set<string> = new Set();
  private probed: Promise<void> | undefined;
  private done = 0;

  /** `files`: how many the backup has. `changing` is called before the first change. */
  constructor(
    readonly target: BackupTarget,
    private readonly watcher: Watcher & { files: number; changing(): void },
  ) {}

  /** Called for each file that is read. */
  step(): void {
    this.watcher.signal.throwIfAborted();
    this.watcher.progress(Math.min(++this.done, this.watcher.files), this.watcher.files);
  }

  readonly write = async ({ name, bytes }: NewFile): Promise<void> => {
    await (this.probed ??= this.probe());
    for (let writes = 0; writes < MOST_WRITES; writes++) {
      await this.target.write(name, bytes);
      if ((await this.target.read(name))?.equals(bytes) !== true) continue;
      this.counts.writtenFiles++;
      this.counts.writtenBytes += bytes.length;
      return;
    }
    throw targetFailed(this.target.name, 'written', `${name} had different content when it was read back`);
  };

  async remove(files: Iterable<ListedFile> | AsyncIterable<ListedFile>): Promise<void> {
    await eachAhead(files, this.target.atOnce, async ({ name, bytes }) => {
      await (this.probed ??= this.probe());
      this.watcher.signal.throwIfAborted();
      await this.target.remove(name);
      this.counts.removedFiles++;
      this.counts.removedBytes += bytes;
    });
  }

  /** For the folder of a purged chain. */
  async removeFolder(folder: string): Promise<void> {
    await this.remove(this.target.list(`${folder}/`));
    await this.target.removeFolder?.(folder);
    this.purgedLanes.add(laneOfFolder(folder));
  }

  /** A target that forbids deleting must get no second copy of everything, and no floor. */
  private async probe(): Promise<void> {
    this.watcher.changing();
    await this.target.write(PROBE, Buffer.from('seq backup prune tries here whether it may delete.\n'));
    await this.target.remove(PROBE);
  }
}
