import { SeqCommand } from '../../cli/command/base-command.js';
import { READ_FLAGS } from '../../cli/support/flags/flags.js';
import { nodeListResult } from '../../cli/present/cluster/cluster-view.js';
import { membersAndListedNodes } from '../../core/nodes/discovery/found-cluster.js';
import type { ResultOf } from '../../cli/present/result.js';
import { inspectCluster } from '../../core/inspect/view/inspect.js';
import { refuseNoAnswer } from '../../core/inspect/view/nodes/no-answer.js';

export default class NodeList extends SeqCommand<'node.list'> {
  static override summary = 'List the Redis nodes with their state, epoch and lag';
  static override examples = ['<%= config.bin %> node list', '<%= config.bin %> node list -o wide'];
  static override flags = { ...READ_FLAGS };
  protected readonly kind = 'node.list';

  protected async perform(): Promise<ResultOf<'node.list'>> {
    await this.parse(NodeList);
    const cluster = await this.cluster();
    this.step('querying the nodes');
    const view = await inspectCluster({
      nodes: membersAndListedNodes(cluster),
      limitMs: cluster.nodeTimeoutMs,
      clock: cluster.clock,
      known: cluster.views,
      twice: true,
      expectedCluster: cluster.settings.cluster,
    });
    refuseNoAnswer(view);
    return nodeListResult(view, new Set(cluster.settings.on ?? view.nodes.map(({ id }) => id)));
  }
}
