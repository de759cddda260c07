import { SeqCommand } from '../../cli/command/base-command.js';
import { READ_FLAGS } from '../../cli/support/flags/flags.js';
import { epochResult } from '../../cli/present/cluster/epoch.js';
import type { ResultOf } from '../../cli/present/result.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { askOptions } from '../../cli/compose/target.js';
import { readEpochs } from '../../core/change/leadership/epoch.js';

export default class EpochShow extends SeqCommand<'epoch.show'> {
  static override summary = "Show each node's epoch and compare it with the leader's";
  static override description =
    'The epoch is the fencing token. It rises with every term, and a node rejects writes from a lower epoch. ' +
    'RAISED BY (CLAIMANT in -o plain) is the sequencer that last raised it, and HOLDER has the lock on that node. ' +
    '`seq epoch heal` raises an epoch that is behind.';
  static override examples = [
    '<%= config.bin %> epoch show -c lab',
    '<%= config.bin %> epoch show -o json --fields nodes.id,nodes.epoch',
  ];
  static override flags = { ...READ_FLAGS };
  protected readonly kind = 'epoch.show';

  protected async perform(): Promise<ResultOf<'epoch.show'>> {
    await this.parse(EpochShow);
    const cluster = await this.cluster();
    this.step('reading the epoch of every node');
    return this.coverOtherLanes(cluster, await showEpochs(cluster), 'the epochs agree', showEpochs);
  }
}

async function showEpochs(cluster: Cluster): Promise<ResultOf<'epoch.show'>> {
  return epochResult(await readEpochs(askOptions(cluster)), cluster.settings.lane);
}
