import * as Flags from '@oclif/core/flags';
import { seq } from '../../core/errors/steps.js';
import { ACROSS_GROUPS_FLAG, groupOptions, STEER_FLAGS, SteerCommand } from '../../cli/command/steer-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { laneNames } from '../../cli/command/lane-names.js';
import { placedResult } from '../../cli/present/cluster/steer.js';
import { placeLanes } from '../../core/change/placement/place-lanes.js';
import { completes, type Completion } from '../../cli/support/flags/completes.js';

export default class LaneMove extends SteerCommand<'lane.move'> {
  static override summary = 'Move lanes to another seq run --lanes process';
  static override description = [
    'Records the new placement on the nodes, and the current leaders then hand the lanes over. The lanes stay ' +
      'there until you run seq lane balance or seq lane unpin. A pinned lane cannot be moved.',
    'With --across-groups, the old group keeps running a lane until the new group has copied it to a leader and a ' +
      "standby, and has the old group's child process and backup. To reverse a move, move the lane back.",
    'The command succeeds when the new leader of each lane has committed a block. If --timeout (60s) ' +
      'expires first, the command exits and the sequencers keep moving the lanes.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lane move tile-7 --to seq-b',
    '<%= config.bin %> lane move tile-7 tile-8 --to seq-b --dry-run',
    '<%= config.bin %> lane move tile-7 --to two --across-groups',
  ];
  static override usage = 'lane move LANE... --to ID';
  static override strict = false;
  static completesRest: Completion[] = ['lanes'];
  static override flags = {
    ...STEER_FLAGS,
    ...ACROSS_GROUPS_FLAG,
    to: completes(
      ['sequencers', 'groups'],
      Flags.string({
        required: true,
        helpValue: 'ID',
        description: 'id of the process that should lead the lanes, or name of a group',
      }),
    ),
  };
  protected readonly kind = 'lane.move';

  protected async perform(): Promise<ResultOf<'lane.move'>> {
    const { flags, argv } = await this.parse(LaneMove);
    const names = laneNames(argv as string[], undefined, [seq('lane ls')]);
    const options = await this.steering(flags);
    return placedResult(
      await placeLanes({ verb: 'move', names, to: flags.to, ...groupOptions(flags) }, options),
      options,
    );
  }
}
