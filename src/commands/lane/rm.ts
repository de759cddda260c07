import { ChangeCommand } from '../../cli/command/change-command.js';
import { fleetOf } from '../../core/fleet/lane-access.js';
import { laneNames, refuseLaneFlag } from '../../cli/command/lane-names.js';
import { ACT_FLAGS } from '../../cli/support/flags.js';
import { removedResult, removeEffect, removeText } from '../../cli/present/cluster/lanes.js';
import type { Result } from '../../cli/present/result.js';
import { removeLanes } from '../../core/change/members/remove-lanes.js';
import { DEFAULT_LANE } from '../../core/base/default-lane.js';

export default class LaneRm extends ChangeCommand {
  static override summary = 'Remove lanes, and delete their blocks from the nodes';
  static override description = [
    'Closes the lanes and waits up to --timeout (30s) for their sequencers to stop. It then retires the lanes, ' +
      'so that they can never have a leader again, and deletes their data from the nodes. If the command is ' +
      'interrupted, run it again to continue.',
    "To keep a copy of the nodes' blocks, run seq stream export first. The sequencers' stores are not changed. " +
      'The name of a removed lane cannot be reused.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lane rm tile-7 --dry-run',
    '<%= config.bin %> lane rm tile-7 tile-8 --confirm 1a2b3c4d --reason "season is over"',
  ];
  static override usage = 'lane rm LANE...';
  static override strict = false;
  static override ownTimeoutMs = 30_000;
  static override flags = {
    'dry-run': ACT_FLAGS['dry-run'],
    confirm: ACT_FLAGS.confirm,
    reason: ACT_FLAGS.reason,
  };
  protected readonly kind = 'lane.rm';

  protected async perform(): Promise<Result> {
    const { flags, argv } = await this.parse(LaneRm);
    refuseLaneFlag(flags);
    const names = laneNames(argv as string[], undefined);
    const timeoutMs = (await this.ownTimeout()).value;
    await this.surroundings();
    const cluster = await this.cluster({ lane: DEFAULT_LANE });
    const { ...fleet } = await fleetOf(cluster);
    const { random, reason, operator, dryRun, signal, changing, step } = this.changeOptions(flags, cluster);
    const command = this.asGiven;
    const done = await removeLanes({
      ...fleet,
      names,
      random,
      reason,
      operator,
      dryRun,
      signal,
      changing,
      step,
      command,
      timeoutMs,
      confirm: (plan) =>
        this.confirmed(
          { level: 'decides-data', what: removeText(plan), effect: removeEffect(plan), digest: plan.digest },
          flags,
        ),
    });
    return removedResult(done, { command });
  }
}
