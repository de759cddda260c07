// Holders of one lock follow each other through faults, and write without a pause to two tables of PostgreSQL. One
// table checks the fence. The other is the control: it shows what the fence prevents.
import { expect, test } from 'vitest';
import { afterTest, endAllAfterEach, flagsOf, initialise, Link, redis } from '../support/live-sequencers.js';
import { LockRun } from '../support/locks.js';
import { until } from '../support/patience.js';
import { hasPostgres, startPostgres } from '../support/servers/postgres.js';
import { scaled } from '../support/scale.js';

endAllAfterEach();

const ROUNDS = scaled(12, 4);
const FAULTS = ['SIGSTOP of all', 'SIGSTOP of seq', 'SIGKILL of seq', 'a cut link'] as const;
const TABLES = `
  CREATE TABLE fences AS SELECT 0::bigint AS fence;
  CREATE TABLE fenced (id bigserial, fence bigint);
  CREATE TABLE unfenced (id bigserial, fence bigint);`;
/** It ignores SIGTERM, so it writes until it is killed. */
const JOB = `trap '' TERM; F=$SEQUENCER_FENCE
  { echo "UPDATE fences SET fence = $F WHERE fence <= $F;"
    while :; do
      echo "INSERT INTO unfenced (fence) VALUES ($F);"
      echo "WITH mine AS (SELECT FROM fences WHERE fence = $F FOR SHARE) INSERT INTO fenced (fence) SELECT $F FROM mine;"
      echo "SELECT 'tried $F';"
      sleep 0.02
    done; } | psql -qXAt`;

test.skipIf(!hasPostgres)(
  `lock: ${ROUNDS} faults → no stale write in the fenced table; in the control only after a pause of everything`,
  async () => {
    const [r1, r2, r3, postgres] = await Promise.all([redis(), redis(), redis(), startPostgres()]);
    afterTest(() => postgres.stop());
    await Promise.all([initialise({ r1, r2, r3 }), postgres.query(TABLES)]);
    const contender = async (): Promise<{ run: LockRun; links: Link[] }> => {
      const links = { r1: await Link.to(r1), r2: await Link.to(r2), r3: await Link.to(r3) };
      const flags = [...flagsOf(links), '--node-timeout', '500ms', '--ttl', '1500ms'];
      const run = new LockRun(['job', ...flags, '--', 'sh', '-c', JOB], postgres.env);
      afterTest(() => run.kill());
      return { run, links: Object.values(links) };
    };
    const paused: string[] = [];
    let holder = await contender();
    for (let round = 0; round < ROUNDS; round++) {
      const { run, links } = holder;
      const [, fence] = await run.says(/tried (\d+)\n/);
      holder = await contender();
      await holder.run.says(/waiting/, 'stderr');
      const fault = FAULTS[round % FAULTS.length]!;
      const resume = fault === 'SIGSTOP of all' ? run.pauseAll() : null;
      if (fault === 'a cut link') for (const link of links) link.cut();
      else run.kill(fault === 'SIGKILL of seq' ? 'SIGKILL' : 'SIGSTOP');
      await holder.run.says(/tried/);
      if (resume !== null) {
        paused.push(fence!);
        const before = run.stdout.length;
        await resume(() => until('stale writes', async () => run.stdout.length > before + 50 || undefined));
      }
      run.kill('SIGCONT');
      expect(await run.closed, `${fault}: ${run.stderr}`).toBe(fault === 'SIGKILL of seq' ? 'SIGKILL' : 75);
    }
    holder.run.kill();
    await holder.run.closed;
    const stale = (table: string): Promise<string[]> =>
      postgres.query(`SELECT fence FROM (SELECT id, fence, max(fence) OVER (ORDER BY id) AS top FROM ${table}) AS seen
        WHERE fence < top ORDER BY id`);
    const fenced = await stale('fenced');
    const unfenced = await stale('unfenced');
    const [totals] = await postgres.query('SELECT count(*), count(DISTINCT fence) FROM fenced');
    console.log(
      `${ROUNDS} faults; writes|holders: ${totals}; stale: ${fenced.length} fenced, ${unfenced.length} unfenced`,
    );
    expect(totals).toMatch(new RegExp(`\\|${ROUNDS + 1}$`));
    expect(fenced).toEqual([]);
    expect([...new Set(unfenced)]).toEqual(paused);
  },
  60_000 + ROUNDS * 20_000,
);
