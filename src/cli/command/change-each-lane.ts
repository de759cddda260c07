// `--lanes PATTERN` of a change that is written for one lane: plan every lane, confirm all plans once, and carry out
// each by the rules for one lane. A lane that fails does not stop the others.
import { setMaxListeners } from 'node:events';
import { mapConcurrently } from '../../core/base/concurrency.js';
import { digestOfLanes } from '../../core/change/lanes-digest.js';
import { SeqError } from '../../core/errors/errors.js';
import { asDryRun } from '../../core/errors/given-step.js';
import type { GivenStep } from '../../core/errors/steps.js';
import { LANES_AT_ONCE } from '../../core/fleet/lanes-held.js';
import { requireCurrentLevel } from '../../core/format/versions/level.js';
import { acceptedViews } from '../../core/nodes/discovery/found-cluster.js';
import { countText, namesText } from '../../core/text/names-text.js';
import type { Cluster } from '../compose/open-cluster.js';
import {
  changedLanesResult,
  plannedLanesLines,
  plannedLanesResult,
  type ChangeEnding,
} from '../present/cluster/changed-lanes.js';
import type { LaneAnswer, LanePlanSummary } from '../present/cluster/each-lane.js';
import type { ResultOf } from '../present/result.js';
import type { Change } from '../support/terminal/confirm.js';
import type { EachLane, LaneResult } from './each-lane.js';

export interface LaneChange extends ChangeEnding {
  /** Completes "confirmation is needed to … 3 lanes". */
  verb: string;
  /** Why --yes may not be enough. */
  whyDigest?: string;
  /** What holds for the lanes that need no change. */
  routineReason: string;
  /** Only reads. */
  plan(lane: Cluster): Promise<LaneResult>;
  /** Plans the lane again, and calls `hooks.confirm` before its first write. */
  apply(lane: Cluster, hooks: LaneHooks): Promise<LaneResult>;
}

export interface LaneHooks {
  /** Throws PLAN_STALE unless the operator has confirmed this plan. */
  confirm(plan: LanePlanSummary | undefined): Promise<void>;
  changing(): void;
  step(doing: string): void;
}

export interface ChangeRequest {
  dryRun: boolean;
  hasDigest: boolean;
  /** The command that carries the plans out, once it has their digest. */
  command: GivenStep;
  confirm(change: Change): Promise<void>;
  changing(state: 'unknown' | 'some'): void;
  step(doing: string): void;
}

export async function changeEachLane(
  lanes: EachLane,
  change: LaneChange,
  request: ChangeRequest,
): Promise<ResultOf<'lanes'>> {
  const planned = await lanes.read('open', async (lane) => {
    if (!request.dryRun) requireCurrentLevel(acceptedViews(lane), lane.quorum);
    return change.plan(lane);
  });
  const digest = digestOfLanes(planned.map(({ name, plan }) => ({ name, digest: plan?.digest })));
  const { routineReason } = change;
  if (request.dryRun) return plannedLanesResult(lanes.result(planned, routineReason), planned, digest, request.command);

  const plans = planned.flatMap(({ name, plan }) => (plan ? { name, ...plan } : []));
  if (plans.length > 0)
    await request.confirm({
      level: request.hasDigest || plans.some(({ needsDigest }) => needsDigest) ? 'decides-data' : 'disruptive',
      what: `${change.verb} ${countText(plans.length, 'lane')}`,
      scope: `${countText(plans.length, 'lane')} (${namesText(plans.map(({ name }) => name))})`,
      effect: plannedLanesLines(planned, digest),
      digest,
      ...(change.whyDigest !== undefined && { whyDigest: change.whyDigest }),
    });
  const done = await applyPlans(planned, lanes, change, request);
  return changedLanesResult(
    lanes.result(done, routineReason),
    plans.length > 0 ? digest : undefined,
    change,
    request.command,
  );
}

/** A lane with a fault and no plan is tried too, so that it fails with the error that `--lane` would give. */
async function applyPlans(
  planned: readonly LaneAnswer[],
  lanes: EachLane,
  change: LaneChange,
  request: ChangeRequest,
): Promise<LaneAnswer[]> {
  const isTried = ({ plan, isRoutine }: LaneAnswer): boolean => plan !== undefined || isRoutine === false;
  const tried = planned.filter(isTried);
  const progress = lanes.beginProgress('finished');
  let state: 'unknown' | 'some' = 'unknown';
  let finished = 0;
  // Every lane that waits listens to the signal.
  setMaxListeners(0, lanes.signal);
  const done = await mapConcurrently(tried, LANES_AT_ONCE, async ({ name, plan: confirmed }) => {
    lanes.signal.throwIfAborted();
    const hooks: LaneHooks = {
      confirm: async (plan) => requireConfirmed(name, plan, confirmed, request.command),
      changing: () => request.changing(state),
      step: (doing) => request.step(`${finished} of ${tried.length} lanes are finished; ${name}: ${doing}`),
    };
    const answer = await lanes.change(name, (lane) => change.apply(lane, hooks));
    if (answer.changed === 'some') request.changing((state = 'some'));
    progress.at((finished += 1), tried.length);
    return answer;
  }).finally(() => progress.end());
  return [...planned.filter((lane) => !isTried(lane)), ...done];
}

function requireConfirmed(
  lane: string,
  plan: LanePlanSummary | undefined,
  confirmed: LanePlanSummary | undefined,
  command: GivenStep,
): void {
  if (plan !== undefined && confirmed !== undefined && plan.digest === confirmed.digest) return;
  throw new SeqError({
    code: 'PLAN_STALE',
    message: `lane ${lane} changed after the plan was made, so it was left as it is`,
    why: 'a plan is valid only for the state that it was made from',
    changed: 'nothing',
    next: [asDryRun(command)],
    retryable: true,
  });
}
