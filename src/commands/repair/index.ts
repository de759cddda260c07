import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import { REPAIR_FLAGS } from '../../cli/command/repair-command.js';
import { REPAIR_EACH_LANE_FLAG, RepairLanesCommand } from '../../cli/command/repair-lanes-command.js';

export default class Repair extends RepairLanesCommand<'repair'> {
  static override summary = 'Repair nodes that lack blocks or hold wrong ones: plan, confirm, apply and verify';
  static override description = [
    'Runs `repair plan`, `repair apply` and `repair verify` in one step. If the plan only copies ' +
      'committed blocks to nodes that lack them, --yes confirms it. Any other plan needs the first 8 ' +
      'digits of the plan digest, typed on a terminal or given with --confirm.',
    'If there is a leader, the leader does the repair. Otherwise this command takes the lease, writes the blocks and ' +
      'releases the lease.',
    'It covers every lane unless --lane or --lanes selects some. One confirmation covers them all, and --timeout ' +
      'applies to each. A lane that cannot be repaired does not stop the others.',
    'The digest of many lanes changes with the steps of a lane or the restart of a node, but not with new ' +
      'blocks or another leader. Each lane is planned again before its first write, and is left alone if its plan ' +
      'has changed (PLAN_STALE). After 32 failed plans, the remaining lanes are not tried. If some lanes were ' +
      'changed and others failed, the command exits with 1. --choose-block, --expect-leader and --expect-epoch ' +
      'need a single lane.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> repair -c lab',
    '<%= config.bin %> repair --dry-run',
    '<%= config.bin %> repair --yes',
    "<%= config.bin %> repair --lanes 'tile-*'",
    '<%= config.bin %> repair --confirm 1a2b3c4d --reason "r2 was cut off"',
  ];
  static override ownTimeoutMs = 60_000;
  static override flags = { ...ACT_FLAGS, ...REPAIR_EACH_LANE_FLAG, ...REPAIR_FLAGS };
  protected readonly kind = 'repair';

  protected async perform(): Promise<ResultOf<'repair'> | KindedResult> {
    const { flags } = await this.parse(Repair);
    return this.repairLanes(flags);
  }
}
