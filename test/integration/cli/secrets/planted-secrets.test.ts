// @module-tag slow
// Plants a distinct secret in every place where a user can put one, rightly or by mistake, and searches for all of them
// in everything that seq prints, stores or publishes (docs/SECURITY.md).
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { afterTest, client, endAllAfterEach, redis } from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';
import { filesContaining } from '../../../support/search-files.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { newHome, root, runUnchecked } from '../../../support/spawn-seq.js';

endAllAfterEach();

type Env = Record<string, string>;
/** Only lower-case letters and digits, so that it passes for a host name and survives being treated as one. */
const MARK = 'zq7planted';
const secret = (place: string): string => `${MARK}${place.toLowerCase().replaceAll(/[^a-z0-9]/g, '')}`;
const secretsIn = (text: string): string[] => [...new Set(text.match(new RegExp(`${MARK}[a-z0-9]*`, 'gi')))];

/** Texts that people paste in place of an address. */
const MISTAKES: Record<string, (key: string) => string> = {
  azure: (key) => `localhost:6380,password=${key},ssl=True`,
  storage: (key) => `AccountName=a;AccountKey=${key}==`,
  login: (key) => `http://me:${key}@localhost:1`,
  query: (key) => `http://localhost:1/?sig=${key}`,
};
const ADDRESS_SETTINGS = ['http', 'admin', 'advertise', 'peer', 'backup'];

/** It repeats its arguments when it fails, as usage messages and exceptions do. */
const CHILD = `import { serve } from '${root}/dist/app.js';
serve({ version: '1', initial: () => ({}), apply(state, { text }) {
  if (text !== 'crash') return text;
  console.error('cannot log in with', process.argv.slice(2).join(' '));
  process.exit(3);
} });`;

