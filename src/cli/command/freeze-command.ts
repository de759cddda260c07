// What `seq lane freeze` and its alias `seq lane unfreeze` share.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { advice } from '../../core/errors/steps.js';
import { freezeLanes } from '../../core/change/freeze/freeze-lanes.js';
import { scopeOf } from '../../core/change/membership/cluster-change.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import { freezeQuestion, freezeResult } from '../present/cluster/freeze.js';
import type { ResultOf } from '../present/result.js';
import { usageError } from '../support/terminal/failure.js';
import { asLane } from '../support/flags/setting-types.js';
import { ChangeCommand, type ChangeFlags } from './change-command.js';

interface FreezeFlags extends ChangeFlags {
  lane?: string | undefined;
  lanes?: string | undefined;
}

export abstract class FreezeCommand extends ChangeCommand<'lane.freeze'> {
  // For its manifest, oclif stops collecting at a class without static fields, such as ChangeCommand.
  static override baseFlags = ChangeCommand.baseFlags;
  static override ownTimeoutMs = 60_000;
  protected readonly kind = 'lane.freeze';

  /** A `forMs` of null ends the freeze. */
  protected async changeFreeze(
    named: string | undefined,
    forMs: number | null,
    flags: FreezeFlags,
  ): Promise<ResultOf<'lane.freeze'>> {
    const { lanes: pattern } = flags;
    if (named !== undefined && (pattern !== undefined || (flags.lane ?? named) !== named))
      throw usageError('LANE cannot be combined with --lane or --lanes', [advice('give only one of them')]);
    const lane = pattern === undefined ? named : DEFAULT_LANE;
    const cluster = await this.cluster(lane === undefined ? {} : { lane: asLane(lane, 'LANE') });
    const endsFreeze = forMs === null && cluster.configuration?.settings.freeze !== undefined;
    if (named === undefined && !endsFreeze) await this.requireLaneSelection(cluster);
    const { home, names, wanted } = await scopeOf(cluster, { pattern, leavesLanes: true });
    const done = await freezeLanes({
      ...this.changeOptions(flags, cluster),
      ...(await laneAccess(cluster)),
      timeoutMs: (await this.ownTimeout()).value,
      lanes: [...names, home].filter(wanted),
      isPattern: pattern !== undefined,
      forMs,
      again: this.asGiven,
      confirm: (plan) => this.confirmed({ level: 'disruptive', ...freezeQuestion(plan, forMs!) }, flags),
    });
    return freezeResult(done, { forMs, dryRun: Boolean(flags['dry-run']), command: this.asGiven });
  }
}
