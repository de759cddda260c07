import * as Args from '@oclif/core/args';
import { seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { resolveName } from '../../cli/compose/lab.js';
import { actResult } from '../../cli/present/lab.js';
import type { ResultOf } from '../../cli/present/result.js';
import { labUnpause } from '../../lab/act.js';
import { labDirectory } from '../../lab/state.js';
import { completes } from '../../cli/support/flags/completes.js';

export default class LabUnpause extends SeqCommand<'lab.unpause'> {
  static override summary = 'Resume a paused process of the lab (SIGCONT)';
  static override examples = ['<%= config.bin %> lab unpause r1'];
  static override args = {
    name: completes(
      [{ word: 'leader' }, 'processes'],
      Args.string({ required: true, description: 'a node (r1), a sequencer (seq-a), or leader' }),
    ),
  };
  static override deadline = false;
  protected readonly kind = 'lab.unpause';

  protected async perform(): Promise<ResultOf<'lab.unpause'>> {
    const { args, flags } = await this.parse(LabUnpause);
    const name = await resolveName(labDirectory(), args.name, this.signal, flags.lane);
    this.step(`resuming ${name}`);
    return actResult('unpaused', 'already running', await labUnpause(labDirectory(), name), [
      seq('status', { c: 'lab' }),
    ]);
  }
}
