import { Flags } from '@oclif/core';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { changeInLanes } from '../../cli/command/change-lanes.js';
import { replaceChange } from '../../cli/present/cluster/replace.js';
import type { Result } from '../../cli/present/result.js';
import { usageError } from '../../cli/support/failure.js';
import { ACT_FLAGS, EVERY_LANE_FLAGS } from '../../cli/support/flags.js';
import { parseNodeFlag } from '../../cli/support/node-url.js';
import { blank, seq } from '../../core/base/steps.js';
import { replacing } from '../../core/change/members/lane-changes.js';

export default class NodeReplace extends ChangeCommand {
  static override summary = 'Replace the server of a node with an empty one, and wait until it is admitted';
  static override description = [
    'Checks the new server, also from the leader, and retires the old one for good: two servers must never ' +
      'count as one node. The leader records the new address on a quorum of the other nodes, fills the new ' +
      'server and admits it. Shows the margin before and after. Running sequencers learn the new address; give ' +
      'it to each of them before its next start.',
    'It replaces one node at a time, and refuses if fewer than a quorum would be left. If it is interrupted, ' +
      'run the same command again to continue. User, password and certificates are those of the old node.',
    'It covers every lane, with one plan and one confirmation; --timeout is for each lane. --lane, --lanes and ' +
      '--leave-lanes select fewer lanes. The default lane leaves a server last.',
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
      description: 'the old server does not answer, and has been stopped for good',
    }),
  };
  protected kind = 'node.replace';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(NodeReplace);
    const cluster = await this.lanesCluster(flags);
    const [asked, more] = cluster.asked;
    if (flags.on === undefined || !asked || more)
      throw usageError('--on names the one node to replace', [
        seq('node list'),
        seq('node replace', { on: blank('ID'), to: blank('URL') }),
      ]);
    const to = { id: asked.id, url: parseNodeFlag(flags.to).url };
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
