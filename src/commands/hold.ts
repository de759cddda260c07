import * as Flags from '@oclif/core/flags';
import { ChangeCommand } from '../cli/command/change-command.js';
import { advice } from '../core/errors/steps.js';
import { usageError } from '../cli/support/terminal/failure.js';
import { ACT_FLAGS, durationFlag } from '../cli/support/flags/flags.js';
import { holdResult } from '../cli/present/cluster/hold.js';
import type { ResultOf } from '../cli/present/result.js';
import { holdPromotion } from '../core/change/leadership/hold.js';

export default class Hold extends ChangeCommand<'hold'> {
  static override summary = 'Pause failover for a limited time, for example during maintenance';
  static override description =
    'The current leader keeps producing blocks. If it fails, no other sequencer takes over until ' +
    'this pause of failover (the hold) ends. The pause ends after the duration in --for, or with ' +
    '`seq resume`. Running the command again replaces the pause and its duration.';
  static override examples = [
    '<%= config.bin %> hold --for 10m --reason "moving r2"',
    '<%= config.bin %> hold --for 1h --reason "flapping, under investigation" --expect-leader seq-a',
  ];
  static override flags = {
    'dry-run': ACT_FLAGS['dry-run'],
    'expect-leader': ACT_FLAGS['expect-leader'],
    'expect-epoch': ACT_FLAGS['expect-epoch'],
    for: durationFlag({ required: true, description: 'how long failover stays paused' }),
    reason: Flags.string({
      required: true,
      helpGroup: 'CHANGE',
      helpValue: 'TEXT',
      description: 'reason for pausing failover, shown by seq status',
    }),
  };
  protected readonly kind = 'hold';

  protected async perform(): Promise<ResultOf<'hold'>> {
    const { flags } = await this.parse(Hold);
    if (flags.for === 0)
      throw usageError('--for must be greater than 0', [advice('to allow failover again, run seq resume')]);
    const cluster = await this.cluster();
    await this.requireLaneSelection(cluster);
    const done = await holdPromotion({ ...this.changeOptions(flags, cluster), forMs: flags.for });
    return holdResult(done, Boolean(flags['dry-run']), this.asGiven, flags.for);
  }
}
