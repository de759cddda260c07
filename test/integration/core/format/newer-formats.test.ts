// @module-tag slow
// What a later release has written on the nodes is refused by name, and stays as it is. On real servers and processes.
import { expect, test } from 'vitest';
import {
  client,
  endAllAfterEach,
  flagsOf,
  initialise,
  redis,
  start,
  view,
  type Nodes,
} from '../../../support/live-sequencers.js';
import { eventually, until } from '../../../support/patience.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

const RECORD = 'seq:node:admission';
const DESTROYS = / (hdel|del|flushall)\b/i;

async function cluster() {
  const [r1, r2, r3] = await Promise.all([redis(), redis(), redis()]);
  const nodes: Nodes = { r1, r2, r3 };
  await initialise(nodes);
  const seq = async (line: string) => {
    const { code, stdout, stderr } = await runSeq(newHome(), [
      ...line.split(' '),
      ...flagsOf(nodes),
      '--node-timeout',
      '2s',
      '--json',
    ]);
    return { line, code, said: stdout + stderr };
  };
  return { nodes, seq, clients: [r1, r2, r3].map(client) };
}

test.each<[string, string, (text: string) => string]>([
  ['a higher level', 'config', (text) => text.replace('format=5', 'format=6')],
  ['members in a later syntax', 'config', (text) => `${text} | weights r1:2`],
  ['a later syntax throughout', 'config', (text) => JSON.stringify({ text })],
  ['a record of a higher level', 'node', (text) => text.replace('level 5', 'level 6')],
])(
  '%s on every node → FORMAT_NEWER from readers and writers alike, and nothing changes',
  async (_name, field, later) => {
    const { nodes, seq, clients } = await cluster();
    for (const one of clients) await one.hset(RECORD, field, later((await one.hget(RECORD, field))!));
    const records = () => Promise.all(clients.map((one) => one.hgetall(RECORD)));
    const before = await records();
    const lines = ['status', 'cluster recover --dry-run', 'cluster upgrade --yes', 'repair apply', 'lane add tile'];
    for (const { line, code, said } of await Promise.all(lines.map(seq))) {
      expect([line, code, /FORMAT_NEWER/.test(said)], said).toEqual([line, 78, true]);
      expect(said).not.toMatch(DESTROYS);
    }
    const a = await start('a', nodes, ['--bootstrap']);
    expect(await until('its end', async () => a.ended() ?? undefined)).toBe(78);
    expect(await records()).toEqual(before);
  },
  180_000,
);

test('a later syntax on one node → the others go on, and that node is named and left as it is', async () => {
  const { nodes, seq, clients } = await cluster();
  const later = `${await clients[2]!.hget(RECORD, 'config')} | weights r1:2`;
  await clients[2]!.hset(RECORD, 'config', later);
  const a = await start('a', nodes);
  await until('an item', () => a.submit('first'));
  for (const { said } of await Promise.all(['status', 'doctor', 'repair plan'].map(seq))) {
    expect(said).toContain('was written by a newer seq');
    expect(said).not.toMatch(DESTROYS);
  }
  expect(await clients[2]!.hget(RECORD, 'config')).toBe(later);
}, 180_000);

test.each(['2 archived 0a at=5 by=x', '{"version":2}'])(
  'the lane entry %s → the lane is shown as newer, the others go on, and nothing writes over it',
  async (later) => {
    const { nodes, seq, clients } = await cluster();
    expect((await seq('lane add old tile')).code).toBe(0);
    for (const one of clients) await one.hset('seq:lanes', 'tile', later);
    const a = await start('a', nodes, ['--lanes', '*']);
    await until('its warning', async () => a.log.some((line) => line.includes('FORMAT_NEWER')) || undefined);
    await until('lane old to be led', () => a.get('/v1/lanes/old/head'));
    const changes = ['lane add tile', 'lane rm tile --dry-run', 'lane pin tile --to a'];
    for (const { line, code, said } of await Promise.all(changes.map(seq)))
      expect([line, code, /FORMAT_NEWER/.test(said)], said).toEqual([line, 78, true]);
    for (const { said } of await Promise.all(['lane ls', 'status --lanes *'].map(seq)))
      expect(said).toContain('the registry entry of lane tile was written by a newer seq');
    expect((await seq('lane add other')).code).toBe(0);
    expect(await Promise.all(clients.map((one) => one.hget('seq:lanes', 'tile')))).toEqual([later, later, later]);
  },
  180_000,
);

test('cluster init, a first leader with its own block size, then every node loses everything → both stay', async () => {
  const { nodes, seq, clients } = await cluster();
  const a = await start('a', nodes, ['--max-block-bytes', '4MiB']);
  const agreed = async () => / max-block=4194304 .*format=5 /.test((await view(nodes['r1']!)).config) || undefined;
  await until('the nodes to note it', agreed);
  await until('an item', () => a.submit('first'));
  for (const one of clients) await one.flushall();
  const gone = ['r1', 'r2', 'r3'].map((id) => `--old-server-is-gone ${id}`).join(' ');
  const recover = `cluster recover --peer ${a.url} ${gone}`;
  // The store may still get a block that was in flight, which outdates the plan.
  await eventually(async () => {
    const plan = await seq(`${recover} --dry-run`);
    const digest = /"digest": ?"(\w+)"/.exec(plan.said)?.[1];
    const done = await seq(`${recover} --confirm ${digest} --accept-possible-loss`);
    expect(done.code, done.said).toBe(0);
  });
  expect([await agreed(), (await view(nodes['r1']!)).level]).toEqual([true, 5]);
}, 180_000);
