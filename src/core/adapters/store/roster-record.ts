// The store's record of the roster (format/roster-text.ts), and the file that it was written into. A copy of the file
// has another inode or another time of birth, so it knows that it is not the store that the roster names. A disk that
// is rolled back in place has the same of both (docs/PERSISTENCE.md).
import { META, written, type ChainFile } from './chain-file.js';

/** `<inode> <birth in ns, or 0> <text>`. */
const RECORD = /^(\d+) (\d+) (.*)$/s;

export function readRosterRecord({ meta, onDisk }: ChainFile): { text: string; isCopy: boolean } | undefined {
  const [, inode, birth, text] = RECORD.exec(meta.get(META.roster)?.toString() ?? '') ?? [];
  if (text === undefined) return undefined;
  const { ino, birthtimeNs } = onDisk.stat();
  return { text, isCopy: inode !== String(ino) || (birth !== '0' && birth !== String(birthtimeNs)) };
}

/** Resolves when it is synced. Throws STORE_WRITE_FAILED. */
export function writeRosterRecord({ meta, onDisk }: ChainFile, dir: string, text: string): Promise<void> {
  const { ino, birthtimeNs, ctimeNs } = onDisk.stat();
  // Where the system has no time of birth, Node gives the time of the last change in its place.
  const birth = birthtimeNs === ctimeNs ? 0 : birthtimeNs;
  return written(dir, meta.put(META.roster, Buffer.from(`${ino} ${birth} ${text}`)));
}

/** From now on the store is not the one that the roster names: no file has the inode 0. Throws STORE_WRITE_FAILED. */
export async function markAsCopy(file: ChainFile, dir: string): Promise<void> {
  const record = readRosterRecord(file);
  if (record) await written(dir, file.meta.put(META.roster, Buffer.from(`0 0 ${record.text}`)));
}
