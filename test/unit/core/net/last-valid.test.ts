// A secret or a certificate that is being replaced must not displace the content that works.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { addressOf, unusableCredentials } from '../../../../src/cli/cluster/address.js';
import { readCallerFiles } from '../../../../src/cli/compose/caller.js';
import { settingsOf } from '../../../../src/client/arguments.js';
import { HttpFiles } from '../../../../src/adapters/http-server/auth/http-files.js';
import { Authority } from '../../../support/rotating/pki.js';

const base = mkdtempSync(join(tmpdir(), 'seq-last-valid-'));
afterAll(() => rmSync(base, { recursive: true }));

const [OLD, NEW] = ['old', 'new'].map((name) => {
  const authority = new Authority(base);
  return { ca: authority.pem, ...authority.issue(name, 'DNS:a.test'), secret: `secret-${name}` };
}) as [Contents, Contents];
type Contents = Record<'ca' | 'cert' | 'key' | 'secret', string>;

function filesOf(contents: Contents) {
  const folder = mkdtempSync(join(base, 'files-'));
  const paths = Object.fromEntries(Object.keys(contents).map((name) => [name, join(folder, name)])) as Contents;
  const write = (texts: Partial<Record<keyof Contents, string | null>>): void => {
    for (const [name, text] of Object.entries(texts))
      if (text === null) rmSync(join(folder, name));
      else writeFileSync(join(folder, name), text);
  };
  write(contents);
  return { folder, paths, write };
}

const contentsOf = (secret: unknown, { ca, cert, key }: any) => ({ ca, cert: `${cert}`, key: `${key}`, secret });
const nodeOf = ({ secret, ...tls }: Contents) => {
  const sentinel = { name: 'r1', nodes: ['a.test:26379'], passwordFile: secret };
  return addressOf({ id: 'r1', url: 'rediss://a.test', passwordFile: secret, tls, sentinel }, 'r1', {});
};

/** Each returns a function that reads again, and gives what is then in force. */
const READERS: Record<string, (paths: Contents) => Promise<() => unknown>> = {
  async 'a node and its sentinels'(paths) {
    const { renew } = await nodeOf(paths);
    return async () => {
      const { password, sentinelPassword, tls } = await renew!();
      expect(sentinelPassword).toBe(password);
      return contentsOf(password, tls);
    };
  },
  async 'a node that joins later'(paths) {
    await nodeOf(paths);
    return () => nodeOf(paths).then(({ password, tls }) => contentsOf(password, tls));
  },
  async 'the HTTP server'({ ca, cert, key, secret }) {
    const files = new HttpFiles({ tokens: secret, certificate: cert, key, authority: ca, clientAuthority: ca });
    return () => {
      files.reload();
      expect(files.certificate!.clientCa).toBe(files.outgoing.ca);
      return contentsOf(files.token, files.outgoing);
    };
  },
  async 'a command that calls'({ ca, cert, key, secret }) {
    const { renew } = readCallerFiles({ 'http-token-file': secret, 'http-ca': ca, 'http-cert': cert, 'http-key': key });
    return () => contentsOf(renew!().token, renew!().tls);
  },
};

const FAULTS: [string, Partial<Record<keyof Contents, string | null>>][] = [
  ['an empty CA', { ca: '' }],
  ['a truncated CA', { ca: NEW.ca.slice(0, 300) }],
  ['a bundle whose second CA is truncated', { ca: NEW.ca + OLD.ca.slice(0, 300) }],
  ['a missing CA', { ca: null }],
  ['an empty secret', { secret: '' }],
  ['a blank secret', { secret: '\n' }],
  ['a new certificate with the old key', { cert: NEW.cert }],
  ['an empty key', { key: '' }],
  ['a truncated certificate', { cert: NEW.cert.slice(0, 300), key: NEW.key }],
];

describe.each(Object.entries(READERS))('%s', (_, open) => {
  test.each(FAULTS)('%s → the last valid content stays, until the files are complete', async (_, fault) => {
    const { paths, write } = filesOf(OLD);
    const inForce = await open(paths);
    write(fault);
    expect(await inForce()).toEqual(OLD);
    write(NEW);
    expect(await inForce()).toEqual(NEW);
  });
});

test.each(FAULTS)('the client library: %s → the credentials are not taken', (_, fault) => {
  const { paths, write } = filesOf(OLD);
  const read = (name: keyof Contents): string => readFileSync(paths[name], 'utf8');
  const { readCredentials } = settingsOf({
    urls: ['https://a.test'],
    credentials: () => ({
      token: read('secret'),
      ca: read('ca'),
      certificate: { cert: read('cert'), key: read('key') },
    }),
  });
  write(fault);
  expect(readCredentials).toThrow(expect.objectContaining({ code: 'USAGE' }));
});

test('a node: an unusable CA is reported once, and does not hold back a new password', async () => {
  const { folder, paths, write } = filesOf(OLD);
  const nodes = await Promise.all([nodeOf(paths), nodeOf(paths)]);
  const problems = () => unusableCredentials().filter(({ message }) => message.includes(folder));
  write({ ca: '', secret: NEW.secret });
  for (const { renew } of nodes) expect(await renew!()).toMatchObject({ password: NEW.secret, tls: { ca: OLD.ca } });
  expect(problems()).toMatchObject([{ code: 'CERTIFICATE_UNREADABLE' }]);
  write(NEW);
  await nodes[0].renew!();
  expect(problems()).toEqual([]);
});

test('a node: files that are empty from the start → accepted, as a server may need neither', async () => {
  const { password, tls } = await nodeOf(filesOf({ ...OLD, ca: '', secret: '' }).paths);
  expect([password, tls?.ca]).toEqual(['', undefined]);
});
