import { SeqCommand } from '../../cli/command/base-command.js';
import type { LaneResult } from '../../cli/command/each-lane.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { askOptions } from '../../cli/compose/target.js';
import { seq } from '../../core/errors/steps.js';
import { ok } from '../../core/errors/verdicts.js';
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
    const own = nodeListResult(view, new Set(cluster.settings.on ?? view.nodes.map(({ id }) => id)));
    return this.coverOtherLanes(cluster, own, 'every node is OK', judgeNodes);
  }
}

/** A node has a state of its own in each lane. */
async function judgeNodes(lane: Cluster): Promise<LaneResult> {
  const { nodes } = await inspectCluster(askOptions(lane));
  const unhealthy = nodes.filter(({ id, state }) => state !== 'OK' && lane.asked.some((node) => node.id === id));
  if (unhealthy.length === 0) return { verdict: ok('every node is OK') };
  const reason = unhealthy.map(({ id, state }) => `${id} is ${state}`).join(', ');
  return { verdict: { verdict: 'WARN', reasonCode: 'FINDINGS', reason }, next: [seq('node list')] };
}
