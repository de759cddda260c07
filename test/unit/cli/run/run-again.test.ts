// What a store remembers of a start, and what `seq run --again` makes of it.
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { PREVIOUS } from '../../../../scripts/releases.mjs';
import { surroundings, type Surroundings } from '../../../../src/cli/cluster/settings.js';
import {
  isLateRefusal,
  loadLastStart,
  rememberStart,
  runRecordsOnDisk,
} from '../../../../src/cli/compose/run-last-start.js';
import { HTTP_PROTECTION, setting } from '../../../../src/cli/config/settings.js';
import { splitDrops } from '../../../../src/cli/run/again-drops.js';
import { describeStart, REMEMBERED_SETTINGS } from '../../../../src/cli/run/run-record.js';
import { runSettings, type RunSettings } from '../../../../src/cli/run/settings.js';
import { declarationOf, RUN_SETTINGS, type SettingName } from '../../../../src/cli/support/flags/settings-table.js';
import { agreedBy, agreedForNow, outdatedWarnings } from '../../../../src/core/host/start/agreed-settings.js';
import { fatalError } from '../../../../src/core/lane/fatal-error.js';
import { configurationText, DEFAULT_AGREED, firstConfiguration } from '../../../../src/core/protocol/configuration.js';
import { nextHistory, type GivenSettings, type RunHistory } from '../../../../src/core/base/run-history.js';
import { root } from '../../../support/spawn-seq.js';

const home = fs.mkdtempSync(join(tmpdir(), 'seq-run-again-'));
afterAll(() => fs.rmSync(home, { recursive: true }));

const NODE = { SEQ_NODE: 'r1=redis://127.0.0.1:1' };
const recordOf = (store: string): string => join(store, 'last-run.json');
const shell = (flags: object, env: object): Promise<Surroundings> => surroundings({ ...flags }, { HOME: home, ...env });
const settingsOf = (around: Surroundings, child: string[] | null = null): Promise<RunSettings> =>
  runSettings(around.sources, around.clusterSettings(), [], child, { version: '0.0.0' });
const again = async (store: string, flags = {}, env = {}, dropped: SettingName[] = []) =>
  loadLastStart((await shell({ store, ...flags }, env)).sources, dropped);

function file(name: string, text: string): string {
  fs.writeFileSync(join(home, name), text);
  return join(home, name);
}

function newStore(): string {
  const store = fs.mkdtempSync(join(home, 'store-'));
  fs.writeFileSync(join(store, 'lanes.mdb'), '');
  return store;
}

/** Records a start without checking the combination of its settings. */
function remember(around: Surroundings, store = newStore(), exec: RunSettings['exec'] = null) {
  const description = describeStart(around.sources, around.clusterSettings(), exec);
  const warnings: string[] = [];
  const log = { line: (_level: string, text: string) => void warnings.push(text) };
  const settings = { description, hostname: 'h', intended: [] } as unknown as RunSettings;
  const { history, launch, save, revert } = rememberStart(store, settings, {
    records: runRecordsOnDisk(),
    nowMs: 1,
    log,
  });
  save();
  return { store, history, launch, warnings, revert };
}

function edit(store: string, change: (saved: any) => void): void {
  const saved = JSON.parse(fs.readFileSync(recordOf(store), 'utf8'));
  change(saved);
  fs.writeFileSync(recordOf(store), JSON.stringify(saved));
}

/** By placeholder. The usual formats would round these durations and sizes. */
const SAMPLES: Record<string, string[]> = {
  DURATION: ['61500ms', '2h'],
  SIZE: ['1234567', '16MiB'],
  N: ['7'],
  FILE: ['/etc/a b'],
  URL: ['http://a:1,http://b:2'],
  TARGET: ['/backups', 's3://bucket/prefix'],
  'AGE|all': ['all', '90d'],
  'AGE|SIZE|BLOCKS': ['10GiB'],
  'DURATION|N|never': ['never', '500', '10m'],
};

