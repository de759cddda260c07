// A fleet as an operator runs it: three servers, three processes of `seq run --lanes`, a lease of 3 s. What do its lanes
// cost at rest and at work, and what do they notice when something comes or goes? The full form has 1,000 lanes.
// BENCH_SECONDS sets how long the idle fleet is observed.
import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { emptied, joined, killed, stopped } from './fleet/changes.js';
import { RunningFleet } from './fleet/running-fleet.js';
import { median } from './harness/statistics.js';
import { atLeast, atMost, type Bench, type Measuring } from './harness/words.js';
import { itemsBody, load, submitClient, type Client } from './support/load.js';
import { usage } from './support/process.js';
import { runSeq, type Run } from './support/program.js';

const IDS = ['seq-a', 'seq-b', 'seq-c'];
const CLIENTS = 16;
const LISTINGS = ['lane ls', 'status --lanes tile-*'];
/** For 10,000 lanes, which one process leads. Three processes with the default lease would need more than two cores. */
const LONG_LEASE = ['--ttl', '15s', '--block-time', '5s'];

const CASES: Record<string, (on: Measuring, fleet: RunningFleet) => Promise<void>> = {
  'rest: idle': idle,
  'rest: commands': timeListings,
  'work: one busy lane': oneBusy,
  // First, because it gives every lane blocks, which a process that joins has to catch up with.
  'server: restarts empty': emptied,
  'processes: kill, join, SIGTERM': async (on, fleet) => {
    // The quiet commits that the kill is compared with must not meet what follows a re-admission.
    await setTimeout(on.pick(20_000, 0));
    await killed(on, fleet, 'seq-c');
    await joined(on, fleet, 'seq-c');
    await stopped(on, fleet, 'seq-a');
  },
  'work: throughput': throughput,
};

export const bench: Bench = {
  title: 'many lanes in three processes: at rest, at work, and when a process or a server goes',
  limitS: 300,
  async run(on) {
    const wanted = Object.entries(CASES).filter(([name]) => on.wants(name));
    if (wanted.length > 0)
      await withFleet(on, on.pick(1000, 100), async (fleet) => {
        on.figure({ what: 'lanes', value: fleet.lanes.length, unit: '' });
        for (const [, measure] of wanted) {
          for (const id of IDS) if (!fleet.processes.has(id)) await fleet.run(id);
          await fleet.balanced();
          await measure(on, fleet);
        }
      });
    // It takes as long as all the rest, so it runs only when `--only` names it.
    if (wanted.length === 0 && on.wants('10,000 quiet lanes')) await withFleet(on, 10_000, (fleet) => idle(on, fleet));
  },
};

async function withFleet(on: Measuring, lanes: number, use: (fleet: RunningFleet) => Promise<void>): Promise<void> {
  const at = Date.now();
  const fleet = await (lanes > 1000
    ? RunningFleet.start(lanes, ['seq-a'], LONG_LEASE)
    : RunningFleet.start(lanes, IDS, []));
  on.say(`${lanes} lanes made, started and balanced in ${Math.round((Date.now() - at) / 1000)} s`);
  await use(fleet).finally(() => fleet.stop());
}

