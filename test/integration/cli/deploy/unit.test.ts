// The checks of the printed unit that need no running systemd. test/long/systemd.test.ts runs it.
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { surroundings } from '../../../../src/cli/cluster/settings.js';
import { findOutdatedUnit } from '../../../../src/cli/deploy/renewal.js';
import { ADOPT_BACKUP } from '../../../../src/cli/deploy/systemd-files.js';
import { placeChild } from '../../../../src/cli/deploy/systemd-host.js';
import { bin, environment, newHome, runSeq } from '../../../support/spawn-seq.js';

const home = newHome();
const token = join(home, 'token');
const path = join(home, 'seq-prod.service');
const hasAnalyzer = spawnSync('systemd-analyze', ['--version']).status === 0;
const setContext = (...flags: string[]) => runSeq(home, ['context', 'set', 'prod', ...flags]);

async function print(args: string[], env = {}) {
  const ran = await runSeq(home, ['service', 'print', ...args], { env });
  expect(ran.code, ran.stderr).toBe(0);
  return ran;
}

beforeAll(async () => {
  writeFileSync(token, 'a-token-of-some-length\n');
  await setContext('--node', 'r1=10.0.0.1', '--setting', `httpTokenFile=${token}`);
});

test.skipIf(!hasAnalyzer)(
  'a unit with every part → systemd finds no fault, and an exposure of at most 2.0',
  async () => {
    const args = ['systemd', '--apply', '--', '/usr/bin/env', '/home/app/store.mjs'];
    writeFileSync(path, (await print(args, { SEQ_BACKUP: '/mnt/a b' })).stdout);
    const verified = spawnSync('systemd-analyze', ['verify', '--man=no', path], { encoding: 'utf8' });
    expect([verified.status, verified.stderr]).toEqual([0, '']);
    const report = execFileSync('systemd-analyze', ['security', '--offline=true', path], { encoding: 'utf8' });
    expect(Number(/exposure level for \S+: ([\d.]+)/.exec(report)?.[1]), report).toBeLessThanOrEqual(2);
  },
);

test.each<[string[], Record<string, string>, RegExp]>([
  [['systemd', '--http', '127.0.0.1:80'], {}, /cannot listen on port 80/],
  [['systemd', '--http', '192.0.2.201:7070'], {}, /does not have the address 192.0.2.201/],
  [['systemd', '--http-token-file', '/etc/seq-none'], {}, /seq-none does not exist/],
  [['systemd', '--http-token-file', '/var/lib/seq-prod/token'], {}, /could replace with a link/],
  [['systemd', '--node', 'unix:/tmp/redis.sock'], {}, /socket \/tmp\/redis.sock.*own empty/],
  [['systemd'], { SEQ_BACKUP: '/tmp/backup' }, /backup to \/tmp\/backup.*own empty/],
  [['systemd'], { SEQ_BACKUP: '/usr' }, /backup to \/usr.*holds other files/],
  [['compose'], { SEQ_BACKUP: '/seq-none' }, /install -d -o 65532 -g 65532 \/seq-none/],
  [['kubernetes', '--', 'node', 'store.mjs'], {}, /store.mjs in the working directory of its image/],
])('service print %j with %j → exits with 0, and warns %s', async (args, env, warning) => {
  expect((await print(args, env)).stderr).toMatch(warning);
});

describe.skipIf(process.platform !== 'linux')('a child', () => {
  const PATH = '/usr/bin';
  test.each<[string[], string, object]>([
    [['cat', 'passwd'], '/etc', { words: ['cat', 'passwd'], directory: '/etc', warnings: [] }],
    [['cat', '/etc/passwd'], '/usr', { words: ['cat', '/etc/passwd'], warnings: [] }],
    [['./env'], '/usr/bin', { words: ['/usr/bin/env'], directory: '/usr/bin', warnings: [] }],
    [['env', '-i'], '/usr', { words: ['env', '-i'], directory: '/usr', warnings: [] }],
  ])('%j in %s → %j', (child, cwd, expected) => {
    expect(placeChild(child, cwd, { PATH })).toEqual(expected);
  });

  test.each<[string[], string, RegExp]>([
    [['cat', 'store.mjs'], '/etc', /\/etc\/store.mjs.*does not exist/],
    [['cat', '--file=/etc/shadow'], '/', /no access to \/etc\/shadow/],
    [['seq-none'], '/', /not in PATH/],
    [['/etc/passwd'], '/', /program \/etc\/passwd.*no access/],
    [['env'], '/tmp', /starts in the directory \/ and not in \/tmp/],
  ])('%j in %s → warns %s', (child, cwd, warning) => {
    expect(placeChild(child, cwd, { PATH }).warnings).toEqual([expect.stringMatching(warning)]);
  });
});

