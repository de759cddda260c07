// Settings of `seq run` that are probably not what was meant.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { surroundings } from '../../../../src/cli/cluster/settings.js';
import { runSettings } from '../../../../src/cli/run/settings.js';
import { Authority } from '../../../support/rotating/pki.js';

const home = mkdtempSync(join(tmpdir(), 'seq-run-warnings-'));
afterAll(() => rmSync(home, { recursive: true }));

function file(name: string, text: string): string {
  writeFileSync(join(home, name), text);
  return join(home, name);
}

const authority = new Authority(home);
const { cert, key } = authority.issue('a', 'DNS:a.test');
const PROTECTION = {
  httpTokenFile: file('token', 'token-of-all'),
  httpCert: file('cert', cert),
  httpKey: file('key', key),
  httpCa: file('ca', authority.pem),
  httpClientCa: join(home, 'ca'),
};

async function settingsWith(flags: object, env: object, settings: object) {
  const contexts = { prod: { nodes: [{ id: 'r1', url: 'redis://127.0.0.1:1' }], settings } };
  const SEQ_CONFIG = file('config.json', JSON.stringify({ current: 'prod', contexts }));
  const around = await surroundings({ id: 'a', ...flags }, { HOME: home, SEQ_CONFIG, ...env });
  return runSettings(around.sources, around.clusterSettings(), [], null, { version: '0.0.0' });
}

test.each([
  [{ 'http-token-file': '' }, {}, 1],
  [{ 'http-cert': '', 'http-key': '' }, {}, 2],
  [{ 'http-client-ca': '', 'http-ca': '' }, {}, 2],
  [{}, { SEQ_HTTP_TOKEN_FILE: '', SEQ_HTTP_CLIENT_CA: '', SEQ_HTTP_CERT: '' }, 0],
])("empty flags %j or variables %j → the context's protection stays", async (flags, env, warned) => {
  const { files, warnings } = await settingsWith(flags, env, PROTECTION);
  expect([files.token, files.certificate?.clientCa, files.outgoing.ca]).toEqual([
    'token-of-all',
    authority.pem,
    authority.pem,
  ]);
  expect(warnings).toHaveLength(warned);
});

const TLS = { httpCert: PROTECTION.httpCert, httpKey: PROTECTION.httpKey };
const WIDE = { http: '0.0.0.0:7070' };

test.each([
  ['a certificate alone', { ...WIDE, ...TLS }, 'HTTP_NOT_LOOPBACK'],
  ['a certificate alone, for --admin', { http: '127.0.0.1:7070', admin: '[::]:7071', ...TLS }, 'HTTP_NOT_LOOPBACK'],
  ['anonymous callers switched off', { ...WIDE, ...TLS, httpAnonymous: false }, 'HTTP_NOT_LOOPBACK'],
  ['tokens', { ...WIDE, httpTokenFile: PROTECTION.httpTokenFile }, 'accepted'],
  ['a client CA', { ...WIDE, ...TLS, httpClientCa: PROTECTION.httpClientCa }, 'accepted'],
  ['anonymous callers', { ...WIDE, httpAnonymous: true }, 'accepted'],
])('beyond loopback with %s', async (_, settings, outcome) => {
  const started = settingsWith({}, {}, settings).then(() => 'accepted');
  expect(await started.catch((error: { code: string }) => error.code)).toBe(outcome);
});

test.each([
  ['6m', '0', undefined, Infinity],
  ['360s', '6m', 360_000, Infinity],
  ['1d', '1s', 86_400_000, 1000],
])('--keep %s and --backup-keep %s → an ambiguous one deletes nothing', async (keep, backupKeep, ...expected) => {
  const settings = await settingsWith({}, {}, { keep, backup: '/backup', backupKeep });
  expect([settings.keep?.amount, settings.backup?.keepMs]).toEqual(expected);
});

const LOCAL = { http: '127.0.0.1:7070' };
const PASSWORD = { SEQ_PASSWORD: 'of-the-nodes' };

test.each([
  ['no credentials', {}, LOCAL, 'accepted'],
  ['a password', PASSWORD, LOCAL, 'HTTP_UNPROTECTED'],
  ['a password command', { SEQ_PASSWORD_COMMAND: 'true' }, LOCAL, 'HTTP_UNPROTECTED'],
  ['a client certificate', { SEQ_TLS_CERT: TLS.httpCert, SEQ_TLS_KEY: TLS.httpKey }, LOCAL, 'HTTP_UNPROTECTED'],
  ['only a CA', { SEQ_TLS_CA: PROTECTION.httpCa }, LOCAL, 'accepted'],
  ['a password, and HTTPS alone', PASSWORD, { ...LOCAL, ...TLS }, 'HTTP_UNPROTECTED'],
  ['a password, and no --http', PASSWORD, {}, 'accepted'],
  ['a password, and tokens', PASSWORD, { ...LOCAL, httpTokenFile: PROTECTION.httpTokenFile }, 'accepted'],
  ['a password, and anonymous callers', PASSWORD, { ...LOCAL, httpAnonymous: true }, 'accepted'],
])('on loopback, for nodes with %s', async (_, env, settings, outcome) => {
  const started = settingsWith({}, env, settings).then(() => 'accepted');
  expect(await started.catch((error: { code: string }) => error.code)).toBe(outcome);
});

test.each([
  [{ 'http-token-file': '' }, []],
  [{ keep: '1d' }, []],
  [{ keep: '1000' }, []],
])('flags %j alone → warnings %j', async (flags, expected) =>
  expect((await settingsWith(flags, {}, {})).warnings).toEqual(expected),
);