test('a secret in every place → it is in no output, log, node, bundle, backup, service or process list', async () => {
  const home = newHome();
  const file = (name: string, text: string): string => (writeFileSync(join(home, name), text), join(home, name));
  const leaks: string[] = [];
  const search = (where: string, text: string): void =>
    void leaks.push(...secretsIn(text).map((found) => `${found} in ${where}`));

  const servers = await Promise.all([redis(), redis(), redis()]);
  const admins = servers.map(client);
  const passwords = ['file', 'variable', 'command'].map((source) => secret(`password ${source}`));
  for (const [at, admin] of admins.entries())
    await admin.call('acl', 'setuser', 'seq', 'on', `>${passwords[at]}`, '~*', '&*', '+@all');
  const token = secret('token');
  const base: Env = {
    SEQ_NODE: servers.map(({ url }, at) => `r${at}=${url}`).join(),
    SEQ_NODE_TIMEOUT: '3s',
    SEQ_TIMEOUT: '60s',
    SEQ_TTL: '10s',
    SEQ_USERNAME: 'seq',
    SEQ_PASSWORD_FILE_1: file('password', passwords[0]!),
    SEQ_PASSWORD_2: passwords[1]!,
    SEQ_PASSWORD_COMMAND_3: `echo ${passwords[2]}`,
    AWS_ACCESS_KEY_ID: secret('aws id'),
    AWS_SECRET_ACCESS_KEY: secret('aws key'),
    AWS_ENDPOINT_URL: 'http://127.0.0.1:1',
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const seq = async (args: string[], env: Env = {}) => {
    const ran = await runUnchecked(home, args, { env: { ...base, ...env } });
    search(`the output of seq ${args.slice(0, 2).join(' ')}`, ran.stdout + ran.stderr);
    return ran;
  };
  const refused = async (args: string[], env: Env = {}): Promise<void> => {
    const { code, stderr } = await seq(args, env);
    expect([64, 78], `seq ${args.join(' ')} ${JSON.stringify(env)}: ${stderr}`).toContain(code);
  };
  const searchNodes = async (): Promise<void> => {
    for (const admin of admins) {
      await admin.call('config', 'set', 'rdbcompression', 'no');
      for (const key of await admin.keys('*')) search(`the key ${key}`, String(await admin.dumpBuffer(key)));
    }
  };
  expect((await seq(['cluster', 'init'])).code).toBe(0);

  // By mistake. A start that is refused is reported on the nodes, and the next one replaces that report.
  for (const [form, mistake] of Object.entries(MISTAKES)) {
    const at = (place: string): string => mistake(secret(`${form} ${place}`));
    const config = (context: object): Env => ({
      SEQ_NODE: '',
      SEQ_CONFIG: file(
        'config.yaml',
        JSON.stringify({ current: 'c', contexts: { c: { nodes: [{ url: servers[0].url }], ...context } } }),
      ),
    });
    await refused(['status', '--node', at('node flag')]);
    await refused(['status'], { SEQ_NODE: at('node variable') });
    await refused(['status'], config({ nodes: [{ url: at('node key') }] }));
    await refused(['status'], config({ nodes: [{ url: 'h', sentinel: { name: 'm', nodes: [at('sentinel')] } }] }));
    await refused(['status'], config({ sequencers: [at('sequencers key')] }));
    await refused(['status', at('stray word')]);
    await refused(['status', '--timeout', at('other flag')]);
    await refused(['submit', '--http', at('submit')]);
    await refused(['stream', 'tail', '--peer', at('tail')]);
    await refused(['backup', 'create', join(home, 'unused'), '--http', at('backup source')]);
    await refused(['backup', 'ls', at('backup target')]);
    await refused(['context', 'set', 'new', '--node', 'h', '--sequencer', at('sequencer flag')]);
    expect((await seq(['backup', 'ls', 's3://bucket'], { AWS_ENDPOINT_URL: at('endpoint') })).code).not.toBe(0);
    for (const name of ADDRESS_SETTINGS) {
      const variable = { SEQ_HTTP: '127.0.0.1:0', [`SEQ_${name.toUpperCase()}`]: at(`${name} variable`) };
      await refused(['run', '--id', 'b', `--${name}`, at(`${name} flag`)], { SEQ_HTTP: '127.0.0.1:0' });
      await searchNodes();
      await refused(['service', 'print', 'systemd'], variable);
      await refused(['context', 'set', 'new', '--node', 'h', '--setting', `${name}=${at(`${name} setting`)}`]);
      await seq(['config', 'show', '-o', 'json'], config({ settings: { [name]: at(`${name} key`) } }));
    }
  }
  for (const name of ['SEQ_PASSWORD_FILE_1', 'SEQ_TLS_KEY', 'SEQ_HTTP_TOKEN_FILE']) {
    const env = { SEQ_HTTP: '127.0.0.1:0', [name]: secret(`in place of ${name}`) };
    await refused(['run', '--id', 'b'], env);
    for (const kind of ['systemd', 'kubernetes']) await refused(['service', 'print', kind, '--http-anonymous'], env);
    await seq(['config', 'show'], env);
    await searchNodes();
  }

  expect.soft([...new Set(leaks.splice(0))], 'by mistake').toEqual([]);

  // Rightly.
  const tokens = file('tokens', `${token}\n`);
  const store = join(home, 'store');
  const backup = join(home, 'backup');
  const flags = ['--http', '127.0.0.1:0', '--http-token-file', tokens, '--backup', backup, '--backup-every', '1s'];
  const ofChild = ['-p', secret('child option'), `--pin=${secret('child value')}`, secret('child word')];
  const child = ['--apply', '--', process.execPath, file('child.mjs', CHILD), ...ofChild];
  const sequencer = startSequencer(home, ['--id', 'a', '--store', store, '--eager', ...flags, ...child], { env: base });
  afterTest(() => sequencer.child.kill('SIGKILL'));
  const url = await sequencer.url();
  const caller = ['--http', url, '--http-token-file', tokens];
  expect((await seq(['wait', '--for', 'leader'])).code).toBe(0);
  expect((await seq(['submit', file('items', 'an item\n'), ...caller])).code).toBe(0);
  await until('the item is in the backup', () =>
    existsSync(backup) ? filesContaining(backup, 'an item')[0] : undefined,
  );

  // The command lines of the sequencer and of the child are the user's own.
  const started = execFileSync('ps', ['-ww', '-o', 'args=', '--ppid', String(sequencer.pid)], { encoding: 'utf8' });
  expect(started).toContain('io-main.js');
  search('the process list', started.replaceAll(ofChild.join(' '), ''));

  const headers = { authorization: `Bearer ${token}` };
  search('a receipt', await (await fetch(`${url}/v1/submit`, { method: 'POST', body: 'crash', headers })).text());
  await until('status quotes the child', async () =>
    (await seq(['status', '-o', 'json'])).stdout.includes('cannot log in with -p ***') ? true : undefined,
  );
  for (const path of ['/readyz', '/leader', '/metrics', '/v1/status', '/v1/terms'])
    search(path, await (await fetch(url + path, { headers })).text());
  for (const command of ['status -o wide', 'doctor', 'check all', 'events', 'history', 'config show'])
    await seq(command.split(' '));
  for (const kind of ['systemd', 'compose', 'kubernetes'])
    expect((await seq(['service', 'print', kind, '--http-token-file', tokens])).code, kind).toBe(0);
  await searchNodes();
  await sequencer.stop();
  // The log has the child's stderr unchanged, and stays on its host.
  const ownLines = sequencer.lines().filter(({ from }) => from !== 'producer');
  search('the log', JSON.stringify(ownLines) + sequencer.stderr());
  leaks.push(...filesContaining(backup, MARK).map((name) => `a secret in the backup's ${name}`));

  // What 0.9.0 has published about a child that failed.
  const stored = secret('stored argument');
  const replay = { store, fromSnapshot: false, command: ['app', '-p', stored] };
  const failure = { why: 'it crashed', isOver: false, lastWords: `usage: app -p ${stored}`, replay };
  const again = startSequencer(home, ['--id', 'a', '--store', store, ...child], { env: base });
  afterTest(() => again.child.kill('SIGKILL'));
  await until('its heartbeat', async () => (await admins[0]!.hget('seq:sequencer:a', 'child')) ?? undefined);
  again.child.kill('SIGSTOP');
  for (const admin of admins) {
    await admin.hset('seq:sequencer:a', 'child', JSON.stringify({ failure }));
    await admin.pexpire('seq:sequencer:a', 600_000);
  }
  const bundle = join(home, 'bundle');
  expect((await seq(['stream', 'export', '--file', bundle])).code).toBe(0);
  expect(readFileSync(bundle, 'utf8')).toContain('it crashed');
  search('the bundle', readFileSync(bundle, 'utf8'));

  expect([...new Set(leaks)]).toEqual([]);
}, 900_000);
