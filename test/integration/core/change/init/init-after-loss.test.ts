// @module-tag slow
// All nodes have lost their data while nobody ran. A new cluster on them must never pass for the old one.
import { expect, test } from 'vitest';
import { ALL, cluster, done, LONG_MS, run, seq } from '../../../../support/stories/fleet-operator.js';
import { client, endAllAfterEach, flagsOf, redis, view } from '../../../../support/live-sequencers.js';
import { until } from '../../../../support/patience.js';
import { newHome, runSeq } from '../../../../support/spawn-seq.js';

endAllAfterEach();

test.each([
  ['cluster init', 3],
  ['cluster init', 1],
  ['cluster init --lane a', 1],
  ['run --id a --bootstrap', 1],
])('%s: the context names generation %i → 76, the nodes stay empty, and recovery is advised', async (line, number) => {
  const home = newHome();
  const nodes = { r1: await redis(), r2: await redis(), r3: await redis() };
  await runSeq(home, ['context', 'set', 'prod', ...flagsOf(nodes), '--cluster', `0123456789abcdef.${number}`]);
  const { code, stdout, stderr } = await runSeq(home, [...line.split(' '), '-c', 'prod', '--node-timeout', '200ms']);
  expect([code, stdout + stderr]).toEqual([
    76,
    expect.stringMatching(/ALREADY_INITIALISED[^]*cluster recover --store/),
  ]);
  expect(await client(nodes.r1).keys('*')).toEqual(line.startsWith('run') ? ['seq:start:reports'] : []);
});

test('cluster init: the name is taken out of the context → a cluster with another id', async () => {
  const home = newHome();
  const nodes = { r1: await redis() };
  await runSeq(home, ['context', 'set', 'prod', ...flagsOf(nodes), '--cluster', '0123456789abcdef.1']);
  await runSeq(home, ['context', 'set', 'prod', '--cluster', '']);
  expect((await runSeq(home, ['cluster', 'init', '--node-timeout', '2s'])).code).toBe(0);
  expect((await view(nodes.r1)).cluster).toMatch(/^(?!0123456789abcdef)[0-9a-f]{16}\.1$/);
});

test(
  'a sequencer with a chain is refused on the emptied nodes → status leads to a recovery, and init refuses',
  async () => {
    const nodes = await cluster(['t1']);
    const fleet = await run(nodes, ALL);
    await fleet.submit('t1', 'k');
    await fleet.kill();
    await Promise.all(Object.values(nodes).map((server) => client(server).flushall()));
    const started = await runSeq(newHome(), ['run', '--id', 'a', ...ALL, '--store', fleet.store, ...flagsOf(nodes)]);
    expect([started.code, started.stdout + started.stderr]).toEqual([76, expect.stringContaining('NOT_INITIALISED')]);
    const { data } = await seq(nodes, 'status');
    expect(data).toMatchObject({
      reasonCode: 'NOT_INITIALISED',
      next: ['seq explain NOT_INITIALISED'],
      advice: [
        expect.stringContaining(`seq cluster recover --store ${fleet.store} --dry-run`),
        expect.stringMatching(/^if the cluster had a chain/),
        expect.stringMatching(/^seq cluster recover --store DIR --dry-run/),
      ],
    });
    expect((await seq(nodes, 'cluster', 'init')).error).toMatchObject({ code: 'CHAIN_EXISTS' });
  },
  LONG_MS,
);

test(
  'a mistaken cluster init on the emptied nodes → neither a recovery nor a process takes the old store for its own',
  async () => {
    const nodes = await cluster(['t1', 't2']);
    const fleet = await run(nodes, ALL);
    await Promise.all([fleet.submit('t1', 'k'), fleet.submit('t2', 'k')]);
    await fleet.kill();
    await Promise.all(Object.values(nodes).map((server) => client(server).flushall()));
    await done(nodes, 'cluster', 'init');

    const gone = ['--old-server-is-gone', 'r1,r2,r3'];
    const { error } = await seq(nodes, 'cluster', 'recover', '--store', fleet.store, ...gone, '--dry-run');
    expect(error).toMatchObject({ code: 'STORE_FOREIGN', message: expect.stringContaining('the nodes hold') });
    const started = await runSeq(newHome(), ['run', '--id', 'a', ...ALL, '--store', fleet.store, ...flagsOf(nodes)]);
    expect([started.code, started.stdout + started.stderr]).toEqual([76, expect.stringContaining('STORE_FOREIGN')]);
  },
  LONG_MS,
);

test(
  'the nodes have lost a lane of cluster init --lane, and its sequencer was refused → status covers that lane',
  async () => {
    const nodes = await cluster(['t1']);
    await done(nodes, 'cluster', 'init', '--lane', 'pay');
    await (await run(nodes, ALL)).submit('t1', 'k');
    const pay = await run(nodes, ['--lane', 'pay']);
    await pay.submit('pay', 'k');
    await pay.kill();
    for (const server of Object.values(nodes)) await client(server).del(await client(server).keys('seq:pay:*'));

    const start = ['run', '--id', pay.id, '--lane', 'pay', '--store', pay.store, '--ttl', '4s', '--node-timeout', '2s'];
    const refused = await runSeq(newHome(), [...start, ...flagsOf(nodes)]);
    expect(refused.stdout + refused.stderr).toContain('NOT_INITIALISED');
    await until('only the index names the sequencer', async () => {
      const records = await Promise.all(Object.values(nodes).map((one) => client(one).keys('seq:pay:sequencer:*')));
      return records.flat().length === 0 || undefined;
    });
    const { data } = await seq(nodes, 'status', ...ALL);
    expect(data!.lanes).toContainEqual(expect.objectContaining({ name: 'pay', verdict: 'CRIT' }));
  },
  LONG_MS,
);
