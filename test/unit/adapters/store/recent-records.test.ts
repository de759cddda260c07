// The history records that a killed writer leaves beside LMDB.
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openStoreReader } from '../../../../src/adapters/store/lmdb-reader.js';
import { readRecentRecords, RecentRecords } from '../../../../src/adapters/store/records/recent-records.js';
import { ChainMaker, text } from '../../../support/states/blocks.js';
import { openStore } from '../../../support/store/open-store.js';
import { newHome } from '../../../support/spawn-seq.js';

const CHAIN = { cluster: 'c1', lane: 'x' };

test('a kill right after records were kept, withdrawn and replaced → a reader and the next writer have them', async () => {
  const dir = newHome();
  const killed = newHome();
  const store = await openStore({ dir, ...CHAIN });
  const chain = new ChainMaker(CHAIN.cluster, CHAIN.lane);
  const blocks = [1, 2, 3].map(() => chain.block([{ data: text('x') }]));
  await Promise.all(blocks.map((block) => store.append(block)));
  await store.flush();
  for (const { height, hash } of blocks) store.history.keep({ height, hash, digest: 'first' });
  store.history.forgetAbove(1);
  store.history.keep({ height: 2, hash: blocks[1]!.hash, digest: 'second' });
  cpSync(dir, killed, { recursive: true });
  await store.close();
  const reader = openStoreReader(killed, CHAIN.lane);
  expect([1, 2, 3].map((height) => reader.history.get(height)?.digest)).toEqual(['first', 'second', undefined]);
  await reader.close();
  const next = await openStore({ dir: killed, ...CHAIN });
  expect([1, 2, 3].map((height) => next.history.get(height)?.digest)).toEqual(['first', 'second', undefined]);
  await next.close();
  expect([dir, killed].filter((one) => existsSync(join(one, 'recent-history')))).toEqual([]);
});

test('the ring is written over → it has the newest records of each lane, and none that was withdrawn', async () => {
  const dir = newHome();
  await (await openStore({ dir, ...CHAIN })).close();
  const recent = new RecentRecords(dir);
  const recordOf = (height: number) => Buffer.alloc(500 + (height % 7), height);
  for (let height = 1; height <= 5000; height++) recent.keep(height % 2 === 0 ? '' : 'x', height, recordOf(height));
  recent.forgetAbove('x', 3000);
  recent.close(false);
  const lanes = readRecentRecords(dir);
  for (const [height, bytes] of lanes.get('')!) expect(bytes.equals(recordOf(height))).toBe(true);
  expect([...lanes.get('')!.keys()].slice(-1000)).toEqual(Array.from({ length: 1000 }, (_, at) => 3002 + 2 * at));
  expect(Math.max(...lanes.get('x')!.keys())).toBe(2999);
});
