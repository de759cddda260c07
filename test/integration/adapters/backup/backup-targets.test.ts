// How a target is reached: the settings and passing faults of a bucket, against a server that only records what it is
// asked, and the owner of a directory's files. backup-s3.test.ts has a real S3 server.
import { once } from 'node:events';
import { chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { folderTarget } from '../../../../src/adapters/backup/folder-target.js';
import { s3Settings } from '../../../../src/adapters/backup/s3-settings.js';
import { openS3Target } from '../../../../src/adapters/backup/s3-target.js';
import { holdsAny, type BackupTarget } from '../../../../src/core/backup/target.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import { watcher } from '../../../support/states/backups.js';

let dir: string;
let endpoint: string;
let asked: { url: string; headers: IncomingHttpHeaders }[];
/** The next answers. After them the server answers well. */
let faults: ((response: ServerResponse) => void)[];
const server = createServer((request, response) => {
  asked.push({ url: request.url!, headers: request.headers });
  request.resume().once('end', () => (faults.shift() ?? (() => response.end('content')))(response));
});

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => void server.close());
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'seq-targets-'));
  asked = [];
  faults = [];
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(dir, { recursive: true });
});

/** `URL` stands for the server. The SDK caches each file by its path, so every test has its own. */
function configure(profile: string, variables: Record<string, string> = {}): void {
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  writeFileSync(join(dir, 'config'), `[profile p]\n${profile.replaceAll('URL', endpoint)}\n`);
  writeFileSync(join(dir, 'credentials'), '[p]\naws_access_key_id = tester\naws_secret_access_key = dummy\n');
  vi.stubEnv('AWS_PROFILE', 'p');
  vi.stubEnv('AWS_CONFIG_FILE', join(dir, 'config'));
  vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', join(dir, 'credentials'));
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value.replace('URL', endpoint));
}

const hurried: typeof systemClock = { ...systemClock, after: (_ms, then) => systemClock.after(0, then) };
const openBucket = () => openS3Target('s3://bucket/prod', watcher.signal, hurried);

const OWN = 'endpoint_url = URL';
const ALL_SUMS = `${OWN}\nrequest_checksum_calculation = when_supported`;
test.each([
  [OWN, {}, 'us-east-1', 'content-md5'],
  [`${OWN}/other\nservices = s\n[services s]\ns3 =\n  ${OWN}`, {}, 'us-east-1', 'content-md5'],
  [`${OWN}/other`, { AWS_ENDPOINT_URL: 'URL' }, 'us-east-1', 'content-md5'],
  [`${OWN}/other`, { AWS_ENDPOINT_URL_S3: 'URL' }, 'us-east-1', 'content-md5'],
  [`${OWN}\nregion = r-1`, { AWS_DEFAULT_REGION: 'r-2' }, 'r-1', 'content-md5'],
  [`${OWN}\nregion = r-1`, { AWS_REGION: 'r-2' }, 'r-2', 'content-md5'],
  [OWN, { AWS_DEFAULT_REGION: 'r-2' }, 'r-2', 'content-md5'],
  [ALL_SUMS, {}, 'us-east-1', 'x-amz-checksum-crc32'],
  [ALL_SUMS, { AWS_REQUEST_CHECKSUM_CALCULATION: 'when_required' }, 'us-east-1', 'content-md5'],
])('bucket: the profile %j and %j → signed for %s, with %s', async (profile, variables, region, checksum) => {
  configure(profile, variables);
  const target = await openBucket();
  await target.write('file', Buffer.from('content'));
  target.close();
  const { url, headers } = asked[0]!;
  expect(url).toMatch(/^\/bucket\/prod\/file\b/);
  expect(headers.authorization).toMatch(new RegExp(`Credential=tester/\\d+/${region}/`));
  expect(Object.keys(headers).filter((name) => /md5|crc/.test(name))).toEqual([checksum]);
});

test.each([
  [OWN, true],
  [`${OWN}\ns3 =\n  addressing_style = virtual`, false],
  [`${OWN}\nignore_configured_endpoint_urls = true`, false],
  ['s3 =\n  addressing_style = path', true],
  ['region = r-1', false],
])('bucket: the profile %j → the name of the bucket is in the path: %s', async (profile, isInPath) => {
  configure(profile);
  expect((await s3Settings(watcher.signal)).client.forcePathStyle).toBe(isInPath);
});

const refuse = (status: number, code: string) => (response: ServerResponse) =>
  void response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);
const cut = (response: ServerResponse): void =>
  void response.writeHead(200, { 'content-length': 100 }).write('con', () => response.destroy());

