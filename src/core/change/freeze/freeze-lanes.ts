// `seq lane freeze` for a set of lanes. Every lane is frozen before any is confirmed, so that a lane with a backlog
// does not keep the others open. All lanes get the same expiry.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { SeqError } from '../../errors/errors.js';
import { seq } from '../../errors/steps.js';
import { hasNoMembers, isRemoved } from '../../fleet/lanes-held.js';
import { describeFreeze } from '../../format/node-records/describe-freeze.js';
import { runsManyLanes } from '../../format/heartbeat/presence.js';
import type { ReportedFreeze } from '../../inspect/view/freeze.js';
import { memberViews, type FoundLane } from '../../nodes/discovery/find-lane.js';
import type { Freeze } from '../../protocol/freeze.js';
import {
  applyLanes,
  laneNamesText,
  planLanes,
  requireFinished,
  type EveryLaneOptions,
  type LaneOutcome,
  type LanePlan,
} from '../every-lane.js';
import { checkFreezable, confirmFreeze, freezeEnded, nodeTimeOf, recordFreeze, type FreezeOptions } from './freeze.js';
import { refused } from '../operator-change.js';

export interface FreezeLanesOptions extends FreezeOptions {
  /** At least one. */
  lanes: readonly string[];
  /** The lanes come from a pattern, so those that can take no items are skipped instead of refused. */
  isPattern: boolean;
  /** Null ends the freezes. */
  forMs: number | null;
  /** Throws when the operator does not agree. */
  confirm(plan: readonly FreezeOutcome[]): Promise<void>;
}

export type FreezeOutcome = LaneOutcome<{ before?: ReportedFreeze | undefined; after?: ReportedFreeze }>;
type Freezes = NonNullable<FreezeOutcome['result']>;

export interface LanesFrozen {
  lanes: FreezeOutcome[];
  warnings: string[];
}

export async function freezeLanes(options: FreezeLanesOptions): Promise<LanesFrozen> {
  const { forMs, again, clock, operator, reason } = options;
  let freeze: Freeze | null = null;
  let expiresAt = Infinity;
  const recording = forEachLane(options, async (found) => {
    if (forMs !== null && freeze === null) {
      checkFreezable(found, { isUndo: false });
      const sinceMs = nodeTimeOf(found);
      freeze = { sinceMs, untilMs: sinceMs + Math.ceil(forMs), by: operator.by, reason };
      expiresAt = clock.now() + forMs;
    }
    return { warnings: await recordFreeze(found, freeze, options) };
  });
  const confirming = forEachLane(options, async ({ lane }, { result }) => {
    const after = await confirmFreeze(lane, freeze!, options);
    return { warnings: [], result: { ...result, after } };
  });

  const plan = (await planLanes(recording)).filter(({ state }) => state !== 'left');
  if (plan.length === 0) throw noSuchLane('no matching lane accepts items');
  // A freeze of only some lanes is of no use, but every lane that can be reopened should be.
  if (forMs !== null || options.dryRun) requireFinished(plan, again);
  const warnings = warnOfShortening(plan, forMs);
  if (options.dryRun) return { lanes: plan, warnings };
  if (forMs !== null) await options.confirm(plan);

  options.step('waiting for the leader to record the change');
  const recorded = await applyLanes(plan, recording);
  requireFinished(recorded.lanes, again);
  if (forMs === null) return recorded;

  options.changing('some', []);
  options.step('waiting for the accepted items to be committed');
  const { lanes } = await applyLanes(plan, confirming);
  requireFinished(lanes, again);
  if (clock.now() >= expiresAt) throw freezeEnded(freeze!);
  return { lanes, warnings: [...warnings, ...recorded.warnings] };
}

function forEachLane(
  options: FreezeLanesOptions,
  make: EveryLaneOptions<Freezes>['change']['make'],
): EveryLaneOptions<Freezes> {
  const { lanes, again, signal, step } = options;
  const scope = { home: lanes.at(-1)!, names: lanes.slice(0, -1), wanted: () => true, leavesLanes: true };
  const change = { plan: async (found: FoundLane) => planLane(found, options), make };
  return { ...scope, access: options, change, again, signal, step };
}

function planLane(found: FoundLane, { forMs, isPattern, lanes }: FreezeLanesOptions): LanePlan<Freezes> {
  const isUndo = forMs === null;
  const absence = whyNoItems(found, lanes.length > 1);
  if (absence !== undefined && isPattern) return { state: 'left', text: '' };
  if (absence !== undefined) throw absence;
  const before = checkFreezable(found, { isUndo });
  const text = before ? `replaces the current freeze, ${describeFreeze(before)}` : '';
  return { text, result: { before }, ...(isUndo && !before && { state: 'not-needed' }) };
}

/** A fleet runs the default lane only to keep its nodes admitted. */
function whyNoItems(found: FoundLane, hasOtherLanes: boolean): SeqError | undefined {
  const { lane, configuration } = found;
  if (isRemoved(found)) return noSuchLane(`lane ${lane} was removed`, 'LANE_REMOVED');
  if (hasNoMembers(found)) return noSuchLane(`the nodes have no ${lane ? `lane ${lane}` : 'default lane'}`);
  if (lane !== DEFAULT_LANE || configuration?.settings.producer !== '' || configuration.settings.freeze)
    return undefined;
  const running = memberViews(found).flatMap(({ sequencers }) => sequencers);
  if (running.length > 0 ? !running.every(runsManyLanes) : !hasOtherLanes) return undefined;
  return noSuchLane("this cluster's sequencers serve only named lanes, so give a lane or --lanes '*'");
}

function noSuchLane(message: string, code: 'LANE_NOT_FOUND' | 'LANE_REMOVED' = 'LANE_NOT_FOUND'): SeqError {
  return refused(code, message, 'a freeze applies to a lane that accepts items', [seq('lane ls')]);
}

function warnOfShortening(plan: readonly FreezeOutcome[], forMs: number | null): string[] {
  const longer = plan.filter(({ result }) => (result?.before?.remainingMs ?? 0) > (forMs ?? Infinity));
  const first = longer[0]?.result?.before;
  return first ? [`this shortens the freeze of ${laneNamesText(longer)}, which was ${describeFreeze(first)}`] : [];
}
