// @module-tag slow
// Risks that are no damage yet, on real processes: a backup on the device of its store, and keys that expire.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { client, endAllAfterEach, flagsOf, redis, afterTest } from '../../../support/live-sequencers.js';
import { eventually, until } from '../../../support/patience.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

async function openCluster() {
  const home = newHome();
  const servers = { r1: await redis(), r2: await redis(), r3: await redis() };
  const flags = [...flagsOf(servers), '--node-timeout', '2s'];
  const seq = (...words: string[]) => runSeq(home, [...words, '--json', ...flags]);
  const ask = async (...words: string[]) => (JSON.parse((await seq(...words)).stdout) as { data: never }).data;
  expect((await seq('cluster', 'init')).code).toBe(0);
  return { home, servers, flags, seq, ask };
}

test("a backup on the store's device → the nodes hold the chain, then status warns, until that is accepted", async () => {
  const { home, servers, flags, seq, ask } = await openCluster();
  const own = ['--id', 'a', '--store', join(home, 'a'), '--http', '127.0.0.1:0', '--ttl', '8s', '--rest'];
  const limits = ['--retain-blocks', '5', '--retain-uncopied', '64KiB'];
  const start = (...more: string[]) => {
    const words = [...flags, ...own, ...limits, '--backup', join(home, 'backup'), '--backup-every', '1s', ...more];
    const sequencer = startSequencer(home, words, { env: { SEQ_ACCEPT_SINGLE_COPY: undefined } });
    afterTest(() => sequencer.child.kill('SIGKILL'));
    return sequencer;
  };
  const sequencer = start();
  const url = `${await sequencer.url()}/v1/submit`;
  const commit = async (blocks: number, body: string): Promise<void> => {
    for (let sent = 0; sent < blocks; sent++)
      await until('a receipt', async () => (await fetch(url, { method: 'POST', body })).ok || undefined);
  };
  for (const heightTo of [20, 40]) {
    await commit(20, 'item');
    await eventually(async () => {
      const { sequencers } = (await ask('status')) as { sequencers: { backup: { saved: { heightTo: string } } }[] };
      expect(sequencers[0]).toMatchObject({ backupOnStoreDevice: true });
      expect(Number(sequencers[0]!.backup.saved.heightTo)).toBeGreaterThanOrEqual(heightTo);
    });
  }
  expect(await client(servers.r1).hget('seq:node:admission', 'floor')).toBe('0');
  expect(await ask('status')).toMatchObject({ verdict: 'OK' });

  await commit(20, 'x'.repeat(8000));
  await eventually(async () =>
    expect(await ask('status')).toMatchObject({ verdict: 'WARN', reasonCode: 'SINGLE_COPY' }),
  );
  expect((await seq('wait', '--for', 'healthy')).code).toBe(0);

  await sequencer.stop();
  await start('--accept-single-copy').url();
  await eventually(async () =>
    expect(await ask('status')).toMatchObject({ verdict: 'OK', sequencers: [{ backupOnStoreDevice: true }] }),
  );
});

test('keys of two lanes have an expiry → doctor names the node and the first key, until they are persistent', async () => {
  const { servers, seq, ask } = await openCluster();
  expect((await seq('lane', 'add', 't-1')).code).toBe(0);
  const expiries = async () =>
    ((await ask('doctor')) as { findings: { code: string }[] }).findings.filter(({ code }) => code === 'KEY_EXPIRES');
  expect(await expiries()).toEqual([]);
  const server = client(servers.r2);
  const keys = ['seq:t-1:node:admission', 'seq:epoch:token'];
  for (const [at, key] of keys.entries()) expect(await server.expire(key, 3600 * (at + 1))).toBe(1);
  const named = { what: expect.stringContaining(keys[0]!), fix: expect.stringContaining(keys.join(' ')) };
  expect(await expiries()).toMatchObject([{ node: 'r2', severity: 'CRIT', ...named }]);
  for (const key of keys) await server.persist(key);
  expect(await expiries()).toEqual([]);
});
