import * as Args from '@oclif/core/args';
import { seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { actResult } from '../../cli/present/lab.js';
import type { ResultOf } from '../../cli/present/result.js';
import { labStart } from '../../lab/act.js';
import { labDirectory } from '../../lab/state.js';
import { completes } from '../../cli/support/flags/completes.js';

export default class LabStart extends SeqCommand<'lab.start'> {
  static override summary = 'Restart a dead process of the lab, with the same name, port and data';
  static override examples = ['<%= config.bin %> lab start seq-a'];
  static override args = {
    name: completes(['processes'], Args.string({ required: true, description: 'a node (r1) or a sequencer (seq-a)' })),
  };
  static override deadline = false;
  static override graceMs = 3000;
  protected readonly kind = 'lab.start';

  protected async perform(): Promise<ResultOf<'lab.start'>> {
    const { args } = await this.parse(LabStart);
    this.step(`starting ${args.name}`);
    return actResult('started', 'already running', await labStart(labDirectory(), args.name, this.signal), [
      seq('status', { c: 'lab' }),
    ]);
  }
}
