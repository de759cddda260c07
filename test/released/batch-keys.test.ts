// @module-tag slow
// A batch that a release committed under an Idempotency-Key is not committed again. That release wrote the data.
import { expect, test } from 'vitest';
import { RELEASES, TENTH } from '../../scripts/releases.mjs';
import { root } from '../support/spawn-seq.js';
import { BATCH_KEYS } from './batch-keys.js';
import { blocksOf, placesOf, readData, receiptsOf, type BatchKeysData } from './data.js';
import { restoreCluster } from './recorded-cluster.js';
import { onStage, routesOf } from './stage.js';

test.each(RELEASES.slice(RELEASES.indexOf(TENTH)))('the batches of %s are repeated → the same receipts', (commit) =>
  onStage(async (stage) => {
    const data = readData<BatchKeysData>(commit, BATCH_KEYS);
    await restoreCluster(stage, commit, BATCH_KEYS, data);
    const routes = routesOf((await stage.start(root, 'seq-a', data.flags)).address, data.lane);
    expect(data.submissions).toHaveLength(12);
    for (const batch of data.submissions)
      expect(placesOf(await receiptsOf(routes, batch)), batch.key).toEqual(placesOf(batch.receipts));
    expect(await blocksOf(routes, data.blocks.length)).toMatchObject(data.blocks);
    const [fresh] = await receiptsOf(routes, { ...data.submissions[0]!, key: 'new' });
    expect(fresh!.height).toBeGreaterThan(data.blocks.length);
  }),
);