async function idle(on: Measuring, fleet: RunningFleet): Promise<void> {
  const pids = [...fleet.processes.values()].map(({ child }) => child.pid!);
  const read = () => ({
    processes: pids.map((pid) => usage(pid).cpuMs),
    servers: fleet.servers.map(({ pid }) => usage(pid).cpuMs),
    written: pids.map((pid) => Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1])),
  });
  // The log says how often a line of the start was repeated up to 15 s later.
  await setTimeout(on.pick(30_000, 8000));
  const before = read();
  const at = Date.now();
  // Long enough for the probes and presence records that quiet lanes repeat every few minutes.
  const watchMs = 1000 * Number(process.env['BENCH_SECONDS'] ?? on.pick(180, 3));
  await setTimeout(watchMs);
  const after = read();
  const ms = Date.now() - at;
  const most = (part: keyof typeof after): number => Math.max(...after[part].map((one, i) => one - before[part][i]!));
  const sockets =
    String(await fleet.clients[0]!.client('LIST'))
      .trim()
      .split('\n').length - 1;
  for (const { id, event, lane } of fleet.linesSince(at).slice(0, 5))
    on.say(`at rest, ${id} logged ${event} of ${lane}`);
  const scale = Math.max(1, fleet.lanes.length / 1000);
  for (const [what, value, unit, goal] of [
    ['memory of a process', Math.max(...pids.map((pid) => usage(pid).rssMb)), 'MB', 400 * scale],
    ['sockets of a process to a node', sockets / pids.length, '', 12],
    ['processor of a process', (most('processes') / ms) * 100, '%', 12 * scale],
    ['processor of a server', (most('servers') / ms) * 100, '%', 5 * scale],
    [`bytes that a process writes to disk in ${watchMs / 1000} s`, most('written'), '', 0],
    ['leaderships lost', fleet.linesSince(at).filter(({ event }) => event === 'leadership-ended').length, '', 0],
  ] as const)
    on.figure({ what: `${fleet.lanes.length} idle lanes: ${what}`, value, unit, goal: atMost(goal) });
}

async function timeListings(on: Measuring, fleet: RunningFleet): Promise<void> {
  for (const command of LISTINGS) {
    const runs: Run[] = [];
    while (runs.length < 3) runs.push(await runSeq([...command.split(' '), ...fleet.flags], { watchMemory: true }));
    const peakMb = Math.max(...runs.map((run) => run.peakMb));
    on.figure({ what: `seq ${command}, p50`, value: median(runs.map(({ ms }) => ms)), unit: 'ms', goal: atMost(1500) });
    on.figure({ what: `seq ${command}: memory`, value: peakMb, unit: 'MB', goal: atMost(150) });
  }
}

/** Sends to the leader of each lane in turn. */
function clientOf(fleet: RunningFleet, lanes: string[], items: number): Client {
  const all = lanes.map((lane) => submitClient(fleet.port(fleet.order(lane)[0]!), itemsBody(items, 200), items, lane));
  let next = 0;
  return { send: () => all[next++ % all.length]!.send(), close: () => all.forEach((one) => one.close()) };
}

async function oneBusy(on: Measuring, fleet: RunningFleet): Promise<void> {
  await withFleet(on, 1, async (alone) => {
    const sides = [
      { name: 'alone', clients: [clientOf(alone, ['tile-0'], 1)] },
      { name: 'among quiet lanes', clients: [clientOf(fleet, ['tile-0'], 1)] },
    ];
    const { rows } = await load(sides, { rounds: on.pick(8, 3), windowMs: 500, warm: 3 });
    for (const { clients } of sides) clients[0]!.close();
    on.table({ title: 'One item after the other in one lane of a fleet', unit: 'ms', rows });
    on.figure({
      what: 'a commit among quiet lanes against alone, p50',
      value: rows[1]!.p50 / rows[0]!.p50,
      unit: '×',
      goal: atMost(1.3),
    });
  });
}

async function throughput(on: Measuring, fleet: RunningFleet): Promise<void> {
  const hundred = fleet.lanes.slice(0, 100);
  for (const items of [1, 100, 1000]) {
    const clients = (lanesOf: (client: number) => string[]) =>
      Array.from({ length: CLIENTS }, (_, at) => clientOf(fleet, lanesOf(at), items));
    const sides = [
      { name: 'one lane', clients: clients(() => ['tile-0']) },
      { name: '100 lanes', clients: clients((client) => hundred.filter((_, at) => at % CLIENTS === client)) },
    ];
    const result = await load(sides, { rounds: on.pick(6, 2), windowMs: 1000, warm: on.pick(4, 1) });
    for (const client of sides.flatMap((side) => side.clients)) client.close();
    on.table({ title: `${CLIENTS} clients, ${items} items a request`, unit: 'ms', rows: result.rows });
    const { value } = result.ratio('one lane', '100 lanes');
    on.figure({
      what: `items/s of 100 lanes against one lane, ${items} a request`,
      value,
      unit: '×',
      // With one item a request, 16 requests share a block in one lane, and each is a block of its own over 100 lanes.
      ...(items > 1 && { goal: atLeast(0.7) }),
    });
  }
}
