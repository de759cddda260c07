import * as Flags from '@oclif/core/flags';
import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import { undoneResult } from '../../cli/present/stream/repair.js';
import type { ResultOf } from '../../cli/present/result.js';
import { REPAIR_FLAGS, RepairCommand } from '../../cli/command/repair-command.js';
import { undoRepair } from '../../core/change/repair/undo.js';
import { CALLER_FLAGS } from '../../cli/compose/caller.js';

export default class RepairUndo extends RepairCommand<'repair.undo'> {
  static override summary =
    "Undo the last repair's choice between two conflicting blocks, if nothing depends on that choice " + 'yet';
  static override description = [
    'Committed blocks that a repair copied are never removed. If the repair chose between two blocks ' +
      'at the newest height, the other block is kept as an orphan block and can be restored. This ' +
      'works only while there is no leader, every node is reachable and has no block above that ' +
      'height, and no store holds the chosen block.',
    'The store of every sequencer seen in the last day is checked. A store that cannot be read ' +
      'blocks the undo. Start ' +
      'its sequencer, give its directory with --store, or skip it with --without-store.',
    'The undo replaces a committed block, so it needs --replace-committed as well as the plan digest.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> repair undo --dry-run',
    '<%= config.bin %> repair undo --replace-committed --confirm 1a2b3c4d',
  ];
  static override ownTimeoutMs = 60_000;
  static override flags = {
    ...ACT_FLAGS,
    peer: REPAIR_FLAGS.peer,
    store: REPAIR_FLAGS.store,
    ...CALLER_FLAGS,
    'without-store': REPAIR_FLAGS['without-store'],
    'replace-committed': Flags.boolean({
      helpGroup: 'CHANGE',
      description: 'undo the repair although the block that it chose is now committed',
    }),
  };
  protected readonly kind = 'repair.undo';

  protected async perform(): Promise<ResultOf<'repair.undo'>> {
    const { flags } = await this.parse(RepairUndo);
    const cluster = await this.cluster();
    await this.requireLaneSelection(cluster);
    await this.refuseForeignSources(cluster, flags);
    const { options, command } = await this.applyOptions(cluster, flags, {
      rule: 'a block that is committed must not be replaced',
      flag: 'replace-committed',
      given: Boolean(flags['replace-committed']),
    });
    const undone = await undoRepair(options);
    return {
      ...undoneResult(undone, options.dryRun, command),
      meta: { nodesAnswered: options.nodes.length },
    };
  }
}
