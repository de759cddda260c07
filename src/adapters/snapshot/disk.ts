// The file operations of a snapshot folder. Their arguments and results are plain data and they keep no file open, so
// that `seq run` can execute them in an I/O process.
import { appendFile, mkdir, open, readdir, readFile, rename, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { describeFile, listTree, sync } from './files.js';

export const snapshotDisk = {
  listTree,
  describeFile,
  sync,
  names: (path: string): Promise<string[]> => readdir(path),
  size: async (path: string): Promise<number> => (await stat(path)).size,
  read: (path: string): Promise<Buffer> => readFile(path),
  async readAt(path: string, position: number, maxBytes: number): Promise<Buffer> {
    const file = await open(path, 'r');
    const read = file.read({ buffer: Buffer.allocUnsafe(maxBytes), position });
    const { buffer, bytesRead } = await read.finally(() => file.close());
    return buffer.subarray(0, bytesRead);
  },
  write: (path: string, data: string | Uint8Array, flag: 'w' | 'wx' = 'w'): Promise<void> =>
    writeFile(path, data, { flag }),
  append: (path: string, data: Uint8Array): Promise<void> => appendFile(path, data),
  /** Resolves with the first folder that it has made. */
  makeFolders: (path: string, mode?: number): Promise<string | undefined> => mkdir(path, { recursive: true, mode }),
  rename: (from: string, to: string): Promise<void> => rename(from, to),
  /** A child that has just been ended may still be writing into it. */
  removeTree: (path: string): Promise<void> => rm(path, { recursive: true, force: true, maxRetries: 3 }),
  async freeBytes(path: string): Promise<number> {
    const { bavail, bsize } = await statfs(path);
    return bavail * bsize;
  },
};

export type SnapshotDisk = typeof snapshotDisk;
