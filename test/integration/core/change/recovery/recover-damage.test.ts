// @module-tag slow
// After a power cut, every store has a different damaged block. The cluster recovers with every receipt, and the stores
// repair each other.
import { expect, onTestFinished, test } from 'vitest';
import { laneFile, lanesPath, openEnvironment } from '../../../../../src/adapters/store/lmdb/environment.js';
import { LaneStores } from '../../../../../src/adapters/store/lane-stores.js';
import { openStoreReader } from '../../../../../src/adapters/store/lmdb-reader.js';
import { heightKey } from '../../../../../src/adapters/store/records/records.js';
import { SequencerClient } from '../../../../../src/index.js';
import { laneNames } from '../../../../../src/lab/plan.js';
import { withLab, type Lab } from '../../../../support/lab.js';
import { until } from '../../../../support/patience.js';
import { allOnRoster, cutPower, powerOn } from '../../../../support/store/power-cuts.js';

const SETTINGS = {
  eager: true,
  persist: 'none',
  ttlMs: 3000,
  blockTimeMs: 300,
  runArgs: ['--rest'] as string[],
} as const;
const KEYS = ['k1', 'k2', 'k3'];

/** Returns the height of each key. A second call gets the stored receipts. */
async function submitKeys(lab: Lab, lane: string): Promise<number[]> {
  const urls = lab.sequencers.map(({ name }) => lab.url(name));
  const client = new SequencerClient({ urls, giveUpMs: 90_000, ...(lane && { lane }) });
  onTestFinished(() => client.close());
  const heights: number[] = [];
  for (const key of KEYS) heights.push((await client.submit([{ key, data: key }]))[0]!.height);
  return heights;
}

async function untilServed(lab: Lab, lane: string, heights: readonly number[]): Promise<void> {
  const paths = heights.map((height) => `${lane && `/lanes/${lane}`}/v1/blocks/${height}`);
  for (const { name } of lab.sequencers)
    for (const path of paths)
      await until(
        `${path} at ${name}`,
        async () => (await lab.http(name, 'GET', path, {})).status === 200 || undefined,
      );
}

async function headOf(lab: Lab, name: string, lane: string): Promise<number> {
  const reader = openStoreReader(lab.dataDirectory(name), lane);
  const { height } = reader.head();
  await reader.close();
  return height;
}

async function damage(lab: Lab, name: string, lane: string, height: number): Promise<void> {
  const dir = lab.dataDirectory(name);
  // This checkpoints the journal into lanes.mdb.
  await (await LaneStores.open(dir)).close();
  const environment = openEnvironment(dir, lanesPath(dir), {});
  await laneFile(environment, lane).blocks.put(heightKey(height), Buffer.from('damaged'));
  await environment.root.close();
}

test.each([0, 2])(
  'automatic recovery with %i lanes: older blocks and a head are damaged → the same receipts',
  (count) =>
    withLab({ ...SETTINGS, autoRecover: true, ...(count > 0 && { lanes: count }) }, async (lab) => {
      // Each of two equal stores recovers one of two lanes, so one lane starts with the store whose head is damaged.
      const lanes = count > 0 ? laneNames(count) : [''];
      await allOnRoster(lab);
      const before = await Promise.all(lanes.map((lane) => submitKeys(lab, lane)));
      await Promise.all(lanes.map((lane, at) => untilServed(lab, lane, before[at]!)));
      await cutPower(lab);
      for (const [at, lane] of lanes.entries()) {
        await damage(lab, 'seq-a', lane, before[at]![0]!);
        await damage(lab, 'seq-b', lane, before[at]![1]!);
        // An unplanned election may have added a block to only one store.
        await damage(lab, 'seq-a', lane, Math.min(await headOf(lab, 'seq-a', lane), await headOf(lab, 'seq-b', lane)));
      }
      await powerOn(lab);
      expect(await Promise.all(lanes.map((lane) => submitKeys(lab, lane)))).toEqual(before);
      await Promise.all(lanes.map((lane, at) => untilServed(lab, lane, before[at]!)));
      const logs = () => lab.sequencers.flatMap(({ name }) => lab.log(name, 1000)).join('\n');
      await until('the recovery to name the damage', async () => /damaged in the store of/.test(logs()) || undefined);
    }),
  240_000,
);

test(
  'manual recovery from stores with different damaged blocks → the same receipts',
  () =>
    withLab(SETTINGS, async (lab) => {
      const before = await submitKeys(lab, '');
      await untilServed(lab, '', before);
      await cutPower(lab);
      await damage(lab, 'seq-a', '', before[0]!);
      await damage(lab, 'seq-b', '', before[1]!);
      await powerOn(lab, ['seq-a', 'seq-b']);
      const stores = lab.sequencers.flatMap(({ name }) => ['--store', lab.dataDirectory(name)]);
      const command = ['cluster', 'recover', ...stores, '--old-server-is-gone', 'r1,r2,r3'];
      const { digest } = (await lab.ask([...command, '--dry-run'], 60_000)) as { digest: string };
      await lab.ask([...command, '--accept-possible-loss', '--confirm', digest], 60_000);
      await powerOn(lab, ['r1', 'r2', 'r3']);
      expect(await submitKeys(lab, '')).toEqual(before);
      await untilServed(lab, '', before);
    }),
  240_000,
);
