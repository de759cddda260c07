import { Flags } from '@oclif/core';
import { DEFAULT_LANE } from '../../core/base/default-lane.js';
import { withFlags } from '../../core/base/given-step.js';
import { blank, seq } from '../../core/base/steps.js';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { ACT_FLAGS, EVERY_LANE_FLAGS } from '../../cli/support/flags.js';
import { usageError } from '../../cli/support/failure.js';
import type { Result } from '../../cli/present/result.js';
import { askOptions } from '../../cli/compose/target.js';
import { scopeOf } from '../../core/change/members/cluster-change.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import { withLanes } from '../../cli/present/cluster/every-lane.js';
import { admittedInLanes } from '../../core/change/members/admitted-lanes.js';
import { askReplacement } from '../../core/change/operate/readmit-damaged.js';
import { awaitAdmission } from '../../core/change/operate/await-admission.js';

export default class NodeAdmit extends ChangeCommand {
  static override summary = 'Wait until nodes that lost their data are admitted again, or say what stands in the way';
  static override description = [
    'The leader admits such a node by itself: it sets the old stream aside, fills it again, proves on a quorum ' +
      'of the others that it still leads, and lets it count from then on. No request is needed.',
    'This command waits for the admission (--timeout, 10s) and succeeds when every node named by --on counts ' +
      'again, in every lane; --lane, --lanes and --leave-lanes select fewer lanes. It changes nothing, so it ' +
      'asks for no confirmation.',
    'A node that `stream verify` finds damaged may not detect the damage itself. --damaged asks the leader to ' +
      'set its data aside and to admit it anew, which it does as long as the other nodes form a quorum.',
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
      description: 'first ask the leader to set aside the data of the nodes of --on, although they are admitted',
      exclusive: ['lanes'],
    }),
  };
  protected readonly kind = 'node.admit';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(NodeAdmit);
    const limitMs = (await this.ownTimeout()).value;
    const cluster = await this.cluster(flags.lanes === undefined ? {} : { lane: DEFAULT_LANE });
    if (flags.damaged) {
      if (flags.on === undefined)
        throw usageError('--damaged needs --on: what is set aside is named, node by node', [
          seq('stream verify'),
          seq('node admit', { damaged: true, on: blank('ID') }),
        ]);
      const plan = await askReplacement({
        ...this.changeOptions(flags, cluster),
        wanted: cluster.asked.map((node) => node.id),
        why: flags.reason ?? 'said to be damaged',
        timeoutMs: limitMs,
        confirm: ({ nodes, margin }) =>
          this.confirmed(
            {
              level: 'disruptive',
              what: `set aside what ${nodes.map((node) => node.id).join(', ')} holds`,
              effect: [
                `  margin ${margin} → ${margin - 1} until it is admitted anew`,
                '  its stream is kept for a day under seq:block:orphans:<nonce>',
              ],
            },
            flags,
          ),
      });
      if (flags['dry-run'])
        return {
          data: { nodes: [], leader: plan.leader, margin: plan.margin },
          facts: [
            ['would set aside', plan.nodes.map((node) => `${node.id} (incarnation ${node.incarnation})`).join(', ')],
            ['leader', plan.leader],
            ['margin', `${plan.margin}, ${plan.margin - 1} meanwhile`],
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
      leavesLanes: Boolean(flags['leave-lanes'] || flags.damaged),
    });
    const lanes = await admittedInLanes({ ...waiting, endAt }, scope, await laneAccess(cluster));
    const answer: Result = {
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
