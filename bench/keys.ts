// What do UUIDs cost as idempotency keys, once the de-duplication window is full? This build, the previous release and
// JetStream take turns in one run.
import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { waitUntil } from '../src/lab/processes.js';
import { startJetStream } from './client/jetstream.js';
import { DATA, fillWindows, newItems, sharingSide, using, windowKeys, type Product } from './client/product.js';
import { warmAll } from './client/rows.js';
import { buildPreviousRelease, NO_REGRESSION } from './harness/previous-release.js';
import { timed } from './harness/rounds.js';
import { atLeast, atMost, type Bench, type Goal, type Measuring, type Unit } from './harness/words.js';
import type { Build } from './journal/build.js';
import { counterKeys, startWithWindow } from './keys/builds.js';
import { measureBytesPerItem } from './keys/device-writes.js';
import { load, type Load, type LoadSide } from './support/load.js';
import { findProgram } from './support/peer.js';

type Builds = [current: Build, previous: Build];

const RATES: { what: string; callers: number; rate?: Goal; p99?: Goal }[] = [
  { what: '1 caller', callers: 1 },
  { what: '64 callers', callers: 64, rate: atLeast(1.3) },
  { what: '1,024 callers', callers: 1024, rate: atLeast(3), p99: atMost(0.5) },
];

async function compareRates(on: Measuring, what: string, sides: LoadSide[]): Promise<Load> {
  const measured = await load(sides, { rounds: on.pick(6, 2), windowMs: on.pick(1500, 500), say: on.say });
  on.table({ title: `${what}: ms a call, items a second`, unit: 'ms', rows: measured.rows });
  const { value } = measured.ratio(sides[1]!.name, sides[0]!.name);
  on.figure({ what: `${what}: rate over ${sides[1]!.name}`, value, unit: '×', goal: atLeast(1) });
  return measured;
}

async function measureRates(on: Measuring, builds: Builds, peer: Product): Promise<void> {
  const products = [...builds, peer];
  await warmAll(on, products);
  for (const { what, callers, ...goals } of RATES) {
    const sides = products.map((product) => sharingSide(product, callers));
    const { rows, ratio } = await compareRates(on, what, sides);
    for (const [at, { name }] of builds.entries()) {
      const values = { rate: ratio(peer.name, name).value, p99: rows[at]!.p99 / rows[2]!.p99 };
      for (const kind of ['rate', 'p99'] as const) {
        const goal = at === 0 ? goals[kind] : undefined;
        on.figure({ what: `${what}, ${name}: ${kind} over JetStream`, value: values[kind], unit: '×', goal });
      }
    }
  }
}

async function measureCounters(on: Measuring, builds: Builds): Promise<void> {
  const sides = builds.map(({ name, clients: [client] }) => {
    const key = counterKeys();
    const caller = { send: () => client!.submit({ key: key(), data: DATA }).then(() => 1), close: () => {} };
    return { name, clients: Array.from({ length: 1024 }, () => caller) };
  });
  await compareRates(on, 'counter keys', sides);
}

async function timeRestore(build: Build): Promise<number> {
  const backup = join(build.home, 'backup');
  await build.command('backup', 'create', backup, '--store', build.storeOf(0));
  return timed(() => build.command('backup', 'restore', backup, '--store', join(build.home, 'restored')));
}

/** The standby must be stopped. */
async function timeNewStandby(build: Build): Promise<number> {
  rmSync(build.storeOf(1), { recursive: true });
  const { height } = await build.clients[0]!.head();
  return timed(async () => {
    await build.startSequencer(1);
    await waitUntil({ what: 'the standby to have the chain', timeoutMs: 600_000, everyMs: 100 }, async () => {
      const status = (await (await fetch(`${build.urls[1]}/v1/status`)).json()) as { height: number };
      return status.height >= height || undefined;
    });
  });
}

async function timeResend({ clients: [client] }: Build, count: number): Promise<number> {
  const items = [...newItems(count)];
  for (let at = 0; at < count; at += 500) await client!.submit(items.slice(at, at + 500));
  const head = await client!.head();
  // Sorting UUIDs puts them into an order that is unrelated to their blocks.
  items.sort((a, b) => (a.key < b.key ? -1 : 1));
  return timed(async () => {
    const receipts = await client!.submit(items);
    if (receipts.some(({ height }) => height > head.height)) throw new Error('a known key was committed again');
  });
}

async function measureFullWindow(on: Measuring, builds: Builds, peer: Product): Promise<void> {
  const compare = async (what: string, unit: Unit, measure: (build: Build) => Promise<number>) => {
    if (!on.wants(what)) return;
    const values: number[] = [];
    for (const build of builds) {
      values.push(await measure(build));
      on.figure({ what: `${what}, ${build.name}`, value: values.at(-1)!, unit });
    }
    const value = values[0]! / values[1]!;
    on.figure({ what: `${what} over ${builds[1].name}`, value, unit: '×', goal: NO_REGRESSION });
  };
  if (on.wants('new standby')) for (const build of builds) await build.stopSequencer(1, 'SIGTERM');
  await fillWindows(on, on.wants('rates') ? [...builds, peer] : builds);
  // These two come first, while both chains have the same items.
  await compare('new standby', 'ms', timeNewStandby);
  await compare('restore', 'ms', timeRestore);
  if (on.wants('rates')) await measureRates(on, builds, peer);
  await compare('resend', 'ms', (build) => timeResend(build, windowKeys(on) / 10));
  if (process.getuid?.() !== 0) return on.skip('device bytes per item: a loop device needs root');
  await compare('device bytes per item', '', (build) => measureBytesPerItem(build, on.pick(10, 2)));
}

export const bench: Bench = {
  title: 'UUID keys and a full window, against JetStream and the previous release',
  limitS: 600,
  fullLimitS: 1800,
  async run(on) {
    const { version, folder } = await buildPreviousRelease();
    const withBuilds = (work: (builds: Builds) => Promise<void>): Promise<void> =>
      using(startWithWindow('this build', resolve(), windowKeys(on)), (current) =>
        using(startWithWindow(`release ${version}`, folder, windowKeys(on)), (previous) => work([current, previous])),
      );
    if (on.wants('counter keys')) await withBuilds((builds) => measureCounters(on, builds));
    const { path, why } = findProgram('nats-server', 'nats-server');
    if (path === null) return on.skip(`JetStream: ${why}`);
    await withBuilds((builds) => using(startJetStream(path), (peer) => measureFullWindow(on, builds, peer)));
  },
};
