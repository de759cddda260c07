import { seq } from '../../core/errors/steps.js';
import { STEER_FLAGS, SteerCommand } from '../../cli/command/steer-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { laneNames } from '../../cli/command/lane-names.js';
import { placedResult } from '../../cli/present/cluster/steer.js';
import { placeLanes } from '../../core/change/placement/place-lanes.js';
import type { Completion } from '../../cli/support/flags/completes.js';

export default class LaneUnpin extends SteerCommand<'lane.unpin'> {
  static override summary = 'Return pinned or moved lanes to automatic placement';
  static override description = [
    'Each lane moves to the process that automatic balancing assigns to it.',
    'The command succeeds when the new leader of each lane has committed a block. If --timeout (60s) ' +
      'expires first, the command exits and the sequencers keep moving the lanes.',
  ].join('\n');
  static override examples = ['<%= config.bin %> lane unpin tile-7 tile-8'];
  static override usage = 'lane unpin LANE...';
  static override strict = false;
  static completesRest: Completion[] = ['lanes'];
  static override flags = STEER_FLAGS;
  protected readonly kind = 'lane.unpin';

  protected async perform(): Promise<ResultOf<'lane.unpin'>> {
    const { flags, argv } = await this.parse(LaneUnpin);
    const names = laneNames(argv as string[], undefined, [seq('lane ls')]);
    const options = await this.steering(flags);
    return placedResult(await placeLanes({ verb: 'unpin', names }, options), options);
  }
}
