import * as Args from '@oclif/core/args';
import { seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { actResult } from '../../cli/present/lab.js';
import type { ResultOf } from '../../cli/present/result.js';
import { labWipe } from '../../lab/act.js';
import { labDirectory } from '../../lab/state.js';
import { completes } from '../../cli/support/flags/completes.js';

export default class LabWipe extends SeqCommand<'lab.wipe'> {
  static override summary = 'Kill a node of the lab, delete its data and start it empty';
  static override examples = ['<%= config.bin %> lab wipe r3'];
  static override args = {
    node: completes(['lab nodes'], Args.string({ required: true, description: 'a node, such as r3' })),
  };
  static override deadline = false;
  static override graceMs = 3000;
  protected readonly kind = 'lab.wipe';

  protected async perform(): Promise<ResultOf<'lab.wipe'>> {
    const { args } = await this.parse(LabWipe);
    this.step(`wiping ${args.node}`);
    return actResult('wiped and started', '', await labWipe(labDirectory(), args.node, this.signal), [
      seq('status', { c: 'lab' }),
    ]);
  }
}
