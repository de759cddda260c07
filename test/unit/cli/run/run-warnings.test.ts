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

test.each([
  [{ 'http-token-file': '' }, []],
  [{ keep: '6m' }, [expect.stringContaining('--keep is 6 minutes')]],
  [{ keep: '1d' }, []],
  [{ keep: '1000' }, []],
])('flags %j alone → warnings %j', async (flags, expected) =>
  expect((await settingsWith(flags, {}, {})).warnings).toEqual(expected),
);
