// Is an old cluster as quick to operate as a new one? Each operation runs on an aged store, with this build and with
// the previous release. BENCH_BLOCKS sets the age, and BENCH_PREVIOUS=no leaves that release out.
import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { AgedCluster } from '../test/support/aged-cluster.js';
import { buildPreviousRelease } from './harness/previous-release.js';
import { atMost, type Bench, type Goal, type Measuring } from './harness/words.js';
import { peakMb, usage } from './support/process.js';
import { runNode, SEQ } from './support/program.js';

const TIMEOUT_MS = 7_200_000;

interface Cost {
  seconds: number;
  cpuS: number;
  peakMb: number;
}

interface Operation {
  name: string;
  measure(cluster: AgedCluster): Promise<Cost>;
  /** For the CPU time ÷ that of the previous release. */
  cpuGoal?: Goal;
  memoryGoal?: Goal;
}

async function measureCommand({ bin, env }: AgedCluster, args: string[]): Promise<Cost & { output: string }> {
  const preload = ['--import', resolve('bench/history/report-usage.mjs')];
  const run = await runNode([...preload, bin, ...args], { env, limitMs: TIMEOUT_MS, keep: 2 ** 20 });
  if (run.code !== 0) throw new Error(`seq ${args.join(' ')}: exit ${run.code}: ${run.output}${run.errors}`);
  const used = JSON.parse(run.errors.split('\n').at(-1)!) as Omit<Cost, 'seconds'>;
  return { ...used, seconds: run.ms / 1000, output: run.output };
}

function backUp(cluster: AgedCluster): Promise<Cost> {
  return measureCommand(cluster, ['backup', 'create', join(cluster.home, 'backup'), '--store', cluster.storeOf('a')]);
}

async function restore(cluster: AgedCluster): Promise<Cost> {
  await backUp(cluster);
  const store = cluster.storeOf('restored');
  const cost = await measureCommand(cluster, ['backup', 'restore', join(cluster.home, 'backup'), '--store', store]);
  rmSync(store, { recursive: true });
  return cost;
}

/** From the start of the process until it leads, after a clean stop. */
async function restart(cluster: AgedCluster): Promise<Cost> {
  const startAndStop = async (): Promise<Cost> => {
    const startedAt = performance.now();
    const { pid, waitFor, stop } = await cluster.startSequencer('a');
    await waitFor('/leader');
    const cost = {
      seconds: (performance.now() - startedAt) / 1000,
      cpuS: usage(pid).cpuMs / 1000,
      peakMb: peakMb(pid),
    };
    await stop();
    return cost;
  };
  await startAndStop();
  return startAndStop();
}

/** The confirmed command, beside a running sequencer and a node that has been down since the first minutes. */
async function recover(cluster: AgedCluster): Promise<Cost> {
  const leader = await cluster.startSequencer('a');
  await leader.waitFor('/leader');
  await cluster.loseQuorum(leader);
  const command = ['cluster', 'recover', '--peer', leader.url, '-o', 'json'];
  const { output } = await measureCommand(cluster, [...command, '--dry-run']);
  const { digest } = (JSON.parse(output) as { data: { digest: string } }).data;
  const cost = await measureCommand(cluster, [...command, '--accept-possible-loss', '--confirm', digest]);
  await leader.stop();
  return cost;
}

/** They share one cluster for each build, and leave no sequencer running. r3 is down until `recover`. */
const OPERATIONS: Operation[] = [
  { name: 'first backup', measure: backUp, cpuGoal: atMost(0.33) },
  { name: 'restore', measure: restore, cpuGoal: atMost(0.5) },
  { name: 'restart', measure: restart },
  { name: 'recover', measure: recover, memoryGoal: atMost(200) },
];

async function measureBuild(on: Measuring, build: string, bin: string, blocks: number): Promise<Map<Operation, Cost>> {
  const costs = new Map<Operation, Cost>();
  const wanted = OPERATIONS.filter(({ name }) => on.wants(name));
  if (wanted.length === 0) return costs;
  on.say(`generating ${blocks} blocks for ${build}`);
  const cluster = await AgedCluster.create({ blocks, staleNodeAt: 200, autoRecover: 'off' }, bin);
  try {
    for (const operation of wanted) {
      const cost = await operation.measure(cluster);
      const what = `${operation.name} at ${blocks.toLocaleString('en-US')} blocks, ${build}`;
      const goal = bin === SEQ ? operation.memoryGoal : undefined;
      on.figure({ what: `${what}: time`, value: cost.seconds, unit: 's' });
      on.figure({ what: `${what}: CPU time`, value: cost.cpuS, unit: 's' });
      on.figure({ what: `${what}: peak memory`, value: cost.peakMb, unit: 'MB', ...(goal && { goal }) });
      costs.set(operation, cost);
    }
  } finally {
    await cluster.stop();
  }
  return costs;
}

export const bench: Bench = {
  title: 'backup, restore, restart and recovery of a long chain, beside the previous release',
  limitS: 600,
  fullLimitS: 14_400,
  async run(on) {
    const blocks = Number(process.env['BENCH_BLOCKS'] ?? on.pick(2_000_000, 200_000));
    const current = await measureBuild(on, 'this build', SEQ, blocks);
    if (process.env['BENCH_PREVIOUS'] === 'no') return;
    const { version, folder } = await buildPreviousRelease();
    for (const [operation, { cpuS }] of await measureBuild(on, version, join(folder, 'bin/run.js'), blocks)) {
      const { name, cpuGoal: goal } = operation;
      const value = current.get(operation)!.cpuS / cpuS;
      on.figure({ what: `${name}: CPU time ÷ that of ${version}`, value, unit: '×', ...(goal && { goal }) });
    }
  },
};
