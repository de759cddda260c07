// What does it cost that a load balancer sends a request to a follower? Measures the CPU time of both sequencers for
// one-item requests over TLS, in alternating rounds at the leader and at the follower.
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ConnectionPool } from '../src/core/net/http-pool.js';
import { sendToRoute } from '../src/core/sequencer-api/call-route.js';
import { makeCertificates } from '../test/support/network/certificates.js';
import { DATA, nextKey } from './client/product.js';
import { quantile } from './harness/statistics.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';
import { startBuild, type Build } from './journal/build.js';
import { exactCpuMs } from './support/process.js';
import { SEQ } from './support/program.js';

const CALLERS = 8;
/** Rounds are counted in requests, so that the JIT compiler has warmed up on a slow machine too. */
const ROUND_REQUESTS = 1500;
/** The cost of a forwarded request over that of a direct one. */
const MAX_RATIO = { keyed: 2, keyless: 3 };
const WARM_UP_ROUNDS = 3;

async function compare(
  on: Measuring,
  { urls, pids }: Build,
  agents: ConnectionPool,
  kind: 'keyed' | 'keyless',
): Promise<void> {
  const cpuMs = (): number => pids.reduce((sum, pid) => sum + exactCpuMs(pid), 0);
  const measureRequestMs = async (url: string): Promise<number> => {
    const beforeMs = cpuMs();
    let requests = 0;
    const call = async (): Promise<void> => {
      while (requests < ROUND_REQUESTS) {
        requests += 1;
        const headers = kind === 'keyed' ? { 'idempotency-key': nextKey() } : undefined;
        const answer = await sendToRoute('submit', { url, agents, headers, body: DATA, timeoutMs: 30_000 });
        if (answer.outcome !== 'answered') throw new Error(answer.why);
        if (answer.status !== 200) throw new Error(answer.body.toString());
        if ('seq-leader' in answer.headers !== (url === urls[1])) throw new Error('the leader has changed');
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, call));
    return (cpuMs() - beforeMs) / requests;
  };
  const rounds: { direct: number; forwarded: number; ratio: number }[] = [];
  for (let round = -WARM_UP_ROUNDS; round < on.pick(7, 3); round++) {
    const direct = await measureRequestMs(urls[0]!);
    const forwarded = await measureRequestMs(urls[1]!);
    if (round >= 0) rounds.push({ direct, forwarded, ratio: forwarded / direct });
  }
  const median = (field: keyof (typeof rounds)[0]): number =>
    quantile(
      rounds.map((round) => round[field]),
      0.5,
    );
  const what = `CPU time per ${kind} request over TLS`;
  for (const way of ['direct', 'forwarded'] as const)
    on.figure({ what: `${what}, ${way}`, value: median(way), unit: 'ms' });
  const goal = atMost(MAX_RATIO[kind]);
  on.figure({ what: `${what}, forwarded over direct`, value: median('ratio'), unit: '×', goal });
}

export const bench: Bench = {
  title: 'forwarding from a follower to its leader',
  limitS: 120,
  async run(on) {
    const directory = makeCertificates(['seq']);
    process.once('exit', () => rmSync(directory, { recursive: true }));
    const tls = { ca: join(directory, 'ca.crt'), cert: join(directory, 'seq.crt'), key: join(directory, 'seq.key') };
    const agents = new ConnectionPool({ ca: readFileSync(tls.ca) }, CALLERS);
    const build = await startBuild({ name: 'this build', bin: SEQ, tls });
    try {
      for (const kind of ['keyed', 'keyless'] as const) if (on.wants(kind)) await compare(on, build, agents, kind);
    } finally {
      agents.close();
      await build.stop();
    }
  },
};
