// Is an old cluster as quick to operate as a new one? Each operation runs on an aged store, with this build and with
// the previous release.
import { join } from 'node:path';
import { AgedCluster } from '../test/support/states/aged-cluster.js';
import { buildPreviousRelease, NO_REGRESSION } from './harness/previous-release.js';
import { atMost, type Bench, type Goal, type Measuring } from './harness/words.js';
import { backUp, recover, reportCost, restart, restore, STALE_NODE, type Cost } from './history/operations.js';
import { SEQ } from './support/program.js';

interface Operation {
  name: string;
  measure(cluster: AgedCluster): Promise<Cost>;
  memoryGoal?: Goal;
}

/** They share one cluster for each build. r3 is down until `recover`. */
const OPERATIONS: Operation[] = [
  { name: 'first backup', measure: backUp },
  { name: 'restore', measure: restore },
  { name: 'restart', measure: restart },
  { name: 'recover', measure: recover, memoryGoal: atMost(200) },
];

async function measureBuild(on: Measuring, build: string, bin: string, blocks: number): Promise<Map<Operation, Cost>> {
  const costs = new Map<Operation, Cost>();
  const wanted = OPERATIONS.filter(({ name }) => on.wants(name));
  if (wanted.length === 0) return costs;
  on.say(`generating ${blocks} blocks for ${build}`);
  const cluster = await AgedCluster.create({ blocks, ...STALE_NODE }, bin);
  try {
    for (const operation of wanted) {
      const cost = await operation.measure(cluster);
      const what = `${operation.name} at ${blocks.toLocaleString('en-US')} blocks, ${build}`;
      reportCost(on, what, cost, bin === SEQ ? operation.memoryGoal : undefined);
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
    const blocks = on.pick(2_000_000, 200_000);
    const current = await measureBuild(on, 'this build', SEQ, blocks);
    const { version, folder } = await buildPreviousRelease();
    for (const [operation, { cpuS }] of await measureBuild(on, version, join(folder, 'bin/run.js'), blocks)) {
      const value = current.get(operation)!.cpuS / cpuS;
      on.figure({ what: `${operation.name}: CPU time ÷ that of ${version}`, value, unit: '×', goal: NO_REGRESSION });
    }
  },
};
