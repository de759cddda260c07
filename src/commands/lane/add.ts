import * as Flags from '@oclif/core/flags';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { fleetOf } from '../../core/fleet/lane-access.js';
import { laneNames, refuseLaneFlag } from '../../cli/command/lane-names.js';
import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import { addedResult } from '../../cli/present/cluster/lanes.js';
import type { ResultOf } from '../../cli/present/result.js';
import { addLanes, newLaneDefaults } from '../../core/change/lanes/add-lanes.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';

export default class LaneAdd extends ChangeCommand<'lane.add'> {
  static override summary = 'Add lanes (independent chains) to the cluster';
  static override description = [
    'Creates each lane on the nodes, then records it in the lane registry on a quorum of them. An unreachable ' +
      'node is skipped if that is safe. You can add any number of lanes at once. If the command is interrupted, ' +
      'run it again to continue.',
    'A new lane starts with the cluster-wide settings. A lane that already exists in this cluster is ' +
      'only added to the lane registry. The name of a lane that was removed with seq lane rm cannot be ' +
      'reused.',
    'If fewer than a quorum of nodes still have the lane registry (LANES_FORGOTTEN), --list-was-lost ' +
      'rebuilds it from the remaining entries plus the lanes that you list. Do not list a lane that ' +
      'was removed.',
    'If the nodes have lost a registered lane, restore it with seq cluster recover --store DIR. Only if no ' +
      'store has it, use --anew to start a new, empty chain with the same name and its own cluster id.',
    'With groups, a new lane goes to the running, matching group with the fewest lanes per unit of --capacity. ' +
      'Groups with a standby, and with the child and the backup that the others have, come first.',
    'After the registry was once lost, each new lane gets a cluster id of its own, ID_anew_XXXXXXXX, so that no ' +
      'store or cursor of an earlier lane with that name matches it. A context that sets cluster must use that ' +
      'id for the lane.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lane add tile-1 tile-2 tile-3',
    '<%= config.bin %> lane add -c prod --from-file lanes.txt',
  ];
  static override usage = 'lane add [LANE...]';
  static override strict = false;
  static override deadline = false;
  static override flags = {
    'dry-run': ACT_FLAGS['dry-run'],
    reason: ACT_FLAGS.reason,
    'from-file': Flags.string({
      helpValue: 'FILE',
      description: 'read lane names from a file, one per line (- for stdin; # starts a comment)',
    }),
    'list-was-lost': Flags.boolean({
      helpGroup: 'CHANGE',
      description: 'rebuild a lost lane registry from the entries that the nodes still have',
    }),
    anew: Flags.boolean({
      helpGroup: 'CHANGE',
      description: 'abandon the chain of a lost lane, and start an empty one',
    }),
  };
  protected readonly kind = 'lane.add';

  protected async perform(): Promise<ResultOf<'lane.add'>> {
    const { flags, argv } = await this.parse(LaneAdd);
    refuseLaneFlag(flags);
    const names = laneNames(argv as string[], flags['from-file']);
    await this.surroundings();
    const cluster = await this.cluster({ lane: DEFAULT_LANE });
    const { ...fleet } = await fleetOf(cluster);
    const { random, reason, operator, dryRun, changing, step } = this.changeOptions(flags, cluster);
    const command = this.asGiven;
    const done = await addLanes({
      ...fleet,
      names,
      ...(await newLaneDefaults(fleet, cluster.configuration)),
      random,
      reason,
      operator,
      dryRun,
      listWasLost: Boolean(flags['list-was-lost']),
      anew: Boolean(flags.anew),
      changing,
      step,
      command,
    });
    return addedResult(done, dryRun, { command });
  }
}
