import { seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { WATCH_FLAGS } from '../../cli/support/flags/flags.js';
import { LAB_CONTEXT } from '../../cli/config/lab-context.js';
import { nextForLab, processTable } from '../../cli/present/lab.js';
import { allKeys } from '../../cli/present/all-keys.js';
import type { ResultOf } from '../../cli/present/result.js';
import { labDirectory, readState } from '../../lab/state.js';
import { rowsOf } from '../../lab/status.js';

export default class LabStatus extends SeqCommand<'lab.status'> {
  static override summary = 'Show the processes of the lab';
  static override flags = { ...WATCH_FLAGS };
  static override deadline = false;
  protected readonly kind = 'lab.status';

  protected async perform(): Promise<ResultOf<'lab.status'>> {
    const directory = labDirectory();
    const state = readState(directory);
    if (state === null)
      return {
        data: { up: false, kept: false, directory, settings: null, processes: [] },
        text: `there is no lab in ${directory}`,
        next: [seq('lab up')],
      };
    const processes = rowsOf(state);
    const kept = state.kept === true;
    const up = state.phase === 'committed' && !kept;
    return {
      ...(kept ? { text: 'the lab is down, and its data was kept' } : {}),
      data: { up, kept, directory, settings: allKeys(state.settings), processes },
      tables: [processTable(processes)],
      items: processes,
      next: up ? [...nextForLab(processes), seq('status', { c: LAB_CONTEXT })] : [seq('lab up'), seq('lab down')],
    };
  }
}