test.skipIf(process.platform !== 'linux').each([
  [0o755, 'seq', 0],
  [0o555, 'seq', 1],
  [0o555, 'a b/seq', 1],
  [0o555, '', 1],
])('a mount point of mode %i, and the backup directory "%s" in it → its set-up exits with %i', (mode, name, code) => {
  const disk = newHome();
  chmodSync(disk, mode);
  const { status, stderr } = spawnSync('sh', ['-ec', ADOPT_BACKUP, '-', join(disk, name), home], { encoding: 'utf8' });
  expect([status, stderr.includes(`${disk} is not writable`)]).toEqual([code, code === 1]);
  expect(existsSync(join(disk, name || 'seq'))).toBe(code === 0);
});

describe('the directory of the print', () => {
  const app = realpathSync(newHome());
  const release = join(app, 'releases/v1');
  const current = join(app, 'current');
  mkdirSync(release, { recursive: true });
  symlinkSync('releases/v1', current);

  test.each<[string, string[], string, string | undefined]>([
    ['absolute paths', ['--', '/usr/bin/env', '/etc/passwd'], '', undefined],
    ['a relative child', ['--', 'env', 'app.mjs'], current, current],
    ['a relative child, under sudo', ['--', 'env', 'app.mjs'], '', release],
    ['a relative secret', ['--http-token-file', './token'], '', release],
    ['a secret above it', ['--http-token-file', '../token'], '', release],
  ])('%s → it is recorded only if needed, and a resolved link is reported', async (_, args, PWD, recorded) => {
    const { stdout, stderr } = await runSeq(home, ['service', 'print', 'systemd', ...args], {
      cwd: current,
      env: { PWD },
    });
    expect(/^# Command: (?:cd (\S+) && )?SEQ_CONFIG/m.exec(stdout)![1]).toBe(recorded);
    expect(stderr.includes(`env PWD=${current} `)).toBe(recorded === release);
  });
});

describe('renewal', () => {
  test('the recorded command, in another directory and without variables → the same unit, and no secret', async () => {
    const env = { SEQ_TTL: '7s', SEQ_PASSWORD: 'hunter2-hunter2' };
    const { stdout } = await print(['systemd', '--apply', '--', 'env', "it's $5"], env);
    expect(stdout).not.toContain('hunter2');
    mkdirSync(join(home, 'bin'));
    symlinkSync(bin, join(home, 'bin', 'seq'));
    const again = execFileSync('sh', ['-c', /^# Command: (.*)/m.exec(stdout)![1]!], {
      cwd: '/',
      env: environment(newHome(), { PATH: `${home}/bin:${process.env['PATH']}` }),
      encoding: 'utf8',
      stdio: 'pipe',
    });
    const directives = (unit: string): string[] => unit.split('\n').filter((line) => /^\w/.test(line));
    expect(directives(again)).toEqual(directives(stdout));
  });

  test('a unit is outdated after a change of its context, or if it records no command', async () => {
    const find = async () => findOutdatedUnit((await surroundings({}, environment(home))).sources, home);
    const { stdout } = await print(['systemd']);
    writeFileSync(path, stdout);
    expect(await find()).toBeUndefined();
    await setContext('--setting', 'keep=10GiB');
    expect((await find())?.step).toMatchObject({ kind: 'advice', command: { kind: 'program' } });
    writeFileSync(path, stdout.replace(/^# Command: .*\n/m, ''));
    expect((await find())?.warning).toMatch(/earlier release/);
    writeFileSync(path, '[Service]\n');
    expect(await find()).toBeUndefined();
  });
});
