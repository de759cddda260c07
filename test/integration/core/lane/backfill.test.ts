// @module-tag slow
// A new sequencer on real processes, whose backfill is held half-way (docs/DISK.md, "A sequencer that joins").
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PREVIOUS, releasedBin } from '../../../../scripts/releases.mjs';
import { AgedCluster } from '../../../support/states/aged-cluster.js';
import { digestOfStore, reuseKey, statusAt } from '../../../support/states/backfill.js';
import { startGate } from '../../../support/network/feed-gate.js';
import { eventually } from '../../../support/patience.js';

const BLOCKS = 6000;
const KEYED = 4000;
const HELD_AT = 2000;

test(
  'a half-filled store leads, misleads no reader, opens in 1.0.0, and ends complete',
  { timeout: 240_000 },
  async () => {
    const cluster = await AgedCluster.create({ blocks: BLOCKS, itemsEvery: KEYED });
    onTestFinished(() => cluster.stop());
    const gate = await startGate(HELD_AT);
    const startSource = async (bin?: string) => {
      const source = await cluster.startSequencer('a', ['--advertise', gate.url], bin);
      gate.upstream = source.url;
      await source.waitFor('/readyz');
      return source;
    };
    const failureOf = (...args: string[]) =>
      cluster.command([...args, '-o', 'json']).then(expect.unreachable, (error) => ({
        exit: error.code,
        ...JSON.parse(error.stdout.trim() || error.stderr),
      }));
    const a = await startSource();
    await a.waitFor('/leader');
    let b = await cluster.startSequencer('b');
    const halfFilled = { firstHeight: HELD_AT, backfillTo: 1, ready: false, canTakeOver: true };
    await eventually(async () => expect(await statusAt(b)).toMatchObject(halfFilled));

    expect((await fetch(`${b.url}/readyz`)).status).toBe(503);
    for (const path of ['blocks/5', 'blocks?from=5', 'items?from=5', 'items?since=2001-01-01T00:00:00Z']) {
      const response = await fetch(`${b.url}/v1/${path}`);
      expect([response.status, await response.json()]).toMatchObject([503, { error: { code: 'BLOCK_PENDING' } }]);
    }
    const backup = join(cluster.home, 'backup');
    const pending = { exit: 75, error: { code: 'BLOCK_PENDING' } };
    expect(await failureOf('backup', 'create', backup, '--store', cluster.storeOf('b'))).toMatchObject(pending);
    expect(await failureOf('stream', 'tail', '--from', '5', '--to', '6')).toMatchObject(pending);
    const child = ['--', process.execPath, 'examples/tally.mjs'];
    const replay = cluster.command(['replay', '--store', cluster.storeOf('b'), '--to', '5', ...child]);
    await expect(replay).rejects.toMatchObject({ code: pending.exit });
    await eventually(async () => {
      const { sequencers } = JSON.parse(await cluster.command(['status', '-o', 'json'])).data;
      expect(sequencers[1]).toMatchObject({ backfillHeight: '1', heightFrom: `${HELD_AT}`, canTakeOver: true });
    });

    await a.stop('SIGKILL');
    await b.waitFor('/leader');
    await b.waitFor('/readyz');
    await eventually(async () => expect(await reuseKey(b, KEYED)).toBe(409));
    const trace = await failureOf('trace', '--height', '5', '--index', '0', '--http', b.url);
    expect(trace).toMatchObject({ exit: 1, data: { item: null, mayBeForgotten: true } });

    await b.stop('SIGKILL');
    b = await cluster.startSequencer('b', [], releasedBin(PREVIOUS));
    await b.waitFor('/leader');
    await eventually(async () => expect(await reuseKey(b, KEYED)).toBe(409));
    await b.stop();

    await startSource(releasedBin(PREVIOUS));
    gate.lowest = 1;
    b = await cluster.startSequencer('b');
    await eventually(async () => expect(await statusAt(b)).toMatchObject({ firstHeight: 1, ready: true }));
    expect(await digestOfStore(cluster.storeOf('b'), BLOCKS)).toBe(await digestOfStore(cluster.storeOf('a'), BLOCKS));
    await cluster.command(['backup', 'create', backup, '--store', cluster.storeOf('b')]);
    await cluster.command(['backup', 'restore', backup, '--store', cluster.storeOf('c')]);
    expect(await digestOfStore(cluster.storeOf('c'), BLOCKS)).toBe(await digestOfStore(cluster.storeOf('a'), BLOCKS));
  },
);

test('in a fleet, SIGTERM hands a lane to a half-filled store, and a drain supplies the rest first', async () => {
  const cluster = await AgedCluster.create({ blocks: 1 });
  onTestFinished(() => cluster.stop());
  const gate = await startGate(10);
  const flags = ['--lanes', 't', '--eager', '--retain-uncopied=0', '--retain-blocks', '10', '--drain-timeout', '5m'];
  const startSource = async () => {
    const source = await cluster.startSequencer('a', [...flags, '--advertise', gate.url]);
    gate.upstream = source.url;
    await source.waitFor('/readyz');
    return source;
  };
  await cluster.command(['lane', 'add', 't']);
  const a = await startSource();
  const submit = () => fetch(`${a.url}/v1/lanes/t/submit`, { method: 'POST', body: 'item' });
  for (let count = 0; count < 40; count++) await eventually(async () => expect((await submit()).status).toBe(200));
  const b = await cluster.startSequencer('b', flags);
  const expectLane = (status: object) =>
    eventually(async () => expect(await (await fetch(`${b.url}/v1/lanes/t/status`)).json()).toMatchObject(status));
  await expectLane({ firstHeight: 10, canTakeOver: true });

  await a.stop('SIGTERM');
  await expectLane({ role: 'leader' });

  const returned = await startSource();
  // A slow restart may have suspended the backfill, and one more block resumes it.
  gate.lowest = 9;
  await expectLane({ firstHeight: 9, backfillTo: 1 });
  const drain = cluster.command(['lane', 'drain', 'a', '--yes', '--wait', '--timeout', '2m']);
  await returned.waitFor('/readyz', 503);
  gate.lowest = 1;
  await drain;
  await expectLane({ firstHeight: 1 });
});
