// `seq rollout` on real processes: fleets under load, bad commands, signals, and outages.
import type { ChildProcess } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../scripts/releases.mjs';
import { eventually } from '../support/patience.js';
import { root, runSeq } from '../support/spawn-seq.js';
import { underKeyedLoad } from '../support/stories/rolling-patch.js';
import { RolloutCluster } from '../support/stories/rollout.js';

const COUNT = 'return ++state.n;';
const LANES = ['orders', 'payments'];
const never = () => new Promise(() => {});

test.for(['this build', 'the previous release'])(
  'a fleet of %s with groups and a child → no call fails, and an earlier cordon stays',
  { timeout: 900_000 },
  async (release) => {
    const program = release === 'this build' ? root : builtRelease(PREVIOUS);
    await using cluster = await RolloutCluster.open(program);
    await cluster.seq('lane', 'add', ...LANES);
    const inGroup = (group: string) => ['--lanes', '*', '--group', group, ...cluster.child(COUNT)];
    await cluster.startAll({ a: inGroup('one'), b: inGroup('one'), c: inGroup('two'), d: inGroup('two') }, program);
    await eventually(() => cluster.seq('lane', 'move', 'orders', '--to', 'one', '--across-groups'));
    await eventually(() => cluster.seq('lane', 'move', 'payments', '--to', 'two', '--across-groups'));
    await cluster.seq('wait', '--for', 'standby');
    await cluster.seq('cordon', 'd', '--yes', '--reason', 'bad disk');

    await underKeyedLoad(cluster.urls, LANES, async () => {
      expect((await cluster.succeed(['sequencers'])).toSorted()).toEqual(['a', 'b', 'c', 'd']);
      expect(await cluster.succeed(['nodes'])).toEqual(['r1', 'r2', 'r3']);
    });

    expect((await cluster.status()).report.unfinished).toMatchObject([{ text: 'd is cordoned', reason: 'bad disk' }]);
  },
);

test.for([
  { name: 'beside an unused default lane', init: [] },
  { name: 'without a default lane', init: ['--lane', 'orders'] },
])('a named lane $name, on hosts that run a node too → no call fails', async ({ init }) => {
  await using cluster = await RolloutCluster.open(root, init);
  if (init.length === 0) await cluster.seq('lane', 'add', 'orders');
  await cluster.startAll({ a: ['--lane', 'orders'], b: ['--lane', 'orders'] });
  await cluster.seq('wait', '--for', 'standby', '--lane', 'orders');
  const neighbours: Record<string, string> = { a: 'r1', b: 'r2', r1: 'a', r2: 'b' };
  const reboot = (id: string) => Promise.all([id, neighbours[id] ?? []].flat().map((one) => cluster.restart(one)));

  await underKeyedLoad(cluster.urls, ['orders'], async () => {
    expect(await cluster.succeed(['sequencers', '--lane', 'orders'], reboot)).toHaveLength(2);
    expect(await cluster.succeed(['nodes'], reboot)).toHaveLength(3);
  });
});

test('a poisoned lane → it blocks the nodes, but neither a cordon nor the rollout of its fix', async () => {
  await using cluster = await RolloutCluster.open();
  await cluster.seq('lane', 'add', ...LANES);
  const flags = ['--lanes', '*', ...cluster.child(`if (text === 'poison') throw new Error('bug'); ${COUNT}`)];
  await cluster.startAll({ a: flags, b: flags });
  await cluster.seq('wait', '--for', 'standby');
  await runSeq(cluster.stage.home, ['submit', '--lane', 'orders', '--node-timeout', '2s'], { input: 'poison\n' });
  await eventually(async () =>
    expect(await cluster.rollOut(['nodes', '--dry-run'])).toMatchObject({ error: { code: 'NO_SUCCESSOR' } }),
  );
  await cluster.seq('cordon', 'b', '--yes');
  await cluster.seq('cordon', 'b', '--undo');
  await cluster.rollOut(['sequencers', '--yes'], () => Promise.reject(new Error('no')));
  for (const selection of [[], ['--lanes', '*']])
    expect(await cluster.seq('status', ...selection, '-o', 'wide')).toContain('a rollout of the sequencers');

  const unfixed = await cluster.rollOut(['sequencers', '--yes']);
  expect(unfixed, unfixed.stderr).toMatchObject({ code: 0, warnings: [expect.stringContaining('orders')] });
  cluster.child(COUNT, '2');
  expect(await cluster.succeed(['sequencers'])).toHaveLength(2);
  await cluster.seq('wait', '--for', 'standby');
});

test('a lone sequencer, and no spare node → --yes alone restarts nothing', async () => {
  await using cluster = await RolloutCluster.open();
  await cluster.startAll({ a: [] });
  await cluster.seq('wait', '--for', 'healthy');
  const refusal = { code: 81, called: [], error: { code: 'CONFIRMATION_NEEDED' } };
  expect(await cluster.rollOut(['sequencers', '--yes'])).toMatchObject(refusal);
  expect(await cluster.succeed(['sequencers', '--accept-outage'])).toEqual(['a']);

  await cluster.stage.servers[2]!.kill();
  expect(await cluster.rollOut(['nodes', '--yes'])).toMatchObject(refusal);
  expect(await cluster.succeed(['nodes', '--only', 'r1,r3'])).toEqual(['r3', 'r1']);
  await cluster.stage.servers[2]!.kill();
  expect(await cluster.succeed(['nodes', '--accept-outage'])).toEqual(['r1', 'r2']);
});