function samplesOf(name: SettingName): readonly string[] {
  const { type } = declarationOf(name);
  return type.flag === 'switch' ? ['true'] : (type.options ?? SAMPLES[type.placeholder!] ?? ['sample']);
}

test.each(REMEMBERED_SETTINGS)('--%s from a flag or a variable → --again has the same value', async (name) => {
  const { type, variable } = declarationOf(name);
  for (const text of samplesOf(name)) {
    const value = type.parse(text, name);
    for (const around of [await shell({ [name]: value }, NODE), await shell({}, { ...NODE, [variable]: text })])
      expect(setting((await again(remember(around).store)).sources, name).value).toEqual(value);
  }
});

test('a start with every setting → the previous release knows all that it must repeat', async () => {
  const env = Object.fromEntries(REMEMBERED_SETTINGS.map((name) => [declarationOf(name).variable, samplesOf(name)[0]]));
  const { store } = remember(await shell({}, { ...NODE, ...env }));
  const { settings } = JSON.parse(fs.readFileSync(recordOf(store), 'utf8')).run.history;
  const released = gunzipSync(fs.readFileSync(join(root, 'test/released', PREVIOUS, 'surface.json.gz'))).toString();
  expect(Object.keys(settings)).toContain('backup');
  expect(
    Object.keys(settings).filter((name) => !released.includes(declarationOf(name as SettingName).variable)),
  ).toEqual([]);
});

test('one-time flags are not repeated, also when the shell has them', async () => {
  const once = RUN_SETTINGS.filter((name) => declarationOf(name).once);
  expect(once).toEqual(expect.arrayContaining(['bootstrap', 'bootstrap-with', 'adopt-producer']));
  const env = Object.fromEntries(once.map((name) => [declarationOf(name).variable, 'true']));
  const { sources } = await again(remember(await shell({}, { ...NODE, ...env })).store, {}, env);
  expect(once.filter((name) => setting(sources, name).origin !== 'default')).toEqual([]);
});

test('the config file is gone, and the shell names another cluster → the recorded nodes, lane and guard', async () => {
  const token = file('token', 'token-of-all');
  const settings = { http: '0.0.0.0:7070', httpTokenFile: relative(process.cwd(), token), ttl: '3s' };
  const prod = { nodes: [{ id: 'r1', url: 'rediss://prod:1' }], lane: 'orders', username: 'seq', settings };
  const SEQ_CONFIG = file('config.json', JSON.stringify({ current: 'prod', contexts: { prod } }));
  const first = await shell({ id: 'a' }, { SEQ_CONFIG });
  const { store, history } = remember(first);
  fs.rmSync(SEQ_CONFIG);
  expect(history.settings['http-token-file']).toBe(token);
  const flags = { ttl: 9000, 'http-token-file': '' };
  const repeated = await again(store, flags, { ...NODE, SEQ_LANE: 'other', SEQ_BACKUP: '/other' });
  expect(repeated.clusterSettings()).toEqual(first.clusterSettings());
  expect(await settingsOf(repeated)).toMatchObject({
    id: 'a',
    backup: null,
    timing: { ttlMs: 9000 },
    secrets: ['token-of-all'],
  });
  expect(repeated.warnings).toEqual([
    expect.stringMatching(/SEQ_NODE, SEQ_LANE, SEQ_BACKUP/),
    expect.stringContaining('context prod'),
  ]);
});

test.each([
  ['a link to the current directory', '.', true],
  ['outdated', '..', false],
])('PWD is %s → the child and a relative file are remembered through it: %s, %s', async (_, target, isKept) => {
  const PWD = join(fs.mkdtempSync(join(home, 'deploy-')), 'current');
  fs.symlinkSync(join(process.cwd(), target), PWD);
  const around = await shell({ 'http-token-file': 'token', 'http-ca': '../ca', backup: 'backup' }, { ...NODE, PWD });
  const child = { command: './app', args: [], applies: true };
  const base = isKept ? PWD : process.cwd();
  expect(describeStart(around.sources, around.clusterSettings(), child)).toMatchObject({
    child: { cwd: base },
    settings: { 'http-token-file': join(base, 'token'), 'http-ca': resolve('../ca'), backup: resolve('backup') },
  });
});

