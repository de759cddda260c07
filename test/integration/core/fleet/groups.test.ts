// @module-tag slow
// Groups on real servers: assignment, moves, a lost group, and what backups and recoveries make of an old copy.
// test/sim/lanes interrupts the moves.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { TALLY } from '../../../../src/lab/plan.js';
import { ALL, cluster, done, LONG_MS, run, seq, typed, type Nodes } from '../../../support/stories/fleet-operator.js';
import { eventually } from '../../../support/patience.js';
import { newHome } from '../../../support/spawn-seq.js';
import { runUnderAclRule } from '../../../support/servers/under-acl-rule.js';

runUnderAclRule();

type Process = Awaited<ReturnType<typeof run>>;
const ACROSS = ['--across-groups', '--timeout', '100s'];

const start = (nodes: Nodes, group: string): Promise<Process> => run(nodes, ALL, undefined, ['--group', group]);

async function expectRunning({ address }: Process, names: string[]): Promise<void> {
  await eventually(async () => {
    const { lanes } = (await (await fetch(`${address}/v1/lanes`)).json()) as { lanes: { lane: string }[] };
    expect(lanes.map(({ lane }) => lane).sort()).toEqual(names);
  });
}

/** A starved process may miss its heartbeat, and a command then refuses to count on it. */
const steer = (nodes: Nodes, ...args: string[]): Promise<unknown> =>
  eventually(() => done(nodes, 'lane', ...args, ...ACROSS));

/** The lane `a` has a block in each group. Group `one` has its old copy. */
async function afterMove(): Promise<{ nodes: Nodes; one: Process; two: Process; heights: number[] }> {
  const nodes = await cluster(['a', 'b']);
  const one = await start(nodes, 'one');
  const before = await one.submit('a', 'before');
  await steer(nodes, 'balance');
  const two = await start(nodes, 'two');
  await steer(nodes, 'move', 'a', '--to', 'two');
  await expectRunning(one, ['b']);
  await expectRunning(two, ['a']);
  return { nodes, one, two, heights: [before, await two.submit('a', 'after')] };
}

test('a group is lost → status names it, and its lanes move with their keys', { timeout: LONG_MS }, async () => {
  const { nodes, one, two, heights } = await afterMove();
  const expectStatus = (data: object): Promise<unknown> =>
    eventually(async () => expect((await seq(nodes, 'status', '--lane', 'a')).data).toMatchObject(data));
  const findings: unknown = expect.arrayContaining([expect.objectContaining({ code: 'GROUP_NO_STANDBY' })]);
  await expectStatus({ report: { findings }, absent: [] });
  await eventually(async () => {
    const { data } = await done(nodes, 'lane', 'add', 'c', 'd', 'e', 'f', '--dry-run');
    expect((data!.lanes as { group?: string }[]).map(({ group }) => group).sort()).toEqual([
      'one',
      'one',
      'two',
      'two',
    ]);
  });
  await two.kill();
  await expectStatus({ reasonCode: 'NO_LEADER', reason: expect.stringContaining('group two') as string });
  await expectRunning(one, ['b']);
  await steer(nodes, 'balance', '--empty', 'two');
  expect([await one.submit('a', 'before'), await one.submit('a', 'after')]).toEqual(heights);
  let attempts = 0;
  await eventually(async () => {
    const add = ['lane', 'add', `new-${++attempts}`];
    await done(nodes, ...add);
    expect((await done(nodes, ...add)).data).toMatchObject({ lanes: [{ how: 'listed', group: 'one' }] });
  });
});

test('--keep → a move copies the history, and an old copy gets a newer snapshot', { timeout: LONG_MS }, async () => {
  const nodes = await cluster(['a'], ['--dedup-items', '1']);
  const flags = [
    '--keep',
    '30d',
    '--retain-uncopied=0',
    '--retain-blocks',
    '4',
    '--apply',
    '--',
    process.execPath,
    TALLY,
  ];
  const submitAndSnapshot = async ({ id, address, submit }: Process): Promise<void> => {
    for (let item = 0; item < 12; item++) await submit('a', `${id}-${item}`);
    await eventually(async () =>
      expect((await fetch(`${address}/v1/lanes/a/snapshots`, { method: 'POST' })).ok).toBe(true),
    );
  };
  const one = await run(nodes, ALL, undefined, ['--group', 'one', ...flags]);
  await submitAndSnapshot(one);
  await steer(nodes, 'balance');
  const two = await run(nodes, ALL, undefined, ['--group', 'two', ...flags]);
  await steer(nodes, 'move', 'a', '--to', 'two');
  await expectRunning(one, []);
  expect(await two.status('a')).toMatchObject({ firstHeight: 1 });

  await submitAndSnapshot(two);
  await steer(nodes, 'move', 'a', '--to', 'one');
  const { height } = await two.line(/snapshot at height \d+ taken/);
  expect((await one.line(/snapshot at height \d+ offered/))['height']).toBeGreaterThanOrEqual(height as number);
  expect(one.lines().filter(({ lane, code }) => lane === 'a' && code === 'RETENTION_LOST')).toEqual([]);
});

