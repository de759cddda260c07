// @module-tag slow
// A store, snapshot or backup that cannot be read is never reported as missing. A symbolic link to itself (ELOOP)
// stands for all such errors, because permissions do not stop root.
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { folderTarget } from '../../../../src/adapters/backup/folder-target.js';
import { openS3Target } from '../../../../src/adapters/backup/s3-target.js';
import { snapshotFolder } from '../../../../src/adapters/snapshot/folder.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { openStoreFolder, openStoreReader } from '../../../../src/adapters/store/lmdb-reader.js';
import { holdsAny } from '../../../../src/core/backup/target.js';
import { readOwnStore } from '../../../../src/core/host/start/own-store.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import { openStore } from '../../../support/store/open-store.js';

const CHAIN = { cluster: 'c1', lane: '' };
let dir: string;

beforeEach(async () => {
  const home = mkdtempSync(join(tmpdir(), 'seq-unreadable-'));
  dir = join(home, 'store');
  await (await openStore({ dir, ...CHAIN })).close();
  return () => rmSync(home, { recursive: true });
});

function makeUnreadable(name: string): void {
  const path = join(dir, name);
  rmSync(path, { recursive: true, force: true });
  symlinkSync(path, path);
}

const USES = {
  read: async () => openStoreReader(dir),
  write: () => LaneStores.open(dir),
  start: () => readOwnStore({ readStore: openStoreFolder }, dir, (folder) => folder.chainOf('')),
};

test.each([
  ...(['read', 'write', 'start'] as const).flatMap((use) =>
    ['.', 'lanes.mdb', 'chain.mdb', 'accept-journal-loss'].map((name) => [use, name] as const),
  ),
  ['write', 'journal'] as const,
  ['write', 'recent-history'] as const,
])('%s: %s is unreadable → STORE_UNREADABLE with the cause', async (use, name) => {
  makeUnreadable(name);
  await expect(USES[use]()).rejects.toMatchObject({ code: 'STORE_UNREADABLE', why: expect.stringContaining('ELOOP') });
});

test.each(['missing', 'a file'])('the directory is %s → STORE_NOT_FOUND', async (kind) => {
  rmSync(dir, { recursive: true });
  if (kind === 'a file') writeFileSync(dir, '');
  await expect(USES.read()).rejects.toMatchObject({ code: 'STORE_NOT_FOUND' });
  expect(await USES.start()).toBeUndefined();
});

test('unreadable snapshots → listing them fails, and the store opens with a warning', async () => {
  makeUnreadable('snapshots');
  await expect(snapshotFolder(dir, CHAIN).list()).rejects.toMatchObject({ code: 'ELOOP' });
  const errors: Error[] = [];
  await (await LaneStores.open(dir, { snapshotsUnreadable: (error) => errors.push(error) })).close();
  expect(errors).toMatchObject([{ code: 'ELOOP' }]);
});

test('an unreadable backup directory → BACKUP_UNREACHABLE', async () => {
  makeUnreadable('.');
  await expect(holdsAny(folderTarget(dir), '')).rejects.toMatchObject({ code: 'BACKUP_UNREACHABLE' });
  await expect(folderTarget(dir).read('file')).rejects.toMatchObject({ code: 'BACKUP_UNREACHABLE' });
});

test.each([
  ['read', 403, '<Error><Code>AccessDenied</Code></Error>'],
  ['read', 404, '<Error><Code>NoSuchBucket</Code></Error>'],
  ['read', 404, ''],
  ['list', 403, '<Error><Code>AccessDenied</Code></Error>'],
  ['list', 200, '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>'],
])('S3 answers a %s with %i %s → BACKUP_UNREACHABLE', async (call, status, body) => {
  const server = createServer((_, response) => response.writeHead(status).end(body)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    server.close();
  });
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const name of ['AWS_ENDPOINT_URL', 'AWS_ENDPOINT_URL_S3']) vi.stubEnv(name, endpoint);
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_REGION']) vi.stubEnv(name, 'test');
  for (const name of ['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE']) vi.stubEnv(name, '/dev/null');
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  const target = await openS3Target('s3://bucket', new AbortController().signal, systemClock);
  onTestFinished(() => target.close());
  const answer = call === 'read' ? target.read('file') : holdsAny(target, '');
  await expect(answer).rejects.toMatchObject({ code: 'BACKUP_UNREACHABLE' });
});
