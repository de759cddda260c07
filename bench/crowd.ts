// What does a bad day cost the one caller who behaves? 10,000 idle connections and 300 slow requests come to the
// leader, the log reader of one sequencer is stuck, and the log disk of the other is full. Each of the two leads for
// half of the rounds. Quiet and crowded windows take turns on the same processes.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { LogPipe } from '../src/lab/chaos/faults/log-pipe.js';
import { mountSmallDisk, type SmallDisk } from '../src/lab/chaos/faults/small-disk.js';
import { PrivateCluster } from '../src/lab/private-cluster.js';
import { quantile, ratioOfTails, rowOf } from './harness/statistics.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';
import { itemsBody, submitClient } from './support/load.js';

const IDLE = 10_000;
const SLOW = 300;
const WINDOW_MS = 3000;
const LIVEZ_EVERY_MS = 50;
const SIDES = ['quiet', 'the crowd arrives', 'the crowd is there'] as const;

/** Times in ms. */
interface Window {
  commits: number[];
  livez: number[];
  refused: number;
}

/** Submits one item after the other, and asks /livez on new connections, until `end`. */
async function observe(cluster: PrivateCluster, leader: string, end: Promise<unknown>): Promise<Window> {
  const window: Window = { commits: [], livez: [], refused: 0 };
  const client = submitClient(cluster.port(leader), itemsBody(1, 200), 1);
  let over = false;
  const repeat = async (took: number[], pauseMs: number, served: () => Promise<boolean>): Promise<void> => {
    while (!over) {
      const from = performance.now();
      if (await served()) took.push(performance.now() - from);
      else window.refused += 1;
      await delay(pauseMs);
    }
  };
  await Promise.all([
    end.finally(() => (over = true)),
    repeat(window.commits, 2, async () => (await client.send()) === 1),
    repeat(window.livez, LIVEZ_EVERY_MS, async () => (await cluster.http(leader, 'GET', '/livez')).status === 200),
  ]).finally(() => client.close());
  return window;
}

/** A window for each of SIDES. */
async function round(cluster: PrivateCluster, pipe: LogPipe, disk: SmallDisk): Promise<Window[]> {
  const leader = await cluster.waitForLeader();
  await observe(cluster, leader, delay(1000)); // a new leader compiles its code
  const quiet = await observe(cluster, leader, delay(WINDOW_MS));
  pipe.block();
  disk.fill();
  const crowd = spawn(process.execPath, ['bench/support/crowd.mjs', ...[cluster.port(leader), IDLE, SLOW].map(String)]);
  const ended = once(crowd, 'exit');
  try {
    const arriving = await observe(cluster, leader, once(crowd.stdout, 'data'));
    return [quiet, arriving, await observe(cluster, leader, delay(WINDOW_MS))];
  } finally {
    crowd.kill();
    await ended;
    pipe.unblock();
    disk.empty();
  }
}

function report(on: Measuring, rounds: Window[][]): void {
  const of = (side: number, what: 'commits' | 'livez') => rounds.map((windows) => windows[side]![what]);
  const rows = (what: 'commits' | 'livez') => SIDES.map((side, at) => rowOf(side, of(at, what), 0));
  on.table({ title: 'a submission', unit: 'ms', rows: rows('commits') });
  on.table({ title: '/livez on a new connection', unit: 'ms', rows: rows('livez') });
  for (const at of [1, 2]) {
    const { value } = ratioOfTails(of(0, 'commits'), of(at, 'commits'), 0.99);
    on.figure({ what: `${SIDES[at]}: p99 of a submission over the quiet one`, value, unit: '×', goal: atMost(2) });
    const slowest = quantile(of(at, 'livez').flat(), 1);
    on.figure({ what: `${SIDES[at]}: slowest /livez`, value: slowest, unit: 'ms', goal: atMost(100) });
  }
  const refused = rounds.flat().reduce((sum, window) => sum + window.refused, 0);
  on.figure({ what: 'refused', value: refused, unit: 'requests', goal: atMost(0) });
}

export const bench: Bench = {
  title: '10,000 idle connections, 300 slow ones, a stuck log reader and a full log disk, against a quiet day',
  limitS: 90,
  async run(on) {
    const folder = mkdtempSync(join(tmpdir(), 'seq-crowd-'));
    const disk = mountSmallDisk('seq-b', join(folder, 'disk'));
    process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
    if ('why' in disk) return on.skip(`no disk can be filled: ${disk.why}`);
    const pipe = new LogPipe(join(folder, 'seq-a.log'));
    const cluster = await PrivateCluster.start({
      eager: true,
      runArgs: ['--log-level', 'debug'],
      logTo: (name) => ({ 'seq-a': pipe.path, 'seq-b': join(disk.path, 'seq-b.log') })[name],
    });
    try {
      const rounds: Window[][] = [];
      while (rounds.length < on.pick(6, 2)) {
        if (rounds.length > 0) await cluster.ask(['stepdown', '--yes', '--reason', 'measured']);
        rounds.push(await round(cluster, pipe, disk));
      }
      report(on, rounds);
    } finally {
      await cluster.close();
      pipe.close();
    }
  },
};
