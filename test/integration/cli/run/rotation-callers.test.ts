// Callers that keep a connection or a target open for long read their credentials again after a refusal.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readCallerFiles } from '../../../../src/cli/compose/caller.js';
import { openS3Target } from '../../../../src/adapters/backup/s3-target.js';
import { HttpFiles } from '../../../../src/adapters/http-server/auth/http-files.js';
import { systemClock } from '../../../../src/core/base/system-clock.js';
import { peerArchive } from '../../../../src/core/read/tail-peer.js';
import { SequencerClient } from '../../../../src/index.js';
import { freePort } from '../../../../src/lab/free-port.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { Bucket } from '../../../support/rotating/bucket.js';
import { Authority } from '../../../support/rotating/pki.js';
import { newHome } from '../../../support/spawn-seq.js';

const home = newHome();
function write(name: string, text: string): string {
  writeFileSync(join(home, name), text);
  return join(home, name);
}

async function serveWithToken() {
  const api = new FakeSequencer();
  pushItems(api, 'a');
  const accepted = { token: 'first-token' };
  const { url } = await serveLanes(api, { tokens: () => [{ ...accepted, scopes: ['submit', 'read', 'metrics'] }] });
  return { url, accepted };
}

test.each<[string, (client: SequencerClient) => Promise<unknown>]>([
  ['submit', (client) => client.submit([{ key: `${Math.random()}`, data: 'x' }])],
  ['head', (client) => client.head()],
  ['followItems', (client) => client.followItems({ from: 1, to: 1 })[Symbol.asyncIterator]().next()],
])('client: the token is replaced between two calls of %s → both succeed', async (_, call) => {
  const { url, accepted } = await serveWithToken();
  const credentials = vi.fn(() => ({ ...accepted }));
  const client = new SequencerClient({ urls: [url], credentials });
  onTestFinished(() => client.close());
  await call(client);
  accepted.token = 'second-token';
  await call(client);
  accepted.token = 'third-token';
  credentials.mockImplementation(() => expect.unreachable());
  await expect(call(client)).rejects.toMatchObject({ code: 'TOKEN_NEEDED' });
});

test.each<unknown>(['token', async () => ({}), () => 'token', () => ({ token: '' })])(
  'client: credentials %s → USAGE',
  (credentials) =>
    expect(() => new SequencerClient({ urls: ['http://127.0.0.1:1'], credentials } as never)).toThrow(
      expect.objectContaining({ code: 'USAGE' }),
    ),
);

test('stream tail: it needs a peer after the token file was replaced, and again while the file is missing', async () => {
  const { url, accepted } = await serveWithToken();
  const files = { 'http-token-file': write('token', accepted.token), 'http-ca': '', 'http-cert': '', 'http-key': '' };
  const archive = peerArchive('', url, { ...readCallerFiles(files), limitMs: 60_000 });
  const first = async () => (await archive.read(1, 1, undefined)[Symbol.asyncIterator]().next()).value.height;
  write('token', (accepted.token = 'second-token'));
  expect(await first()).toBe(1);
  rmSync(files['http-token-file']);
  expect(await first()).toBe(1);
});

test('bucket: an open target goes on after its key and its CA were replaced', async () => {
  const port = await freePort();
  const trust = (): Authority => {
    const authority = new Authority(home);
    vi.stubEnv('AWS_CA_BUNDLE', write('s3-ca', authority.pem));
    return authority;
  };
  const bucket = new Bucket(port, trust().issue('s3', 'IP:127.0.0.1'));
  const useKey = (id: string): void => {
    bucket.keyIds.clear();
    bucket.keyIds.add(id);
    vi.stubEnv(
      'AWS_SHARED_CREDENTIALS_FILE',
      write('keys', `[default]\naws_access_key_id=${id}\naws_secret_access_key=dummy\n`),
    );
  };
  for (const name of Object.keys(process.env))
    if (name.startsWith('AWS_') && name !== 'AWS_CA_BUNDLE') vi.stubEnv(name, undefined);
  vi.stubEnv('AWS_ENDPOINT_URL', `https://127.0.0.1:${port}`).stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  useKey('first');
  const target = await openS3Target('s3://chains', new AbortController().signal, systemClock);
  onTestFinished(() => void [target.close(), bucket.close(), vi.unstubAllEnvs()]);
  await target.write('file', Buffer.from('x'));
  useKey('second');
  expect(await Promise.all([target.read('file'), target.read('file')])).toEqual([Buffer.from('x'), Buffer.from('x')]);
  bucket.useCertificate(trust().issue('s3', 'IP:127.0.0.1'));
  expect(await target.read('file')).toEqual(Buffer.from('x'));
  bucket.keyIds.clear();
  await expect(target.read('file')).rejects.toMatchObject({ code: 'BACKUP_UNREACHABLE' });
});

test('server: an empty client CA file is refused, because Node would trust the public authorities', () => {
  const authority = new Authority(home);
  const { cert, key } = authority.issue('a', 'IP:127.0.0.1');
  const paths = {
    tokens: '',
    certificate: write('crt', cert),
    key: write('key', key),
    authority: '',
    clientAuthority: write('ca', authority.pem),
  };
  const files = new HttpFiles(paths);
  write('ca', '');
  expect([files.reload().map(({ code }) => code), files.certificate?.clientCa]).toEqual([
    ['CERTIFICATE_UNREADABLE'],
    authority.pem,
  ]);
  expect(() => new HttpFiles(paths)).toThrow(expect.objectContaining({ code: 'CERTIFICATE_UNREADABLE', exit: 78 }));
});
