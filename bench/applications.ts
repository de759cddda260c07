// What does an application cost? Two clusters, one with `--apply` and examples/tally.mjs on both sequencers, are called
// through the client library with 200 bytes an item. `--only` takes `results`, `reads` or `digests`.
import { SequencerClient } from '../src/index.js';
import { TALLY } from '../src/lab/plan.js';
import { PrivateCluster } from '../src/lab/private-cluster.js';
import { DATA, nextKey } from './client/product.js';
import { interleave, timed } from './harness/rounds.js';
import { atLeast, atMost, type Bench, type Measuring } from './harness/words.js';
import { load } from './support/load.js';
import { exactCpuMs } from './support/process.js';

const CALLERS = 64;

/** The first byte of a block's first item says whether it gives a digest (d), results too (r), or neither. */
const SWITCHED = `const say = (message) => process.stdout.write(JSON.stringify(message) + '\\n');
say({ type: 'hello', protocol: 2, version: '1' });
require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
  const { type, lane, hash, items } = JSON.parse(line);
  if (type === 'open') say({ type: 'opened', lane, height: 0 });
  if (type !== 'committed') return;
  const gives = atob(items[0].data)[0];
  const state = 'dr'.includes(gives) ? hash.slice(0, 32) : undefined;
  say({ type: 'ack', lane, state, results: gives === 'r' ? items.map((_, index) => ({ index })) : undefined });
});`;

/** A client for each of the two sequencers. */
type Clients = Record<'leader' | 'follower', SequencerClient>;

async function withCluster(
  runArgs: string[],
  work: (clients: Clients, leaderPid: number) => Promise<void>,
): Promise<void> {
  const settings = { nodes: 3, sequencers: 2, persist: 'none', ttlMs: 3000, blockTimeMs: 1000, eager: true } as const;
  const cluster = await PrivateCluster.start({ ...settings, runArgs });
  const clients: SequencerClient[] = [];
  try {
    const leads = await cluster.waitForLeader();
    for (const name of [leads, cluster.sequencers.find((one) => one.name !== leads)!.name])
      clients.push(new SequencerClient({ urls: [cluster.url(name)] }));
    await work({ leader: clients[0]!, follower: clients[1]! }, cluster.pid(leads));
  } finally {
    for (const client of clients) client.close();
    await cluster.close();
  }
}

const submit = (client: SequencerClient) => client.submit({ key: nextKey(), data: DATA });

async function submitForResult(client: SequencerClient): Promise<void> {
  const [receipt] = await client.submit({ key: nextKey(), data: DATA }, { wait: 'result' });
  if (receipt?.result === undefined) throw new Error(`no result: ${receipt?.resultUnknown}`);
}

async function results(on: Measuring, plain: Clients, applying: Clients): Promise<void> {
  const side = (name: string, call: () => Promise<unknown>) => ({
    name,
    clients: Array.from({ length: CALLERS }, () => ({ send: () => call().then(() => 1), close: () => {} })),
  });
  const sides = [
    side('without a child', () => submit(plain.leader)),
    side('with results', () => submitForResult(applying.leader)),
  ];
  const measured = await load(sides, { rounds: on.pick(8, 4), windowMs: on.pick(2000, 700), warm: 2, say: on.say });
  on.table({ title: `${CALLERS} callers: ms a call, items a second`, unit: 'ms', rows: measured.rows });
  on.ratio({
    id: 'applications.results',
    what: `items/s with results over without a child, ${CALLERS} callers`,
    ...measured.ratio('without a child', 'with results'),
    goal: atLeast(0.5),
  });
}

async function reads(on: Measuring, clients: Clients): Promise<void> {
  const sides = Object.entries(clients).flatMap(([at, client]) => [
    { name: `submission at the ${at}`, work: async () => void (await submit(client)) },
    { name: `read at the ${at}`, work: async () => void (await client.query(null)) },
    { name: `read with after at the ${at}`, work: async () => void (await client.query(null, { after: 1 })) },
  ]);
  const measured = await interleave(sides, { rounds: on.pick(8, 4), perRound: on.pick(200, 50), warm: 3, say: on.say });
  on.table({ title: '1 caller: ms a call', unit: 'ms', rows: measured.rows });
  for (const at of Object.keys(clients))
    on.ratio({
      id: `applications.read.${at}`,
      what: `p50 of a linearizable read over a submission's, at the ${at}`,
      ...measured.ratio(`submission at the ${at}`, `read at the ${at}`),
      goal: atMost(1),
    });
}

/** One cluster serves all sides, because two equal clusters differ by more than the goal. */
async function digests(on: Measuring, { leader }: Clients, leaderPid: number): Promise<void> {
  const cpuMs = new Map<string, number>();
  const side = (name: string, first: string) => {
    const data = first.padEnd(DATA.length, '.');
    const work = async (): Promise<number> => {
      const before = exactCpuMs(leaderPid);
      const ms = await timed(() => leader.submit({ key: nextKey(), data }));
      cpuMs.set(name, (cpuMs.get(name) ?? 0) + exactCpuMs(leaderPid) - before);
      return ms;
    };
    return { name, work };
  };
  const kept = [side('a digest', 'd'), side('a digest and results', 'r')];
  const rounds = { rounds: on.pick(150, 60), perRound: 10, warm: 30, say: on.say };
  const measured = await interleave([side('no record', 'n'), ...kept], rounds);
  on.table({ title: '1 caller, a block for each item: ms a submission', unit: 'ms', rows: measured.rows });
  for (const [index, { name }] of kept.entries())
    on.ratio({
      id: `applications.history.${index === 0 ? 'digest' : 'results'}`,
      what: `p50 of a submission whose block leaves ${name} in history, over one that leaves nothing`,
      ...measured.ratio('no record', name),
      goal: atMost(1.05),
    });
  for (const { name } of kept) {
    const value = cpuMs.get(name)! / cpuMs.get('no record')!;
    on.figure({ what: `processor time of the leader with ${name}, over that without a record`, value, unit: '×' });
  }
  on.note(
    'The sides of `history` take turns in one cluster, so all pay for the replicas comparing digests once a poll.',
  );
}

export const bench: Bench = {
  title: 'results and reads of a state machine',
  limitS: 180,
  async run(on) {
    await withCluster(['--apply', '--', process.execPath, TALLY], async (applying) => {
      if (on.wants('results')) await withCluster([], (plain) => results(on, plain, applying));
      if (on.wants('reads')) await reads(on, applying);
    });
    if (on.wants('digests'))
      await withCluster(['--apply', '--', process.execPath, '-e', SWITCHED], (...cluster) => digests(on, ...cluster));
  },
};
