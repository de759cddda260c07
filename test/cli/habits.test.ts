// @module-tag slow
// What operators type from habit, and what scripts do to stdin. No command here reaches a node.
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { bin, environment, newHome } from '../support/spawn-seq.js';

const home = newHome();

function run(line: string, env: Record<string, string> = {}) {
  return spawnSync(process.execPath, [bin, ...line.split(' ')], { env: environment(home, env), encoding: 'utf8' });
}

test.each([
  ['version', 'seq --version'],
  ['switchover -c prod --lane a --force', 'seq stepdown -c prod --lane a'],
  ['-c prod failover', 'seq stepdown -c prod'],
  ['health --node=h:1', 'seq check all --node=h:1'],
  ['--endpoints=h:1,h:2 endpoint health', 'seq check all --node=h:1,h:2'],
  ['--endpoints h:1 endpoint status', 'seq status --node h:1'],
  ['status -w json', 'seq status --output json'],
  ['--endpoints h:1 -w json status', 'seq status --node h:1 --output json'],
  ['--endpoints h:1 status', 'seq status --node h:1'],
  ['unfreeze -c prod', 'seq lane unfreeze -c prod'],
  ['lane unfreez -c prod', 'seq lane unfreeze -c prod'],
  ['uncordn', 'seq uncordon --help'],
  ['member add r4', 'seq cluster resize --help'],
  ['stauts -c prod', 'seq status -c prod'],
  ['status --endpoints=redis://u@h:1,redis://u@h:2', 'seq status --node=redis://u@h:1,redis://u@h:2'],
  ['status --node-id r1', 'seq status --on r1'],
  ['run --redis h:1 --node-id a --lease-ttl=5s -- cat --redis', 'seq run --node h:1 --id a --ttl=5s -- cat --redis'],
  ['stepdown --candidate b --force', 'seq stepdown --to b --yes'],
  ['lab scenario diverge', 'seq lab scenario diverged'],
  ['--user root:sesame --endpoints h:1 endpoint health', 'seq check all --node h:1'],
  ['context set prod --password sesame', 'seq context set --help'],
  ['status --lease-ttl 5s', 'seq status --help'],
])('seq %s → %s', (line, next) => {
  const { status, stdout } = run(line, { SEQ_OUTPUT: 'json' });
  expect([status, JSON.parse(stdout).error.next[0]]).toEqual([64, next]);
});

test.each(['REDIS_URL', 'SEQ_NODES'])('%s is ignored, and the error shows how to use it without its value', (name) => {
  const { status, stderr } = run('status', { [name]: 'redis://:sesame@h:1' });
  expect([status, /next: +(.*)/.exec(stderr)?.[1]]).toEqual([78, `export SEQ_NODE="$${name}"`]);
  expect(stderr).not.toContain('sesame');
});

test('an error in text form comes after the warnings that were collected', () => {
  expect(run('status -c absent', { SEQ_LANS: 'a' }).stderr).toMatch(/^warning: SEQ_LANS .*\nCONTEXT_NOT_FOUND: /);
});

test.each(['explain', 'store forget --dry-run', 'lab scenario', 'lab kill', 'context use', 'backup ls', 'lock'])(
  'seq %s leaves the rest of a piped script alone',
  (line) => {
    const input = `'${process.execPath}' '${bin}' ${line} >/dev/null 2>&1\necho reached\n`;
    expect(spawnSync('bash', { input, env: environment(home), encoding: 'utf8' }).stdout).toBe('reached\n');
  },
);