test('the child is repeated in its directory, unless another one is given', async () => {
  const cwd = fs.mkdtempSync(join(home, 'cwd-'));
  const child = { command: './app', args: ['--', 'a b'], applies: true, cwd };
  const repeated = await again(remember(await shell({ id: 'a', apply: true }, NODE), newStore(), child).store);
  expect((await settingsOf(repeated)).exec).toEqual(child);
  fs.rmdirSync(cwd);
  await expect(settingsOf(repeated)).rejects.toMatchObject({ code: 'NO_LAST_START' });
  expect((await settingsOf(repeated, ['other'])).exec).toEqual({ command: 'other', args: [], applies: true });
});

test.each([
  [{ SEQ_PASSWORD: 'hunter2' }, {}],
  [{ SEQ_PASSWORD_1: 'hunter2' }, {}],
  [{ SEQ_PASSWORD_COMMAND: 'echo hunter2' }, {}],
  [{ AWS_SECRET_ACCESS_KEY: 'hunter2' }, { SEQ_BACKUP: 's3://bucket' }],
])('the secret %j → it is not recorded, and --again asks for it', async (secret, more) => {
  const first = await shell({}, { ...NODE, ...secret, ...more });
  const { store } = remember(first);
  // The second round records a start that was itself repeated.
  for (const _round of [1, 2]) {
    expect(fs.readFileSync(recordOf(store), 'utf8')).not.toContain('hunter2');
    await expect(again(store)).rejects.toMatchObject({
      code: 'SECRET_UNREADABLE',
      message: expect.stringContaining(Object.keys(secret)[0]!),
    });
    const repeated = await again(store, {}, secret);
    expect(repeated.clusterSettings()).toEqual(first.clusterSettings());
    remember(repeated, store);
  }
});

test("a context's password command is read from the config file again", async () => {
  const prod = { nodes: [{ url: 'redis://prod:1' }], passwordCommand: 'echo hunter2' };
  const SEQ_CONFIG = file('command.json', JSON.stringify({ current: 'prod', contexts: { prod } }));
  const { store } = remember(await shell({}, { SEQ_CONFIG }));
  remember(await again(store), store);
  expect(fs.readFileSync(recordOf(store), 'utf8')).not.toContain('hunter2');
  expect((await again(store)).clusterSettings().nodes).toMatchObject([{ passwordCommand: 'echo hunter2' }]);
});

test("a backup to S3 → the recorded endpoint, and not the shell's profile", async () => {
  const AWS_ENDPOINT_URL = 'http://127.0.0.1:9';
  const { store } = remember(await shell({ backup: 's3://bucket' }, { ...NODE, AWS_ENDPOINT_URL }));
  const { env } = (await again(store, {}, { AWS_PROFILE: 'other' })).sources;
  expect(env).toMatchObject({ AWS_ENDPOINT_URL, AWS_PROFILE: undefined });
});

test('--node replaces the addresses, keeps the credentials, and may not drop TLS', async () => {
  const { store } = remember(await shell({}, { SEQ_NODE: 'r1=rediss://old:1', SEQ_PASSWORD_FILE: '/password' }));
  expect((await again(store, { node: ['r1=rediss://new:1'] })).clusterSettings().nodes).toEqual([
    { id: 'r1', url: 'rediss://new:1', passwordFile: '/password' },
  ]);
  await expect(again(store, { node: ['r1=redis://new:1'] })).rejects.toMatchObject({ code: 'BAD_CONFIG' });
});

function copyOf(store: string): string {
  fs.cpSync(store, `${store}.copy`, { recursive: true, preserveTimestamps: true });
  return `${store}.copy`;
}

