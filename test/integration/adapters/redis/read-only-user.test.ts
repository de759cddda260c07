// @module-tag slow
// A change by the read-only user of docs/SECURITY.md fails, names the missing right, and claims no effect.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { command } from '../../../../src/lab/chaos/faults/control.js';
import { startRedis, type RedisServer } from '../../../support/servers/redis-server.js';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import { newHome, root, runSeq } from '../../../support/spawn-seq.js';

const home = newHome();
const page = readFileSync(join(root, 'docs/SECURITY.md'), 'utf8');
const rule = /^ACL SETUSER seq-read .*$/m.exec(page)![0].replace('PASSWORD', 'secret').split(' ');
let servers: RedisServer[] = [];
const sequencers: SequencerProcess[] = [];
let flags: string[] = [];

async function asWriter(line: string) {
  const { code, stderr } = await runSeq(home, [...line.split(' '), ...flags]);
  expect(code, stderr).toBe(0);
}

async function expectDenied(line: string, code = 'NODE_DENIED', changed = 'nothing') {
  const env = { SEQ_USERNAME: 'seq-read', SEQ_PASSWORD: 'secret' };
  const args = [...line.replace('SPARE', servers[3]!.url).split(' '), ...flags, '-o', 'json'];
  let { error } = JSON.parse((await runSeq(home, args, { env })).stdout);
  const confirmation = /--confirm \S+/.exec(String(error?.next))?.[0].split(' ');
  if (confirmation) ({ error } = JSON.parse((await runSeq(home, [...args, ...confirmation], { env })).stdout));
  expect(error, JSON.stringify(error)).toMatchObject({ code, changed });
  expect(`${error.message} ${error.why}`).toContain('NOPERM');
  // That command would print the rule of a writer under the name of the read-only user.
  expect(String(error.next)).not.toContain('--acl');
  expect(String(error.next)).not.toContain('seq resume');
}

beforeAll(async () => {
  servers = await Promise.all([1, 2, 3, 4].map(() => startRedis()));
  for (const { port } of servers) await command(port, ...rule);
  flags = [...servers.slice(0, 3).flatMap(({ url }, at) => ['--node', `r${at + 1}=${url}`]), '--node-timeout', '1s'];
  await expectDenied('cluster init');
  await expectDenied('cluster init --auto-recover');
  await asWriter('cluster init --auto-recover');
  await asWriter('lane add x');
  // The preferred sequencer starts first, so that no lane is being handed over when a command looks for its leader.
  for (const [id, priority] of Object.entries({ a: '0', b: '1' })) {
    const own = ['--id', id, '--priority', priority, '--store', join(home, id)];
    sequencers.push(startSequencer(home, [...flags, ...own, '--lanes', '*', '--ttl', '10s']));
    await asWriter('wait --for leader --lanes * --timeout 100s');
    // A fleet starts the default lane later than the others.
    await asWriter('wait --for height=1 --lane _default --timeout 100s');
  }
  await asWriter('wait --for healthy --lanes * --timeout 100s');
});
afterAll(async () => {
  for (const { child } of sequencers) child.kill('SIGKILL');
  await Promise.all(servers.map((server) => server.stop()));
});

test.for<[line: string, code?: string]>([
  ['cluster set --lane x --dedup-window 48h --yes'],
  ['cluster set --lanes * --dedup-window 48h --yes'],
  ['cluster set --auto-recover off --yes'],
  ['cluster resize --lanes * --add r4=SPARE --yes'],
  ['node replace --lanes * --on r3 --to SPARE --yes'],
  ['lane add y'],
  ['lane rm x'],
  ['lane pin x --to a'],
  ['lane drain a --yes'],
  ['hold --lane x --for 1m --reason test', 'CHANGE_REFUSED'],
])('read-only user: %s → denied, and nothing changes', ([line, code]) => expectDenied(line, code));

test('read-only user: one node is down → a stepdown is denied, and an admission does not blame the leader', async () => {
  await servers[2]!.kill();
  await expectDenied('stepdown --lane x --yes', 'NODE_DENIED', 'unknown');
  const { stdout } = await runSeq(home, ['node', 'admit', '--on', 'r3', '--timeout', '1s', ...flags, '-o', 'json']);
  const error = { code: 'NOT_ADMITTED_YET', why: expect.not.stringContaining('--no-readmit') };
  expect(JSON.parse(stdout)).toMatchObject({ error });
});

test('read-only user: a recovery → denied, and not called stale', async () => {
  for (const { child } of sequencers) child.kill('SIGKILL');
  await Promise.all(sequencers.map(({ ended }) => ended));
  await servers[2]!.restart();
  await command(servers[2]!.port, ...rule);
  for (const { port } of servers) await command(port, 'FLUSHALL');
  const stores = `--store ${join(home, 'a')} --store ${join(home, 'b')}`;
  await expectDenied(`cluster recover --lanes * ${stores} --old-server-is-gone r1,r2,r3`);
});
