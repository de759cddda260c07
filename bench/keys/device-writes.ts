// Counts what a sequencer writes at a loop device, because /proc/PID/io counts pages that never reach the disk.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { newItems } from '../client/product.js';
import type { Build } from '../journal/build.js';

const ITEMS_PER_S = 1000;
const BLOCK_ITEMS = 50;
const SECTOR_BYTES = 512;
/** The store checkpoints its journal within a second. */
const CHECKPOINT_MS = 1500;

const run = (program: string, ...args: string[]): string => execFileSync(program, args, { encoding: 'utf8' }).trim();

/** Needs root. It leaves both sequencers stopped, and the first one without its store. */
export async function measureBytesPerItem(build: Build, seconds: number): Promise<number> {
  const store = build.storeOf(0);
  const image = join(build.home, 'disk.img');
  for (const at of [1, 0]) await build.stopSequencer(at, 'SIGTERM');
  renameSync(store, `${store}.old`);
  mkdirSync(store);
  run('mkfs.ext4', '-q', '-E', 'lazy_itable_init=0,lazy_journal_init=0', image, '4G');
  run('mount', '-o', 'loop', image, store);
  const unmount = (): void => void run('umount', '--lazy', store);
  process.prependOnceListener('exit', unmount);
  try {
    run('cp', '-a', `${store}.old/.`, store);
    // The measurement must not depend on what the copy has left in the page cache.
    run('umount', store);
    run('mount', '-o', 'loop', image, store);
    const statistics = `/sys/block/${basename(run('findmnt', '-no', 'SOURCE', store))}/stat`;
    const submitAndCount = async (items: number): Promise<number> => {
      for (let sent = 0; sent < items; sent += BLOCK_ITEMS)
        await Promise.all([
          build.clients[0]!.submit([...newItems(BLOCK_ITEMS)]),
          delay((1000 * BLOCK_ITEMS) / ITEMS_PER_S),
        ]);
      await delay(CHECKPOINT_MS);
      run('sync', '-f', store);
      return Number(readFileSync(statistics, 'utf8').trim().split(/\s+/)[6]) * SECTOR_BYTES;
    };
    await build.startSequencer(0);
    const before = await submitAndCount(ITEMS_PER_S);
    return ((await submitAndCount(seconds * ITEMS_PER_S)) - before) / (seconds * ITEMS_PER_S);
  } finally {
    await build.stopSequencer(0, 'SIGKILL');
    process.off('exit', unmount);
    unmount();
  }
}