test.each<[string, boolean, (store: string) => string | void]>([
  ['is a copy', false, copyOf],
  [
    'was restored in place',
    false,
    (store) => fs.renameSync(join(copyOf(store), 'lanes.mdb'), join(store, 'lanes.mdb')),
  ],
  ['has no record', false, (store) => fs.rmSync(recordOf(store))],
  ['has a truncated record', false, (store) => fs.truncateSync(recordOf(store), 200)],
  ['has a record of a later format', false, (store) => edit(store, ({ run }) => (run.format = 2))],
  ['ran on another host', true, (store) => edit(store, ({ boundTo }) => (boundTo.host += '-other'))],
  ['is a snapshot', true, (store) => edit(store, ({ boundTo }) => Object.assign(boundTo, { device: '-', path: '/' }))],
  ['ran as another user', true, (store) => edit(store, ({ boundTo }) => (boundTo.uid += 1))],
  ['has a record that its group can write', true, (store) => fs.chmodSync(recordOf(store), 0o660)],
  ['ran with an unknown setting', true, (store) => edit(store, ({ run }) => (run.history.settings.guard = 'on'))],
])('the store %s → --again is refused, and a plain start keeps the history: %s', async (_, keepsHistory, change) => {
  const original = remember(await shell({ backup: '/backups' }, NODE)).store;
  const store = change(original);
  const dir = typeof store === 'string' ? store : original;
  await expect(again(dir)).rejects.toMatchObject({ code: 'NO_LAST_START', changed: 'nothing' });
  const { history } = remember(await shell({}, NODE), dir);
  expect(history.lost.some(({ name }) => name === 'backup')).toBe(keepsHistory);
  expect(setting((await again(dir)).sources, 'backup').value).toBe('');
});

test('a store that was renamed is still the original', async () => {
  const { store } = remember(await shell({ id: 'a' }, NODE));
  fs.renameSync(store, `${store}.moved`);
  expect((await settingsOf(await again(`${store}.moved`))).storeDir('', '')).toBe(`${store}.moved`);
});

test.each<[object, object, string[] | null, boolean]>([
  [{}, {}, null, true],
  [{ apply: true }, {}, ['cat'], true],
  [{ lanes: '*' }, {}, null, true],
  [{ 'block-time': 1000 }, {}, null, false],
  [{}, { SEQ_BLOCK_TIME: '200ms' }, null, false],
  [{ 'block-time': 200, eager: true }, {}, null, true],
  [{ producer: 'exec' }, {}, ['cat'], false],
  [{}, {}, ['cat'], false],
  [{ producer: 'exec', eager: true }, {}, ['cat'], true],
  [{}, { SEQ_EAGER: 'false' }, null, false],
])('flags %j, variables %j, child %j → eager is %s, also with --again', async (flags, env, child, isEager) => {
  const around = await shell(flags, { ...NODE, ...env });
  const { eager, exec } = await settingsOf(around, child);
  const { store } = remember(around, newStore(), exec);
  expect([eager, (await settingsOf(await again(store))).eager]).toEqual([isEager, isEager]);
});

test('a start cannot be recorded → a warning, and --again does not repeat the one before it', async () => {
  const { store } = remember(await shell({}, NODE));
  fs.mkdirSync(`${recordOf(store)}.new`);
  expect(remember(await shell({ eager: true }, NODE), store).warnings).toHaveLength(1);
  await expect(again(store)).rejects.toMatchObject({ code: 'NO_LAST_START' });
});

