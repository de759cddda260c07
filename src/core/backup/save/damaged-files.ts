// A listing does not show that a file is corrupt or truncated, because no record has its size. So a writer reads the
// files that a check has named. It treats the damaged ones as missing, and so saves their content again.
import { matchesName, MOST_FILE_BYTES } from '../layout/files.js';
import type { BackupTarget, ListedFile } from '../target.js';

/** The header and the trailer of gzip. */
const MIN_PACKED_BYTES = 18;
const PACKED_FILE = /[0-9a-f]{32}\.gz$/;
const CHECKSUM_FILE = /[0-9a-f]{32}\.(?:gz|json)$/;

export interface FilteredTarget {
  target: BackupTarget;
  /** The damaged files that listings have left out, and that were not overwritten since. They are never deleted. */
  damaged: ReadonlySet<string>;
}

/** The names of `suspects` come from the nodes, so a file is read only if a listing shows it. */
export function withoutDamagedFiles(target: BackupTarget, suspects: Iterable<string>): FilteredTarget {
  const unread = new Set(suspects);
  const damaged = new Set<string>();
  const isDamaged = async ({ name, bytes }: ListedFile): Promise<boolean> => {
    if (damaged.has(name) || (PACKED_FILE.test(name) && bytes < MIN_PACKED_BYTES)) return true;
    if (!unread.has(name) || !CHECKSUM_FILE.test(name)) return false;
    const content = bytes > MOST_FILE_BYTES ? Buffer.alloc(0) : await target.read(name);
    if (content !== undefined && !(await matchesName(name.replaceAll('/', '-'), content))) return true;
    unread.delete(name);
    return false;
  };
  const filtered: BackupTarget = {
    ...target,
    async *list(prefix, after) {
      for await (const file of target.list(prefix, after))
        if (await isDamaged(file)) damaged.add(file.name);
        else yield file;
    },
    async write(name, bytes) {
      await target.write(name, bytes);
      damaged.delete(name);
    },
  };
  return { target: filtered, damaged };
}
