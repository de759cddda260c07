import { seq } from '../../core/base/steps.js';
import { STEER_FLAGS, SteerCommand } from '../../cli/command/steer-command.js';
import type { Result } from '../../cli/present/result.js';
import { laneNames } from '../../cli/command/lane-names.js';
import { placedResult } from '../../cli/present/cluster/steer.js';
import { placeLanes } from '../../core/change/steer/place-lanes.js';

export default class LaneUnpin extends SteerCommand {
  static override summary = 'Let the fleet place lanes again that were pinned or moved';
  static override description = [
    'Each lane goes to the process that placement ranks first for it.',
    'Succeeds when the new leader of each lane has committed a block. After --timeout (60s) the command ends, ' +
      'and the fleet continues the moves.',
  ].join('\n');
  static override examples = ['<%= config.bin %> lane unpin tile-7 tile-8'];
  static override usage = 'lane unpin LANE...';
  static override strict = false;
  static override flags = STEER_FLAGS;
  protected readonly kind = 'lane.unpin';

  protected async perform(): Promise<Result> {
    const { flags, argv } = await this.parse(LaneUnpin);
    const names = laneNames(argv as string[], undefined, [seq('lane ls')]);
    const options = await this.steering(flags);
    return placedResult(await placeLanes({ verb: 'unpin', names }, options), options);
  }
}