test.each<[string, (GivenSettings | [GivenSettings, string])[], string[]]>([
  ['dropped, and restarted twice', [{ backup: '/b' }, {}, {}, {}], ['backup /b 1']],
  ['dropped, and back', [{ backup: '/b' }, {}, { backup: '/b' }], []],
  ['mistyped twice', [{ group: 'eu' }, { group: 'ue' }, { group: 'ew' }], ['group ue 2', 'group eu 1']],
  ['dropped on purpose', [{ backup: '/b', child: 'apply' }, {}, [{}, 'backup'], {}], ['child apply 1']],
  ['changed often', [...'123456'].map((ttl) => ({ ttl })), ['ttl 5 5', 'ttl 4 4', 'ttl 3 3', 'ttl 2 2']],
])('a setting is %s → what the store keeps as lost', (_, starts, expected) => {
  let history: RunHistory | undefined;
  for (const [at, start] of starts.entries()) {
    const [settings, ...intended] = Array.isArray(start) ? start : [start];
    history = nextHistory(history, settings, at, intended);
  }
  expect(history!.lost.map(({ name, value, atMs }) => `${name} ${value} ${atMs}`)).toEqual(expected);
});

test.each(REMEMBERED_SETTINGS)('--%s is empty → it is dropped, unless it is a guard', async (name) => {
  const isGuard = HTTP_PROTECTION.includes(name);
  const { store } = remember(await shell({}, { ...NODE, [declarationOf(name).variable]: samplesOf(name)[0] }));
  for (const words of [[`--${name}=`], [`--${name}`, '']]) {
    const { argv, dropped } = splitDrops([...words, '--again']);
    expect(argv).toEqual([...(isGuard ? words : []), '--again']);
    expect(setting((await again(store, {}, {}, dropped)).sources, name).origin !== 'default').toBe(isGuard);
  }
});

test.each<[SettingName, object, boolean?]>([
  ['backup', { backup: 's3://bucket', 'backup-keep': '10000000s', 'backup-every': 5000 }],
  ['http', { http: '127.0.0.1:1', admin: '127.0.0.1:2', advertise: 'http://a:1' }],
  ['lanes', { lanes: '*', group: 'eu', capacity: 2, 'drain-timeout': 5000 }],
  ['apply', { apply: true }, true],
  ['producer', { producer: 'exec' }, false],
])('--%s= → what depends on it goes too, and the start is valid', async (name, flags, applies) => {
  const child = applies === undefined ? null : { command: 'app', args: [], applies };
  const first = await shell({ id: 'a', ...flags }, { ...NODE, AWS_SECRET_ACCESS_KEY: 'dummy' });
  const { description, exec, warnings } = await settingsOf(
    await again(remember(first, newStore(), child).store, {}, {}, [name]),
  );
  expect([description.settings, exec, warnings]).toEqual([{ id: 'a' }, null, []]);
});

const PROD = { nodes: [{ id: 'r1', url: 'redis://prod:1' }], settings: { keep: '7d', ttl: '4s' } };
const configWith = (prod: object, rest = {}) => ({
  SEQ_CONFIG: file(
    'changing.json',
    JSON.stringify({ current: 'prod', contexts: { prod: { ...PROD, ...prod }, test: PROD }, ...rest }),
  ),
});

test.each<[string, { prod?: object; rest?: object; env?: object; flags?: object }, RegExp?]>([
  ['nothing', {}],
  ['a value that a flag had overridden', { prod: { settings: { keep: '7d', ttl: '9s' } } }],
  ['a value that a flag overrides now', { prod: { settings: { keep: '9d' } }, flags: { keep: '9d' } }],
  ['variables with the same values', { env: { SEQ_TTL: '5000ms', SEQ_CONTEXT: 'prod', SEQ_NODE: 'redis://prod:1' } }],
  [
    'a token file and --keep',
    { prod: { settings: { keep: '90d', httpTokenFile: '/t' } } },
    /--http-token-file .t.*--keep 90d/,
  ],
  ['a removed setting', { prod: { settings: {} } }, /--keep was removed/],
  ['a setting outside the context', { rest: { settings: { eager: true } } }, /--eager/],
  ['the lane', { prod: { lane: 'orders' } }, /--lane orders/],
  ['the nodes', { prod: { nodes: [{ url: 'rediss://new:1' }] } }, /\(addresses\).*-c prod/],
  ['the credentials', { prod: { passwordCommand: 'echo x', tls: { ca: '/ca' } } }, /\(password source, TLS settings\)/],
  ['a credential variable', { env: { SEQ_USERNAME: 'seq' } }, /\(user\)/],
  ['an invalid variable', { env: { SEQ_TTL: 'soon' } }, /SEQ_TTL/],
  ['the current context', { rest: { current: 'test' } }, /is now test/],
])('changed since the last start: %s → --again warns if a retyped start would differ', async (_, change, warning) => {
  const { store } = remember(await shell({ ttl: 5000 }, configWith({})));
  configWith(change.prod ?? {}, change.rest);
  for (const _round of [1, 2]) {
    const repeated = await again(store, change.flags, change.env);
    expect(repeated.warnings).toEqual(warning ? [expect.stringMatching(warning)] : []);
    expect(remember(repeated, store).history.settings).toEqual({ ttl: '5s', keep: '7d', ...change.flags });
  }
});

