import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { FreezeCommand } from '../../cli/command/freeze-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { completes } from '../../cli/support/flags/completes.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { ACT_FLAGS, durationFlag } from '../../cli/support/flags/flags.js';
import { advice } from '../../core/errors/steps.js';

const MAX_FREEZE_MS = 365 * 86_400_000;

export default class LaneFreeze extends FreezeCommand {
  static override summary = 'Refuse new items for a limited time, for example during a backup';
  static override description = [
    "The command returns when the accepted items are committed, and prints each lane's height. No submitted item " +
      'commits above that height until the freeze expires or is ended with --undo. Running the command again ' +
      'replaces the expiry and the reason, without a gap.',
    'New items get 503 LANE_FROZEN with the reason and Retry-After, and clients retry until their own timeout. A ' +
      "committed key still gets its receipt. Reads, failovers, backups, empty blocks, timers and a producer's own " +
      'content continue, so the chain can still grow.',
    'A freeze needs a leader. --timeout (60s) limits each wait for a lane.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lane freeze orders --for 10m --reason "schema migration" --yes',
    "<%= config.bin %> lane freeze --lanes '*' --for 30s --dry-run",
    '<%= config.bin %> lane freeze orders --undo',
  ];
  static override args = {
    lane: completes(['lanes'], Args.string({ description: 'lane to freeze; omit it for the default lane' })),
  };
  static override flags = {
    'dry-run': ACT_FLAGS['dry-run'],
    yes: ACT_FLAGS.yes,
    reason: Flags.string({
      helpGroup: 'CHANGE',
      helpValue: 'TEXT',
      description: 'reason for the audit record; callers and seq status see its first 256 bytes',
    }),
    for: durationFlag({ description: 'how long new items are refused', exclusive: ['undo'] }),
    undo: Flags.boolean({ description: 'end the freeze now, as seq lane unfreeze does' }),
    lanes: Flags.string({
      helpValue: 'PATTERN[,PATTERN]',
      description: "freeze every existing lane that matches ('*' for all, including the default lane)",
      exclusive: ['lane'],
    }),
  };

  protected async perform(): Promise<ResultOf<'lane.freeze'>> {
    const { flags, args } = await this.parse(LaneFreeze);
    const { for: forMs = null } = flags;
    if (!flags.undo && (!forMs || forMs > MAX_FREEZE_MS))
      throw usageError('a freeze needs --for with a duration above 0 and up to 365d', [
        advice('add --for 10m to start a freeze, or --undo to end one'),
      ]);
    return this.changeFreeze(args.lane, forMs, flags);
  }
}
