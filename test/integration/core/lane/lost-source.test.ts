// @module-tag slow
// `seq store forget` without automatic recovery, on real processes (docs/DISK.md, "A sequencer that joins").
import { rm } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { startGate } from '../../../support/network/feed-gate.js';
import { eventually } from '../../../support/patience.js';
import { AgedCluster } from '../../../support/states/aged-cluster.js';

const HELD_AT = 10;

test.each([
  ['a lane of a fleet', ['cluster init --no-auto-recover', 'lane add t'], ['--lanes', 't']],
  ['the only lane of its servers', ['cluster init --lane t'], ['--lane', 't']],
])('the source of a backfill in %s is declared lost, and returns', { timeout: 240_000 }, async (_, create, lane) => {
  const cluster = await AgedCluster.create({ blocks: 1 });
  onTestFinished(() => cluster.stop());
  const gate = await startGate(HELD_AT);
  const flags = [...lane, '--eager', '--retain-uncopied=0', '--retain-blocks', '10'];
  const startSource = async () => {
    const source = await cluster.startSequencer('a', [...flags, '--advertise', gate.url]);
    gate.upstream = source.url;
    await source.waitFor('/readyz');
    return source;
  };
  const json = async (...args: string[]) =>
    JSON.parse(await cluster.command([...args, '-o', 'json']).catch((error) => error.stdout.trim() || error.stderr));
  for (const server of cluster.servers) await server.restart();
  await rm(cluster.storeOf('a'), { recursive: true });
  for (const line of create) await cluster.command(line.split(' '));
  const a = await startSource();
  const submit = () => fetch(`${a.url}/v1/lanes/t/submit`, { method: 'POST', body: 'item' });
  for (let count = 0; count < 40; count++) await eventually(async () => expect((await submit()).status).toBe(200));
  const b = await cluster.startSequencer('b', [...flags, '--keep', '30d']);
  const expectAt = (path: string, body: object) =>
    eventually(async () => expect(await (await fetch(`${b.url}/v1/lanes/t/${path}`)).json()).toMatchObject(body));
  await expectAt('blocks/1', { error: { code: 'BLOCK_PENDING', firstHeight: HELD_AT } });
  expect(await json('store', 'forget', 'a', '--yes', '--lane', 't')).toMatchObject({
    error: { code: 'STORE_NOT_FOUND' },
  });

  await a.stop('SIGKILL');
  await expectAt('status', { role: 'leader' });
  await eventually(async () => {
    const listing = await cluster.command(['store', 'forget', '--dry-run', '--lane', 't', '-o', 'table']);
    expect(listing).toMatch(/sequencers wait for: +a\b/);
    expect(listing).toMatch(/stopped sequencers: +a\b/);
  });
  await eventually(async () =>
    expect(await json('store', 'forget', 'a', '--yes', '--lane', 't')).toMatchObject({
      data: { forgets: ['a'] },
      warnings: expect.arrayContaining([expect.stringContaining(`blocks 1 to ${HELD_AT - 1} of lane t`)]),
    }),
  );
  await expectAt('blocks/1', { error: { code: 'BLOCK_TRIMMED', firstHeight: HELD_AT } });
  await eventually(async () => {
    const status = await cluster.command(['status', '--lane', 't', '-o', 'table']).catch((error) => error.stdout);
    expect(status).toContain(`b only from block ${HELD_AT}`);
    expect(status).not.toContain('no sequencer can take over');
  });

  gate.lowest = 1;
  await startSource();
  await expectAt('status', { firstHeight: 1 });
});
