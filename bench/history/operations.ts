// The operations that are timed on an aged store. Each leaves no sequencer running.
import { join, resolve } from 'node:path';
import type { AgedCluster } from '../../test/support/states/aged-cluster.js';
import type { Goal, Measuring } from '../harness/words.js';
import { peakMb, usage } from '../support/process.js';
import { runNode } from '../support/program.js';

const TIMEOUT_MS = 7_200_000;
/** What `recover` needs of its cluster. */
export const STALE_NODE = { staleNodeAt: 200, autoRecover: 'off' } as const;

interface Cost {
  seconds: number;
  cpuS: number;
  peakMb: number;
}

async function measureCommand({ bin, env }: AgedCluster, args: string[]): Promise<Cost & { output: string }> {
  const preload = ['--import', resolve('bench/history/report-usage.mjs')];
  const run = await runNode([...preload, bin, ...args], { env, limitMs: TIMEOUT_MS, keep: 2 ** 20 });
  if (run.code !== 0) throw new Error(`seq ${args.join(' ')}: exit ${run.code}: ${run.output}${run.errors}`);
  const used = JSON.parse(run.errors.split('\n').at(-1)!) as Omit<Cost, 'seconds'>;
  return { ...used, seconds: run.ms / 1000, output: run.output };
}

export function backUp(cluster: AgedCluster): Promise<Cost> {
  return measureCommand(cluster, ['backup', 'create', join(cluster.home, 'backup'), '--store', cluster.storeOf('a')]);
}

/** From the start of the process until it leads, after a clean stop. */
export async function restart(cluster: AgedCluster): Promise<Cost> {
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
export async function recover(cluster: AgedCluster): Promise<Cost> {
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

export function reportCost(on: Measuring, what: string, cost: Cost, memoryGoal?: Goal): void {
  on.figure({ what: `${what}: time`, value: cost.seconds, unit: 's' });
  on.figure({ what: `${what}: CPU time`, value: cost.cpuS, unit: 's' });
  on.figure({ what: `${what}: peak memory`, value: cost.peakMb, unit: 'MB', ...(memoryGoal && { goal: memoryGoal }) });
}
