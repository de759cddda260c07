// @module-tag slow
// A fleet that a release has recovered and purged goes on. The released program wrote its data (recovered-fleet.ts).
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { RELEASES } from '../../scripts/releases.mjs';
import { root } from '../support/spawn-seq.js';
import { blocksOf, hasData, placesOf, readData, receiptsOf, type RecoveredFleetData } from './data.js';
import { expectVerified, migrateCluster, restoreCluster } from './recorded-cluster.js';
import { readTimeline, RECOVERED_FLEET } from './recovered-fleet.js';
import { answerOf, ndjson, PATIENT, routesOf, Stage } from './stage.js';

describe.each(RELEASES.filter((commit) => hasData(commit, RECOVERED_FLEET)))('the recovered fleet of %s', (commit) => {
  const data = readData<RecoveredFleetData>(commit, RECOVERED_FLEET);
  let stage: Stage;

  beforeAll(async () => {
    stage = await Stage.open();
    await restoreCluster(stage, commit, RECOVERED_FLEET, data);
  });
  afterAll(() => stage.close());

  async function keysIn(store: string, lane: string): Promise<string[]> {
    const tail = ['stream', 'tail', '--offline', '--items', '--from', '1', '-o', 'ndjson', ...PATIENT];
    const { stdout } = await stage.run(root, [...tail, '--store', store, '--lane', lane]);
    return ndjson<{ key?: string }>(stdout).flatMap(({ key }) => key ?? []);
  }

  test('the timeline → the same events, in any wording', async () => {
    const events = data.timeline.map((event) => expect.objectContaining({ ...event, text: expect.any(String) }));
    expect(await readTimeline(stage, root)).toEqual(expect.arrayContaining(events));
  });

  test('the store and a restore → the items of the open and the removed lane, and none of the purged one', async () => {
    await stage.succeed(root, ['backup', 'restore', 'backup', '--store', 'restored', ...PATIENT]);
    for (const store of ['store', 'restored']) {
      expect(await keysIn(store, 'open'), store).toEqual(['generation-1', 'generation-2']);
      expect(await keysIn(store, 'removed'), store).toEqual(['generation-2']);
      expect(await keysIn(store, 'purged'), store).toEqual([]);
    }
  });

  test('a sequencer on the store → the same generation, blocks and receipts, and the names stay taken', async () => {
    await migrateCluster(stage, commit, data);
    const { address, stop } = await stage.start(root, 'seq-a', data.flags);
    const routes = routesOf(address, 'open');
    const [fresh] = await receiptsOf(routes, { key: 'new', body: 'a new item' });
    expect(fresh!.height).toBeGreaterThan(data.blocks.length);
    expect(JSON.parse(await answerOf(`${routes}/status`))).toMatchObject(data.lineage);
    expect(await blocksOf(routes, data.blocks.length)).toMatchObject(data.blocks);
    for (const one of data.submissions) expect(placesOf(await receiptsOf(routes, one))).toEqual(placesOf(one.receipts));
    for (const lane of ['removed', 'purged']) {
      const { stdout } = await stage.run(root, ['lane', 'add', lane, '-o', 'json', ...PATIENT]);
      expect(JSON.parse(stdout).error).toMatchObject({ code: 'LANE_REMOVED' });
    }
    expect(await stop()).toBe(0);
    await expectVerified(stage, ['open']);
  });
});
