import * as Flags from '@oclif/core/flags';
import { ChangeCommand, type ChangeFlags } from '../../cli/command/change-command.js';
import { applyConfirmedPlans, type LaneHooks, type PlannedChange } from '../../cli/command/confirmed-plans.js';
import { forOneLane } from '../../cli/command/each-lane.js';
import type { LaneDetails } from '../../cli/present/cluster/each-lane.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { seq } from '../../core/errors/steps.js';
import { EXIT } from '../../core/errors/errors.js';
import { ACT_FLAGS, epochFlag, lanesFlagExcluding } from '../../cli/support/flags/flags.js';
import { healEffect, healResult, summarizeHeal } from '../../cli/present/cluster/epoch.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import { healEpochs } from '../../core/change/leadership/epoch.js';

const FLAGS_OF_ONE_LANE = ['to', 'depose-leader', 'expect-leader', 'expect-epoch'] as const;

type HealedLane = ResultOf<'epoch.heal'> & LaneDetails;

export default class EpochHeal extends ChangeCommand<'epoch.heal'> {
  static override summary = 'Raise the epoch on nodes where it is behind';
  static override description =
    "Raises each node's epoch (its fencing token) to the leader's epoch, or to the highest epoch if there is no " +
    "leader. An epoch is never lowered. --to sets another target. A target above the leader's epoch fences the " +
    'leader, and therefore also needs --depose-leader. One digest confirms all lanes, or those of --lanes.';
  static override examples = [
    '<%= config.bin %> epoch heal --dry-run',
    '<%= config.bin %> epoch heal --confirm 1a2b3c4d',
    "<%= config.bin %> epoch heal --lanes 'tile-*' --dry-run",
    '<%= config.bin %> epoch heal --to 100 --depose-leader --dry-run',
  ];
  static override deadline = false;
  static override flags = {
    ...ACT_FLAGS,
    ...lanesFlagExcluding(...FLAGS_OF_ONE_LANE),
    to: epochFlag({ description: "target epoch (default: the leader's epoch, or else the highest)" }),
    'depose-leader': Flags.boolean({ description: "allow a target above the leader's epoch, which ends its term" }),
  };
  protected readonly kind = 'epoch.heal';

  protected async perform(): Promise<ResultOf<'epoch.heal'> | KindedResult> {
    const { flags } = await this.parse(EpochHeal);
    const request = this.eachLaneRequest(flags);
    if (flags.lanes !== undefined) {
      const asLanes = this.switchKind('lanes');
      const lanes = await this.openLanes(flags.lanes, ['table', 'plain']);
      return asLanes(await applyConfirmedPlans(lanes, this.healing(flags), request));
    }
    const cluster = await this.cluster();
    const isForOneLane = FLAGS_OF_ONE_LANE.some((name) => (flags[name] ?? false) !== false);
    if (isForOneLane) await this.requireLaneSelection(cluster);
    const others = isForOneLane ? null : await this.otherLanes(cluster);
    if (others !== null) return this.changeAllLanes(others, this.healing(flags), request);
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

  private healing(flags: ChangeFlags): PlannedChange<HealedLane> {
    const heal = async (cluster: Cluster, hooks?: LaneHooks): Promise<HealedLane> => {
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
      if (plan === undefined)
        return { ...result, data: { ...result.data, dryRun: flags['dry-run'] === true }, isRoutine: true };
      return dryRun ? { ...result, plan } : { ...result, changed: 'some' };
    };
    return {
      verb: 'raise the epochs of',
      routineReason: 'no epoch is behind',
      partialExit: EXIT.partial,
      afterwards: [seq('check epoch')],
      plan: heal,
      apply: heal,
    };
  }
}
