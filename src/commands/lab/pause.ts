import * as Args from '@oclif/core/args';
import { seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { resolveName } from '../../cli/compose/lab.js';
import { actResult } from '../../cli/present/lab.js';
import type { ResultOf } from '../../cli/present/result.js';
import { labPause } from '../../lab/act.js';
import { labDirectory } from '../../lab/state.js';
import { completes } from '../../cli/support/flags/completes.js';

export default class LabPause extends SeqCommand<'lab.pause'> {
  static override summary = 'Freeze a process of the lab (SIGSTOP), so that it stays connected but does not respond';
  static override examples = ['<%= config.bin %> lab pause leader', '<%= config.bin %> lab pause r1'];
  static override args = {
    name: completes(
      [{ word: 'leader' }, 'processes'],
      Args.string({ required: true, description: 'a node (r1), a sequencer (seq-a), or leader' }),
    ),
  };
  static override deadline = false;
  protected readonly kind = 'lab.pause';

  protected async perform(): Promise<ResultOf<'lab.pause'>> {
    const { args, flags } = await this.parse(LabPause);
    const name = await resolveName(labDirectory(), args.name, this.signal, flags.lane);
    this.step(`pausing ${name}`);
    return actResult('paused', 'already paused', await labPause(labDirectory(), name), [
      seq('lab unpause', name),
      seq('status', { c: 'lab' }),
    ]);
  }
}
