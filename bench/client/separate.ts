// Callers that do not share a client, as if each were a process. Every caller has its own client object and its own
// connection to its leader, so no library can merge their calls. They do run in one process, on every side.
import { resolve } from 'node:path';
import { atLeast, type Measuring } from '../harness/words.js';
import { startBuild } from '../support/build.js';
import { findEtcd } from '../support/etcd.js';
import { FULL_ROUNDS, load, type LoadSide } from '../support/load.js';
import { findProgram } from '../support/peer.js';
import { SEQ } from '../support/program.js';
import { DELAYS, isDelayed, runDelayed, verifyDelays } from './delays.js';
import { startEtcdPeer } from './etcd.js';
import { startJetStream } from './jetstream.js';
import { fillWindows, using, WARM_CALLS } from './product.js';

export const CALLERS = 64;
const TOLERANCE = 0.4;
/** Idle lanes make blocks and renew leases. With the default timing, that would take CPU time from the peer's turns. */
export const FLEET_TIMING = { blockTime: '5s', flags: ['--eager', '--ttl', '15s'] };

/** `persist` is the setting of seq's Redis servers that matches the peer's durability. */
const PEERS = {
  jetstream: { find: () => findProgram('nats-server', 'nats-server'), start: startJetStream, persist: 'none' },
  etcd: { find: findEtcd, start: startEtcdPeer, persist: 'always' },
} as const;

interface Workload {
  name: string;
  peer: keyof typeof PEERS;
  what: string;
  goal: number;
  lanes?: number;
  delayed?: true;
}

const WORKLOADS: Workload[] = [
  { name: 'separate-one', peer: 'jetstream', what: 'one lane', goal: 1.3 },
  { name: 'separate-lanes', peer: 'jetstream', what: 'a lane each', goal: 0.75, lanes: CALLERS },
  { name: 'separate-cloud', peer: 'jetstream', what: DELAYS, goal: 1, delayed: true },
  { name: 'separate-one', peer: 'etcd', what: 'one lane, all synced', goal: 1 },
  { name: 'separate-lanes', peer: 'etcd', what: 'a lane each, all synced', goal: 1, lanes: CALLERS },
  { name: 'separate-cloud', peer: 'etcd', what: `${DELAYS}, all synced`, goal: 1, delayed: true },
];
const rowName = ({ name, peer }: Workload): string => `${name}.${peer}`;

/** Returns a function for each wanted row, which starts the row's servers and measures it. */
export function separateRows(on: Measuring): (() => Promise<void>)[] {
  return WORKLOADS.filter((one) => on.wants(rowName(one))).map((workload) => async () => {
    const { path, why } = PEERS[workload.peer].find();
    if (path === null) on.skip(`${rowName(workload)}: ${why}`);
    else if (workload.delayed && !isDelayed) await runDelayed(on, rowName(workload));
    else await withSides(on, workload, path, (sides) => measure(on, workload, sides));
  });
}

type Sides = [seq: LoadSide, peer: LoadSide];

async function withSides(
  on: Measuring,
  workload: Workload,
  program: string,
  work: (sides: Sides) => Promise<void>,
): Promise<void> {
  const { lanes } = workload;
  const { start, persist } = PEERS[workload.peer];
  const build = { name: 'seq', bin: SEQ, library: resolve('dist/index.js'), processes: 2, persist };
  await using(startBuild({ ...build, ...(lanes !== undefined && { lanes, ...FLEET_TIMING }) }), (seq) =>
    using(start(program, lanes), async (peer) => {
      await fillWindows(on, [seq, peer]);
      const sides: Sides = [
        { name: seq.name, clients: await seq.connect(CALLERS) },
        { name: peer.name, clients: await peer.connect(CALLERS) },
      ];
      try {
        await work(sides);
      } finally {
        for (const client of sides.flatMap(({ clients }) => clients)) client.close();
      }
    }),
  );
}

async function measure(on: Measuring, workload: Workload, sides: Sides): Promise<void> {
  const [seq, peer] = sides;
  const what = `${CALLERS} separate callers, ${workload.what}`;
  // Calls in one lane share blocks, so the code that runs once for each block warms up more slowly.
  const warmCalls = workload.lanes === undefined ? 2 * WARM_CALLS : WARM_CALLS;
  for (const { clients } of sides)
    for (let calls = 0; calls < warmCalls; calls += CALLERS) await Promise.all(clients.map((one) => one.send()));
  const measured = await load(sides, { ...on.pick(FULL_ROUNDS, { rounds: 6, windowMs: 700 }), warm: 3, say: on.say });
  on.table({ title: `${what}: ms a call, items a second`, unit: 'ms', rows: measured.rows });
  on.ratio({
    id: `client.${rowName(workload)}`,
    what: `items/s over ${peer.name}, ${what} (${seq.name})`,
    ...measured.ratio(peer.name, seq.name),
    goal: atLeast(workload.goal),
    tolerance: TOLERANCE,
  });
  if (!workload.delayed) return;
  const majoritySyncs = PEERS[workload.peer].persist === 'always' ? 2 : 0;
  // seq also syncs the leader's store.
  await verifyDelays(on, rowName(workload), seq, majoritySyncs + 1);
  await verifyDelays(on, rowName(workload), peer, majoritySyncs);
}
