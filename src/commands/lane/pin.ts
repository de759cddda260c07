import * as Flags from '@oclif/core/flags';
import { seq } from '../../core/errors/steps.js';
import { STEER_FLAGS, SteerCommand } from '../../cli/command/steer-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { laneNames } from '../../cli/command/lane-names.js';
import { placedResult } from '../../cli/present/cluster/steer.js';
import { placeLanes } from '../../core/change/placement/place-lanes.js';
import { completes, type Completion } from '../../cli/support/flags/completes.js';

export default class LanePin extends SteerCommand<'lane.pin'> {
  static override summary = 'Pin lanes to one seq run --lanes process, which then leads them';
  static override description = [
    'Works like seq lane move, but seq lane balance does not undo a pin. While the chosen process is ' +
      'down or drained, another one leads the lanes. The lanes move back when the chosen process ' +
      'returns.',
    'The command succeeds when the new leader of each lane has committed a block. If --timeout (60s) ' +
      'expires first, the command exits and the sequencers keep moving the lanes.',
  ].join('\n');
  static override examples = ['<%= config.bin %> lane pin tile-7 --to seq-b --reason "close to its players"'];
  static override usage = 'lane pin LANE... --to ID';
  static override strict = false;
  static completesRest: Completion[] = ['lanes'];
  static override flags = {
    ...STEER_FLAGS,
    to: completes(
      ['sequencers'],
      Flags.string({ required: true, helpValue: 'ID', description: 'id of the process that should lead the lanes' }),
    ),
  };
  protected readonly kind = 'lane.pin';

  protected async perform(): Promise<ResultOf<'lane.pin'>> {
    const { flags, argv } = await this.parse(LanePin);
    const names = laneNames(argv as string[], undefined, [seq('lane ls')]);
    const options = await this.steering(flags);
    return placedResult(await placeLanes({ verb: 'pin', names, to: flags.to }, options), options);
  }
}
