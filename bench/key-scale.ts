// What does the key index cost with ten million keys, or with a million in the short form? The previous release runs on
// the same store, as the reference.
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { waitUntil } from '../src/lab/processes.js';
import { DATA, nextKey, sharingSide, using } from './client/product.js';
import { buildPreviousRelease } from './harness/previous-release.js';
import { timed } from './harness/rounds.js';
import { atLeast, atMost, type Bench, type Measuring } from './harness/words.js';
import { startBuild, type Build } from './support/build.js';
import { counterKeys, startWithWindow } from './keys/builds.js';
import { load, submitClient, type Client } from './support/load.js';
import { SEQ } from './support/program.js';

/** The index does not depend on the size of the items. */
const TINY_ITEM = Buffer.from('x');
const BATCH_ITEMS = 2000;
const FLEET_TIMING = { blockTime: '20s', flags: ['--eager', '--ttl', '60s'] };

interface Previous {
  version: string;
  bin: string;
}

const readAnonymousMb = (pid: number): number =>
  Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1024;

/** A fleet is ready before all its lanes are open. The wait for the old lease is not part of a start. */
async function startAllLanes(build: Build, bin: string, lanes: number): Promise<void> {
  await build.startSequencer(0, bin);
  for (let lane = 0; lane < lanes; lane++)
    await waitUntil({ what: `lane-${lane} to open`, timeoutMs: 300_000, everyMs: 100 }, async () => {
      const response = await fetch(`${build.urls[0]}/v1/lanes/lane-${lane}/status`);
      await response.arrayBuffer();
      return response.ok || undefined;
    });
}

async function measureRestart(build: Build, bin: string, lanes: number): Promise<{ ms: number; mb: number }> {
  await build.stopSequencer(0, 'SIGKILL');
  const ms = await timed(() => startAllLanes(build, bin, lanes));
  return { ms, mb: readAnonymousMb(build.leaderPid) };
}

async function compareWithSmallerWindow(on: Measuring, large: Build, keys: number): Promise<void> {
  await using(startWithWindow('smaller window', resolve(), keys, { processes: 1 }), async (small) => {
    await small.fill(keys, nextKey, TINY_ITEM);
    const sides = [small, large].map((build) => sharingSide(build, 1024));
    const { ratio } = await load(sides, { rounds: on.pick(6, 2), windowMs: 1000, say: on.say });
    const { value } = ratio(small.name, large.name);
    on.figure({ what: 'one lane: rate over that with a tenth of the keys', value, unit: '×', goal: atLeast(0.8) });
  });
}

async function measureLargeWindow(on: Measuring, previous: Previous, what: string, lanes: number): Promise<void> {
  const keys = on.pick(10_000_000, 1_000_000);
  on.figure({ what: `${what}: keys`, value: keys, unit: '' });
  if (lanes > 0) on.figure({ what: `${what}: lanes`, value: lanes, unit: '' });
  const options = { processes: 1, lanes, ...(lanes > 0 && FLEET_TIMING) };
  await using(startWithWindow(what, resolve(), keys, options), async (build) => {
    on.say(`${what}: putting in ${keys.toLocaleString('en-US')} keys`);
    await build.fill(keys, counterKeys(), TINY_ITEM);
    if (lanes === 0) await compareWithSmallerWindow(on, build, keys / 10);
    const current = await measureRestart(build, SEQ, lanes);
    await build.stopSequencer(0, 'SIGTERM');
    await startAllLanes(build, previous.bin, lanes);
    const old = await measureRestart(build, previous.bin, lanes);
    on.figure({ what: `${what}: restart, this build`, value: current.ms, unit: 'ms', goal: atMost(2 * old.ms) });
    on.figure({ what: `${what}: restart, ${previous.version}`, value: old.ms, unit: 'ms' });
    on.figure({ what: `${what}: memory, this build`, value: current.mb, unit: 'MB', goal: atMost(old.mb + 100) });
    on.figure({ what: `${what}: memory, ${previous.version}`, value: old.mb, unit: 'MB' });
    await build.stopSequencer(0, 'SIGTERM');
    const value = await timed(() => startAllLanes(build, SEQ, lanes));
    on.figure({ what: `${what}: first start after an upgrade`, value, unit: 'ms' });
  });
}

/** Raw HTTP with large batches, which is the highest rate that a lane reaches. */
function connectFastest({ urls }: Build, data: string): Client[] {
  const body = (): string =>
    Array.from({ length: BATCH_ITEMS }, () => `{"key":"${nextKey()}","data":"${data}"}\n`).join('');
  return Array.from({ length: 4 }, () => submitClient(Number(new URL(urls[0]!).port), body, BATCH_ITEMS));
}

/** The builds cannot take turns, because the window of keys follows the clock. */
async function measureFloor(
  on: Measuring,
  name: string,
  bin: string,
  data: Buffer,
): Promise<{ rate: number; mb: number }> {
  return using(startBuild({ name, bin, processes: 1 }), async (build) => {
    const clients = connectFastest(build, data.toString());
    const samples: number[] = [];
    const sampler = setInterval(() => samples.push(readAnonymousMb(build.leaderPid)), 250);
    const options = { rounds: on.pick(30, 3), windowMs: on.pick(10_000, 1000), warm: 0, say: on.say };
    const measured = await load([{ name, clients }], options).finally(() => clearInterval(sampler));
    for (const client of clients) client.close();
    // The mean of the last tenth, because the heap grows and shrinks between collections.
    const last = samples.slice(-Math.ceil(samples.length / 10));
    return { rate: measured.rate(name), mb: last.reduce((sum, mb) => sum + mb, 0) / last.length };
  });
}

async function compareFloor(on: Measuring, previous: Previous, what: string, data: Buffer): Promise<void> {
  const old = await measureFloor(on, previous.version, previous.bin, data);
  const current = await measureFloor(on, 'this build', SEQ, data);
  on.figure({ what: `${what}: items, this build`, value: current.rate, unit: 'items/s' });
  on.figure({ what: `${what}: items, ${previous.version}`, value: old.rate, unit: 'items/s' });
  const value = current.rate / old.rate;
  on.figure({ what: `${what}: rate over ${previous.version}`, value, unit: '×', goal: atLeast(0.9) });
  on.figure({ what: `${what}: memory, this build`, value: current.mb, unit: 'MB', goal: atMost(old.mb + 150) });
  on.figure({ what: `${what}: memory, ${previous.version}`, value: old.mb, unit: 'MB' });
}

export const bench: Bench = {
  title: 'memory and restarts with many keys',
  limitS: 600,
  fullLimitS: 4400,
  async run(on) {
    const { version, folder } = await buildPreviousRelease();
    const previous = { version, bin: join(folder, 'bin/run.js') };
    for (const data of [DATA, TINY_ITEM]) {
      const what = `five minutes of ${data.length}-byte items`;
      if (on.wants(what)) await compareFloor(on, previous, what, data);
    }
    if (on.wants('one lane')) await measureLargeWindow(on, previous, 'one lane', 0);
    if (on.wants('many lanes')) await measureLargeWindow(on, previous, 'many lanes', on.pick(1000, 100));
  },
};
