// Power cuts that lose the page cache. A sequencer's store lies on a loop device, and only what has reached that device
// comes back. The store is read before the sequencer starts again, so the nodes cannot make up for a loss. Needs root.
import { mkdirSync } from 'node:fs';
import { onTestFinished, type TestContext } from 'vitest';
import { openStoreReader } from '../../../src/adapters/store/lmdb-reader.js';
import { keysOf } from '../../../src/core/format/chain/items.js';
import { startLab, type Lab } from '../lab.js';
import { LoopDisk, NO_LOOP_DISK } from './loop-disk.js';
import { STANDSTILL_MS } from '../patience.js';

const ONLY = 'seq-a';

/** Returns the keys of the acknowledged items that the store lacked after a cut. */
export async function losePageCache(
  context: TestContext,
  cuts: number,
  afterStart?: (lab: Lab, sequencer: string) => Promise<void>,
): Promise<string[]> {
  const lab = await startLab({ sequencers: 1, eager: true, ttlMs: 1500, blockTimeMs: 200 });
  onTestFinished(() => lab.close());
  const dir = lab.dataDirectory(ONLY);
  await lab.kill(ONLY, 'SIGTERM');
  lab.removeData(ONLY);
  mkdirSync(dir);
  const disk = LoopDisk.tryMount(dir) ?? context.skip(NO_LOOP_DISK);

  const receipts = new Map<string, { height: number; index: number }>();
  const lost = new Set<string>();
  for (let cut = 0; cut < cuts; cut++) {
    await lab.startProcess(ONLY);
    await lab.waitForLeader(STANDSTILL_MS);
    await afterStart?.(lab, ONLY);
    let isOn = true;
    const wanted = receipts.size + 10 + ((cut * 97) % 300);
    const callers = Array.from({ length: 1 + (cut % 3) }, async (_, caller) => {
      for (let count = 0; isOn; count++) {
        const key = `${cut}-${caller}-${count}`;
        // Some frames take several pages.
        const data = key.padEnd(count % 20 === 7 ? 10_000 : 100);
        const answer = await lab.submit(ONLY, [{ key, data }], STANDSTILL_MS).catch(() => undefined);
        if (answer?.status === 200) receipts.set(key, JSON.parse(answer.body) as { height: number; index: number });
      }
    });
    await lab.waitFor('receipts', STANDSTILL_MS, () => receipts.size >= wanted || undefined);
    isOn = false;
    await disk.cutPower(lab, [ONLY]);
    await Promise.all(callers);

    const reader = openStoreReader(dir);
    for (const [key, { height, index }] of receipts) {
      const block = reader.get(height);
      if (!block || !keysOf(block.data).some((item) => item.key === key && item.index === index)) lost.add(key);
    }
    await reader.close();
  }
  console.log(`${cuts} cuts: ${receipts.size} receipts, ${lost.size} lost`);
  return [...lost];
}
