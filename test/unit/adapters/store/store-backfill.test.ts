// The backfill of a real store: its record, its races with a trim, and the space that it takes.
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { META, readAbout } from '../../../../src/adapters/store/chain-file.js';
import { laneFile, lanesPath, openEnvironment } from '../../../../src/adapters/store/lmdb/environment.js';
import type { LmdbStore } from '../../../../src/adapters/store/lmdb-store.js';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { withLaneFile } from '../../../support/store/old-store.js';
import { openStore } from '../../../support/store/open-store.js';
import { newHome } from '../../../support/spawn-seq.js';

const maker = new ChainMaker();
const CHAIN = Array.from({ length: 20_000 }, (_, at) => maker.block(at === 2 ? keyed('old') : []));
const blocks = (from: number, to: number) => CHAIN.slice(from - 1, to);
const open = (dir: string) => openStore({ dir, cluster: 'c1', lane: '' });

async function begin(height: number, target?: number) {
  const dir = join(newHome(), 'store');
  const store = await open(dir);
  await store.begin(CHAIN[height - 1]!, height, target);
  await Promise.all(blocks(height + 1, height + 10).map((block) => store.append(block)));
  await store.flush();
  return { dir, store };
}

const ACTIVE = { target: 2, isSuspended: false };

test.each<[string, (store: LmdbStore) => Promise<unknown>, first: number, state?: object]>([
  ['a part', ({ backfill }) => backfill.prepend(blocks(6, 9)), 6, ACTIVE],
  ['all', ({ backfill }) => backfill.prepend(blocks(2, 9)), 2],
  ['blocks that would leave a gap', ({ backfill }) => backfill.prepend(blocks(6, 8)), 10, ACTIVE],
  ['a suspension', ({ backfill }) => backfill.suspend(), 10, { target: 2, isSuspended: true }],
  [
    'a suspension for a source that is down',
    ({ backfill }) => backfill.suspend({ awaitsSource: true }),
    10,
    { target: 2, isSuspended: true, awaitsSource: true },
  ],
  ['blocks after it', ({ backfill }) => Promise.all([backfill.suspend(), backfill.prepend(blocks(9, 9))]), 9, ACTIVE],
  ['blocks after the end', ({ backfill }) => Promise.all([backfill.end(), backfill.prepend(blocks(6, 9))]), 10],
  ['a trim that deletes nothing', (store) => store.trim(10), 10, ACTIVE],
  ['a trim', (store) => store.trim(12), 12],
  [
    'a trim during a write',
    (store) => Promise.all([store.backfill.prepend(blocks(6, 9)), Promise.resolve().then(() => store.trim(12))]),
    12,
  ],
])('backfill from 10 down to 2: %s', async (_, act, first, state = undefined) => {
  const { dir, store } = await begin(10, 2);
  await act(store);
  for (const opening of [async () => store, () => open(dir)]) {
    const opened = await opening();
    expect([opened.first(), opened.backfill.state]).toEqual([first, state]);
    expect(blocks(1, 20).flatMap(({ height }) => opened.get(height)?.hash ?? [])).toEqual(
      blocks(first, 20).map(({ hash }) => hash),
    );
    await opened.close();
  }
});

test('a store that was restored, or that an earlier release has trimmed, has no backfill', async () => {
  const restored = await begin(10);
  const trimmed = await begin(10, 1);
  await Promise.all([restored.store.close(), trimmed.store.close()]);
  const environment = openEnvironment(trimmed.dir, lanesPath(trimmed.dir), {});
  await laneFile(environment, '').meta.put(META.first, Buffer.from('12'));
  await environment.root.close();
  for (const { dir } of [restored, trimmed]) {
    const store = await open(dir);
    expect(store.backfill.state).toBeUndefined();
    await store.close();
  }
});

test('a complete backfill → the size, the last eviction and the format of a store that began at block 1', async () => {
  const { dir, store } = await begin(CHAIN.length, 1);
  const plainDir = join(newHome(), 'store');
  const plain = await open(plainDir);
  await Promise.all(CHAIN.map((block) => plain.append(block)));
  while (store.first() > 1) await store.backfill.prepend(blocks(Math.max(1, store.first() - 1024), store.first() - 1));
  expect(store.lastEviction()).toMatchObject({ height: 3 });
  await Promise.all([store.close(), plain.close()]);
  expect(statSync(lanesPath(dir)).size / statSync(lanesPath(plainDir)).size).toBeLessThan(1.25);
  expect(await withLaneFile(dir, '', (file) => readAbout(file, dir)?.format)).toBe(1);
});
