// The README's ways to install, typed as they stand there. Each starts from a repository that has no dist/ and no
// node_modules, and must give a program that runs the demonstration outside of it, and an import that works.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { environment, newHome, root } from './spawn-seq.js';

const git = (cwd: string, ...args: string[]): string => execFileSync('git', args, { cwd, encoding: 'utf8' });

/** A repository with the files of this work tree, committed or not. */
function freshRepository(): string {
  const folder = newHome();
  const files = git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0');
  for (const file of files.filter((one) => one !== '' && existsSync(join(root, one))))
    cpSync(join(root, file), join(folder, file));
  git(folder, 'init', '--quiet');
  git(folder, 'add', '--all');
  git(folder, '-c', 'user.name=test', '-c', 'user.email=test@example.invalid', 'commit', '--quiet', '-m', 'all');
  return folder;
}

const README_LINES = readFileSync(join(root, 'README.md'), 'utf8')
  .split('\n')
  .filter((line) => /^npm (install|pack) /.test(line))
  .map((line) => line.replace(/\s+#.*/, ''));

const [FROM_GIT = '', PACK = '', FROM_ARCHIVE = '', INTO_PROJECT = ''] = README_LINES;
const [LINK_MANUAL = ''] =
  /mkdir -p \S+man1 && [^`]+/.exec(readFileSync(join(root, 'docs/DEPLOYING.md'), 'utf8')) ?? [];

const WAYS = {
  'from git, for the user': { lines: [FROM_GIT, LINK_MANUAL], global: true },
  'from an archive': { lines: [PACK, FROM_ARCHIVE, LINK_MANUAL], global: true },
  'from an archive, in a project': { lines: [PACK, INTO_PROJECT], global: false },
};

/** A PATH on which `npm` has this major version. */
function pathWithNpm(major: number): string {
  const folder = newHome();
  execFileSync('npm', ['install', '--prefix', folder, '--no-audit', '--prefer-offline', `npm@${major}`]);
  return `${join(folder, 'node_modules', '.bin')}:${process.env['PATH']}`;
}

export function expectToInstall(way: keyof typeof WAYS, npmMajor: number): void {
  const { lines, global } = WAYS[way];
  const repository = freshRepository();
  const project = newHome();
  const prefix = newHome();
  writeFileSync(join(project, 'package.json'), '{"private":true}');
  // A user's shell has the settings of the registry, and nothing of the `npm test` that may run this.
  const kept = Object.entries(process.env).filter(
    ([name]) => !/^(npm_(?!config_(registry|cache))|NODE_ENV$|INIT_CWD$)/.test(name),
  );
  const env = {
    ...Object.fromEntries(kept),
    PATH: pathWithNpm(npmMajor),
    npm_config_prefix: prefix,
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
  };
  expect(lines).not.toContain('');
  for (const line of lines) {
    const typed = line.replace('/path/to/seq', repository).replace(/~\/\.local|\/usr\/local/g, prefix);
    const { status, stderr } = spawnSync('sh', ['-c', typed], { cwd: project, env, encoding: 'utf8' });
    expect(status, `${typed}\n${stderr}`).toBe(0);
  }
  expect(git(repository, 'status', '--porcelain')).toBe('');
  rmSync(repository, { recursive: true });

  const program = global ? join(prefix, 'bin', 'seq') : join(project, 'node_modules', '.bin', 'seq');
  const seq = (...args: string[]) =>
    spawnSync(program, args, {
      cwd: project,
      env: environment(project, { SEQ_NODE_TIMEOUT: '1s' }),
      encoding: 'utf8',
    });
  onTestFinished(() => void seq('lab', 'down'));
  expect(seq('lab', 'up', '--timeout', '100s')).toMatchObject({ status: 0 });
  expect(seq('lab', 'demo')).toMatchObject({ status: 0 });
  if (global) expect(existsSync(join(prefix, 'share', 'man', 'man1', 'seq-run.1'))).toBe(true);

  const script = "import { SequencerClient } from 'seqctl'; console.log(typeof SequencerClient)";
  const cwd = global ? join(prefix, 'lib') : project;
  expect(execFileSync(process.execPath, ['--input-type=module', '-e', script], { cwd, encoding: 'utf8' })).toBe(
    'function\n',
  );
}
