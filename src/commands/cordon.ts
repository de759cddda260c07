import * as Flags from '@oclif/core/flags';
import { CORDON_ARGS, CORDON_FLAGS, CordonCommand } from '../cli/command/cordon-command.js';
import type { ResultOf } from '../cli/present/result.js';

export default class Cordon extends CordonCommand {
  static override summary = 'Move leadership off a sequencer for maintenance';
  static override description = [
    'The sequencer hands over every lane that it leads, and keeps following, forwarding and serving reads. Until ' +
      '--undo, also after a restart, it leads only when no other sequencer can.',
    'The command returns when the successors have committed. It refuses if a lane has no successor. If several ' +
      'processes have this id, --lane selects the one that runs that lane.',
    'You can also cordon a stopped sequencer. While its host is down, seq status does not advise starting it or ' +
      'forgetting its store. stepdown, lane move and lane pin refuse a cordoned target.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> cordon seq-a --yes --reason "kernel update"',
    '<%= config.bin %> cordon seq-a --undo',
  ];
  static override args = CORDON_ARGS;
  static override flags = {
    ...CORDON_FLAGS,
    undo: Flags.boolean({ description: 'remove the cordon, as seq uncordon does' }),
  };

  protected async perform(): Promise<ResultOf<'cordon'>> {
    const { flags, args } = await this.parse(Cordon);
    return this.changeCordon(args.id, flags);
  }
}
