// Is an old cluster quick to operate? The full form has the blocks of a whole year, and needs 10 GB of disk.
import { AgedCluster } from '../test/support/states/aged-cluster.js';
import { atMost, type Bench } from './harness/words.js';
import { measureCopy, reportCopy } from './history/new-standby.js';
import { backUp, recover, reportCost, restart, STALE_NODE } from './history/operations.js';

export const bench: Bench = {
  title: 'restart, backup, recovery and a new standby with a long chain',
  limitS: 900,
  fullLimitS: 14_400,
  async run(on) {
    const blocks = on.pick(31_000_000, 1_000_000);
    on.figure({ what: 'blocks', value: blocks, unit: '' });
    on.say(`generating ${blocks} blocks`);
    const cluster = await AgedCluster.create({ blocks, keys: 'uuid', ...STALE_NODE });
    try {
      on.say('measuring');
      reportCost(on, 'restart', await restart(cluster));
      reportCost(on, 'recover', await recover(cluster), atMost(200));
      reportCost(on, 'first backup', await backUp(cluster));
      reportCopy(on, 'new standby', await measureCopy(cluster));
    } finally {
      await cluster.stop();
    }
  },
};
