import { Flags } from '@oclif/core';
import { ChangeCommand } from '../cli/command/change-command.js';
import { advice } from '../core/base/steps.js';
import { usageError } from '../cli/support/failure.js';
import { ACT_FLAGS, durationFlag } from '../cli/support/flags.js';
import { holdResult } from '../cli/present/cluster/hold.js';
import type { Result } from '../cli/present/result.js';
import { holdPromotion } from '../core/change/operate/hold.js';

export default class Hold extends ChangeCommand {
  static override summary = 'Block promotions for a while (maintenance, flapping)';
  static override description =
    'The current leader continues; when it fails, nobody takes over until the hold ends. The hold ends by ' +
    'itself after --for, or with seq resume. Running the command again restarts the time.';
  static override examples = [
    '<%= config.bin %> hold --for 10m --reason "moving r2"',
    '<%= config.bin %> hold --for 1h --reason "flapping, under investigation" --expect-leader seq-a',
  ];
  static override flags = {
    'dry-run': ACT_FLAGS['dry-run'],
    'expect-leader': ACT_FLAGS['expect-leader'],
    'expect-epoch': ACT_FLAGS['expect-epoch'],
    for: durationFlag({ required: true, description: 'how long the hold lasts' }),
    reason: Flags.string({
      required: true,
      helpGroup: 'CHANGE',
      helpValue: 'TEXT',
      description: 'the reason, which seq status shows',
    }),
  };
  protected readonly kind = 'hold';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(Hold);
    if (flags.for === 0) throw usageError('--for 0 holds nothing', [advice('seq resume ends a hold')]);
    const cluster = await this.cluster();
    const done = await holdPromotion({ ...this.changeOptions(flags, cluster), forMs: flags.for });
    return holdResult(done, Boolean(flags['dry-run']), this.asGiven, flags.for);
  }
}
