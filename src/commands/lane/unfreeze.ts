import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { FreezeCommand } from '../../cli/command/freeze-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { completes } from '../../cli/support/flags/completes.js';
import { ACT_FLAGS } from '../../cli/support/flags/flags.js';

export default class LaneUnfreeze extends FreezeCommand {
  static override summary = 'Accept new items again (same as lane freeze --undo)';
  static override description =
    'Ends the freeze that `seq lane freeze` has set. The command also succeeds if the lane is not frozen.';
  static override examples = [
    '<%= config.bin %> lane unfreeze orders',
    "<%= config.bin %> lane unfreeze --lanes '*' --dry-run",
  ];
  static override args = {
    lane: completes(['lanes'], Args.string({ description: 'lane to unfreeze; omit it for the default lane' })),
  };
  static override flags = {
    'dry-run': ACT_FLAGS['dry-run'],
    yes: ACT_FLAGS.yes,
    reason: ACT_FLAGS.reason,
    lanes: Flags.string({
      helpValue: 'PATTERN[,PATTERN]',
      description: "unfreeze every lane that matches ('*' for all, including the default lane)",
      exclusive: ['lane'],
    }),
  };

  protected async perform(): Promise<ResultOf<'lane.freeze'>> {
    const { flags, args } = await this.parse(LaneUnfreeze);
    return this.changeFreeze(args.lane, null, flags);
  }
}
