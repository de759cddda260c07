// What `seq verify` costs on a fleet under load, at one length of history and at ten times that, and what it does to
// the receipts. Also `seq check all` beside the previous release. The full form has 1,000 lanes.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { mapConcurrently } from '../src/core/base/concurrency.js';
import { RunningFleet } from './fleet/running-fleet.js';
import { buildPreviousRelease } from './harness/previous-release.js';
import { median, quantile } from './harness/statistics.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';
import { itemsBody, submitClient, type Client } from './support/load.js';
import { runNode, runSeq, SEQ, type Run } from './support/program.js';

const IDS = ['seq-a', 'seq-b'];
const RUN_FLAGS = ['--ttl', '15s', '--block-time', '5s', '--node-timeout', '2s', '--retain-blocks', '10'];
const BLOCK_BYTES = 2048;
const USUAL_BLOCKS = 5;
const BUSY_LANES = 10;
const SUBMIT_INTERVAL_MS = 50;
const CHECK_ROUNDS = 3;
const COMMAND_TIMEOUT_MS = 120_000;

interface Verified extends Run {
  blocks: number;
  /** The time to a receipt without the command, and during it. */
  p99Ms: { usual: number; during: number };
}

export const bench: Bench = {
  title: 'seq verify on a fleet under load, and seq check all beside the previous release',
  limitS: 240,
  fullLimitS: 600,
  async run(on: Measuring): Promise<void> {
    const backup = mkdtempSync(join(tmpdir(), 'seq-bench-verify-'));
    const fleet = await RunningFleet.start(on.pick(1000, 20), IDS, RUN_FLAGS);
    try {
      await measure(on, fleet, backup);
    } finally {
      await fleet.stop();
      rmSync(backup, { recursive: true, force: true });
    }
  },
};

async function measure(on: Measuring, fleet: RunningFleet, backup: string): Promise<void> {
  const runs: Verified[] = [];
  for (const added of [USUAL_BLOCKS, 9 * USUAL_BLOCKS]) {
    on.say(`adding ${added} blocks to each of ${fleet.lanes.length} lanes`);
    await fill(fleet, added);
    await runSeq(['backup', 'create', backup, '--store', fleet.storeOf(IDS[0]!)], { limitMs: COMMAND_TIMEOUT_MS });
    const run = await verifyUnderLoad(fleet, backup, on.pick(10_000, 2000));
    runs.push(run);
    const what = `verify of ${fleet.lanes.length} lanes, ${runs.length === 1 ? 'usual history' : 'ten times the history'}`;
    on.figure({ what: `${what}: blocks read`, value: run.blocks, unit: '' });
    on.figure({ what: `${what}: time`, value: run.ms / 1000, unit: 's' });
    on.figure({ what: `${what}: peak memory`, value: run.peakMb, unit: 'MB' });
    on.figure({ what: `${what}: receipts' p99 without it`, value: run.p99Ms.usual, unit: 'ms' });
    const slowdown = run.p99Ms.during / run.p99Ms.usual;
    on.figure({ what: `${what}: receipts' p99 with it ÷ without`, value: slowdown, unit: '×', goal: atMost(2) });
  }
  const [usual, long] = runs as [Verified, Verified];
  on.figure({ what: 'ten times the history ÷ usual: time', value: long.ms / usual.ms, unit: '×', goal: atMost(10) });
  on.figure({
    what: 'ten times the history ÷ usual: memory',
    value: long.peakMb / usual.peakMb,
    unit: '×',
    goal: atMost(1.25),
  });
  await compareCheckAll(on, fleet);
}

function clientOf(fleet: RunningFleet, lane: string): Client {
  return submitClient(fleet.port(fleet.order(lane)[0]!), itemsBody(1, BLOCK_BYTES), 1, lane);
}

async function fill(fleet: RunningFleet, blocks: number): Promise<void> {
  await mapConcurrently(fleet.lanes, 32, async (lane) => {
    const client = clientOf(fleet, lane);
    for (let sent = 0; sent < blocks;) sent += await client.send();
    client.close();
  });
}

async function verifyUnderLoad(fleet: RunningFleet, backup: string, baselineMs: number): Promise<Verified> {
  let samples: number[] = [];
  let isStopped = false;
  const load = fleet.lanes.slice(0, BUSY_LANES).map(async (lane, at) => {
    const client = clientOf(fleet, lane);
    await setTimeout((at / BUSY_LANES) * SUBMIT_INTERVAL_MS);
    for (; !isStopped; await setTimeout(SUBMIT_INTERVAL_MS)) {
      const startedAt = performance.now();
      while ((await client.send().catch(() => setTimeout(5, 0))) === 0 && !isStopped);
      samples.push(performance.now() - startedAt);
    }
    client.close();
  });
  const takeP99 = (): number => {
    const p99 = quantile(samples, 0.99);
    samples = [];
    return p99;
  };
  try {
    // The sequencers are still writing what the fill has left.
    await setTimeout(baselineMs / 2);
    takeP99();
    await setTimeout(baselineMs);
    const usual = takeP99();
    const options = { limitMs: COMMAND_TIMEOUT_MS, keep: 1 << 24, watchMemory: true };
    const run = await runSeq(['verify', '--backup', backup, '--json', '--node-timeout', '2s', ...fleet.flags], options);
    const during = takeP99();
    const { locations } = (JSON.parse(run.output) as { data: { locations: { blocks: number }[] } }).data;
    return { ...run, blocks: locations.reduce((sum, { blocks }) => sum + blocks, 0), p99Ms: { usual, during } };
  } finally {
    isStopped = true;
    await Promise.all(load);
  }
}

async function compareCheckAll(on: Measuring, fleet: RunningFleet): Promise<void> {
  const { version, folder } = await buildPreviousRelease();
  const timeOf = async (bin: string, selection: string[]): Promise<number> => {
    const words = ['check', 'all', ...selection, '--timeout', '2m', '--node-timeout', '2s', ...fleet.flags];
    const { code, ms, output } = await runNode([bin, ...words], { limitMs: COMMAND_TIMEOUT_MS });
    // A warning still means that every lane was read.
    if (code !== 0 && code !== 1) throw new Error(`${bin} check all: exit ${code}: ${output.slice(0, 300)}`);
    return ms;
  };
  for (const selection of [[], ['--lanes', '*']]) {
    const own: number[] = [];
    const previous: number[] = [];
    for (let round = 0; round < CHECK_ROUNDS; round++) {
      own.push(await timeOf(SEQ, selection));
      previous.push(await timeOf(join(folder, 'bin/run.js'), selection));
    }
    const what = `${['check all', ...selection].join(' ')} on ${fleet.lanes.length} lanes`;
    on.figure({ what: `${what}: time`, value: median(own) / 1000, unit: 's' });
    on.figure({ what: `${what} ÷ ${version}`, value: median(own) / median(previous), unit: '×', goal: atMost(2) });
  }
}
