import * as Flags from '@oclif/core/flags';
import { ACROSS_GROUPS_FLAG, groupOptions, STEER_FLAGS, SteerCommand } from '../../cli/command/steer-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { balancedResult } from '../../cli/present/cluster/steer.js';
import { advice } from '../../core/errors/steps.js';
import { placeLanes } from '../../core/change/placement/place-lanes.js';

const RETIRE_GROUP = advice(
  'removed lanes do not move, so first let their consumers finish; then retire each process with seq lane drain, or ' +
    'a dead one with seq store forget if automatic recovery is on',
);

export default class LaneBalance extends SteerCommand<'lane.balance'> {
  static override summary = 'Rebalance the lanes across the seq run --lanes processes';
  static override description = [
    'The processes (a fleet) rebalance automatically when one joins or leaves. This command also ' +
      'undoes every seq lane move, leaves pinned lanes in place, and waits until each lane is led by ' +
      "its assigned process. --dry-run shows each process's share and the planned moves.",
    'With --across-groups, it also assigns the lanes that have no group, and evens out the running groups by ' +
      'their capacity. Lanes never change their group automatically.',
    'The command succeeds when the new leader of each lane has committed a block. If --timeout (60s) ' +
      'expires first, the command exits and the sequencers keep moving the lanes.',
    'A group that was emptied with --empty gets no new lanes for a day, or until it restarts or you balance ' +
      'without --empty. A move does not check that both groups run the same child program.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lane balance',
    '<%= config.bin %> lane balance --dry-run',
    '<%= config.bin %> lane balance --across-groups --empty three',
  ];
  static override flags = {
    ...STEER_FLAGS,
    ...ACROSS_GROUPS_FLAG,
    empty: Flags.string({
      helpValue: 'GROUP[,GROUP]',
      dependsOn: ['across-groups'],
      description: 'move all lanes out of these groups, and give them no new lanes',
    }),
  };
  protected readonly kind = 'lane.balance';

  protected async perform(): Promise<ResultOf<'lane.balance'>> {
    const { flags } = await this.parse(LaneBalance);
    const options = await this.steering(flags);
    const empty = flags.empty?.split(',').map((group) => group.trim()) ?? [];
    const request = { verb: 'balance', ...groupOptions(flags), empty } as const;
    const result = balancedResult(await placeLanes(request, options), options);
    return empty.length === 0 || options.dryRun ? result : { ...result, next: [RETIRE_GROUP, ...(result.next ?? [])] };
  }
}
