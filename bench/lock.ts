// How soon does the next command of `seq lock` start: after a clean end, and after the lease of a holder that was
// killed? Real processes. The commands read the machine's clock themselves, and the nodes say when the lease ends.
import { Redis } from 'ioredis';
import { LockRun } from '../test/support/locks.js';
import { startRedis } from '../test/support/servers/redis-server.js';
import { quantile } from './harness/statistics.js';
import { atMost, type Bench } from './harness/words.js';
import { runNode, SEQ } from './support/program.js';

/** Says the time when it starts, and again when a line of input ends it. */
const JOB = ['sh', '-c', 'echo "began $(date +%s%3N)"; read -r line; echo "ended $(date +%s%3N)"'];

export const bench: Bench = {
  title: 'seq lock: the next command after a clean end, and after the lease of a killed holder',
  limitS: 200,
  async run(on) {
    const servers = await Promise.all([startRedis(), startRedis(), startRedis()]);
    const clients = servers.map(({ port }) => new Redis(port, '127.0.0.1'));
    const nodes = servers.flatMap(({ url }, at) => ['--node', `r${at + 1}=${url}`]);
    const contender = (): LockRun => new LockRun(['job', ...nodes, '--ttl', '2s', '--', ...JOB]);
    const timeOf = async (run: LockRun, word: string): Promise<number> =>
      Number((await run.says(new RegExp(`${word} (\\d+)\n`)))[1]);
    /** When the lease has ended on a quorum. */
    const leaseEnd = async (): Promise<number> => {
      const leases = await Promise.all(clients.map((client) => client.hget('seq:locks', 'job')));
      return leases.map((lease) => Number.parseInt(lease ?? '0', 10)).sort((a, b) => a - b)[1]!;
    };
    const runs: LockRun[] = [];
    try {
      await runNode([SEQ, 'cluster', 'init', ...nodes]);
      runs.push(contender());
      await timeOf(runs[0]!, 'began');
      for (const after of ['a clean end', 'the lease of a killed holder']) {
        const gaps: number[] = [];
        for (let round = 0; round < on.pick(100, 20); round += 1) {
          const holder = runs.at(-1)!;
          const next = contender();
          runs.push(next);
          await next.says(/waiting/, 'stderr');
          if (after === 'a clean end') holder.child.stdin.end('\n');
          else holder.kill();
          const from = await (after === 'a clean end' ? timeOf(holder, 'ended') : holder.ended.then(leaseEnd));
          gaps.push((await timeOf(next, 'began')) - from);
        }
        const what = `the next command after ${after}`;
        on.figure({
          what: `${what}, p50 of ${gaps.length}`,
          value: quantile(gaps, 0.5),
          unit: 'ms',
          goal: atMost(100),
        });
        on.figure({ what: `${what}, the slowest`, value: quantile(gaps, 1), unit: 'ms', goal: atMost(100) });
      }
    } finally {
      for (const run of runs) run.kill();
      for (const client of clients) client.disconnect();
      await Promise.all(servers.map((server) => server.stop()));
    }
  },
};
