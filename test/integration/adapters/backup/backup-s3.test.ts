// @module-tag slow
// A backup in a real S3 server: SeaweedFS from conda-forge, on loopback.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ChainMaker, keyed } from '../../../support/states/blocks.js';
import { openStore } from '../../../support/store/open-store.js';
import { BUCKET, bucketVariables, startS3Server, weed } from '../../../support/servers/s3-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const base = mkdtempSync(join(tmpdir(), 'seq-s3-'));
let server: Awaited<ReturnType<typeof startS3Server>> | undefined;
afterAll(async () => {
  await server?.stop();
  rmSync(base, { recursive: true, force: true, maxRetries: 5 });
});

test.skipIf(weed === null)('backup: s3:// (needs micromamba) → saved twice, verified and restored', async () => {
  server = await startS3Server(base);
  const env = bucketVariables(server.port);
  const ask = async (args: string[], other = {}) => {
    const { code, stdout, stderr } = await runSeq(newHome(), ['backup', ...args, '-q', '-o', 'json'], {
      env: { ...env, ...other },
    });
    expect(stdout).not.toContain(env.AWS_SECRET_ACCESS_KEY);
    return { code, stderr, ...JSON.parse(stdout) };
  };
  const target = `s3://${BUCKET}/prod/seq`;
  const dir = join(base, 'store');
  const maker = new ChainMaker();
  const store = await openStore({ dir, cluster: 'c1', lane: '' });
  for (const keys of [['a', 'b'], ['c']]) {
    for (const key of keys) await store.append(maker.block(keyed(key)));
    const added = { code: 0, stderr: '', data: { lanes: [{ addedBlocks: keys.length }] } };
    expect(await ask(['create', target, '--store', dir])).toMatchObject(added);
  }
  await store.close();
  expect(await ask(['verify', target])).toMatchObject({ code: 0, data: { lanes: [{ height: '3', files: 2 }] } });
  expect(await ask(['restore', target, '--store', join(base, 'new')])).toMatchObject({ code: 0 });
  const restored = await openStore({ dir: join(base, 'new'), cluster: 'c1', lane: '' });
  expect([restored.head().hash, restored.receipt('c')]).toMatchObject([maker.hash, { height: 3 }]);
  await restored.close();
  const refused = await ask(['create', target, '--store', dir], { AWS_SECRET_ACCESS_KEY: 'wrong' });
  expect(refused).toMatchObject({ code: 74, error: { code: 'BACKUP_UNREACHABLE' } });
});
