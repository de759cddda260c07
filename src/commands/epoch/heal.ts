import { Flags } from '@oclif/core';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { ACT_FLAGS, epochFlag } from '../../cli/support/flags/flags.js';
import { healEffect, healResult } from '../../cli/present/cluster/epoch.js';
import type { ResultOf } from '../../cli/present/result.js';
import { healEpochs } from '../../core/change/leadership/epoch.js';

export default class EpochHeal extends ChangeCommand<'epoch.heal'> {
  static override summary = 'Raise the epoch on nodes where it is behind';
  static override description =
    "Raises each node's epoch (its fencing token) to the leader's epoch, or to the highest epoch if there is no " +
    "leader. An epoch is never lowered. --to sets another target. A target above the leader's epoch fences the " +
    'leader, and therefore also needs --depose-leader.';
  static override examples = [
    '<%= config.bin %> epoch heal --dry-run',
    '<%= config.bin %> epoch heal --confirm 1a2b3c4d',
    '<%= config.bin %> epoch heal --to 100 --depose-leader --dry-run',
  ];
  static override deadline = false;
  static override flags = {
    ...ACT_FLAGS,
    to: epochFlag({ description: "target epoch (default: the leader's epoch, or else the highest)" }),
    'depose-leader': Flags.boolean({ description: "allow a target above the leader's epoch, which ends its term" }),
  };
  protected readonly kind = 'epoch.heal';

  protected async perform(): Promise<ResultOf<'epoch.heal'>> {
    const { flags } = await this.parse(EpochHeal);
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
}
