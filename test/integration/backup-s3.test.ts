// A backup in a real S3 server: SeaweedFS from conda-forge, on loopback.
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, expect, test } from 'vitest';
import { freePorts } from '../../src/lab/free-port.js';
import { ChainMaker, keyed } from '../support/blocks.js';
import { condaTool } from '../../scripts/conda-tools.mjs';
import { openStore } from '../support/open-store.js';
import { runSeq } from '../support/run-seq.js';

const weed = condaTool('seaweedfs', 'weed');
const base = mkdtempSync(join(tmpdir(), 'seq-s3-'));
const credentials = { accessKeyId: 'tester', secretAccessKey: 'a-secret-of-the-test' };
let server: ChildProcess | undefined;
afterAll(() => {
  server?.kill('SIGKILL');
  rmSync(base, { recursive: true, force: true, maxRetries: 5 });
});

async function startServer(): Promise<string> {
  const identity = { name: 'tester', actions: ['Admin', 'Read', 'Write', 'List'] };
  const keys = [{ accessKey: credentials.accessKeyId, secretKey: credentials.secretAccessKey }];
  writeFileSync(join(base, 's3.json'), JSON.stringify({ identities: [{ ...identity, credentials: keys }] }));
  const names = ['master', 'volume', 'filer', 's3'].flatMap((part) => [`${part}.port`, `${part}.port.grpc`]);
  const ports = Object.fromEntries((await freePorts(names.length)).map((port, index) => [names[index]!, port]));
  const flags = Object.entries(ports).map(([name, port]) => `-${name}=${port}`);
  const local = ['-ip=127.0.0.1', '-ip.bind=127.0.0.1', `-dir=${base}`, '-master.volumeSizeLimitMB=64'];
  const s3 = ['-s3', '-s3.port.iceberg=0', `-s3.config=${join(base, 's3.json')}`];
  server = spawn(weed!, ['server', ...local, ...s3, ...flags, '-master.telemetry=false'], {
    cwd: base,
    stdio: 'ignore',
  });
  const endpoint = `http://127.0.0.1:${ports['s3.port']}`;
  const client = new S3Client({ endpoint, credentials, region: 'us-east-1', forcePathStyle: true });
  await expect.poll(() => client.send(new CreateBucketCommand({ Bucket: 'chains' })), { interval: 500 }).toBeDefined();
  client.destroy();
  return endpoint;
}

test.skipIf(weed === null)('backup: s3:// (needs micromamba) → saved twice, verified and restored', async () => {
  const env = {
    AWS_ENDPOINT_URL: await startServer(),
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const ask = async (args: string[], other = {}) => {
    const { code, stdout, stderr } = await runSeq(['backup', ...args, '-q', '-o', 'json'], { ...env, ...other });
    expect(stdout).not.toContain(credentials.secretAccessKey);
    return { code, stderr, ...JSON.parse(stdout) };
  };
  const target = 's3://chains/prod/seq';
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
