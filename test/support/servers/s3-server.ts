// A real S3 server on loopback: SeaweedFS from conda-forge, with one bucket.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { condaTool } from '../../../scripts/conda-tools.mjs';
import { freePorts } from '../../../src/lab/free-port.js';
import { waitUntil } from '../../../src/lab/processes.js';

/** null: it cannot be had here. */
export const weed = condaTool('seaweedfs', 'weed');
export const BUCKET = 'chains';
const CREDENTIALS = { accessKeyId: 'tester', secretAccessKey: 'a-secret-of-the-test' };

/** The variables with which `seq` reaches a server on this port, and nothing else. */
export const bucketVariables = (port: number) => ({
  AWS_ENDPOINT_URL: `http://127.0.0.1:${port}`,
  AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
  AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  AWS_EC2_METADATA_DISABLED: 'true',
});

export async function startS3Server(dir: string): Promise<{ port: number; stop(): Promise<void> }> {
  const identity = { name: 'tester', actions: ['Admin', 'Read', 'Write', 'List'] };
  const keys = [{ accessKey: CREDENTIALS.accessKeyId, secretKey: CREDENTIALS.secretAccessKey }];
  writeFileSync(join(dir, 's3.json'), JSON.stringify({ identities: [{ ...identity, credentials: keys }] }));
  const names = ['master', 'volume', 'filer', 's3'].flatMap((part) => [`${part}.port`, `${part}.port.grpc`]);
  const ports = Object.fromEntries((await freePorts(names.length)).map((port, index) => [names[index]!, port]));
  const flags = Object.entries(ports).map(([name, port]) => `-${name}=${port}`);
  const local = ['-ip=127.0.0.1', '-ip.bind=127.0.0.1', `-dir=${dir}`, '-master.volumeSizeLimitMB=256'];
  const s3 = ['-s3', '-s3.port.iceberg=0', `-s3.config=${join(dir, 's3.json')}`];
  const server = spawn(weed!, ['server', ...local, ...s3, ...flags, '-master.telemetry=false'], {
    cwd: dir,
    stdio: 'ignore',
  });
  const ended = once(server, 'exit');
  const kill = (): void => void server.kill('SIGKILL');
  process.once('exit', kill);
  const port = ports['s3.port']!;
  const endpoint = `http://127.0.0.1:${port}`;
  const client = new S3Client({ endpoint, credentials: CREDENTIALS, region: 'us-east-1', forcePathStyle: true });
  await waitUntil({ what: 'a bucket', timeoutMs: 90_000, everyMs: 500 }, () =>
    client.send(new CreateBucketCommand({ Bucket: BUCKET })).catch(() => undefined),
  );
  client.destroy();
  return {
    port,
    async stop() {
      kill();
      await ended;
    },
  };
}
