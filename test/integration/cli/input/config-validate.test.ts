// `seq config validate` and `seq service print` name what `seq run` would refuse, before any sequencer is stopped.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const LOCAL_NODES = [{ id: 'r1', url: 'redis://127.0.0.1:1' }];
const HTTP = { http: '127.0.0.1:7070' };
const PASSWORD = { passwordFile: '/etc/seq/redis-password' };

function withContext(context: object) {
  const home = newHome();
  const SEQ_CONFIG = join(home, 'config.json');
  writeFileSync(
    SEQ_CONFIG,
    JSON.stringify({ current: 'prod', contexts: { prod: { nodes: LOCAL_NODES, ...context } } }),
  );
  return async (...words: string[]) => {
    const { code, stdout } = await runSeq(home, [...words, '--json'], { env: { SEQ_CONFIG } });
    return { code, ...JSON.parse(stdout) };
  };
}

/** A record as 1.0.0 writes it, of another user and another host. */
function storeWith(settings: object, credentials: object): string {
  const store = newHome();
  const nodes = LOCAL_NODES.map((node) => ({ ...node, ...credentials }));
  const run = {
    format: 1,
    history: { settings, startedAtMs: 1, lost: [], intended: [] },
    cluster: { nodes, unlisted: {}, lane: '', cluster: '', sequencers: [] },
    configPath: '/nowhere',
    s3Variables: {},
    s3SecretVariables: [],
  };
  writeFileSync(join(store, 'last-run.json'), JSON.stringify({ boundTo: {}, run }));
  return store;
}

test.each([
  [{ settings: HTTP }, []],
  [{ ...PASSWORD, settings: HTTP }, [/will not start: the nodes need credentials.*--http-anonymous/]],
  [PASSWORD, [/--http needs --http-token-file/]],
  [{ ...PASSWORD, settings: { ...HTTP, httpTokenFile: '/etc/seq/token' } }, []],
  [{ settings: { ...HTTP, httpAnonymous: true } }, [/Host header/]],
  [{ nodes: [{ url: 'redis://10.0.0.1' }] }, [/--allow-open-nodes/]],
  [{ nodes: [{ url: 'redis://10.0.0.1' }], settings: { allowOpenNodes: true } }, []],
])('the context %j → the warnings %s', async (context, expected) => {
  const { code, warnings } = await withContext(context)('config', 'validate');
  expect([code, warnings]).toEqual([0, expected.map((pattern) => expect.stringMatching(pattern))]);
});

test.each([
  [HTTP, {}, 0, 'OK'],
  [HTTP, PASSWORD, 78, 'HTTP_UNPROTECTED'],
  [{ ...HTTP, 'http-anonymous': 'true' }, PASSWORD, 0, 'OK'],
  [{}, PASSWORD, 0, 'OK'],
])('a last start with %j on nodes with %j → %i %s', async (settings, credentials, code, reasonCode) => {
  const answer = await withContext({})('config', 'validate', '--store', storeWith(settings, credentials));
  expect(answer).toMatchObject({ code, data: { valid: code === 0, reasonCode } });
});

test('a last start with an ambiguous retention and a Latin-1 password → both are named', async () => {
  const passwordFile = join(newHome(), 'password');
  writeFileSync(passwordFile, 'passé', 'latin1');
  const store = storeWith({ backup: 's3://bucket/prefix', 'backup-keep': '0' }, { passwordFile });
  const { warnings } = await withContext({})('config', 'validate', '--store', store);
  expect(warnings).toEqual([expect.stringContaining('--backup-keep'), expect.stringContaining(passwordFile)]);
});

test.each([
  [{}, [expect.stringContaining('SINGLE_COPY')]],
  [{ 'accept-single-copy': 'true' }, []],
  [{ backup: 's3://bucket/prefix' }, []],
])("a last start with a backup on the store's device and %j → the warnings %j", async (settings, expected) => {
  const store = storeWith({ backup: join(newHome(), 'backup'), 'volatile-store': 'ignore', ...settings }, {});
  expect((await withContext({})('config', 'validate', '--store', store)).warnings).toEqual(expected);
});

test('a store without a record → it has not been checked', async () => {
  const answer = await withContext({})('config', 'validate', '--store', newHome());
  expect(answer).toMatchObject({ code: 78, error: { code: 'NO_LAST_START' } });
});

test('service print → refuses a unit that would not start, and copies the opt-outs', async () => {
  const seq = withContext({ ...PASSWORD, settings: { allowOpenNodes: true } });
  expect(await seq('service', 'print', 'systemd')).toMatchObject({ code: 78, error: { code: 'HTTP_UNPROTECTED' } });
  const { data } = await seq('service', 'print', 'systemd', '--http-anonymous');
  for (const name of ['SEQ_HTTP_ANONYMOUS', 'SEQ_ALLOW_OPEN_NODES']) expect(data.text).toContain(`${name}=true`);
});
