import { Flags } from '@oclif/core';
import { seq } from '../../core/base/steps.js';
import { STEER_FLAGS, SteerCommand } from '../../cli/command/steer-command.js';
import type { Result } from '../../cli/present/result.js';
import { laneNames } from '../../cli/command/lane-names.js';
import { placedResult } from '../../cli/present/cluster/steer.js';
import { placeLanes } from '../../core/change/steer/place-lanes.js';

export default class LaneMove extends SteerCommand {
  static override summary = 'Move lanes to another seq run --lanes process';
  static override description = [
    'Records the new placement on the nodes, and the current leaders then hand the lanes over. The lanes stay ' +
      'there until you run seq lane balance or seq lane unpin. A pinned lane cannot be moved.',
    'The command succeeds when the new leader of each lane has committed a block. If --timeout (60s) ' +
      'expires first, the command exits and the sequencers keep moving the lanes.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lane move tile-7 --to seq-b',
    '<%= config.bin %> lane move tile-7 tile-8 --to seq-b --dry-run',
  ];
  static override usage = 'lane move LANE... --to ID';
  static override strict = false;
  static override flags = {
    ...STEER_FLAGS,
    to: Flags.string({ required: true, helpValue: 'ID', description: 'id of the process that should lead the lanes' }),
  };
  protected readonly kind = 'lane.move';

  protected async perform(): Promise<Result> {
    const { flags, argv } = await this.parse(LaneMove);
    const names = laneNames(argv as string[], undefined, [seq('lane ls')]);
    const options = await this.steering(flags);
    return placedResult(await placeLanes({ verb: 'move', names, to: flags.to }, options), options);
  }
}
