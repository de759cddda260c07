// @module-tag slow
// The feed of many lanes on real servers and stores: a move, removals, a purge, a recovery, and `stream tail --lanes`.
import { expect, test } from 'vitest';
import { SequencerClient } from '../../../../src/index.js';
import { ALL, cluster, done, LONG_MS, run, seq } from '../../../support/stories/fleet-operator.js';
import { eventually } from '../../../support/patience.js';

test(
  'a consumer that is away during a move, removals and a recovery → gets each item once',
  { timeout: LONG_MS },
  async () => {
    const nodes = await cluster(['c-moved', 'c-early', 'other']);
    const start = (group: string) => run(nodes, ALL, undefined, ['--group', group]);
    const steer = (...args: string[]) => eventually(() => done(nodes, 'lane', ...args, '--across-groups'));
    const remove = async (...args: string[]): Promise<void> => {
      const { digest } = (await done(nodes, 'lane', 'rm', ...args, '--dry-run')).data!;
      await done(nodes, 'lane', 'rm', ...args, '--confirm', digest);
    };
    const cursors = new Map<string, string>();
    const consume = async (url: string): Promise<string[]> => {
      const seen: string[] = [];
      for await (const event of new SequencerClient({ urls: [url] }).followLanes('c-*', { cursors, follow: false })) {
        if (event.type === 'item') seen.push(event.key!);
        if (event.type === 'complete') seen.push(`${event.lane} complete`);
        if (event.type === 'checkpoint') for (const lane of event.forget) cursors.delete(lane);
        if (event.type !== 'problem') cursors.set(event.lane, event.cursor);
        else if (!event.retryable) seen.push(`${event.lane} ${event.code}`);
      }
      return seen;
    };
    /** A starved process is reported as down, and delivers its lanes later. */
    const expectNext = async (url: string, expected: string[]): Promise<void> => {
      const seen: string[] = [];
      await eventually(async () => {
        seen.push(...(await consume(url)));
        expect(seen.length).toBeGreaterThanOrEqual(expected.length);
      });
      expect(seen.sort()).toEqual(expected);
    };

    const one = await start('one');
    for (const lane of ['c-moved', 'c-early', 'other']) await one.submit(lane, `${lane} 1`);
    await remove('c-early');
    await expectNext(one.address, ['c-early 1', 'c-early complete', 'c-moved 1']);

    await steer('balance');
    const two = await start('two');
    await steer('move', 'c-moved', '--to', 'two');
    await two.submit('c-moved', 'c-moved 2');
    await done(nodes, 'lane', 'add', 'c-brief');
    await one.submit('c-brief', 'c-brief 1');
    await remove('c-brief');
    await expectNext(one.address, ['c-brief 1', 'c-brief complete', 'c-moved 2']);
    await eventually(async () => {
      await expectNext(one.address, []);
      expect([...cursors.keys()].sort()).toEqual(['*', 'c-moved']);
    });

    await remove('c-early', '--purge');
    await expectNext(two.address, []);
    const tail = (...flags: string[]) => seq(nodes, 'stream', 'tail', '--items', ...flags);
    const { items } = (await tail('--lanes', 'c-*')).data as unknown as { items: { lane: string; data: string }[] };
    expect(items.map(({ lane, data }) => `${lane}: ${data}`).sort()).toEqual([
      'c-brief: c-brief 1',
      'c-moved: c-moved 1',
      'c-moved: c-moved 2',
    ]);
    expect((await tail('--lanes', 'c-*', '--from', '1')).error).toMatchObject({ code: 'LANE_REMOVED' });
    expect((await tail('--lanes', 'none-*')).error).toMatchObject({ code: 'LANE_NOT_FOUND' });

    await Promise.all([one.kill(), two.kill()]);
    await Promise.all(Object.values(nodes).map((node) => node.restart({ wipe: true })));
    const recover = [
      'cluster',
      'recover',
      '--store',
      one.store,
      '--store',
      two.store,
      '--old-server-is-gone',
      'r1,r2,r3',
    ];
    const { digest } = (await done(nodes, ...recover, '--dry-run')).data!;
    await done(nodes, ...recover, '--accept-possible-loss', '--confirm', digest);
    const [again] = await Promise.all([
      run(nodes, ALL, one.store, ['--group', 'one'], {}, one.id),
      run(nodes, ALL, two.store, ['--group', 'two'], {}, two.id),
    ]);
    await again.submit('c-moved', 'c-moved 3');
    await expectNext(again.address, ['-list-was-lost- LANES_FORGOTTEN', 'c-moved 3']);
  },
);
