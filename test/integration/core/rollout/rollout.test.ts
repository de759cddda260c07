// @module-tag slow
// Both rollouts on one lane, under keyed load. The first one upgrades the previous release. test/long/rollout.test.ts
// has fleets and bad commands.
import { expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../../../scripts/releases.mjs';
import { underKeyedLoad } from '../../../support/stories/rolling-patch.js';
import { RolloutCluster } from '../../../support/stories/rollout.js';

test('an upgrade and a restart of the nodes fail no call of the client library', { timeout: 540_000 }, async () => {
  const previous = builtRelease(PREVIOUS);
  await using cluster = await RolloutCluster.open(previous);
  await cluster.startAll({ a: [], b: [] }, previous);
  await cluster.seq('wait', '--for', 'standby');
  const leader = (await cluster.status()).leader.id;

  await underKeyedLoad(cluster.urls, [''], async () => {
    expect(await cluster.succeed(['sequencers'])).toEqual(leader === 'a' ? ['b', 'a'] : ['a', 'b']);
    expect(await cluster.succeed(['nodes', '--reason', 'new Redis'])).toEqual(['r1', 'r2', 'r3']);
  });

  expect(await cluster.unfinished()).toEqual([]);
  expect(await cluster.seq('history')).toMatch(/rollout nodes.*new Redis.*restarted r1, r2, r3/);
});