test.each([
  ['a cut answer, twice', '', [cut, cut], 'content', 3],
  ['more errors than the SDK retries', '', Array(4).fill(refuse(500, 'InternalError')), 'content', 5],
  ['an error, with one attempt', 'max_attempts = 1', [refuse(503, 'SlowDown')], 'BACKUP_UNREACHABLE', 1],
  ['a refusal that reloaded keys end', '', [refuse(403, 'AccessDenied')], 'content', 2],
  ['a refusal that stays', '', Array(3).fill(refuse(403, 'AccessDenied')), 'BACKUP_UNREACHABLE', 2],
])('bucket: %s → asked again only where that can help', async (_name, profile, answers, outcome, requests) => {
  configure(`${OWN}\n${profile}`);
  faults = [...answers];
  const target = await openBucket();
  const read = await target.read('file').then(String, ({ code }) => code);
  target.close();
  expect([read, asked.length]).toEqual([outcome, requests]);
});

test('bucket: an object is archived → it is named, and the advice is about the archive', async () => {
  configure(OWN);
  faults = [refuse(403, 'InvalidObjectState')];
  const target = await openBucket();
  await expect(target.read('old.gz')).rejects.toMatchObject({
    code: 'BACKUP_UNREACHABLE',
    why: expect.stringContaining('old.gz'),
    next: [expect.stringContaining('objects from the archive'), expect.anything()],
  });
  target.close();
});

const asHtml = (body: string) => (response: ServerResponse) =>
  void response.writeHead(200, { 'content-type': 'text/html' }).end(body);
const page = asHtml('<html><body>maintenance</body></html>');
const noFiles = asHtml('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>');
const lastWithToken = asHtml(
  '<ListBucketResult><IsTruncated>false</IsTruncated><NextContinuationToken>t</NextContinuationToken></ListBucketResult>',
);
const tagged = (response: ServerResponse): void => void response.writeHead(200, { etag: '"1"' }).end();
const REQUESTS = {
  list: (target: BackupTarget) => holdsAny(target, ''),
  read: (target: BackupTarget) => target.read('file'),
  write: (target: BackupTarget) => target.write('file', Buffer.from('content')),
};

test.each([
  ['list', 'a web page', 'BACKUP_UNREACHABLE', [page]],
  ['list', 'a listing of the wrong type', 'done', [noFiles]],
  ['list', 'a token on the last page', 'done', [lastWithToken]],
  ['read', 'a web page', 'BACKUP_UNREACHABLE', [page]],
  ['read', 'a file of the wrong type', 'done', [asHtml('content')]],
  ['write', 'a web page', 'BACKUP_UNREACHABLE', [page, refuse(404, 'NoSuchKey')]],
  ['write', 'no ETag, and the file is there', 'done', [asHtml(''), asHtml('content')]],
  ['write', 'an ETag', 'done', [tagged]],
] as const)('bucket: a %s gets status 200 with %s → %s', async (request, _, expected, answers) => {
  configure(OWN);
  faults = [...answers];
  const target = await openBucket();
  const outcome = await REQUESTS[request](target).then(
    () => 'done',
    ({ code }) => code,
  );
  target.close();
  expect([outcome, asked.length]).toEqual([expected, answers.length]);
});

test('bucket: the signal comes while a request waits and another socket rests → it ends, and none follows', async () => {
  configure(OWN);
  const stop = new AbortController();
  const target = await openS3Target('s3://bucket/prod', stop.signal, hurried);
  await Promise.all([target.read('one'), target.read('other')]);
  faults = [() => stop.abort('stopped')];
  for (const name of ['waits', 'follows']) await expect(target.read(name)).rejects.toBe('stopped');
  target.close();
  expect(asked).toHaveLength(3);
});

test.skipIf(process.getuid?.() !== 0)(
  "directory (needs root): root adds to a user's backup → all is the user's",
  async () => {
    const top = join(dir, 'seq-backup-1');
    mkdirSync(top);
    writeFileSync(join(top, 'first'), '');
    for (const path of [top, join(top, 'first')]) chownSync(path, 4711, 4711);
    const target = folderTarget(dir);
    for await (const { name } of target.list('')) expect(name).toBe('seq-backup-1/first');
    for (const name of ['seq-backup-1/lane/0/file', 'seq-backup-2/round']) await target.write(name, Buffer.of(1));
    const paths = readdirSync(dir, { recursive: true, encoding: 'utf8' });
    expect(paths.map((path) => statSync(join(dir, path)).uid)).toEqual(Array(7).fill(4711));
  },
);

test('directory: its parents are new → only the backup itself is closed to other users', async () => {
  await folderTarget(join(dir, 'parent/backup')).write('seq-backup-1/file', Buffer.of(1));
  mkdirSync(join(dir, 'usual'));
  const modeOf = (name: string) => statSync(join(dir, name)).mode & 0o777;
  expect([modeOf('parent'), modeOf('parent/backup')]).toEqual([modeOf('usual'), 0o700]);
});

test('directory: a file of somebody else is listed, and then removed → the backup is written all the same', async () => {
  writeFileSync(join(dir, 'seq-backup-old.tar'), '');
  const target = folderTarget(dir);
  for await (const { name } of target.list('seq-backup-')) rmSync(join(dir, name));
  await target.write('seq-backup-1/file', Buffer.of(1));
  expect(readdirSync(dir)).toEqual(['seq-backup-1']);
});
