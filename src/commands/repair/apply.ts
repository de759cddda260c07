import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import { REPAIR_FLAGS } from '../../cli/command/repair-command.js';
import { REPAIR_EACH_LANE_FLAG, RepairLanesCommand } from '../../cli/command/repair-lanes-command.js';

export default class RepairApply extends RepairLanesCommand<'repair.apply'> {
  static override summary = 'Carry out a repair plan, and verify the nodes afterwards';
  static override description = [
    'The plan is computed again, and refused with exit code 76 if it differs from the confirmed one. If there is a ' +
      'leader, the leader carries it out within --timeout (60s). Otherwise this command takes the lease.',
    'After an interruption, `seq repair plan` shows the remaining steps, and the next run finishes ' +
      'them. If two blocks of one epoch conflict, --choose-block selects the one to keep; the other ' +
      'one stays on its node as an orphan block.',
    '--confirm takes the digest that `seq repair plan` shows for the same lanes.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> repair apply --confirm 1a2b3c4d',
    '<%= config.bin %> repair apply --choose-block 9f3c21aa --confirm 1a2b3c4d --reason "r3 was edited by hand"',
  ];
  static override ownTimeoutMs = 60_000;
  static override flags = { ...ACT_FLAGS, ...REPAIR_EACH_LANE_FLAG, ...REPAIR_FLAGS };
  protected readonly kind = 'repair.apply';

  protected async perform(): Promise<ResultOf<'repair.apply'> | KindedResult> {
    const { flags } = await this.parse(RepairApply);
    return this.repairLanes(flags);
  }
}
