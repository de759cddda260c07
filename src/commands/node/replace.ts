import * as Flags from '@oclif/core/flags';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { changeInLanes } from '../../cli/command/change-lanes.js';
import { replaceChange } from '../../cli/present/cluster/replace.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { ACT_FLAGS, EVERY_LANE_FLAGS } from '../../cli/support/flags/flags.js';
import { parseNodeFlag, refuseUserWithoutPassword } from '../../cli/support/flags/node-url.js';
import { blank, seq } from '../../core/errors/steps.js';
import { replacing } from '../../core/change/membership/lane-changes.js';

export default class NodeReplace extends ChangeCommand<'node.replace'> {
  static override summary = 'Move a node to a new, empty Redis server';
  static override description = [
    'Checks that this host and the leader can reach the new server, and permanently retires the old one, so ' +
      'that two servers never vote as one node. The leader then records the new address on a quorum of the other ' +
      'nodes, backfills the new server and admits it. The plan shows how many nodes can fail before and after the ' +
      'change.',
    'Running sequencers learn the new address automatically, but update their configuration before their next ' +
      'start. The new server must accept the same user, password and certificates as the old one.',
    'It replaces one node at a time, and refuses if fewer than a quorum of nodes would remain. If the command ' +
      'is interrupted, run it again to continue.',
    'By default, one plan and one confirmation cover every lane, and the default lane is changed last. ' +
      '--timeout applies to each lane. Use --lane, --lanes or --leave-lanes to select fewer lanes.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> node replace --on r3 --to redis://10.0.0.9:6379 --dry-run',
    '<%= config.bin %> node replace --on r3 --to redis://10.0.0.9:6379 --confirm 1a2b3c4d --reason "new hardware"',
    "<%= config.bin %> node replace --on r3 --to redis://10.0.0.9:6379 --lanes 'tile-*' --dry-run",
  ];
  static override ownTimeoutMs = 60_000;
  static override flags = {
    ...ACT_FLAGS,
    ...EVERY_LANE_FLAGS,
    to: Flags.string({ required: true, helpValue: 'URL', description: 'address of the new server' }),
    'old-server-is-gone': Flags.boolean({
      helpGroup: 'CHANGE',
      description: 'confirm that the unreachable old server is permanently stopped',
    }),
  };
  protected readonly kind = 'node.replace';

  protected async perform(): Promise<ResultOf<'node.replace'> | KindedResult> {
    const { flags } = await this.parse(NodeReplace);
    const cluster = await this.lanesCluster(flags);
    if (!flags['leave-lanes']) await this.refuseDefaultLaneAlone(cluster);
    const [asked, more] = cluster.asked;
    if (flags.on === undefined || !asked || more)
      throw usageError('--on must name exactly one node to replace', [
        seq('node list'),
        seq('node replace', { on: blank('ID'), to: blank('URL') }),
      ]);
    const address = parseNodeFlag(flags.to);
    refuseUserWithoutPassword(address, cluster.settings.unlisted);
    const to = { id: asked.id, url: address.url };
    const change = {
      what: `replace ${to.id} by ${to.url}`,
      useCase: replacing(to, Boolean(flags['old-server-is-gone'])),
      node: { ...to, isNew: false },
      decidesData: true,
      ...replaceChange(this.asGiven, cluster.settings.context),
    };
    return changeInLanes(cluster, change, await this.lanesOptions(flags, cluster));
  }
}
