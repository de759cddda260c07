// Power cuts that lose the page cache. A sequencer's store lies on a loop device, and only what has reached that device
// comes back. The store is read before the sequencer starts again, so the nodes cannot make up for a loss. Needs root.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { journalPath } from '../../src/core/adapters/store/journal/checkpoint.js';
import { openStoreReader } from '../../src/core/adapters/store/lmdb-reader.js';
import { keysOf } from '../../src/core/format/items.js';
import { mayHang } from '../../src/lab/chaos/faults/hung-disk.js';
import { startLab, type Lab } from '../support/lab.js';

const ONLY = 'seq-a';
const LIMIT_MS = 60_000;
const mayCut = spawnSync('losetup', ['--find']).status === 0 && mayHang();

/** The journal's syncs succeed, and do nothing. */
async function skipSyncs(lab: Lab): Promise<void> {
  const skip = ['-P', journalPath(lab.dataDirectory(ONLY)), '-e', 'trace=fdatasync', '-e', 'inject=fdatasync:retval=0'];
  await once(spawn('strace', ['-f', '-o', '/dev/null', '-p', String(lab.pid(ONLY)), ...skip]).stderr, 'data');
}

async function cutPower(cuts: number, afterStart?: (lab: Lab) => Promise<void>) {
  const lab = await startLab({ sequencers: 1, eager: true, ttlMs: 1500, blockTimeMs: 200 });
  const dir = lab.dataDirectory(ONLY);
  const image = join(lab.directory, 'disk.img');
  const mount = () => execFileSync('mount', ['-o', 'loop,commit=300', image, dir]);
  onTestFinished(async () => {
    spawnSync('umount', ['-l', dir]);
    await lab.close();
  });
  await lab.kill(ONLY, 'SIGTERM');
  lab.removeData(ONLY);
  mkdirSync(dir);
  execFileSync('mkfs.ext4', ['-q', '-b', '4096', image, '128M']);
  mount();

  const receipts = new Map<string, { height: number; index: number }>();
  const lost = new Set<string>();
  for (let cut = 0; cut < cuts; cut++) {
    await lab.startProcess(ONLY);
    await lab.waitForLeader(LIMIT_MS);
    await afterStart?.(lab);
    let isOn = true;
    const wanted = receipts.size + 10 + ((cut * 97) % 300);
    const callers = Array.from({ length: 1 + (cut % 3) }, async (_, caller) => {
      for (let count = 0; isOn; count++) {
        const key = `${cut}-${caller}-${count}`;
        // Some frames take several pages.
        const data = key.padEnd(count % 20 === 7 ? 10_000 : 100);
        const answer = await lab.submit(ONLY, [{ key, data }], LIMIT_MS).catch(() => undefined);
        if (answer?.status === 200) receipts.set(key, JSON.parse(answer.body) as { height: number; index: number });
      }
    });
    await lab.waitFor('receipts', LIMIT_MS, () => receipts.size >= wanted || undefined);
    await lab.pause(ONLY);
    isOn = false;
    execFileSync('cp', ['--sparse=always', image, `${image}.cut`]);
    await lab.kill(ONLY);
    await Promise.all(callers);
    await lab.waitFor('the disk to be free', LIMIT_MS, () => spawnSync('umount', [dir]).status === 0 || undefined);
    renameSync(`${image}.cut`, image);
    mount();

    const reader = openStoreReader(dir);
    for (const [key, { height, index }] of receipts) {
      const block = reader.get(height);
      if (!block || !keysOf(block.data).some((item) => item.key === key && item.index === index)) lost.add(key);
    }
    await reader.close();
  }
  console.log(`${cuts} cuts: ${receipts.size} receipts, ${lost.size} lost`);
  return lost;
}

test.skipIf(!mayCut)(
  'page cache: lost 100 times → the store has the item of every receipt',
  { timeout: 1_800_000 },
  async () => {
    expect([...(await cutPower(100))]).toEqual([]);
  },
);

test.skipIf(!mayCut)(
  'page cache: the control, whose journal is not synced → receipts are lost',
  { timeout: 300_000 },
  async () => {
    expect((await cutPower(3, skipSyncs)).size).toBeGreaterThan(0);
  },
);
