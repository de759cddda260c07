// Every name, certificate and secret is rotated again and again under load. It takes five minutes at scale 1.
// The heap is compared only from 30 minutes on, because a shorter run cannot tell a slow leak from noise.
//   SEQ_TEST_SCALE=12 npx vitest run test/long/soak.test.ts
//
// A consumer must receive exactly the items that got receipts, no process may exit, and no sequencer may gain more than
// 8 file descriptors after the first third of the run. In a run of at least 30 minutes, the heap without compiled code
// may grow by at most 5 % over the same period. Such a run first commits 18,000 blocks, which fill the bounded caches.
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { inOwnNetwork } from '../support/network/own-network.js';
import { CHANGES, rejoinTimesMs } from '../support/rotating/changes.js';
import { Site } from '../support/rotating/site.js';
import { eventually } from '../support/patience.js';
import { scaled } from '../support/scale.js';
import { root } from '../support/spawn-seq.js';

const MINUTES = scaled(5);
const TIMEOUT_MS = (MINUTES + 20) * 60_000;
const ITEMS_PER_SECOND = 20;
/** A sequencer keeps up to 17,476 digests and 16,384 submissions. Until it has that many, they look like a leak. */
const WARM_UP_BLOCKS = MINUTES >= 30 ? 18_000 : 0;

/** The lowest of several readings, because requests and handshakes come and go. */
async function measure(site: Site): Promise<{ heapBytes: number; codeBytes: number; descriptors: number }[]> {
  return Promise.all(
    site.sequencers.map(async ({ child, pid }) => {
      const lowest = { heapBytes: Infinity, codeBytes: Infinity, descriptors: Infinity };
      for (let reading = 0; reading < 5; reading++) {
        rmSync(site.file(`heap-${pid}`), { force: true });
        child.kill('SIGUSR2');
        await eventually(() => expect(existsSync(site.file(`heap-${pid}`)) && site.read(`heap-${pid}`)).toMatch(/\d/));
        const [heapBytes, codeBytes] = site.read(`heap-${pid}`).split(' ').map(Number);
        lowest.heapBytes = Math.min(lowest.heapBytes, heapBytes!);
        lowest.codeBytes = Math.min(lowest.codeBytes, codeBytes!);
        lowest.descriptors = Math.min(lowest.descriptors, readdirSync(`/proc/${pid}/fd`).length);
      }
      return lowest;
    }),
  );
}

inOwnNetwork(import.meta.filename, `soak: ${MINUTES} minutes, in a network of its own`, TIMEOUT_MS + 60_000, () => {
  const site = new Site();
  const stop = new AbortController();
  afterAll(() => (stop.abort(), site.close()));

  test('soak: no receipt is lost, no process ends, and nothing leaks', { timeout: TIMEOUT_MS }, async () => {
    await site.start({ NODE_OPTIONS: `--expose-gc --require ${join(root, 'test/support/rotating/heap-probe.cjs')}` });
    for (let number = 0; number < WARM_UP_BLOCKS; number++)
      await site.client.submit([{ key: `warm-${number}`, data: 'x' }]);
    const receipts = [] as string[];
    const consumed = [] as string[];
    const from = (await site.client.head()).height + 1;
    const client = site.newClient();
    let isLoading = true;
    const load = async () => {
      for (let number = 0; isLoading && !stop.signal.aborted; number++) {
        const [[receipt]] = await Promise.all([
          client.submit([{ key: `load-${number}`, data: 'x'.repeat(100) }]),
          delay(1000 / ITEMS_PER_SECOND),
        ]);
        receipts.push(`load-${number} ${receipt!.height} ${receipt!.index}`);
      }
    };
    const consume = async () => {
      for await (const { key, height, index } of client.followItems({ from, signal: stop.signal }))
        if (key?.startsWith('load-')) consumed.push(`${key} ${height} ${index}`);
    };
    const samples: { minute: number; sequencers: Awaited<ReturnType<typeof measure>> }[] = [];
    const rotate = async () => {
      const startedAt = performance.now();
      const minute = () => (performance.now() - startedAt) / 60_000;
      while (minute() < MINUTES) {
        for (const change of Object.values(CHANGES)) {
          await change(site);
          await site.expectWorking();
        }
        samples.push({ minute: Number(minute().toFixed(1)), sequencers: await measure(site) });
        console.log(`round ${samples.length}: ${JSON.stringify(samples.at(-1))}`);
      }
      isLoading = false;
    };
    await Promise.race([Promise.all([load(), rotate()]), consume()]);
    await eventually(() => expect(consumed.length).toBeGreaterThanOrEqual(receipts.length));
    client.close();
    console.log(`${receipts.length} receipts; each of ${Object.keys(CHANGES).length} changes ${samples.length} times`);
    console.log(`a moved node voted again after (ms): ${rejoinTimesMs.join(' ')}`);
    expect(consumed).toEqual(receipts);
    expect(site.sequencers.flatMap((one) => one.lines()).some(({ removedFiles }) => Number(removedFiles) > 0)).toBe(
      true,
    );
    expect(samples.length).toBeGreaterThanOrEqual(Math.floor(MINUTES / 6));
    const early = samples.find(({ minute }) => minute >= MINUTES / 3)!;
    for (const [at, last] of samples.at(-1)!.sequencers.entries()) {
      const { descriptors, heapBytes, codeBytes } = early.sequencers[at]!;
      // A change of leader moves a few connections from one sequencer to the other.
      expect(last.descriptors).toBeLessThanOrEqual(descriptors + 8);
      // V8 keeps compiling rarely used paths for hours, and that growth is no leak.
      if (MINUTES >= 30) expect((last.heapBytes - last.codeBytes) / (heapBytes - codeBytes)).toBeLessThanOrEqual(1.05);
    }
  });
});
