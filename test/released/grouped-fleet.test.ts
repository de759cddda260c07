// @module-tag slow
// A fleet that a release has divided into groups goes on. The released program wrote its data (grouped-fleet.ts).
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { NINTH, RELEASES } from '../../scripts/releases.mjs';
import { eventually } from '../support/patience.js';
import { root } from '../support/spawn-seq.js';
import { blocksOf, hasData, placesOf, readData, receiptsOf, type Block, type GroupedFleetData } from './data.js';
import { CORDONED, GROUPED_FLEET, readGroups } from './grouped-fleet.js';
import { expectVerified, restoreCluster } from './recorded-cluster.js';
import { PATIENT, routesOf, Stage } from './stage.js';

/** In the recording of 0.8.0, one store of the new group has 0 (unknown) as the epoch of a block from before the move. */
function allowUnknownEpochs(blocks: Block[]) {
  const newEpoch = blocks.at(-1)!.epoch;
  return blocks.map((block) =>
    block.epoch === newEpoch ? block : { ...block, epoch: expect.toBeOneOf([block.epoch, 0]) },
  );
}

describe.each(RELEASES.filter((commit) => hasData(commit, GROUPED_FLEET)))('the grouped fleet of %s', (commit) => {
  const data = readData<GroupedFleetData>(commit, GROUPED_FLEET);
  let stage: Stage;
  let sequencers: Awaited<ReturnType<Stage['start']>>[];
  const statusOf = async (lane: string) =>
    JSON.parse(await stage.succeed(root, ['status', '--lane', lane, '-o', 'json', ...PATIENT])).data;

  beforeAll(async () => {
    stage = await Stage.open();
    await restoreCluster(stage, commit, GROUPED_FLEET, data);
    sequencers = await Promise.all(Object.entries(data.flags).map(([id, flags]) => stage.start(root, id, flags)));
  });
  afterAll(() => stage.close());

  test('every process → the same groups, blocks and receipts, and no damaged record', async () => {
    expect(await readGroups(stage, root)).toEqual(data.groups);
    for (const { address, lines } of sequencers) {
      for (const { name, submissions, blocks } of data.lanes) {
        const routes = routesOf(address, name);
        for (const one of submissions) expect(placesOf(await receiptsOf(routes, one))).toEqual(placesOf(one.receipts));
        const expected = commit === NINTH && name === 'moved' ? allowUnknownEpochs(blocks) : blocks;
        await eventually(async () => expect(await blocksOf(routes, blocks.length)).toMatchObject(expected));
      }
      expect(JSON.stringify(lines())).not.toContain('STORE_DAMAGED');
    }
  });

  test('the moved lane → its new group continues the chain', async () => {
    const [fresh] = await receiptsOf(routesOf(sequencers[0]!.address, 'moved'), { key: 'new', body: 'a new item' });
    expect(fresh!.height).toBeGreaterThan(data.lanes.find(({ name }) => name === 'moved')!.blocks.length);
    expect(['seq-c', 'seq-d']).toContain((await statusOf('moved')).leader.id);
    await expectVerified(
      stage,
      data.lanes.map(({ name }) => name),
    );
  });

  test('the cordon → still in force', () =>
    eventually(async () =>
      expect((await statusOf('frozen')).sequencers).toContainEqual(
        expect.objectContaining({ id: CORDONED, cordoned: expect.objectContaining({ reason: 'a kernel update' }) }),
      ),
    ));

  test('the freeze → in force until it expires', async () => {
    // No freeze lasts longer than a year, so the recorded one has expired in later years.
    const isInForce = Date.now() < data.freeze.untilMs;
    const request = { method: 'POST', headers: { 'idempotency-key': 'new' }, body: 'a new item' };
    await eventually(async () => {
      const answer = await (await fetch(`${routesOf(sequencers[0]!.address, 'frozen')}/submit`, request)).json();
      expect(answer).toMatchObject(isInForce ? { error: { code: 'LANE_FROZEN' } } : { key: 'new' });
    });
    const { sinceMs, untilMs, by, reason } = data.freeze;
    if (isInForce) expect((await statusOf('frozen')).freeze).toMatchObject({ sinceMs, untilMs, by, reason });
  });
});
