import { STEER_FLAGS, SteerCommand } from '../../cli/command/steer-command.js';
import type { Result } from '../../cli/present/result.js';
import { balancedResult } from '../../cli/present/cluster/steer.js';
import { placeLanes } from '../../core/change/steer/place-lanes.js';

export default class LaneBalance extends SteerCommand {
  static override summary = 'Give every process of the fleet its share of the lanes';
  static override description = [
    'The fleet balances itself when a process comes or goes. This command undoes seq lane move, keeps pins, ' +
      'and waits until every lane is where it belongs. --dry-run shows the shares and the moves.',
    'Succeeds when the new leader of each lane has committed a block. After --timeout (60s) the command ends, ' +
      'and the fleet continues the moves.',
  ].join('\n');
  static override examples = ['<%= config.bin %> lane balance --dry-run', '<%= config.bin %> lane balance'];
  static override flags = STEER_FLAGS;
  protected readonly kind = 'lane.balance';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(LaneBalance);
    const options = await this.steering(flags);
    return balancedResult(await placeLanes({ verb: 'balance' }, options), options);
  }
}
