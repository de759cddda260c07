import { ChangeCommand } from '../cli/command/change-command.js';
import { ACT_FLAGS } from '../cli/support/flags/flags.js';
import { withFreezeHint } from '../cli/present/cluster/freeze.js';
import { resumeResult } from '../cli/present/cluster/hold.js';
import type { ResultOf } from '../cli/present/result.js';
import { findFrozenLanes } from '../core/change/freeze/frozen-lanes.js';
import { resumePromotion } from '../core/change/leadership/hold.js';
import { acceptedViews } from '../core/nodes/discovery/found-cluster.js';

export default class Resume extends ChangeCommand<'resume'> {
  static override summary = 'End the failover pause that seq hold has set';
  static override description =
    'Ends the failover pause that `seq hold` has set, and shows who set it and why. The command also ' +
    'succeeds if failover is not paused.';
  static override examples = ['<%= config.bin %> resume -c lab'];
  static override flags = {
    'dry-run': ACT_FLAGS['dry-run'],
    reason: ACT_FLAGS.reason,
    'expect-leader': ACT_FLAGS['expect-leader'],
    'expect-epoch': ACT_FLAGS['expect-epoch'],
  };
  protected readonly kind = 'resume';

  protected async perform(): Promise<ResultOf<'resume'>> {
    const { flags } = await this.parse(Resume);
    const cluster = await this.cluster();
    if (acceptedViews(cluster).every(({ hold }) => hold === null)) await this.requireLaneSelection(cluster);
    const done = await resumePromotion(this.changeOptions(flags, cluster));
    return withFreezeHint(resumeResult(done, Boolean(flags['dry-run']), this.asGiven), await findFrozenLanes(cluster));
  }
}
