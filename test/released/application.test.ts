// @module-tag slow
// An application that ran on a release goes on: its roster, snapshots, trimmed store, backup, cursors and fences were
// written by the released program (application.ts).
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { RELEASES } from '../../scripts/releases.mjs';
import { eventually } from '../support/patience.js';
import { root } from '../support/spawn-seq.js';
import { APPLICATIONS, itemsRead, PRINT_FENCE } from './application.js';
import { blocksOf, chainOf, hasData, placesOf, readData, receiptsOf, type ApplicationData } from './data.js';
import { expectVerified, migrateCluster, restoreCluster } from './recorded-cluster.js';
import { answerOf, ndjson, PATIENT, routesOf, Stage } from './stage.js';

const recorded = RELEASES.flatMap((commit) =>
  APPLICATIONS.filter((name) => hasData(commit, name)).map((name) => ({ commit, name })),
);

describe.each(recorded)('$name of $commit', ({ commit, name }) => {
  const data = readData<ApplicationData>(commit, name);
  let stage: Stage;
  const seq = (...args: string[]) => stage.succeed(root, [...args, ...PATIENT]);

  beforeAll(async () => {
    stage = await Stage.open();
    await restoreCluster(stage, commit, name, data);
  });
  afterAll(() => stage.close());

  test('the backup → it verifies, and a restore has every block', async () => {
    await seq('backup', 'verify', 'backup');
    await seq('backup', 'restore', 'backup', '--store', 'restored');
    for (const { name: lane, blocks } of data.lanes) {
      const range = ['--from', '1', '--to', String(blocks.length), ...(lane === '' ? [] : ['--lane', lane])];
      const read = await seq('stream', 'tail', '--offline', '--store', 'restored', ...range, '-o', 'ndjson');
      expect(chainOf(ndjson(read))).toEqual(chainOf(blocks));
    }
  });

  test('a sequencer on the store → the same roster, state, blocks, receipts and cursors', async () => {
    await migrateCluster(stage, commit, data);
    const { address, stop } = await stage.start(root, 'seq-a', data.flags);
    await answerOf(`${address}/readyz`);
    const { stores } = JSON.parse(await seq('store', 'forget', '--dry-run', '-o', 'json')).data;
    expect(stores).toMatchObject([{ store: data.member, sequencer: 'seq-a', state: 'running' }]);
    for (const { name: lane, route, blocks, submissions, items, state, snapshot } of data.lanes) {
      const routes = routesOf(address, route);
      expect(JSON.parse(await answerOf(`${routes}/query`, { method: 'POST', body: 'null' })).answer).toEqual(state);
      expect(await answerOf(`${routes}/snapshots`)).toContain(`"height":${snapshot},`);
      // The store begins above block 1, so the first of these come from the backup.
      expect(await blocksOf(routes, blocks.length)).toMatchObject(blocks);
      for (const one of submissions) expect(placesOf(await receiptsOf(routes, one))).toEqual(placesOf(one.receipts));
      const after = await itemsRead(root, address, lane, { after: items[2]!.cursor, to: blocks.length });
      expect(after).toEqual(items.slice(3));
      const [fresh] = await receiptsOf(routes, { key: 'new', body: 'a new item' });
      expect(fresh!.height).toBeGreaterThan(blocks.length);
      // A stop fails if it cannot back the item up within 5 s, and the backup runs at a low priority.
      await eventually(async () => {
        const { sequencers } = JSON.parse(
          await seq('status', ...(lane === '' ? [] : ['--lane', lane]), '-o', 'json'),
        ).data;
        expect(Number(sequencers[0].backup.saved.heightTo)).toBeGreaterThanOrEqual(fresh!.height);
      });
    }
    const fence = await stage.succeed(root, PRINT_FENCE);
    expect(BigInt(fence)).toBeGreaterThan(BigInt(data.fence));
    expect(await stop()).toBe(0);
    await expectVerified(
      stage,
      data.lanes.map((lane) => lane.name),
    );
    await seq('backup', 'create', 'backup', '--store', 'store');
    await seq('backup', 'verify', 'backup');
  });
});
