import { CORDON_ARGS, CORDON_FLAGS, CordonCommand } from '../cli/command/cordon-command.js';
import type { ResultOf } from '../cli/present/result.js';

export default class Uncordon extends CordonCommand {
  static override summary = 'Let a cordoned sequencer lead again (same as cordon --undo)';
  static override description =
    'Removes the cordon that `seq cordon` has set. A fleet then moves lanes back to the sequencer, while a single ' +
    'lane keeps its leader.';
  static override examples = ['<%= config.bin %> uncordon seq-a'];
  static override args = CORDON_ARGS;
  static override flags = CORDON_FLAGS;

  protected async perform(): Promise<ResultOf<'cordon'>> {
    const { flags, args } = await this.parse(Uncordon);
    return this.changeCordon(args.id, { ...flags, undo: true });
  }
}
