// The chains of many lanes in one store environment: each is as apart as in a directory of its own, and what is appended
// at one moment shares a sync.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { genesisHash, makeBlock } from '../../../../src/core/format/chain/block.js';
import { encodeItems } from '../../../../src/core/format/chain/items.js';
import type { ChainStore, CommittedBlock } from '../../../../src/core/ports/ports.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { parseConfiguration } from '../../../../src/core/protocol/configuration.js';

let base: string;
let stores: LaneStores;
beforeEach(async () => {
  base = mkdtempSync(join(tmpdir(), 'seq-lanes-'));
  stores = await LaneStores.open(join(base, 'store'));
});
afterEach(async () => {
  await stores.close();
  rmSync(base, { recursive: true, force: true });
});

const lane = (name: string, cluster = 'c1') => stores.lane({ cluster, lane: name });

function next(store: ChainStore, name: string, key = `${name}-${store.head().height + 1}`): CommittedBlock {
  const { height, hash, timestamp } = store.head();
  const data = encodeItems([{ key, data: Buffer.from(`${name} ${height + 1}`) }]);
  return { ...makeBlock({ height: height + 1, parent: hash, timestamp: timestamp + 1, data }), epoch: 1 };
}

async function reopened(): Promise<void> {
  await stores.close();
  stores = await LaneStores.open(join(base, 'store'));
}

test('lane stores: names that begin alike → chains, keys and heads of their own, also after a restart', async () => {
  const names = ['a', 'a-b', 'ab', 'b', 'b0'];
  const lanes = await Promise.all(names.map((name) => lane(name)));
  const heads: string[] = [];
  for (const [i, store] of lanes.entries()) {
    expect(store.head()).toMatchObject({ height: 0, hash: genesisHash('c1', names[i]!) });
    for (let count = 0; count <= i; count++) await store.append(next(store, names[i]!, `key-${count}`));
    heads.push(store.head().hash);
    await store.close();
  }
  await reopened();
  for (const [i, name] of names.entries()) {
    const store = await lane(name);
    expect(store.head()).toMatchObject({ height: i + 1, hash: heads[i] });
    expect(store.get(i + 1)?.hash).toBe(heads[i]);
    expect(store.get(i + 2)).toBeUndefined();
    expect(store.receipt('key-0')).toMatchObject({ height: 1, index: 0 });
    expect(store.receipt(`key-${i + 1}`)).toBeUndefined();
    await store.append(next(store, name));
    await store.close();
  }
});

test('lane stores: blocks of a hundred lanes at one moment → each is synced, in fewer transactions than lanes', async () => {
  const lanes = await Promise.all(Array.from({ length: 100 }, (_, i) => lane(`t${i}`)));
  const before = stores.transactions;
  await Promise.all(lanes.map((store, i) => store.append(next(store, `t${i}`))));
  expect(stores.transactions - before).toBeLessThan(10);
  await Promise.all(lanes.map((store) => store.close()));
  await reopened();
  for (let i = 0; i < 100; i++) expect((await lane(`t${i}`)).head().height).toBe(1);
});

test('lane stores: a lane of another cluster → STORE_FOREIGN, the other lanes are open', async () => {
  const store = await lane('a');
  await store.append(next(store, 'a'));
  await expect(lane('a', 'c2')).rejects.toMatchObject({ code: 'STORE_FOREIGN' });
  await (await lane('b')).close();
  expect(store.get(1)).toBeDefined();
});

test('lane stores: a second process → STORE_LOCKED', async () => {
  await expect(LaneStores.open(join(base, 'store'))).rejects.toMatchObject({ code: 'STORE_LOCKED' });
});

test('lane stores: opened for a generation that lost nothing → the store has that record as soon as the generation', async () => {
  const first = await stores.lane({ cluster: 'c1', lane: 'a', generation: 1 });
  first.keepSettings(parseConfiguration('5.0 dedup-ms=1 dedup-items=1 max-block=1024 | r1=n0@redis://r1')!);
  await first.close();
  await reopened();
  await stores.lane({ cluster: 'c1', lane: 'a', generation: 2, agreed: { lossless: '1-2' } });
  expect(stores.folder().chainOf('a')).toMatchObject({
    generation: 2,
    config: expect.stringMatching(/^5\.0 .*lossless=1-2/),
  });
});
