// @module-tag slow
// A release's key log and unfinished backfill stay in use. The released program wrote them (backfilling-store.ts).
import { join } from 'node:path';
import { open } from 'lmdb';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { RELEASES } from '../../scripts/releases.mjs';
import { statusAt } from '../support/states/backfill.js';
import { eventually } from '../support/patience.js';
import { root } from '../support/spawn-seq.js';
import { BACKFILLING_STORE, HELD_AT, JOINER, SOURCE, storeOf } from './backfilling-store.js';
import { blocksOf, hasData, placesOf, readData, receiptsOf, type BackfillingStoreData } from './data.js';
import { expectVerified, restoreCluster } from './recorded-cluster.js';
import { routesOf, Stage } from './stage.js';

describe.each(RELEASES.filter((commit) => hasData(commit, BACKFILLING_STORE)))('the stores of %s', (commit) => {
  const data = readData<BackfillingStoreData>(commit, BACKFILLING_STORE);
  let stage: Stage;
  const start = (id: string) => stage.start(root, id, [...data.flags, '--store', storeOf(id)]);

  beforeEach(async () => {
    stage = await Stage.open();
    await restoreCluster(stage, commit, BACKFILLING_STORE, data);
  });
  afterEach(() => stage.close());

  /** Reads the JSON of a metadata record without today's code, which could convert it. */
  async function readRecord(id: string, name: string) {
    const file = open({ path: join(stage.home, storeOf(id), 'lanes.mdb'), noSubdir: true, maxDbs: 8, readOnly: true });
    const records = [...file.openDB<Buffer, Buffer>('meta', { encoding: 'binary', keyEncoding: 'binary' }).getRange()];
    const text = records.find(({ key }) => key.toString().endsWith(name))?.value.toString();
    await file.close();
    return text && JSON.parse(/\{.*\}/.exec(text)![0]);
  }

  async function expectSameReceipts(address: string): Promise<void> {
    for (const one of data.submissions)
      expect(placesOf(await receiptsOf(routesOf(address, null), one))).toEqual(placesOf(one.receipts));
  }

  test('the key log has expired and current pages → it gives the same receipts without a rebuild', async () => {
    const { log, backlog } = (await readRecord(SOURCE, 'window')).index;
    expect([log, backlog]).toEqual([{ salt: expect.any(String), firstPage: 1, entries: 820 }, undefined]);
    const source = await start(SOURCE);
    await expectSameReceipts(source.address);
    expect(await blocksOf(routesOf(source.address, null), data.blocks.length)).toMatchObject(data.blocks);
    expect(await source.stop()).toBe(0);
    expect(JSON.stringify(source.lines())).not.toContain('STORE_DAMAGED');
    // A rebuilt log would have another salt.
    expect((await readRecord(SOURCE, 'window')).index.log).toEqual(log);
  });

  test('the backfill is unfinished → its store leads alone, and is complete once the source returns', async () => {
    expect(await readRecord(JOINER, 'backfill')).toEqual({ first: HELD_AT, target: 1, isSuspended: false });
    const { address, lines } = await start(JOINER);
    const routes = routesOf(address, null);
    await expectSameReceipts(address);
    expect(await statusAt({ url: address })).toMatchObject({ firstHeight: HELD_AT, backfillTo: 1 });
    expect(await (await fetch(`${routes}/blocks/1`)).json()).toMatchObject({ error: { code: 'BLOCK_PENDING' } });

    await start(SOURCE);
    await eventually(async () => expect(await statusAt({ url: address })).toMatchObject({ firstHeight: 1 }));
    expect(await blocksOf(routes, data.blocks.length)).toMatchObject(data.blocks);
    const [fresh] = await receiptsOf(routes, { key: 'new', body: 'a new item' });
    expect(fresh!.height).toBeGreaterThan(data.blocks.length);
    await expectVerified(stage, ['']);
    expect(JSON.stringify(lines())).not.toContain('STORE_DAMAGED');
  });
});
