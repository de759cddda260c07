// @module-tag slow
// The damage of a backup that the nodes remember, from the check that finds it to the one that confirms its cure.
import { readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { afterTest, endAllAfterEach, flagsOf, redis } from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

test('a truncated file → create saves its blocks again and warns, and backup verify ends the warning', async () => {
  const home = newHome();
  const servers = { r1: await redis(), r2: await redis(), r3: await redis() };
  const SEQ_CONFIG = join(home, 'config.json');
  const nodes = Object.entries(servers).map(([id, { url }]) => ({ id, url }));
  writeFileSync(SEQ_CONFIG, JSON.stringify({ current: 'prod', contexts: { prod: { nodes } } }));
  const env = { SEQ_CONFIG, SEQ_NODE_TIMEOUT: '2s' };
  const ask = async (...words: string[]) => JSON.parse((await runSeq(home, [...words, '--json'], { env })).stdout).data;
  await ask('cluster', 'init');
  const store = join(home, 'a');
  const backup = join(home, 'backup');
  const own = ['--id', 'a', '--store', store, '--http', '127.0.0.1:0', '--ttl', '8s', '--rest', '--node-timeout', '2s'];
  const sequencer = startSequencer(home, [...flagsOf(servers), ...own]);
  afterTest(() => sequencer.child.kill('SIGKILL'));
  const url = `${await sequencer.url()}/v1/submit`;
  const create = () => ask('backup', 'create', backup, '--store', store);
  for (const body of ['first', 'second']) {
    await until('a receipt', async () => (await fetch(url, { method: 'POST', body })).ok || undefined);
    expect(await create()).toMatchObject({ verdict: 'OK' });
  }
  const names = readdirSync(backup, { recursive: true, encoding: 'utf8' }).sort();
  const segment = names.find((name) => /^seq-backup-1\/_default.*\.gz$/.test(name))!;
  const round = names.find((name) => /^seq-backup-2\/.*\.gz$/.test(name))!;
  for (const name of [segment, round]) truncateSync(join(backup, name), 30);
  expect(await ask('backup', 'verify', backup)).toMatchObject({ reasonCode: 'BACKUP_DAMAGED' });

  const saved = await create();
  expect(saved).toMatchObject({ verdict: 'WARN', reasonCode: 'BACKUP_DAMAGED' });
  expect(Number(saved.lanes[0].addedBlocks)).toBeGreaterThan(0);
  rmSync(join(backup, round));
  expect(await create()).toMatchObject({ verdict: 'WARN', next: [expect.stringContaining('seq backup verify')] });
  expect(await ask('status')).toMatchObject({ reasonCode: 'BACKUP_CHECK_FAILED' });

  expect(await ask('backup', 'verify', backup)).toMatchObject({ verdict: 'OK' });
  expect(await ask('status')).toMatchObject({ verdict: 'OK', backupVerified: { target: backup } });
  expect(await create()).toMatchObject({ verdict: 'OK' });
});
