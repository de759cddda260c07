// How much space is left on a local disk? For a sequencer's presence record that is the store's disk. For `seq doctor`
// it is the disk of a node on this machine.
import { stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { MIB } from '../../../core/timings/config.js';
import type { HostFacts } from '../../../core/format/heartbeat/presence.js';

const EVERY_MS = 5000;

interface DiskSpace {
  freeBytes: number;
  totalBytes: number;
}

/** null where it cannot be determined. */
export async function readDiskSpace(dir: string): Promise<DiskSpace | null> {
  try {
    const { bavail, blocks, bsize } = await statfs(dir);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  } catch {
    return null;
  }
}

/** Free bytes at a node's data folder, when the address says that the node is on this machine. */
export async function nodeFreeBytes(url: string, dir: string | undefined): Promise<number | null> {
  const local =
    url.startsWith('unix:') || /^rediss?:\/\/(?:[^@/]*@)?(?:127\.\d+\.\d+\.\d+|localhost|\[::1\])(?::|\/|$)/.test(url);
  return local && dir !== undefined && dir !== '' ? ((await readDiskSpace(dir))?.freeBytes ?? null) : null;
}

/** The share keeps a small disk that is mostly empty from counting as almost full. */
export function isDiskLow({ freeBytes, totalBytes }: DiskSpace): boolean {
  return freeBytes < Math.min(256 * MIB, totalBytes / 5);
}

/** Null if the store has no file, and undefined if that is unknown. */
function readStoreInode(dir: string): Promise<bigint | null | undefined> {
  return stat(join(dir, 'lanes.mdb'), { bigint: true }).then(
    ({ ino }) => ino,
    ({ code }: NodeJS.ErrnoException) => (code === 'ENOENT' || code === 'ENOTDIR' ? null : undefined),
  );
}

/** Keeps the facts about the disk of an open store up to date. Returns a function that stops it. */
export async function watchDisk(dir: string, facts: HostFacts): Promise<() => void> {
  const openInode = await readStoreInode(dir);
  const measure = async (): Promise<void> => {
    const inode = await readStoreInode(dir);
    if (openInode && inode !== undefined) facts.storeDeleted = inode !== openInode || undefined;
    const space = await readDiskSpace(dir);
    if (space === null) return;
    facts.storeFreeBytes = space.freeBytes;
    facts.diskLow = isDiskLow(space) || undefined;
  };
  await measure();
  const timer = setInterval(() => void measure(), EVERY_MS);
  timer.unref();
  return () => clearInterval(timer);
}
