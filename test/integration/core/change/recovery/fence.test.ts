// @module-tag slow
// The fence across recoveries, with real servers and sequencers (docs/LOCKS.md).
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { client, endAllAfterEach, flagsOf, initialise, redis, start } from '../../../../support/live-sequencers.js';
import { LockRun } from '../../../../support/locks.js';
import { until } from '../../../../support/patience.js';
import { newHome, runSeq } from '../../../../support/spawn-seq.js';

endAllAfterEach();

test('fence: one store is restored twice, then above a given fence → epochs repeat, fences do not', async () => {
  const [r1, r2, r3] = await Promise.all([redis(), redis(), redis()]);
  const nodes = { r1, r2, r3 };
  const home = newHome();
  const flags = [...flagsOf(nodes), '--node-timeout', '2s'];
  const lock = (): LockRun => new LockRun(['job', ...flags, '--no-wait', '--', 'sh', '-c', 'echo $SEQUENCER_FENCE']);
  // The first leader would record settings that are left open, and begin a second term for that.
  const settings = ['--producer=batch', '--dedup-window=1d', '--dedup-items=1000', '--max-block-bytes=1MiB'];
  await initialise(nodes, settings);

  /** One term on this store. The key is new in the first one, and a repeat in the others. */
  const lead = async (store: string): Promise<{ epoch: number; fence: bigint }> => {
    const sequencer = await start('a', nodes, [], store);
    const receipt = await until('a receipt', () => sequencer.submit('key'));
    const leader = await until('the lead', () => sequencer.get<{ epoch: number; fence: string }>('/leader'));
    expect(receipt).toMatchObject({ epoch: leader.epoch, fence: leader.fence });
    sequencer.child.kill('SIGTERM');
    await until('its end', async () => sequencer.ended() ?? undefined);
    return { epoch: leader.epoch, fence: BigInt(leader.fence) };
  };
  const restore = async (name: string, ...more: string[]): Promise<{ epoch: number; fence: bigint }> => {
    const store = join(home, name);
    cpSync(join(home, 'backup'), store, { recursive: true });
    for (const server of Object.values(nodes)) await server.restart({ wipe: true });
    const recover = ['cluster', 'recover', ...flags, '--store', store, '--old-server-is-gone', 'r1,r2,r3', ...more];
    const plan = JSON.parse((await runSeq(home, [...recover, '--dry-run', '-o', 'json'])).stdout) as {
      data: { digest: string };
    };
    const done = await runSeq(home, [...recover, '--accept-possible-loss', '--confirm', plan.data.digest]);
    expect(done.code, done.stderr).toBe(0);
    return lead(store);
  };

  const before = await lead(join(home, 'backup'));
  const first = await restore('first');
  const second = await restore('second');
  expect(second.epoch).toBe(first.epoch);
  expect(first.fence).toBeGreaterThan(before.fence);
  expect(second.fence).toBeGreaterThan(first.fence);
  const above = 8_000_000_000_000_000_000n;
  expect((await restore('third', '--fence-above', String(above))).fence).toBeGreaterThan(above);

  const paused = lock();
  expect([await paused.closed, paused.stdout]).toEqual([75, '']);
  expect(paused.stderr).toContain('LOCKS_PAUSED');
  // The minute passes.
  for (const server of Object.values(nodes)) await client(server).hset('seq:node:admission', 'locks_doubt', '1 blind');
  const granted = lock();
  expect(await granted.closed, granted.stderr).toBe(0);
  expect(BigInt(granted.stdout)).toBeGreaterThan(above);
}, 120_000);
