// @module-tag slow
// Locks that no lease explains: a server's clock stepped back, or somebody wrote them (docs/PROTOCOL.md section 4, "A
// stuck lock"). Real servers. Every verb says that nobody can lead, one command frees the locks, and whoever held them
// can do nothing with what it believed. Servers that take no writes stop a cluster as quietly.
import { rmSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Redis } from 'ioredis';
import { freeLocks, type FreeLocksOptions } from '../../../../../src/core/change/leadership/free-locks.js';
import { systemClock } from '../../../../../src/core/base/system-clock.js';
import { RedisNode } from '../../../../../src/adapters/redis/node.js';
import { ChainWriter } from '../../../../support/store/chain-writer.js';
import { startRedis, type RedisServer } from '../../../../support/servers/redis-server.js';
import { schemaProblems } from '../../../../support/schema.js';
import { inspectCluster } from '../../../../../src/core/inspect/view/inspect.js';
import { newHome, runSeq } from '../../../../support/spawn-seq.js';

const CLUSTER = 'c0ffee00c0ffee00.1';
const HOUR = 3_600_000;
let servers: RedisServer[] = [];
let clients: Redis[] = [];
let nodes: RedisNode[] = [];
let a: ChainWriter;
let b: ChainWriter;

beforeEach(async () => {
  servers = await Promise.all([startRedis(), startRedis(), startRedis()]);
  clients = servers.map((server) => new Redis({ port: server.port }).on('error', () => undefined));
  nodes = servers.map(
    (server, i) => new RedisNode({ id: `r${i + 1}`, url: server.url, identity: { cluster: CLUSTER, lane: '' } }),
  );
  a = new ChainWriter(nodes, CLUSTER, '', 'seq-a', 60_000);
  b = new ChainWriter(nodes, CLUSTER, '', 'seq-b', 60_000);
  await a.bootstrapConfigured();
  await a.lead();
  await a.write();
  Object.assign(b.chain, { height: a.chain.height, hash: a.chain.hash });
});
afterEach(async () => {
  for (const client of clients) client.disconnect();
  await Promise.all(nodes.map((node) => node.close()));
  await Promise.all(servers.map((server) => server.stop()));
});

const flags = () => [...servers.flatMap((server, i) => ['--node', `r${i + 1}=${server.url}`]), '--node-timeout', '1s'];

async function seq(...args: string[]) {
  const ran = await runSeq(newHome(), [...args, ...flags(), '-o', 'json']);
  const document = JSON.parse(ran.stdout);
  if (document.ok) expect(schemaProblems(document)).toBe('');
  return { code: ran.code, data: document.data, error: document.error };
}

/** As a server does whose clock steps back by an hour. */
const stretch = (...at: number[]) => Promise.all(at.map((i) => clients[i]!.pexpire('seq:leader:lock', HOUR)));
const owners = () => Promise.all(clients.map((client) => client.get('seq:leader:lock')));

const REFUSALS: [word: string, cause: (at: number) => Promise<unknown>, remedy: string][] = [
  ['NOREPLICAS', (at) => clients[at]!.config('SET', 'min-replicas-to-write', '1'), 'min-replicas-to-write 0'],
  ['MISCONF', failSnapshot, 'seq explain MISCONF'],
];

async function failSnapshot(at: number): Promise<void> {
  await clients[at]!.config('SET', 'save', '3600 1000000');
  rmSync(servers[at]!.dir, { recursive: true });
  await clients[at]!.bgsave();
  await expect.poll(() => clients[at]!.info('persistence')).toContain('rdb_last_bgsave_status:err');
}

describe('servers that answer and take no writes', () => {
  test.each(REFUSALS)(
    '%s → one is no margin, two are no quorum, for every verb',
    async (word, cause, remedy) => {
      const said = { reason: expect.stringContaining(word) };
      await cause(0);
      expect((await seq('status')).data).toMatchObject({
        ...said,
        reasonCode: 'NODE_REFUSED',
        restart: { safe: false },
      });
      expect((await seq('check', 'quorum')).data.reason).toContain('2 of 3 nodes can vote');
      await cause(1);
      for (const verb of ['status', 'check all', 'check quorum', 'epoch show', 'repair plan'])
        expect((await seq(...verb.split(' '))).data, verb).toMatchObject({
          ...said,
          verdict: 'CRIT',
          reasonCode: 'NO_QUORUM',
        });
      expect((await seq('status')).data.next[0]).toContain(remedy);
    },
    120_000,
  );

  test('a failed snapshot, seen over a connection that was open before → the same', async () => {
    await failSnapshot(0);
    const view = await inspectCluster({ nodes, limitMs: 5000, clock: systemClock });
    expect(view).toMatchObject({ reasonCode: 'NODE_REFUSED', margin: 0, reason: expect.stringContaining('MISCONF') });
  }, 120_000);

  test('a failed snapshot on a server that writes all the same → it votes', async () => {
    await clients[0]!.config('SET', 'stop-writes-on-bgsave-error', 'no');
    await failSnapshot(0);
    expect((await seq('check', 'quorum')).data.reason).toContain('3 of 3 nodes can vote');
  }, 120_000);
});