test('a group without the child → the lane stays, and an old copy has its snapshot', { timeout: LONG_MS }, async () => {
  const nodes = await cluster(['a'], ['--dedup-items', '1']);
  const flags = ['--keep', '8', '--retain-uncopied=0', '--retain-blocks', '8', '--snapshot-every', '4'];
  const startIn = (group: string, ...child: string[]): Promise<Process> =>
    run(nodes, ALL, undefined, ['--group', group, ...flags, ...(child.length > 0 ? ['--apply', '--', ...child] : [])]);
  const expectAnswer = ({ address }: Process): Promise<unknown> =>
    eventually(async () =>
      expect((await fetch(`${address}/v1/lanes/a/query`, { method: 'POST', body: '{}' })).status).toBe(200),
    );
  const one = await startIn('one', process.execPath, TALLY);
  for (let item = 0; item < 24; item++) await one.submit('a', `k${item}`);
  await steer(nodes, 'balance');
  await eventually(async () => expect(await one.status('a')).not.toMatchObject({ firstHeight: 1 }));

  // This child never answers, so the move is still open when its process is replaced.
  const stuck = await startIn('two', 'sleep', '600');
  const move = ['lane', 'move', 'a', '--to', 'two', '--across-groups'];
  await eventually(async () =>
    expect((await seq(nodes, ...move, '--timeout', '2s')).error?.code).toBe('LANES_NOT_MOVED'),
  );
  await stuck.kill();
  const childless = await startIn('two');
  const findings: unknown = expect.arrayContaining([expect.objectContaining({ code: 'MOVE_BLOCKED' })]);
  for (const scope of ['--lane=a', '--lanes=*'])
    await eventually(async () =>
      expect((await seq(nodes, 'status', scope)).data).toMatchObject({ report: { findings } }),
    );
  await eventually(async () => expect(await childless.status('a')).toMatchObject({ relayedFrom: one.id }));
  await expectAnswer(childless);
  expect((await done(nodes, ...move, '--dry-run')).warnings?.join()).toContain('child process');

  await steer(nodes, 'move', 'a', '--to', 'two', '--accept-missing', 'child');
  await expectRunning(one, []);
  await childless.kill();
  await expectAnswer(await startIn('two', process.execPath, TALLY));
});

test('an old copy → neither a backup nor a recovery takes it for the lane', { timeout: LONG_MS }, async () => {
  const { nodes, one, two, heights } = await afterMove();
  const partial = await typed(['backup', 'create', join(newHome(), 'partial'), '--http', one.address, '-o', 'json']);
  expect(partial.warnings?.join()).toContain('other groups run a,');
  await Promise.all([one.kill(), two.kill()]);
  const target = join(newHome(), 'backup');
  const warningsAfterSaving = async ({ store }: Process): Promise<string> => {
    const saved = await typed(['backup', 'create', target, '--store', store, '-o', 'json']);
    expect(saved.warnings?.join()).toContain('other groups run');
    return (await typed(['backup', 'verify', target, '-o', 'json'])).warnings?.join() ?? '';
  };
  expect(await warningsAfterSaving(one)).toContain('only an old copy of lane a');
  expect(await warningsAfterSaving(two)).toBe('');

  await Promise.all(Object.values(nodes).map((node) => node.restart({ wipe: true })));
  const recover = async ({ store }: Process): Promise<string | undefined> => {
    const command = ['cluster', 'recover', '--store', store, '--old-server-is-gone', 'r1,r2,r3'];
    const { digest } = (await done(nodes, ...command, '--dry-run')).data!;
    return (await seq(nodes, ...command, '--accept-possible-loss', '--confirm', digest)).error?.message;
  };
  expect(await recover(one)).toContain('has moved to group two');
  expect(await recover(two)).toBeUndefined();
  const restarted = await run(nodes, ALL, two.store, ['--group', 'two']);
  expect(await restarted.submit('a', 'after')).toBe(heights[1]);
  await expectRunning(restarted, ['a']);
});