const CLUSTER = 'f4d92c5778cf32a2';
test.each([
  [`${CLUSTER}.2`, { cluster: `${CLUSTER}.2` }],
  [undefined, { cluster: '', pinned: CLUSTER }],
  ['0123456789abcdef.1', { cluster: '', pinned: CLUSTER }],
])(
  'the context now names cluster %s → a later generation is accepted, and no other cluster',
  async (cluster, expected) => {
    const { store } = remember(await shell({}, configWith({ cluster: `${CLUSTER}.1` })));
    configWith({ cluster });
    expect((await again(store)).clusterSettings()).toMatchObject(expected);
  },
);

test('the cluster has agreed on another value → a repeated one yields, and a given one is refused', async () => {
  const { store } = remember(await shell({ id: 'a', 'dedup-items': 5 }, NODE));
  const members = [{ id: 'r1', url: 'redis://a:1', incarnation: '' }];
  const views = [{ config: configurationText(firstConfiguration(members, { ...DEFAULT_AGREED, dedupItems: 9 })) }];
  const { agreed } = await settingsOf(await again(store));
  expect([agreedBy(agreed, views, false).dedupItems, agreedForNow(agreed, views).dedupItems]).toEqual([9, 9]);
  expect(outdatedWarnings(agreed, agreedBy(agreed, views, false))).toHaveLength(1);
  const given = await settingsOf(await again(store, { 'dedup-items': 5 }));
  expect(() => agreedBy(given.agreed, views, false)).toThrow(expect.objectContaining({ code: 'SETTINGS_DIFFER' }));
});

test('a start is refused late → the earlier record is back, but a distrusted one does not become trusted', async () => {
  const { store } = remember(await shell({ id: 'b' }, NODE));
  const wrong = await shell({ id: 'a' }, NODE);
  remember(wrong, store).revert();
  expect((await settingsOf(await again(store))).id).toBe('b');
  fs.chmodSync(recordOf(store), 0o666);
  for (const dir of [newStore(), copyOf(store), store]) {
    remember(wrong, dir).revert();
    await expect(again(dir)).rejects.toMatchObject({ code: 'NO_LAST_START' });
  }
});

test.each([
  ['DUPLICATE_ID', 5000, true],
  ['SETTINGS_DIFFER', 5000, true],
  ['DUPLICATE_ID', 3_600_000, false],
  ['CLUSTER_RECOVERED', 5000, false],
] as const)('%s after %i ms → the start counts as refused: %s', (code, uptimeMs, expected) => {
  expect(isLateRefusal(fatalError(code, '', undefined), uptimeMs)).toBe(expected);
});

test('--restart-hint → it replaces the detected launch', async () => {
  const { launch } = remember(await shell({}, { ...NODE, SEQ_RESTART_HINT: 'pm2 start seq' }));
  expect(launch).toEqual({ host: 'h', by: 'supervisor', hint: 'pm2 start seq' });
});
