import * as Flags from '@oclif/core/flags';
import { seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { removeLabContext } from '../../cli/config/lab-context.js';
import type { ResultOf } from '../../cli/present/result.js';
import { labDown } from '../../lab/down.js';
import { labDirectory } from '../../lab/state.js';

export default class LabDown extends SeqCommand<'lab.down'> {
  static override summary = 'Stop the lab and delete its data, or keep the data for the next lab up';
  static override examples = ['<%= config.bin %> lab down', '<%= config.bin %> lab down --keep'];
  static override flags = {
    keep: Flags.boolean({ description: 'keep the data and logs for the next seq lab up' }),
  };
  static override deadline = false;
  static override graceMs = 12_000;
  protected readonly kind = 'lab.down';

  protected async perform(): Promise<ResultOf<'lab.down'>> {
    const { flags } = await this.parse(LabDown);
    this.step('taking the lab down');
    this.changing('some');
    const { stopped, kept, nodes } = await labDown(labDirectory(), {
      keep: flags.keep,
      report: (line) => this.note(line),
    });
    const contextRemoved = await removeLabContext(nodes);
    return {
      data: { stopped, kept, contextRemoved },
      text:
        `the lab is down: ${stopped.length} processes stopped, ` +
        `${kept === null ? 'data and logs removed' : `data and logs are kept in ${kept}`}`,
      next: kept === null ? [seq('lab up')] : [seq('lab up'), seq('lab down')],
    };
  }
}
