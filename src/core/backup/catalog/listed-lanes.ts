// A restore would list each lane's segments, history and snapshot once more, which is three of the eight requests for a
// small lane. So a bounded part of the survey's listing is kept, and answers the first listing of each. A reader that
// finds a file gone lists again, and then asks the target.
import { ROOT, fileOf } from '../layout/files.js';
import type { BackedChain } from './holdings.js';
import type { BackupTarget, ListedFile } from '../target.js';

/** Of a lane's blocks and history, or of its snapshot. Beside the requests for more, a listing hardly counts. */
const MOST_FILES = 8;
const MOST_LANES = 2000;

interface KeptLane {
  files: ListedFile[];
  /** Only the files of the newest snapshot are kept. */
  snapshot: { id: string; files: ListedFile[] } | undefined;
}

export class ListedLanes {
  /** By folder. Undefined: it has too many files. */
  private lanes = new Map<string, KeptLane | undefined>();

  constructor(private readonly target: BackupTarget) {}

  /** The target for the survey. */
  surveyed(): BackupTarget {
    const list: BackupTarget['list'] = (prefix, after) =>
      prefix === `${ROOT}/` && after === undefined ? this.listAll() : this.target.list(prefix, after);
    return { ...this.target, list };
  }

  /** The target for reading these chains. A prune may add files at any moment to one that has a part in the rounds. */
  reading(chains: readonly BackedChain[]): BackupTarget {
    const filed = chains.filter(({ blocks, history }) => [blocks, history].every((one) => one.filedTo >= one.last));
    const lanes = new Map(filed.map(({ folder }) => [folder, this.lanes.get(folder)]));
    const answered = new Set<string>();
    const { target } = this;
    return {
      ...target,
      async *list(prefix, after) {
        const { files = [], snapshot } = lanes.get(prefix.split('/', 2).join('/')) ?? {};
        const kept = [...files, ...(snapshot?.files ?? [])].filter(({ name }) => name.startsWith(prefix));
        if (kept.length === 0 || answered.has(prefix)) return yield* target.list(prefix, after);
        answered.add(prefix);
        yield* kept.filter(({ name }) => name > (after ?? ''));
      },
    };
  }

  private async *listAll(): AsyncGenerator<ListedFile> {
    const lanes = new Map<string, KeptLane | undefined>();
    this.lanes = lanes;
    for await (const listed of this.target.list(`${ROOT}/`)) {
      yield listed;
      const file = fileOf(listed);
      if (file === undefined || file.kind === 'note') continue;
      if (!lanes.has(file.folder) && lanes.size < MOST_LANES)
        lanes.set(file.folder, { files: [], snapshot: undefined });
      const lane = lanes.get(file.folder);
      if (lane === undefined) continue;
      if (file.kind === 'snapshot' && lane.snapshot?.id !== file.id) lane.snapshot = { id: file.id, files: [] };
      const files = file.kind === 'snapshot' ? lane.snapshot!.files : lane.files;
      if (files.push(listed) > MOST_FILES) lanes.set(file.folder, undefined);
    }
  }
}
