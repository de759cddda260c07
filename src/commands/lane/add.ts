import { Flags } from '@oclif/core';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { fleetOf } from '../../core/fleet/lane-access.js';
import { laneNames, refuseLaneFlag } from '../../cli/command/lane-names.js';
import { acceptedViews } from '../../core/nodes/found-cluster.js';
import { ACT_FLAGS } from '../../cli/support/flags.js';
import { addedResult } from '../../cli/present/cluster/lanes.js';
import type { Result } from '../../cli/present/result.js';
import { addLanes } from '../../core/change/members/add-lanes.js';
import { readRoster } from '../../core/change/edit-roster.js';
import { levelOf } from '../../core/format/level.js';
import { withSettings } from '../../core/protocol/configuration.js';
import { settingsFrom } from '../../core/protocol/open-settings.js';
import { DEFAULT_LANE } from '../../core/base/default-lane.js';

export default class LaneAdd extends ChangeCommand {
  static override summary = 'Add lanes to the cluster: chains of their own on the same servers';
  static override description = [
    'Makes each lane on the nodes, then lists it on a quorum of them. A silent node is left out where that is safe.',
    'A lane begins with the agreed settings of the cluster. A lane that the same cluster made earlier is ' +
      'listed unchanged. Any number of lanes can be added at once. If the command is interrupted, run it again ' +
      'to continue.',
    'A name can be used only once: a name that seq lane rm has removed is refused.',
    '--list-was-lost continues when fewer than a quorum of nodes remember the list of lanes (LANES_FORGOTTEN): ' +
      'what the nodes still list counts from then on, with the lanes that are named. Do not name a lane that was ' +
      'removed.',
    'A lane that was listed and that the nodes have lost comes back by seq cluster recover --store. If no store has ' +
      'it, --anew begins a new chain under its name, with a cluster id of its own.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lane add tile-1 tile-2 tile-3',
    '<%= config.bin %> lane add -c prod --from-file lanes.txt',
  ];
  static override strict = false;
  static override deadline = false;
  static override flags = {
    'dry-run': ACT_FLAGS['dry-run'],
    reason: ACT_FLAGS.reason,
    'from-file': Flags.string({ helpValue: 'FILE', description: 'one name a line (- for stdin); # begins a comment' }),
    'list-was-lost': Flags.boolean({
      helpGroup: 'CHANGE',
      description: 'continue with the lanes that the nodes still list, when too few nodes remember the list',
    }),
    anew: Flags.boolean({ helpGroup: 'CHANGE', description: 'give up the chain of a lane that the nodes have lost' }),
  };
  protected readonly kind = 'lane.add';

  protected async perform(): Promise<Result> {
    const { flags, argv } = await this.parse(LaneAdd);
    refuseLaneFlag(flags);
    const names = laneNames(argv as string[], flags['from-file']);
    await this.surroundings();
    const cluster = await this.cluster({ lane: DEFAULT_LANE });
    const { ...fleet } = await fleetOf(cluster);
    const { random, reason, operator, dryRun, changing, step } = this.changeOptions(flags, cluster);
    const command = this.asGiven;
    // Each lane has a producer of its own: its first leader decides it.
    const level = levelOf(acceptedViews(cluster));
    const settings = withSettings(cluster.configuration?.settings ?? settingsFrom({}), { producer: '', level });
    const done = await addLanes({
      ...fleet,
      names,
      settings,
      roster: settings.autoRecover ? (await readRoster(fleet)).roster : undefined,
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
