// The store's records of the roster (format/node-records/roster-text.ts) and of its node list, each with the file that
// it was written into. A copy of the file has another inode or another time of birth, so it knows that it is not the
// original. A disk that is rolled back in place has the same of both (docs/RECOVERY.md).
import type { NodeListRecord } from '../../../core/ports/store-folder.js';
import { META, written, type ChainFile } from '../chain-file.js';

/** `<inode> <birth in ns, or 0> <text>`. */
const RECORD = /^(\d+) (\d+) (.*)$/s;
/** No file has the inode 0. */
const NO_FILE = '0 0';

export function readRosterRecord(file: ChainFile): { text: string; isCopy: boolean } | undefined {
  return readRecord(file, META.roster);
}

/** Resolves when it is synced. Throws STORE_WRITE_FAILED. */
export function writeRosterRecord(file: ChainFile, dir: string, text: string): Promise<void> {
  return written(dir, file.meta.put(META.roster, Buffer.from(`${identityOf(file)} ${text}`)));
}

export function readNodeList(file: ChainFile): NodeListRecord | undefined {
  const record = readRecord(file, META.nodeList);
  return record && { urls: record.text.split('\n'), isCopy: record.isCopy };
}

/** Resolves when it is synced. Throws STORE_WRITE_FAILED. */
export async function writeNodeList(file: ChainFile, dir: string, { urls, isCopy }: NodeListRecord): Promise<void> {
  const record = `${isCopy ? NO_FILE : identityOf(file)} ${urls.join('\n')}`;
  if (file.meta.get(META.nodeList)?.toString() !== record)
    await written(dir, file.meta.put(META.nodeList, Buffer.from(record)));
}

/** From now on the store is not the one that the roster names. Throws STORE_WRITE_FAILED. */
export async function markAsCopy(file: ChainFile, dir: string): Promise<void> {
  const record = readRosterRecord(file);
  if (record) await written(dir, file.meta.put(META.roster, Buffer.from(`${NO_FILE} ${record.text}`)));
}

function readRecord({ meta, onDisk }: ChainFile, key: Buffer): { text: string; isCopy: boolean } | undefined {
  const record = meta.get(key)?.toString();
  if (record === undefined) return undefined;
  const [, inode, birth, text] = RECORD.exec(record) ?? [];
  if (text === undefined) {
    // Without its identity, the store cannot prove that it is the original. The roster's JSON may still be intact.
    meta.report(key, 'damaged');
    return { text: /\{".*/s.exec(record)?.[0] ?? '', isCopy: true };
  }
  const { ino, birthtimeNs } = onDisk.stat();
  return { text, isCopy: inode !== String(ino) || (birth !== '0' && birth !== String(birthtimeNs)) };
}

function identityOf({ onDisk }: ChainFile): string {
  const { ino, birthtimeNs, ctimeNs } = onDisk.stat();
  // Where the system has no time of birth, Node gives the time of the last change in its place.
  return `${ino} ${birthtimeNs === ctimeNs ? 0 : birthtimeNs}`;
}
