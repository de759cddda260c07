import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import type { ResultOf } from '../../cli/present/result.js';
import { REPAIR_FLAGS, RepairCommand } from '../../cli/command/repair-command.js';

export default class Repair extends RepairCommand<'repair'> {
  static override summary = 'Repair nodes that lack blocks or hold wrong ones: plan, confirm, apply and verify';
  static override description = [
    'Runs `repair plan`, `repair apply` and `repair verify` in one step. If the plan only copies ' +
      'committed blocks to nodes that lack them, --yes confirms it. Any other plan needs the first 8 ' +
      'digits of the plan digest, typed on a terminal or given with --confirm.',
    'If there is a leader, the leader does the repair. Otherwise this command takes the lease, writes the blocks and ' +
      'releases the lease.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> repair -c lab',
    '<%= config.bin %> repair --dry-run',
    '<%= config.bin %> repair --yes',
    '<%= config.bin %> repair --confirm 1a2b3c4d --reason "r2 was cut off"',
  ];
  static override ownTimeoutMs = 60_000;
  static override flags = { ...ACT_FLAGS, ...REPAIR_FLAGS };
  protected readonly kind = 'repair';

  protected async perform(): Promise<ResultOf<'repair'>> {
    const { flags } = await this.parse(Repair);
    return this.repair(flags);
  }
}