describe('a rollout that stops', () => {
  let cluster: RolloutCluster;
  const otherThan = (id: string) => ({ a: 'b', b: 'a', r1: 'r2' })[id]!;

  beforeAll(async () => {
    cluster = await RolloutCluster.open();
    await cluster.startAll({ a: cluster.child(COUNT), b: cluster.child(COUNT) });
    await cluster.seq('wait', '--for', 'standby');
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  const deploy = (apply: string, version: string) => (id: string) => {
    cluster.child(apply, version);
    return cluster.restart(id);
  };
  const restartWithoutChild = async (id: string) => {
    const flags = cluster.flags[id]!;
    cluster.flags[id] = [];
    await cluster.restart(id);
    cluster.flags[id] = flags;
  };
  const stopAndFail = async (id: string) => {
    await cluster.running.get(id)!.stop();
    throw new Error('it does not start');
  };

  test.for<[kind: string, what: string, command: (id: string) => unknown, timeout: string, message: RegExp]>([
    ['sequencers', 'fails', () => Promise.reject(new Error('no')), '1m', /exited with 1/],
    ['sequencers', 'leaves its target stopped', stopAndFail, '1m', /exited with 1/],
    ['sequencers', 'hangs', never, '10s', /has not ended/],
    ['sequencers', 'restarts nothing', () => undefined, '10s', /has not restarted/],
    [
      'sequencers',
      'restarts the wrong target',
      (id) => cluster.restart(otherThan(id)),
      '1m',
      /although it was the turn/,
    ],
    ['sequencers', 'deploys a build that diverges', deploy('return (state.n += 2);', '2'), '2m', /differs|diverged/],
    ['sequencers', 'deploys a build that crashes', deploy('process.exit(1);', '3'), '20s', /exit code 1/],
    [
      'sequencers',
      'deploys a build that crashes later',
      deploy(`globalThis.timer ??= setTimeout(() => process.exit(1), 2000); ${COUNT}`, '4'),
      '1m',
      /exit code 1/,
    ],
    ['sequencers', 'loses the child', restartWithoutChild, '1m', /without its child process/],
    ['nodes', 'restarts nothing', () => undefined, '10s', /has not restarted/],
    ['nodes', 'restarts the wrong target', (id) => cluster.restart(otherThan(id)), '1m', /although it was the turn/],
  ])(
    '%s: a command that %s → no further step, and the rollout can be continued',
    async ([kind, , command, timeout, message]) => {
      const stopAndContinue = async () => {
        const { code, called, data, error, stderr } = await cluster.rollOut(
          [kind, '--yes', '--timeout', timeout],
          command,
        );
        expect({ code, calls: called.length, done: data?.done }, stderr).toEqual({ code: 79, calls: 1, done: [] });
        expect(error!.message).toMatch(message);
        expect(error!.next.at(-1)).toContain(`--only ${data!.left.join()} -- `);
        expect(await cluster.unfinished()).toContainEqual(expect.stringContaining(`a rollout of the ${kind}`));

        cluster.child(COUNT);
        const continued = await cluster.succeed([kind, '--only', data!.left.join()]);
        expect(continued.toSorted()).toEqual(data!.left.toSorted());
      };
      await underKeyedLoad(cluster.urls, [''], stopAndContinue, crypto.randomUUID());
      expect(await cluster.unfinished()).toEqual([]);
    },
  );

  test('a command that is left running → no rollout starts until it has ended', async () => {
    // The timeout also limits the wait before the command, which includes a heartbeat of each sequencer.
    const args = ['rollout', 'nodes', '--yes', '--node-timeout', '2s', '--timeout', '20s', '--', 'sleep', '600'];
    const { stderr } = await runSeq(cluster.stage.home, args);
    expect(stderr).toContain('still runs as pid');
    const pid = Number(/still runs as pid (\d+)/.exec(stderr)![1]);
    try {
      expect(await cluster.seq('status', '-o', 'plain')).toContain(`pid ${pid}`);
      expect(await cluster.rollOut(['sequencers', '--yes', '--timeout', '5s'])).toMatchObject({ code: 75, called: [] });
    } finally {
      process.kill(pid);
    }
    expect(await cluster.succeed(['nodes'])).toHaveLength(3);
  });

  test.for([
    ['SIGINT', 130],
    ['SIGKILL', null],
  ] as const)(
    '%s → a second rollout was refused, and status lists the first until it is abandoned',
    async ([signal, exit]) => {
      let rollout: ChildProcess;
      let second: unknown;
      const interrupt = async () => {
        second = await cluster.rollOut(['nodes', '--yes']);
        rollout.kill(signal);
        await never();
      };
      const first = await cluster.rollOut(['sequencers', '--yes'], interrupt, {
        during: (child) => void (rollout = child),
      });
      expect(second).toMatchObject({ code: 75, called: [], error: { code: 'LOCK_BUSY' } });
      expect(first.code).toBe(exit);
      if (signal === 'SIGINT')
        expect(first.error!.next.at(-1)).toMatch(/^seq rollout sequencers .*--only [ab],[ab] -- /);
      expect(await cluster.unfinished()).toHaveLength(2);
      await cluster.seq('rollout', 'sequencers', '--abandon');
      expect(await cluster.unfinished()).toEqual([]);
    },
  );
});
