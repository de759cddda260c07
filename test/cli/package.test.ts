// @module-tag slow
// What is published works by itself: packed, installed into an empty folder, run from there.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { condaTool } from '../../scripts/conda-tools.mjs';
import { environment, newHome, root, runSeq } from '../support/spawn-seq.js';
import { wholeScript } from '../../src/adapters/redis/lua-files.js';

const SCRIPTS = readdirSync(join(root, 'lua')).flatMap((file) => /^(.*)\.lua$/.exec(file)?.[1] ?? []);

const npm = (args: string[], cwd: string) =>
  spawnSync('npm', args, {
    cwd,
    encoding: 'utf8',
    env: {
      ...process.env,
      NODE_ENV: '',
      npm_config_update_notifier: 'false',
      npm_config_fund: 'false',
      npm_config_audit: 'false',
    },
  });

/** What the program, the client, `man` and the links of README need, and nothing else. */
function expectContents(paths: string[], size: number): void {
  expect(size).toBeLessThanOrEqual(5 * 1024 * 1024);
  const { man, exports, bin } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    man: string[];
    exports: { '.': Record<string, string> };
    bin: Record<string, string>;
  };
  const readme = readFileSync(join(root, 'README.md'), 'utf8');
  const wanted = [
    ...[...readme.matchAll(/\]\(([^):#]+)(?:#[^)]*)?\)/g)].map(([, link]) => link!),
    ...man,
    ...Object.values(bin),
    ...Object.values(exports['.']),
    ...SCRIPTS.map((name) => `dist/lua/${name}.lua`),
    ...readdirSync(join(root, 'schemas')).map((name) => `schemas/${name}`),
    'oclif.manifest.json',
    'package.json',
    'LICENSE',
    'dist/THIRD-PARTY-LICENSES.txt',
    'dist/sbom.cdx.json',
    'CHANGELOG.md',
    'examples/ledger.mjs',
  ].map((path) => path.replace(/^\.\//, ''));
  const has = (path: string) => paths.some((one) => one === path || one.startsWith(`${path.replace(/\/$/, '')}/`));
  expect(wanted.filter((path) => !has(path))).toEqual([]);
  const known = /^(bin|dist|docs|examples|man|schemas)\/|^(package\.json|oclif\.manifest\.json|[A-Z]+(\.md)?)$/;
  const unwanted = /\.map$|\.test\.|\.tsx?$|^bin\/dev|(^|\/)(src|test|scripts|bench|node_modules|\.[^/]+)(\/|$)/;
  expect(paths.filter((path) => !known.test(path) || (unwanted.test(path) && !path.endsWith('.d.ts')))).toEqual([]);
}

test('package: its scripts are whole, and are those that the tests of the sources send', () => {
  for (const name of SCRIPTS) expect(readFileSync(join(root, `dist/lua/${name}.lua`), 'utf8')).toBe(wholeScript(name));
});

test('package: what is built may be run by other users, as far as the umask says', () => {
  const forOthers = 0o055 & ~process.umask();
  for (const path of ['dist', 'dist/cli', 'dist/cli/start', 'dist/help'])
    expect([path, statSync(join(root, path)).mode & 0o055]).toEqual([path, forOthers]);
});

// The next test packs and installs. Those after it use what it made.
const folder = newHome();
const prefix = join(folder, 'prefix');
const archive = () =>
  join(
    folder,
    readdirSync(folder).find((name) => name.endsWith('.tgz'))!,
  );

test('package: packed and installed into an empty prefix → seq and seqctl work from there', () => {
  const packed = npm(['pack', '--ignore-scripts', '--json', '--pack-destination', folder], root);
  expect(packed.status, packed.stderr).toBe(0);
  const [{ files, size }] = JSON.parse(packed.stdout) as [{ files: { path: string }[]; size: number }];
  expectContents(
    files.map(({ path }) => path),
    size,
  );
  mkdirSync(prefix);
  writeFileSync(join(prefix, 'package.json'), '{"name":"empty","version":"1.0.0","private":true}');
  const installed = npm(['install', '--prefer-offline', '--engine-strict', archive()], prefix);
  expect(installed.status, installed.stderr).toBe(0);

  const run = (program: string, args: string[]) =>
    spawnSync(join(prefix, 'node_modules', '.bin', program), args, {
      cwd: folder,
      encoding: 'utf8',
      env: environment(folder),
      timeout: 120_000,
    });
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
  for (const program of ['seq', 'seqctl']) {
    expect(run(program, ['--version']).stdout).toContain(`seqctl/${version}`);
    expect(run(program, ['explain', 'NO_QUORUM']).stdout).toContain('NO_QUORUM');
    // Takes the whole path to a cluster: the scripts are found, the driver loads, and no node answers.
    const { status, stdout } = run(program, ['status', '--node', 'redis://127.0.0.1:1', '-o', 'json']);
    expect([status, stdout]).toEqual([69, expect.stringContaining('ECONNREFUSED')]);
  }
  // npm puts its own folder first on PATH. `seq 1 3` must still reach the seq of coreutils.
  const handed = spawnSync('/bin/sh', ['-c', 'seq 1 3'], {
    cwd: folder,
    encoding: 'utf8',
    env: { ...environment(folder), PATH: `${join(prefix, 'node_modules', '.bin')}:${process.env['PATH']}` },
  });
  expect(handed.stdout).toBe('1\n2\n3\n');
}, 300_000);

const readJson = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'));

test('package: what it does not bundle is installed in the tested version, and what it bundles has its licence', () => {
  const { packages } = readJson(root, 'package-lock.json');
  const installed = readJson(prefix, 'package-lock.json').packages;
  for (const name of Object.keys(readJson(root, 'package.json').dependencies)) {
    const copies = Object.keys(installed).filter((path) => path.endsWith(`node_modules/${name}`));
    expect(
      copies.map((path) => installed[path].version),
      name,
    ).toEqual([packages[`node_modules/${name}`].version]);
  }
  const licences = readFileSync(join(prefix, 'node_modules/seqctl/dist/THIRD-PARTY-LICENSES.txt'), 'utf8');
  for (const name of ['@aws-sdk/client-s3', 'fastify', 'zod']) {
    expect(installed).not.toHaveProperty([`node_modules/${name}`]);
    expect(licences).toContain(`==== ${name} ${packages[`node_modules/${name}`].version} (`);
  }
});

test('package: its shrinkwrap installs by itself, has no development package, and does not stay in the clone', () => {
  const clone = newHome();
  for (const path of ['scripts/shrinkwrap.mjs', 'scripts/paths.mjs', 'package.json', 'package-lock.json'])
    cpSync(join(root, path), join(clone, path));
  // Nothing is built here.
  writeFileSync(join(clone, 'scripts/prepare.mjs'), '');
  const [{ filename }] = JSON.parse(npm(['pack', '--json'], clone).stdout);
  expect(readdirSync(clone)).not.toContain('npm-shrinkwrap.json');
  spawnSync('tar', ['-xzf', filename], { cwd: clone });
  const unpacked = join(clone, 'package');
  const { packages } = readJson(unpacked, 'npm-shrinkwrap.json');
  expect(packages).toHaveProperty(['node_modules/lmdb']);
  expect(packages).not.toHaveProperty(['node_modules/vitest']);
  // As the Dockerfile does.
  npm(['pkg', 'delete', 'scripts', 'devDependencies', 'bundleDependencies'], unpacked);
  expect(npm(['ci', '--dry-run', '--engine-strict', '--prefer-offline'], unpacked)).toMatchObject({ status: 0 });
});

// The library loads each source of credentials only when it is needed, so each is a chunk of its own.
test.each([
  ['a profile', 'aws_access_key_id = tester\naws_secret_access_key = secret'],
  ['a process', `credential_process = echo '{"Version":1,"AccessKeyId":"tester","SecretAccessKey":"secret"}'`],
])('package: the bundled S3 library signs with the credentials of %s', async (_, profile) => {
  const signatures: string[] = [];
  const bucket = createServer((request, response) => {
    signatures.push(request.headers.authorization ?? 'none');
    response.end('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>');
  });
  await new Promise<void>((resolve) => bucket.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void bucket.close());
  const home = newHome();
  writeFileSync(join(home, 'aws'), `[default]\nregion = us-east-1\n${profile}\n`);
  const env = {
    AWS_CONFIG_FILE: join(home, 'aws'),
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(bucket.address() as AddressInfo).port}`,
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const bin = join(prefix, 'node_modules/seqctl/bin/run.js');
  const { stderr } = await runSeq(home, ['backup', 'ls', 's3://backups/seq'], { bin, env });
  expect(stderr).toContain('BACKUP_NOT_FOUND');
  expect(signatures[0]).toContain('Credential=tester/');
});

/** The whole program at work: Redis, the native store, HTTP. */
function expectToSequence(command: string[], home: string): void {
  const [program, ...first] = command as [string, ...string[]];
  const env = environment(home, { SEQ_NODE_TIMEOUT: '2s' });
  const run = (line: string) =>
    spawnSync(program, [...first, ...line.split(' ')], { env, input: 'a\n', encoding: 'utf8' });
  onTestFinished(() => void run('lab down'));
  expect(run('lab up --sequencers 1')).toMatchObject({ status: 0 });
  expect(run('submit -c lab')).toMatchObject({ status: 0, stderr: expect.not.stringContaining('Warning') });
}

test('package: under Node 24 → NODE_JS_TOO_OLD, but --version answers', (context) => {
  const node = condaTool('nodejs=24', 'node') ?? context.skip('this release of Node cannot be had here');
  const run = (word: string) =>
    spawnSync(node, [join(prefix, 'node_modules/seqctl/bin/run.js'), word], { encoding: 'utf8' });
  expect(run('status')).toMatchObject({ status: 78, stderr: expect.stringMatching(/^NODE_JS_TOO_OLD: /) });
  expect(run('--version')).toMatchObject({ status: 0, stdout: expect.stringContaining('node-v24.') });
});

test('package: npm install -g → the program and its manual pages; npx → the program', () => {
  const global = newHome();
  expect(npm(['install', '-g', '--prefer-offline', '--prefix', global, archive()], folder)).toMatchObject({
    status: 0,
  });
  expect(spawnSync(join(global, 'bin/seq'), ['explain', 'NO_QUORUM']).status).toBe(0);
  expect(readFileSync(join(global, 'share/man/man1/seq-run.1'), 'utf8')).toContain('.SH NAME');
  expect(npm(['exec', '--no', '--', 'seqctl', 'explain', 'NO_QUORUM'], prefix).stdout).toContain('NO_QUORUM');
});

test('package: pnpm, which hoists nothing and runs no install script → a lab takes an item', () => {
  const project = newHome();
  writeFileSync(join(project, 'package.json'), '{"private":true}');
  const added = npm(
    ['exec', '--yes', '--prefer-offline', '--', 'pnpm@10', 'add', '--prefer-offline', archive()],
    project,
  );
  expect(added.status, added.stdout + added.stderr).toBe(0);
  expectToSequence([join(project, 'node_modules/.bin/seqctl')], project);
});

test('package: the store is prebuilt for Linux with glibc and musl, and for macOS', () => {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as { packages: object };
  for (const system of ['linux-x64', 'linux-arm64', 'darwin-x64', 'darwin-arm64'])
    expect(Object.keys(packages)).toContain(`node_modules/@lmdb/lmdb-${system}`);
  if (process.platform !== 'linux') return;
  expect(readdirSync(join(root, `node_modules/@lmdb/lmdb-linux-${process.arch}`))).toEqual(
    expect.arrayContaining(['node.napi.glibc.node', 'node.napi.musl.node']),
  );
});

test.each([
  { programs: ['node'], message: 'there is no redis-server on PATH' },
  { programs: ['node', 'redis-server'], message: 'npm is not on PATH' },
])('clone: with only $programs on PATH → the scripts need no package to say: $message', ({ programs, message }) => {
  const clone = newHome();
  for (const path of ['scripts', 'package.json', 'package-lock.json', 'bin'])
    cpSync(join(root, path), join(clone, path), { recursive: true });
  const empty = join(clone, 'path');
  mkdirSync(empty);
  for (const program of programs) symlinkSync(process.execPath, join(empty, program));
  for (const script of ['test.mjs', 'lab.mjs', 'check.mjs', 'bootstrap.mjs']) {
    const { status, stderr } = spawnSync(process.execPath, [join(clone, 'scripts', script)], {
      cwd: clone,
      encoding: 'utf8',
      env: { PATH: empty, HOME: clone },
    });
    expect([script, status, stderr.includes(message)]).toEqual([script, 1, true]);
    expect(stderr).not.toMatch(/ERR_MODULE_NOT_FOUND|at .*\.mjs/);
  }
});
