import * as Flags from '@oclif/core/flags';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { changeInLanes } from '../../cli/command/change-lanes.js';
import { membersChange } from '../../cli/present/cluster/members.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import { completes } from '../../cli/support/flags/completes.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { ACT_FLAGS, EVERY_LANE_FLAGS } from '../../cli/support/flags/flags.js';
import { parseNodeFlag, refuseUserWithoutPassword } from '../../cli/support/flags/node-url.js';
import { blank, seq } from '../../core/errors/steps.js';
import { resizing } from '../../core/change/membership/lane-changes.js';

export default class ClusterResize extends ChangeCommand<'cluster.resize'> {
  static override summary = 'Add or remove one node while the cluster is running';
  static override description = [
    'A new server has no vote until it has been backfilled and admitted. The change is recorded between two ' +
      'blocks, by a quorum of the old members and a quorum of the new members. Running sequencers pick it up ' +
      'automatically. A removed server is retired, so that it can no longer vote.',
    'It changes one node at a time, and refuses if fewer than a quorum of nodes would remain. If the command is ' +
      'interrupted, run it again to continue. A new server must accept the same user, password and certificates ' +
      'as the others.',
    'By default, one plan and one confirmation cover every lane, and the default lane is changed last. ' +
      '--timeout applies to each lane. Use --lane, --lanes or --leave-lanes to select fewer lanes.',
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
    add: Flags.string({
      helpValue: 'ID=URL',
      description: 'add this empty Redis server as a node',
      exclusive: ['remove'],
    }),
    remove: completes(['nodes'], Flags.string({ helpValue: 'ID', description: 'remove this node' })),
  };
  protected readonly kind = 'cluster.resize';

  protected async perform(): Promise<ResultOf<'cluster.resize'> | KindedResult> {
    const { flags } = await this.parse(ClusterResize);
    const cluster = await this.lanesCluster(flags);
    if (!flags['leave-lanes']) await this.refuseDefaultLaneAlone(cluster);
    const { id, url } = flags.remove === undefined ? parseAdded(flags.add) : { id: flags.remove, url: null };
    if (flags.add !== undefined) refuseUserWithoutPassword(parseNodeFlag(flags.add), cluster.settings.unlisted);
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
  throw usageError('specify either --add ID=URL to add a node, or --remove ID to remove one', [
    seq('cluster resize', { add: blank('ID=URL'), 'dry-run': true }),
    seq('cluster resize', { remove: blank('ID'), 'dry-run': true }),
  ]);
}
