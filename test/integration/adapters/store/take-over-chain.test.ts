// Which blocks does a lane copy from its other default store, and which does it leave there? Real store files.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { takeOverChain } from '../../../../src/adapters/store/migration/take-over-chain.js';
import { genesisHash, makeBlock } from '../../../../src/core/format/chain/block.js';
import type { SeqLog } from '../../../../src/adapters/log/log.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { newHome } from '../../../support/spawn-seq.js';

const ABOUT = { cluster: 'c0ffee00c0ffee00', lane: 'x', generation: 2 };
const home = newHome();
let made = 0;

/** One block for each letter. */
async function storeOf(letters: string, about = ABOUT) {
  const dir = join(home, `store-${made++}`);
  const stores = await LaneStores.open(dir);
  const store = await stores.lane({ ...about, keepItems: 100, keepMs: 1000 });
  let parent = genesisHash(about.cluster, about.lane);
  const appends = [...letters].map((letter, at) => {
    const block = makeBlock({ height: at + 1, parent, timestamp: at, data: Buffer.from(letter) });
    parent = block.hash;
    return store.append({ ...block, epoch: 1 });
  });
  await Promise.all(appends);
  return { dir, store, close: () => stores.close() };
}

test.each([
  ['this store is empty', '', 'abc', {}, 3, /^info: x: imported blocks 1 to 3/],
  ['this store is behind', 'a', 'abc', {}, 3, /^info: x: imported blocks 2 to 3/],
  ['more blocks than one transaction takes', '', 'a'.repeat(2500), {}, 2500, /^info: x: imported blocks 1 to 2500/],
  ['this store is ahead', 'abc', 'a', {}, 3, /^$/],
  ['the other store has another lane', '', 'abc', { lane: 'y' }, 0, /^$/],
  ['the chains differ', 'az', 'abc', {}, 2, /^warn: .*block 3 of that store does not link/],
  ['a recovery came after the other store', '', 'abc', { generation: 1 }, 0, /^warn: .*from before a cluster recovery/],
])('take over: %s', async (_, own, other, differs, height, says) => {
  const here = await storeOf(own);
  const there = await storeOf(other, { ...ABOUT, ...differs });
  await there.close();
  const lines: string[] = [];
  const log = { line: (level: string, text: string) => void lines.push(`${level}: ${text}`) } as SeqLog;
  const { signal } = new AbortController();
  await takeOverChain(here.store, { ...ABOUT, dir: there.dir, log, signal, progress: () => undefined });
  expect(here.store.head().height).toBe(height);
  expect(lines.join('\n')).toMatch(says);
  await here.close();
});
