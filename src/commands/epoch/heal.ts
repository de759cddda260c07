import { Flags } from '@oclif/core';
import { ChangeCommand, type ChangeFlags } from '../../cli/command/change-command.js';
import { changeEachLane, type LaneChange, type LaneHooks } from '../../cli/command/change-each-lane.js';
import { forOneLane, type LaneResult } from '../../cli/command/each-lane.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { seq } from '../../core/errors/steps.js';
import { EXIT } from '../../core/errors/errors.js';
import { ACT_FLAGS, epochFlag, lanesFlagExcluding } from '../../cli/support/flags/flags.js';
import { healEffect, healResult, summarizeHeal } from '../../cli/present/cluster/epoch.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import { healEpochs } from '../../core/change/leadership/epoch.js';

export default class EpochHeal extends ChangeCommand<'epoch.heal'> {
  static override summary = 'Raise the epoch on nodes where it is behind';
  static override description =
    "Raises each node's epoch (its fencing token) to the leader's epoch, or to the highest epoch if there is no " +
    "leader. An epoch is never lowered. --to sets another target. A target above the leader's epoch fences the " +
    'leader, and therefore also needs --depose-leader. With --lanes, one digest confirms all matching lanes.';
  static override examples = [
    '<%= config.bin %> epoch heal --dry-run',
    '<%= config.bin %> epoch heal --confirm 1a2b3c4d',
    "<%= config.bin %> epoch heal --lanes 'tile-*' --dry-run",
    '<%= config.bin %> epoch heal --to 100 --depose-leader --dry-run',
  ];
  static override deadline = false;
  static override flags = {
    ...ACT_FLAGS,
    ...lanesFlagExcluding('to', 'depose-leader', 'expect-leader', 'expect-epoch'),
    to: epochFlag({ description: "target epoch (default: the leader's epoch, or else the highest)" }),
    'depose-leader': Flags.boolean({ description: "allow a target above the leader's epoch, which ends its term" }),
  };
  protected readonly kind = 'epoch.heal';

  protected async perform(): Promise<ResultOf<'epoch.heal'> | KindedResult> {
    const { flags } = await this.parse(EpochHeal);
    if (flags.lanes !== undefined) return this.healLanes(flags.lanes, flags);
    const cluster = await this.cluster();
    const command = this.asGiven;
    const done = await healEpochs({
      ...this.changeOptions(flags, cluster),
      to: flags.to,
      mayDepose: Boolean(flags['depose-leader']),
      confirm: (plan) =>
        this.confirmed(
          {
            level: 'decides-data',
            what: `raise the epoch of ${plan.steps.map((s) => s.node).join(', ')} to ${plan.value}`,
            effect: healEffect(plan),
            digest: plan.digest,
            ...(plan.deposes
              ? {
                  against: {
                    rule: `epoch ${plan.value} would fence ${plan.leader?.id ?? 'the lock holder'}`,
                    flag: 'depose-leader',
                    given: Boolean(flags['depose-leader']),
                  },
                }
              : {}),
          },
          flags,
        ),
    });
    return healResult(done, { dryRun: Boolean(flags['dry-run']), command, lane: cluster.identity.lane });
  }

  private async healLanes(pattern: string, flags: ChangeFlags): Promise<KindedResult> {
    const asLanes = this.switchKind('lanes');
    const heal = async (cluster: Cluster, hooks?: LaneHooks): Promise<LaneResult> => {
      const { lane } = cluster.identity;
      const dryRun = hooks === undefined;
      const done = await healEpochs({
        ...this.changeOptions(flags, cluster),
        ...hooks,
        dryRun,
        mayDepose: false,
        confirm: async (plan) => hooks?.confirm(summarizeHeal(plan)),
      });
      const plan = summarizeHeal(done.plan);
      const result = healResult(done, { dryRun, command: forOneLane(this.asGiven, lane), lane });
      if (plan === undefined) return { ...result, isRoutine: true };
      return dryRun ? { ...result, plan } : { ...result, changed: 'some' };
    };
    const change: LaneChange = {
      verb: 'raise the epochs of',
      routineReason: 'no epoch is behind',
      partialExit: EXIT.partial,
      afterwards: [seq('check epoch')],
      plan: heal,
      apply: heal,
    };
    const lanes = await this.openLanes(pattern, ['table', 'plain']);
    return asLanes(await changeEachLane(lanes, change, this.eachLaneRequest(flags)));
  }
}
