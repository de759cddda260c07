// @module-tag slow
// examples/fenced-job.sh and examples/copy-to-postgres.mjs, against a real PostgreSQL.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { afterTest, endAllAfterEach, flagsOf, initialise, redis, start } from '../../support/live-sequencers.js';
import { LockRun } from '../../support/locks.js';
import { until } from '../../support/patience.js';
import { hasPostgres, startPostgres, type Postgres } from '../../support/servers/postgres.js';
import { root } from '../../support/spawn-seq.js';

endAllAfterEach();

describe.skipIf(!hasPostgres)('examples with PostgreSQL', () => {
  let postgres: Postgres;
  beforeAll(async () => void (postgres = await startPostgres()));
  afterAll(() => postgres.stop());

  test('fenced job: its machine pauses beyond the lease → refused as soon as the next one has begun', async () => {
    const nodes = { r1: await redis() };
    await initialise(nodes);
    const job = (): LockRun => {
      const args = ['report', ...flagsOf(nodes), '--node-timeout', '2s', '--ttl', '2s'];
      const run = new LockRun([...args, '--', join(root, 'examples/fenced-job.sh')], postgres.env);
      afterTest(() => run.kill());
      return run;
    };
    const first = job();
    first.child.stdin.write("it's one\n");
    await first.says(/wrote/);
    const resume = first.pauseAll();
    const next = job();
    await next.says(/began/);
    first.child.stdin.write('stale\n');
    await resume(() => first.says(/not written.*stale/, 'stderr'));
    next.child.stdin.end('two\n');
    expect([await first.closed, await next.closed]).toEqual([75, 0]);
    expect(await postgres.query('SELECT line FROM report ORDER BY id')).toEqual(["it's one", 'two']);
  });

  test('copy: killed and started again → every item once; a cursor of another chain → CURSOR_LOST', async () => {
    const nodes = { r1: await redis() };
    await initialise(nodes);
    const sequencer = await start('a', nodes);
    const copy = () => {
      const env = { ...postgres.env, SEQ_URLS: sequencer.url };
      const child = spawn(process.execPath, [join(root, 'examples/copy-to-postgres.mjs')], { env });
      afterTest(() => child.kill('SIGKILL'));
      return child;
    };
    const keys: string[] = [];
    const copied = (): Promise<string[]> =>
      postgres
        .query("SELECT key FROM items WHERE data = convert_to(key, 'UTF8') ORDER BY height, index")
        .catch(() => []);
    for (const round of [1, 2]) {
      const child = copy();
      for (const key of [`${round}'); DROP TABLE items; --`, `${round} \\q`]) {
        await until('a receipt', () => sequencer.submit(key));
        keys.push(key);
      }
      await until('the rows', async () => (await copied()).length >= keys.length || undefined);
      child.kill('SIGKILL');
    }
    expect(await copied()).toEqual(keys);

    // The chain is replaced by one that has other blocks.
    const others = { r1: await redis() };
    await initialise(others);
    const other = await start('b', others);
    await until('a receipt', () => other.submit('new'));
    sequencer.url = other.url;
    const child = copy();
    const said = child.stderr.toArray();
    expect(await once(child, 'close')).toEqual([76, null]);
    expect((await said).join('')).toContain('CURSOR_LOST');
    expect(await copied()).toEqual(keys);
  });
});
