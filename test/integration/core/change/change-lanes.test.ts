// @module-tag slow
// Changes that concern every lane, and drains, on real servers and processes (docs/LANES.md).
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ALL, cluster, done, home, LONG_MS, run, seq, states } from '../../../support/stories/fleet-operator.js';
import { client, endAllAfterEach, redis } from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';

endAllAfterEach();

test(
  'a node is down → a lane is added on the others, and the node joins it when it is back',
  async () => {
    const nodes = await cluster(['a']);
    const fleet = await run(nodes, ALL);
    await nodes['r3']!.kill();
    expect((await done(nodes, 'lane', 'add', 'b')).warnings).toContainEqual(expect.stringContaining('without r3'));
    await fleet.submit('b', 'k');
    await nodes['r3']!.restart();
    const admitted = await done(nodes, 'node', 'admit', '--on', 'r3', '--timeout', '1m');
    expect(Object.keys(states(admitted))).toEqual(['a', 'b', '']);
    for (const lane of ['a', 'b'])
      expect(await client(nodes['r3']!).hmget(`seq:${lane}:node:admission`, 'incarnation', 'pending')).toEqual([
        expect.any(String),
        null,
      ]);
    writeFileSync(join(home, 'lanes.txt'), 'c\n--yes\n');
    expect((await seq(nodes, 'lane', 'add', '--from-file', 'lanes.txt')).error?.code).toBe('BAD_LANE');
    expect(states(await done(nodes, 'lane', 'ls'))).toEqual({ a: 'open', b: 'open' });
  },
  LONG_MS,
);

test.runIf(process.platform === 'linux')(
  'replace, resize and set → every lane that is meant, and no server goes before the leader reaches the new one',
  async () => {
    const nodes = await cluster(['a', 'b']);
    const fleet = await run(nodes, ALL);
    const first = await fleet.submit('a', 'k');
    await fleet.submit('b', 'k');
    const r3 = client(nodes['r3']!);
    await until('a leader of the default lane', async () => (await r3.xlen('seq:block:stream')) > 0 || undefined);
    const fresh = await redis(['--unixsocket', join(home, 'new.sock')]);
    const replace = async (to: string) => {
      const args = ['node', 'replace', '--on', 'r3', '--to', to];
      return seq(nodes, ...args, '--confirm', (await done(nodes, ...args, '--dry-run')).data!.digest);
    };
    // This path leads to the server from the command's folder, and nowhere from the sequencer's.
    expect((await replace('unix:///proc/self/cwd/new.sock')).error).toMatchObject({
      code: 'NODE_UNREACHABLE',
      changed: 'nothing',
    });
    expect(await r3.hget('seq:a:node:admission', 'cluster')).not.toMatch(/^retired/);
    expect(states(await replace(fresh.url))).toEqual({ a: 'changed', b: 'changed', '': 'changed' });
    await nodes['r3']!.stop();
    nodes['r3'] = fresh;

    const set = ['cluster', 'set', '--dedup-items', '5', '--yes'];
    expect(states(await done(nodes, ...set, '--lanes', 'b'))).toEqual({ a: 'left', b: 'changed', '': 'left' });
    const add = ['cluster', 'resize', '--add', `r4=${(await redis()).url}`, '--yes'];
    expect(states(await done(nodes, ...add))).toEqual({ a: 'changed', b: 'changed', '': 'changed' });
    expect(await client(fresh).hget('seq:b:node:admission', 'config')).toMatch(/dedup-items=5 .* r4=/);
    expect(await fleet.submit('a', 'k')).toBe(first);
  },
  LONG_MS,
);

test(
  'all processes are drained at once → one is refused; a lane that holds a drain up is named; a drain is taken back',
  async () => {
    const nodes = await cluster(['a', 'b', 'c', 'd', 'e', 'f']);
    const all = [await run(nodes, ALL), await run(nodes, ALL), await run(nodes, ALL)];
    const isReady = async ({ address }: (typeof all)[number]) => (await fetch(`${address}/readyz`)).ok || undefined;
    for (const one of all) await until(`${one.id} to be ready`, () => isReady(one));
    // Nobody can lead this lane, so no drain comes to its end.
    await done(nodes, 'lane', 'add', 'stuck');
    await done(nodes, 'hold', '--lane', 'stuck', '--for', '10m', '--reason', 'test');
    const locks = Object.values(nodes).map((node) => client(node));
    await until('the lane to run', async () => (await locks[0]!.zcard('seq:stuck:sequencers')) === 3 || undefined);
    await until('the lane to have no leader', async () => {
      await Promise.all(locks.map((one) => one.del('seq:stuck:leader:lock')));
      const answers = await Promise.all(all.map(({ address }) => fetch(`${address}/v1/lanes/stuck/status`)));
      const shown = (await Promise.all(answers.map((one) => one.json()))) as { leader: unknown }[];
      return shown.every(({ leader }) => leader === null) || undefined;
    });

    const answers = await Promise.all(all.map(({ id }) => seq(nodes, 'lane', 'drain', id, '--yes')));
    expect(answers.flatMap(({ error }) => error?.code ?? [])).toEqual(['NO_SUCCESSOR']);
    const drained = all[answers.findIndex(({ error }) => error === null)]!;
    expect((await seq(nodes, 'lane', 'drain', drained.id, '--wait', '--timeout', '1s')).error).toMatchObject({
      code: 'LANES_NOT_MOVED',
      message: expect.stringContaining('stuck (the lane has no leader, and failover is paused in the lane (seq hold))'),
    });
    expect(await drained.line(/waiting for another process to take over stuck /)).toMatchObject({ event: 'drain' });
    expect(await isReady(drained)).toBeUndefined();
    expect(await done(nodes, 'lane', 'drain', drained.id, '--undo')).toMatchObject({ data: { state: 'running' } });
    await until('it to be ready again', () => isReady(drained));
    await done(nodes, 'resume', '--lane', 'stuck');
    await drained.submit('stuck', 'k');
    // It can be drained again.
    expect(await done(nodes, 'lane', 'drain', drained.id, '--yes', '--wait')).toMatchObject({
      data: { state: 'ended' },
    });
    expect(await drained.ended).toBe(0);
  },
  LONG_MS,
);
