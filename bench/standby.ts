// How long does it take to replace a machine of an old cluster, with this build and with the previous release?
import { join } from 'node:path';
import { AgedCluster } from '../test/support/states/aged-cluster.js';
import { buildPreviousRelease, NO_REGRESSION } from './harness/previous-release.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';
import { FIGURES, measureCopy, reportCopy, type Copy } from './history/new-standby.js';
import { SEQ } from './support/program.js';

async function measureBuild(on: Measuring, build: string, bin: string, blocks: number): Promise<Copy> {
  on.say(`generating ${blocks} blocks for ${build}`);
  const cluster = await AgedCluster.create({ blocks, keys: 'uuid' }, bin);
  const copy = await measureCopy(cluster).finally(() => cluster.stop());
  reportCopy(on, `${blocks.toLocaleString('en-US')} blocks, ${build}`, copy);
  return copy;
}

export const bench: Bench = {
  title: 'a new standby copies a long chain, beside the previous release',
  limitS: 600,
  fullLimitS: 14_400,
  async run(on) {
    const blocks = on.pick(2_000_000, 200_000);
    const current = await measureBuild(on, 'this build', SEQ, blocks);
    const young = await measureBuild(on, 'this build', SEQ, blocks / 10);
    const growth = current.takeoverS / young.takeoverS;
    on.figure({
      what: 'until it can take over, at ten times the history',
      value: growth,
      unit: '×',
      goal: atMost(1.5),
    });
    const { version, folder } = await buildPreviousRelease();
    const previous = await measureBuild(on, version, join(folder, 'bin/run.js'), blocks);
    for (const key of ['cpuS', 'sentMb', 'p99Ms'] as const) {
      const what = `${FIGURES[key].what} over ${version}`;
      on.figure({ what, value: current[key] / previous[key], unit: '×', goal: NO_REGRESSION });
    }
  },
};
