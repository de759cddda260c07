// `seq cluster upgrade` → the question, and Result. Pure. The names in `data` are a contract
// (schemas/cluster.upgrade.json).
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { seq, type NextStep } from '../../../core/errors/steps.js';
import type { UpgradePlan } from '../../../core/change/upgrade/upgrade.js';
import { releasesFor } from '../../../core/format/versions/level.js';
import { releasesText } from '../../../core/format/versions/skew.js';
import type { ResultOf } from '../result.js';
import { everyLaneLines, itemsOf, tableOf } from './every-lane.js';

const whoRuns = ({ sequencers }: UpgradePlan): string => releasesText(sequencers) || 'none running';

export function upgradeQuestion(plan: UpgradePlan): { what: string; effect: string[] } {
  const count = plan.lanes.filter(({ state }) => state === 'planned').length;
  return {
    what: `raise the format level to ${plan.level}${plan.lanes.length === 1 ? '' : ` in ${count} lanes`}`,
    effect: [
      `sequencers: ${whoRuns(plan)}`,
      ...everyLaneLines(plan.lanes),
      ...plan.warnings,
      `afterwards the cluster requires ${releasesFor(plan.level)}; this cannot be undone`,
    ],
  };
}

/** `apply`: the command that carries out a plan. `home`: the lane that was named, '' for all. */
export function upgradeResult(
  plan: UpgradePlan,
  { dryRun, home, apply }: { dryRun: boolean; home: string; apply: NextStep },
): ResultOf<'cluster.upgrade'> {
  const { level, sequencers, lanes } = plan;
  const has = (wanted: string): boolean => lanes.some(({ state }) => state === wanted);
  const state = has('planned') ? 'would be raised to' : has('changed') ? 'raised to' : 'is already';
  const alone = home === DEFAULT_LANE ? [] : [`this covers only lane ${home}; omit --lane to upgrade every lane`];
  return {
    data: { level, dryRun, sequencers, lanes: itemsOf(lanes) },
    facts: [
      ['format level', `${state} ${level}, which needs ${releasesFor(level)}`],
      ['sequencers', whoRuns(plan)],
    ],
    tables: [tableOf(lanes)],
    warnings: [...plan.warnings, ...alone],
    next: [has('planned') ? apply : seq('status')],
  };
}
