import { Flags } from '@oclif/core';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { changeInLanes } from '../../cli/command/change-lanes.js';
import { membersChange } from '../../cli/present/cluster/members.js';
import type { Result } from '../../cli/present/result.js';
import { usageError } from '../../cli/support/failure.js';
import { ACT_FLAGS, EVERY_LANE_FLAGS } from '../../cli/support/flags.js';
import { parseNodeFlag } from '../../cli/support/node-url.js';
import { blank, seq } from '../../core/base/steps.js';
import { resizing } from '../../core/change/members/lane-changes.js';

export default class ClusterResize extends ChangeCommand {
  static override summary = 'Add one node to the cluster, or remove one, while it runs';
  static override description = [
    'A new server is filled and admitted first, and has no vote until then. Then a quorum of the present ' +
      'members and a quorum of the next members record the change, between two blocks. Sequencers that run ' +
      'follow by themselves. A removed server is retired.',
    'It changes one node at a time, and refuses a change that would leave fewer than a quorum. If it is ' +
      'interrupted, run the same command again to continue. User, password and certificates of a new server are ' +
      'those of the others.',
    'It covers every lane, with one plan and one confirmation; --timeout is for each lane. --lane, --lanes and ' +
      '--leave-lanes select fewer lanes. The default lane leaves a server last.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> cluster resize --add r4=redis://10.0.0.4:6379 --dry-run',
    '<%= config.bin %> cluster resize --remove r4 --yes --reason "back to three"',
    "<%= config.bin %> cluster resize --add r4=redis://10.0.0.4:6379 --lanes 'tile-*' --yes",
  ];
  static override ownTimeoutMs = 60_000;
  static override flags = {
    ...ACT_FLAGS,
    ...EVERY_LANE_FLAGS,
    add: Flags.string({ helpValue: 'ID=URL', description: 'empty server that becomes a node', exclusive: ['remove'] }),
    remove: Flags.string({ helpValue: 'ID', description: 'the node to remove' }),
  };
  protected kind = 'cluster.resize';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(ClusterResize);
    const cluster = await this.lanesCluster(flags);
    const { id, url } = flags.remove === undefined ? parseAdded(flags.add) : { id: flags.remove, url: null };
    const former = cluster.strangers.find(({ port }) => port.id === id)?.port ?? null;
    const change = {
      what: url === null ? `remove ${id}` : `add ${id} at ${url}`,
      useCase: resizing(id, url, former),
      node: { id, url, isNew: url !== null },
      ...membersChange(this.asGiven, cluster.settings.context),
    };
    return changeInLanes(cluster, change, await this.lanesOptions(flags, cluster));
  }
}

function parseAdded(add: string | undefined): { id: string; url: string } {
  const { id, url } = add === undefined ? { id: null, url: '' } : parseNodeFlag(add);
  if (id) return { id, url };
  throw usageError('--add ID=URL names the server that becomes a node, or --remove ID the node that leaves', [
    seq('cluster resize', { add: blank('ID=URL'), 'dry-run': true }),
    seq('cluster resize', { remove: blank('ID'), 'dry-run': true }),
  ]);
}
