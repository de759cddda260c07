// Has this build become slower or larger than the previous release? Each runs with its own client library, and they take
// turns.
import { join, resolve } from 'node:path';
import { sharingSide, using } from './client/product.js';
import { warmAll } from './client/rows.js';
import { buildPreviousRelease } from './harness/previous-release.js';
import { digits } from './harness/report.js';
import { atLeast, type Bench, type Measuring } from './harness/words.js';
import { startBuild, type Build } from './support/build.js';
import { load, type LoadSide } from './support/load.js';
import { peakMb } from './support/process.js';
import { runNode } from './support/program.js';

const CROWD_CALLS = 100_000;
const LANES = 64;

type Release = Build & { library: string };

async function startRelease(name: string, folder: string, lanes: number): Promise<Release> {
  const library = join(folder, 'dist/index.js');
  return { ...(await startBuild({ name, bin: join(folder, 'bin/run.js'), library, lanes })), library };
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

type Workloads = Record<string, (build: Build) => Promise<LoadSide>>;

const separateSide = async (build: Build): Promise<LoadSide> => ({
  name: build.name,
  clients: await build.connect(64),
});

const ON_ONE_LANE: Workloads = {
  '1 caller': async (build) => sharingSide(build, 1),
  '64 callers, shared client': async (build) => sharingSide(build, 64),
  '1,024 callers, shared client': async (build) => sharingSide(build, 1024),
  '64 separate callers': separateSide,
};
const ON_FLEET: Workloads = { '64 callers with a lane each': separateSide };

async function compare(on: Measuring, builds: [old: Release, current: Release], workloads: Workloads): Promise<void> {
  const [old, current] = builds;
  if (workloads === ON_ONE_LANE && on.wants('memory')) for (const build of builds) await measureMemory(on, build);
  for (const [what, sideOf] of Object.entries(workloads).filter(([name]) => on.wants(name))) {
    await warmAll(on, builds);
    const sides = await Promise.all(builds.map(sideOf));
    const measured = await load(sides, { rounds: on.pick(20, 10), windowMs: on.pick(1500, 500), warm: 2, say: on.say });
    for (const client of sides.flatMap(({ clients }) => clients)) client.close();
    on.table({ title: `${what}: ms a call, items a second`, unit: 'ms', rows: measured.rows });
    const { value, low, high } = measured.ratio(old.name, current.name);
    const rounds = `rounds: ${digits(low)} … ${digits(high)}`;
    on.figure({ what: `${what}: items/s over ${old.name} (${rounds})`, value, unit: '×', goal: atLeast(1) });
  }
}

export const bench: Bench = {
  title: 'rates and memory, against the previous release',
  limitS: 300,
  async run(on) {
    const { version, folder } = await buildPreviousRelease();
    const compareWith = (lanes: number, workloads: Workloads): Promise<void> =>
      using(startRelease(version, folder, lanes), (old) =>
        using(startRelease('this build', resolve(), lanes), (current) => compare(on, [old, current], workloads)),
      );
    await compareWith(0, ON_ONE_LANE);
    await compareWith(LANES, ON_FLEET);
  },
};
