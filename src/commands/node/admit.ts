import * as Flags from '@oclif/core/flags';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { withFlags } from '../../core/errors/given-step.js';
import { blank, seq } from '../../core/errors/steps.js';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { ACT_FLAGS, EVERY_LANE_FLAGS } from '../../cli/support/flags/flags.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import type { ResultOf } from '../../cli/present/result.js';
import { askOptions } from '../../cli/compose/target.js';
import { scopeOf } from '../../core/change/membership/cluster-change.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import { withLanes, type HomeResult } from '../../cli/present/cluster/every-lane.js';
import { admittedInLanes } from '../../core/change/membership/admitted-lanes.js';
import { askReplacement } from '../../core/change/membership/readmit-damaged.js';
import { awaitAdmission } from '../../core/change/membership/await-admission.js';

export default class NodeAdmit extends ChangeCommand<'node.admit'> {
  static override summary = 'Wait for nodes to be re-admitted, or rebuild a damaged one';
  static override description = [
    'A node that restarted or lost data has no vote until it is re-admitted. The leader does this ' +
      "automatically. It renames the node's old stream to keep it as evidence, backfills the node, and " +
      'confirms its own leadership with a quorum of the other nodes.',
    'This command waits up to --timeout (10s) until the nodes selected by --on are admitted in every lane, and ' +
      'otherwise reports why they are not. Use --lane, --lanes or --leave-lanes to select fewer lanes. Without ' +
      '--damaged it changes nothing.',
    'A node can remain admitted although `seq stream verify` finds damage on it. --damaged asks the leader to set ' +
      "that node's stream aside and re-admit it. This needs a quorum of other nodes.",
  ].join('\n');
  static override examples = [
    '<%= config.bin %> node admit --on r2',
    '<%= config.bin %> node admit -c prod --timeout 2m',
    '<%= config.bin %> node admit --on r2 --damaged --yes --reason "stream verify"',
  ];
  static override ownTimeoutMs = 10_000;
  static override flags = {
    ...ACT_FLAGS,
    ...EVERY_LANE_FLAGS,
    damaged: Flags.boolean({
      description: 'rebuild the streams of the nodes given by --on, even though they are admitted',
      exclusive: ['lanes'],
    }),
  };
  protected readonly kind = 'node.admit';

  protected async perform(): Promise<ResultOf<'node.admit'>> {
    const { flags } = await this.parse(NodeAdmit);
    const limitMs = (await this.ownTimeout()).value;
    const cluster = await this.cluster(flags.lanes === undefined ? {} : { lane: DEFAULT_LANE });
    if (flags.damaged) {
      if (flags.on === undefined)
        throw usageError('--damaged needs --on to select the nodes to rebuild', [
          seq('stream verify'),
          seq('node admit', { damaged: true, on: blank('ID') }),
        ]);
      await this.requireLaneSelection(cluster);
      const plan = await askReplacement({
        ...this.changeOptions(flags, cluster),
        lane: cluster.identity.lane,
        wanted: cluster.asked.map((node) => node.id),
        why: flags.reason ?? 'reported as damaged',
        timeoutMs: limitMs,
        confirm: ({ nodes, margin }) =>
          this.confirmed(
            {
              level: 'disruptive',
              what: `rebuild the stream (keeping a copy of the old one) of ${nodes.map((node) => node.id).join(', ')}`,
              effect: [
                `  until the re-admission, the number of nodes that can fail drops from ${margin} to ${margin - 1}`,
                '  the old stream is kept for a day under seq:block:orphans:<nonce>',
              ],
            },
            flags,
          ),
      });
      if (flags['dry-run'])
        return {
          data: { nodes: [], leader: plan.leader, margin: plan.margin, lanes: undefined },
          facts: [
            ['would set aside', plan.nodes.map((node) => `${node.id} (incarnation ${node.incarnation})`).join(', ')],
            ['leader', plan.leader],
            ['margin', `${plan.margin} now, ${plan.margin - 1} during the re-admission`],
          ],
          next: [withFlags(this.asGiven, { yes: true })],
        };
    }
    const waiting = {
      ...askOptions(cluster),
      wanted: cluster.asked.map((node) => node.id),
      callMs: cluster.nodeTimeoutMs,
      limitMs,
      signal: this.signal,
      step: (doing: string) => this.step(doing),
    };
    const endAt = cluster.clock.now() + limitMs;
    const { nodes, leader, margin } = await awaitAdmission(waiting);
    // Damage is a matter of one lane.
    const scope = await scopeOf(cluster, {
      pattern: flags.lanes,
      leavesLanes: Boolean(flags['leave-lanes'] || flags.damaged) || (await this.selectsDefaultLane(cluster)),
    });
    const lanes = await admittedInLanes({ ...waiting, endAt }, scope, await laneAccess(cluster));
    const answer: HomeResult<'node.admit'> = {
      data: { nodes, leader, margin },
      facts: [
        ['admitted', nodes.map((node) => node.id).join(', ')],
        ['leader', leader],
        ['margin', margin],
      ],
      tables: [
        {
          columns: [
            { key: 'node' },
            { key: 'before' },
            { key: 'waitedMs', label: 'WAITED MS', align: 'right' },
            { key: 'head', align: 'right' },
          ],
          rows: nodes.map((node) => ({ node: node.id, before: node.before, waitedMs: node.waitedMs, head: node.head })),
        },
      ],
      next: [],
    };
    return withLanes(answer, { lanes, warnings: scope.warnings });
  }
}
