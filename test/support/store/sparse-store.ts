// A huge store that takes no room on the disk.
import { closeSync, ftruncateSync, openSync, writeSync } from 'node:fs';

const PAGE = 4096;
/** Where each of LMDB's two meta pages holds the number of the last page in use. */
const LAST_PAGE_AT = 144;

/** Moves the last page of a closed `lanes.mdb` up, as if all pages between had been written: the file gets a hole. */
export function inflateStore(path: string, bytes: number): void {
  const fd = openSync(path, 'r+');
  const last = Buffer.alloc(8);
  last.writeBigUInt64LE(BigInt(bytes / PAGE - 1));
  for (const meta of [0, PAGE]) writeSync(fd, last, 0, 8, meta + LAST_PAGE_AT);
  ftruncateSync(fd, bytes);
  closeSync(fd);
}