describe('stuck locks', () => {
  test('beside a hold → both remedies are named, and nobody is told to wait before the hold is gone', async () => {
    await seq('hold', '--for', '10m', '--reason', 'maintenance');
    await stretch(0, 1, 2);
    expect((await seq('status')).data.advice[0]).toMatch(/^seq resume /);
    const { stdout } = await runSeq(newHome(), ['stepdown', '--revoke', '--yes', ...flags(), '-o', 'plain']);
    expect(/^(?:next|advice)\t(.+)/m.exec(stdout)?.[1]).toMatch(/^seq resume /);
  }, 120_000);

  test('the leader is dead, and its locks outlive every lease → every verb says so, and one command frees them', async () => {
    await stretch(0, 1, 2);
    const said = {
      status: await seq('status'),
      leader: await seq('check', 'leader'),
      stream: await seq('check', 'stream'),
      all: await seq('check', 'all'),
      doctor: await seq('doctor'),
      epochs: await seq('epoch', 'show'),
      repair: await seq('repair', 'plan'),
      recover: await seq('cluster', 'recover', '--dry-run'),
      wait: await seq('wait', '--for', 'leader', '--timeout', '1ms'),
    };
    expect([said.status.data.verdict, said.status.data.reasonCode, said.status.data.leader]).toEqual([
      'CRIT',
      'LOCK_STUCK',
      null,
    ]);
    expect([said.status.data.restart.safe, said.wait.code]).toEqual([false, 1]);
    expect([said.leader.code, said.stream.code, said.all.code]).toEqual([2, 0, 2]);
    for (const { data } of [said.leader, said.all, said.epochs, said.repair])
      expect(data).toMatchObject({ verdict: 'CRIT', reasonCode: 'LOCK_STUCK' });
    expect(said.doctor.data.verdict).toBe('CRIT');
    expect(said.recover.data).toMatchObject({ result: 'not-needed', standstill: { code: 'LOCK_STUCK' } });
    expect(said.status.data.next[0]).toMatch(/^seq stepdown --revoke --node /);

    const refused = await seq('stepdown', '--revoke');
    expect([refused.code, refused.error.code, await owners()]).toEqual([
      81,
      'CONFIRMATION_NEEDED',
      [a.owner, a.owner, a.owner],
    ]);
    const other = await seq('stepdown', '--revoke', '--yes', '--expect-leader', 'seq-z');
    expect([other.code, other.error.code]).toEqual([76, 'EXPECTATION']);
    const hasty = await seq('stepdown', '--revoke', '--yes', '--timeout', '1ms');
    expect([hasty.code, hasty.error.code]).toEqual([75, 'DEADLINE']);
    const plan = await seq('stepdown', '--revoke', '--dry-run');
    expect([plan.code, plan.data.dryRun, await owners()]).toEqual([0, true, [a.owner, a.owner, a.owner]]);

    const freed = await seq('stepdown', '--revoke', '--yes', '--reason', 'clock');
    expect([freed.code, freed.data.nodes.map((one: { outcome: string }) => one.outcome)]).toEqual([
      0,
      ['accepted', 'accepted', 'accepted'],
    ]);
    expect(await owners()).toEqual([null, null, null]);
    const { data } = await seq('history');
    expect(data.changes[0]).toMatchObject({ what: 'stepdown --revoke', reason: 'clock' });
  }, 120_000);

  test('two dead owners → both are freed; the next leader is above them, and the old ones are refused', async () => {
    // b was promoted on r3 alone, and died there.
    await clients[2]!.del('seq:leader:lock');
    const promoted = await nodes[2]!.call(
      { script: 'promote_leader', owner: b.owner, expectedEpoch: 1, ttlMs: 60_000 },
      1000,
    );
    expect(promoted.outcome).toBe('accepted');
    await stretch(0, 1, 2);
    expect((await seq('status')).data.reasonCode).toBe('LOCK_STUCK');
    const freed = await seq('stepdown', '--revoke', '--yes');
    expect([freed.code, freed.data.locks.map((lock: { holder: string }) => lock.holder)]).toEqual([
      0,
      ['seq-a', 'seq-a', 'seq-b'],
    ]);

    const c = new ChainWriter(nodes, CLUSTER, '', 'seq-c', 60_000);
    Object.assign(c.chain, { height: a.chain.height, hash: a.chain.hash });
    c.epoch = 1;
    const [r1, r2, r3] = nodes as [RedisNode, RedisNode, RedisNode];
    await c.lead([r1, r2]);
    await c.write([], [r1, r2]);
    const late = a.chain.block([], { epoch: 1 });
    for (const node of [r1, r2, r3]) {
      const reply = await node.call(
        { script: 'write_block', owner: a.owner, epoch: 1, ttlMs: 1000, mode: 'append', block: late, entryEpoch: 1 },
        1000,
      );
      expect(reply).toMatchObject({ outcome: 'refused', reason: 'FENCING_ERROR' });
    }
  }, 120_000);

  test('a lock written by hand, with a text that is no owner token → the command that status names frees it', async () => {
    await Promise.all(clients.map((client) => client.set('seq:leader:lock', 'ghost')));
    expect((await seq('stepdown', '--revoke', '--yes')).code).toBe(0);
    expect(await owners()).toEqual([null, null, null]);
  }, 120_000);

  test('on one node alone, while somebody leads → that node is named, and its lock alone is freed', async () => {
    await clients[2]!.set('seq:leader:lock', 'seq-z/0123456789abcdef');
    const { data } = await seq('status');
    expect([data.verdict, data.leader.id, data.nodes[2].note]).toEqual([
      'WARN',
      'seq-a',
      'the lock of seq-z never expires, so it was not set by a sequencer',
    ]);
    expect(data.findings.find((one: { code: string }) => one.code === 'LOCK_STUCK').next[0]).toMatch(
      /^seq stepdown --revoke /,
    );
    expect((await seq('stepdown', '--revoke', '--yes')).code).toBe(0);
    expect(await owners()).toEqual([a.owner, a.owner, null]);
    const { terms } = (await seq('history')).data;
    expect(terms[0]).toMatchObject({ leader: 'seq-a', current: true });
    await clients[0]!.del('seq:leader:lock');
    await clients[1]!.del('seq:leader:lock');
    expect((await seq('history')).data.terms[0]).toMatchObject({ current: false, ended: '' });
  }, 120_000);

  test('the holder writes while it is watched → nothing is freed', async () => {
    await stretch(0, 1, 2);
    const options: FreeLocksOptions = {
      nodes,
      limitMs: 1000,
      clock: systemClock,
      expectedCluster: CLUSTER,
      reason: '',
      operator: { by: 'ann', host: 'h', command: 'stepdown --revoke' },
      dryRun: false,
      confirm: () => Promise.resolve(),
      changing: () => undefined,
      step: (doing) => void (doing.startsWith('checking whether') && void a.write()),
    };
    await expect(freeLocks(options)).rejects.toMatchObject({ code: 'LEADER_ANSWERS', exit: 81, changed: 'nothing' });
    expect(await owners()).toEqual([a.owner, a.owner, a.owner]);
  });

  test('a node waits for admission, and nobody can lead → what stands in the way, and the command that helps', async () => {
    await stretch(0, 1);
    await clients[2]!.flushall();
    const { code, error } = await seq('node', 'admit', '--on', 'r3', '--timeout', '300ms');
    expect([code, error.code]).toEqual([75, 'NO_LEADER']);
    expect(error.why).toMatch(
      /^only a leader can admit a node, and there is none \(no sequencer can lead, .*the lock of seq-a expires in 60 min/,
    );
    expect(error.next[0]).toMatch(/^seq stepdown --revoke /);
  }, 60_000);

  test('no lock is stuck → null: the command goes on as it always did', async () => {
    const { code, error } = await seq('stepdown', '--revoke', '--yes');
    expect([code, error.code]).toEqual([76, 'NO_SUCCESSOR']);
  });
});

test('status: no node answers → the rows, in every format', async () => {
  await Promise.all(servers.map((server) => server.stop()));
  const { code, data, error } = await seq('status');
  expect([code, error.code, data.nodes.map((one: { id: string; state: string }) => `${one.id} ${one.state}`)]).toEqual([
    69,
    'NO_ANSWER',
    ['r1 DOWN', 'r2 DOWN', 'r3 DOWN'],
  ]);
}, 60_000);
