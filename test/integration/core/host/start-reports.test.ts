// @module-tag slow
// Sequencers that cannot start, on real servers: what they report, and what `cluster init` and a recovery make of it.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ALL, done, home, run, seq, type Nodes } from '../../../support/stories/fleet-operator.js';
import { afterTest, client, endAllAfterEach, flagsOf, redis, view } from '../../../support/live-sequencers.js';
import { eventually, until } from '../../../support/patience.js';
import { freePort } from '../../../../src/lab/free-port.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

const LANE = ['--lane', 't1'];
const FLEET = [
  ['cluster', 'init'],
  ['lane', 'add', 't1'],
];

async function provision(nodes: Nodes, commands: string[][]): Promise<void> {
  for (const command of commands) await done(nodes, ...command);
}

function start(nodes: Nodes, id: string, flags: string[]) {
  const started = startSequencer(newHome(), [
    '--id',
    id,
    ...flags,
    '--ttl',
    '6s',
    '--node-timeout',
    '2s',
    ...flagsOf(nodes),
  ]);
  afterTest(() => started.child.kill('SIGKILL'));
  return started;
}

async function printed(nodes: Nodes, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await runSeq(home, [...args, ...flagsOf(nodes), '--node-timeout', '3s']);
  return stdout + stderr;
}

test.each([
  ['one lane', [['cluster', 'init', '--no-auto-recover']], [], [['watch', '--once']]],
  ['a separate lane', [['cluster', 'init', ...LANE]], LANE, [['status', ...LANE]]],
  [
    'a fleet',
    FLEET,
    ALL,
    [
      ['status', ...ALL],
      ['status', ...LANE],
      ['lane', 'ls'],
      ['watch', '--once', ...ALL],
    ],
  ],
])(
  '%s: provisioned again after a power cut → a new disk waits, and a recovery keeps the receipts',
  async (_name, commands, lanes, views) => {
    const nodes = { r1: await redis() };
    await provision(nodes, commands);
    const old = await run(nodes, lanes, undefined, [], {}, 'old-a');
    await old.submit('t1', 'first');
    const height = await old.submit('t1', 'k');
    await old.kill();
    await client(nodes.r1).flushall();
    await provision(nodes, commands);
    expect(await start(nodes, 'old-a', [...lanes, '--store', old.store]).ended).toBe(76);

    const address = `127.0.0.1:${await freePort()}`;
    const fresh = start(nodes, 'b', [...lanes, '--store', join(newHome(), 'store'), '--http', address]);
    await until('/livez', async () => (await fetch(`http://${address}/livez`).catch(() => undefined))?.ok || undefined);
    const ready = await fetch(`http://${address}/readyz`);
    expect([ready.status, await ready.json()]).toEqual([
      503,
      { ready: false, why: expect.stringContaining(old.store) },
    ]);
    const submitted = await fetch(`http://${address}/v1/submit`, { method: 'POST', body: 'x' });
    expect([submitted.status, await submitted.json()]).toMatchObject([503, { error: { code: 'NO_LEADER' } }]);
    for (const args of [['status'], ...views]) {
      const text = await printed(nodes, ...args);
      expect(text, args.join(' ')).toMatch(/^(?=.*old-a)(?=.*\bb\b.* cannot start)/s);
      expect(text, args.join(' ')).not.toMatch(/seq cluster init|empty store|new --store/);
    }

    const recover = [
      'cluster',
      'recover',
      ...(lanes === LANE ? LANE : []),
      '--store',
      old.store,
      '--old-server-is-gone',
      'r1',
    ];
    const before = await client(nodes.r1).keys('*admission');
    const { data } = await done(nodes, ...recover, '--dry-run');
    expect(await client(nodes.r1).exists(before)).toBe(before.length);
    await done(nodes, ...recover, '--accept-possible-loss', '--confirm', data!.digest);
    expect(await (await run(nodes, lanes, old.store, [], {}, 'old-a')).submit('t1', 'k')).toBe(height);
    await fresh.url();
    await eventually(async () =>
      expect(JSON.stringify((await view(nodes.r1)).startReports ?? [])).not.toContain('ranHere'),
    );
  },
);

test('a new disk commits while the old sequencer is paused → two chains are reported, and nothing stops', async () => {
  const nodes = { r1: await redis() };
  await provision(nodes, FLEET);
  const old = await run(nodes, ALL);
  await old.submit('t1', 'k');
  old.child.kill('SIGSTOP');
  await client(nodes.r1).call('CLIENT', 'KILL', 'TYPE', 'normal');
  await client(nodes.r1).flushall();
  await provision(nodes, FLEET);
  const fresh = await run(nodes, LANE);
  await fresh.submit('t1', 'x');
  old.child.kill('SIGCONT');
  await eventually(async () => expect(await printed(nodes, 'status')).toContain('two chains exist'));

  const { error } = await seq(
    nodes,
    'cluster',
    'recover',
    '--store',
    old.store,
    '--old-server-is-gone',
    'r1',
    '--dry-run',
  );
  expect(error).toMatchObject({ code: 'STORE_FOREIGN' });
  await done(nodes, 'lane', 'add', 't2');
  expect(await (await run(nodes, ['--lane', 't2'])).submit('t2', 'y')).toBeGreaterThan(0);
});

test('a sequencer with a chain is refused for a missing file → init refuses until the nodes are flushed', async () => {
  const nodes = { r1: await redis() };
  await done(nodes, 'cluster', 'init', '--no-auto-recover');
  const old = await run(nodes, []);
  await old.submit('', 'k');
  await old.kill();
  await client(nodes.r1).flushall();
  const tokens = ['--http', '127.0.0.1:0', '--http-token-file', join(newHome(), 'missing')];
  expect(await start(nodes, old.id, ['--store', old.store, ...tokens]).ended).toBe(78);
  // An unmounted volume looks like a new store, and must not replace the report.
  expect(await start(nodes, old.id, ['--store', join(newHome(), 'store')]).ended).toBe(76);
  expect((await seq(nodes, 'cluster', 'init')).error).toMatchObject({ code: 'CHAIN_EXISTS' });
  expect(await printed(nodes, 'lane', 'ls')).toContain(old.store);
  await client(nodes.r1).flushall();
  await done(nodes, 'cluster', 'init');
  expect(await (await run(nodes, [])).submit('', 'k')).toBeGreaterThan(0);
});

test('a sequencer is killed while it waits for an automatic recovery → its report stays until the recovery', async () => {
  const nodes = { r1: await redis() };
  await provision(nodes, FLEET);
  const a = await run(nodes, ALL);
  const height = await a.submit('t1', 'k');
  const b = await run(nodes, ALL);
  await b.line(/store is registered for automatic recovery/);
  await Promise.all([a.kill(), b.kill()]);
  await client(nodes.r1).flushall();
  const waiting = await run(nodes, ALL, a.store, [], {}, a.id);
  await until('the report', async () => (await view(nodes.r1)).startReports);
  await waiting.kill();
  // Its heartbeats would refuse the init for a few more seconds.
  await client(nodes.r1).del(
    (await client(nodes.r1).keys('*')).filter((key) => key !== 'seq:start:reports').concat('none'),
  );
  expect((await seq(nodes, 'cluster', 'init')).error).toMatchObject({ code: 'CHAIN_EXISTS' });
  const [back] = await Promise.all([a, b].map(({ id, store }) => run(nodes, ALL, store, [], {}, id)));
  expect(await back!.submit('t1', 'k')).toBe(height);
  await eventually(async () => expect((await view(nodes.r1)).startReports).toBeUndefined());
});
