// Has this build become slower or larger than the previous release? Each runs with default flags and its own client
// library, and they take turns. `--only TEXT` selects rows by their names.
import { join, resolve } from 'node:path';
import { using } from './client/product.js';
import { warmAll } from './client/rows.js';
import { buildPreviousRelease } from './harness/previous-release.js';
import { digits } from './harness/report.js';
import { atLeast, type Bench, type Measuring } from './harness/words.js';
import { DELAYS } from './release/delays.js';
import { SET_UPS, type SetUp, type Workload } from './release/workloads.js';
import { startBuild, type Build } from './support/build.js';
import { load } from './support/load.js';
import { peakMb } from './support/process.js';
import { runNode } from './support/program.js';

const CROWD_CALLS = 100_000;

type Release = Build & { library: string };
type Pair = [old: Release, current: Release];

async function startRelease(name: string, folder: string, { optionsOf }: SetUp): Promise<Release> {
  const library = join(folder, 'dist/index.js');
  const defaults = { name, bin: join(folder, 'bin/run.js'), library, processes: 2, flags: [], blockTime: null };
  return { ...(await startBuild({ ...defaults, ...optionsOf?.(folder) })), library };
}

/** The chain must be empty. Memory is compared after the same work, because a store's mapped pages count too. */
async function measureMemory(on: Measuring, { name, library, urls, pids }: Release): Promise<void> {
  const { code, output, errors } = await runNode(['bench/client/crowd.mjs', library, String(CROWD_CALLS), ...urls]);
  if (code !== 0) throw new Error(`the callers of ${name} ended with ${code}: ${errors}`);
  const crowd = JSON.parse(output.trim().split('\n').at(-1)!) as { wrong: number; peakMb: number };
  if (crowd.wrong > 0) throw new Error(`${name} has lost or misplaced ${crowd.wrong} items`);
  const peaks = { client: crowd.peakMb, leader: peakMb(pids[0]!), standby: peakMb(pids[1]!) };
  for (const [part, value] of Object.entries(peaks))
    on.figure({ what: `${digits(CROWD_CALLS)} calls at once, ${name}: peak memory of the ${part}`, value, unit: 'MB' });
}

async function compareRates(on: Measuring, [old, current]: Pair, workload: Workload): Promise<void> {
  const { what, goal = 1, rounds = { rounds: on.pick(30, 20), windowMs: on.pick(1000, 500) } } = workload;
  await using stack = new AsyncDisposableStack();
  const sides = [];
  for (const build of [old, current]) sides.push({ name: build.name, clients: await workload.callersOf(build, stack) });
  for (const client of sides.flatMap(({ clients }) => clients)) stack.defer(() => client.close());
  const measured = await load(sides, { ...rounds, warm: 4, say: on.say });
  on.table({ title: `${what}: ms a call, items a second`, unit: 'ms', rows: measured.rows });
  const { value, low, high } = measured.ratio(old.name, current.name);
  const spread = `rounds: ${digits(low)} … ${digits(high)}`;
  on.figure({ what: `${what}: items/s over ${old.name} (${spread})`, value, unit: '×', goal: atLeast(goal) });
}

async function compare(on: Measuring, builds: Pair, setUp: SetUp): Promise<void> {
  const isPlain = setUp.optionsOf === undefined;
  if (isPlain && on.wants('memory')) for (const build of builds) await measureMemory(on, build);
  await warmAll(on, builds);
  for (const workload of setUp.workloads) if (on.wants(workload.what)) await compareRates(on, builds, workload);
  if (isPlain) for (const [what, measure] of Object.entries(DELAYS)) if (on.wants(what)) await measure(on, builds);
}

function isWanted(on: Measuring, { optionsOf, workloads }: SetUp): boolean {
  const others = optionsOf === undefined ? ['memory', ...Object.keys(DELAYS)] : [];
  return [...workloads.map(({ what }) => what), ...others].some((name) => on.wants(name));
}

export const bench: Bench = {
  title: 'rates, delays and memory, against the previous release',
  limitS: 1500,
  async run(on) {
    const { version, folder } = await buildPreviousRelease();
    for (const setUp of SET_UPS.filter((one) => isWanted(on, one)))
      await using(startRelease(version, folder, setUp), (old) =>
        using(startRelease('this build', resolve(), setUp), (current) => compare(on, [old, current], setUp)),
      );
  },
};
