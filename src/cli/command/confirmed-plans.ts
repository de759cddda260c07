// Joins `repair` and `epoch heal` to the runner for many lanes (core/change/every-lane.ts). Their plans decide data, so
// one digest confirms all of them, and a lane is changed only if its plan is still the confirmed one.
import { applyLanes, type LaneChange, type LaneOutcome } from '../../core/change/every-lane.js';
import { digestOfLanes } from '../../core/change/lanes-digest.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import { asDryRun } from '../../core/errors/given-step.js';
import type { GivenStep } from '../../core/errors/steps.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import { requireCurrentLevel } from '../../core/format/versions/level.js';
import type { LaneAccess } from '../../core/nodes/discovery/find-lane.js';
import { acceptedViews } from '../../core/nodes/discovery/found-cluster.js';
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../../core/text/default-lane.js';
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

export interface PlannedChange<Result extends LaneResult = LaneResult> extends ChangeEnding {
  /** Completes "confirmation is needed to … 3 lanes". */
  verb: string;
  /** Why --yes may not be enough. */
  whyDigest?: string;
  /** What holds for the lanes that need no change. */
  routineReason: string;
  /** Only reads. */
  plan(lane: Cluster): Promise<Result>;
  /** Plans the lane again, and calls `hooks.confirm` before its first write. */
  apply(lane: Cluster, hooks: LaneHooks): Promise<Result>;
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
  /** No pattern was given, so the default lane is changed too. */
  includesDefaultLane?: boolean;
  confirm(change: Change): Promise<void>;
  changing(state: 'unknown' | 'some'): void;
  step(doing: string): void;
}

export async function applyConfirmedPlans(
  lanes: EachLane,
  change: PlannedChange,
  request: ChangeRequest,
): Promise<ResultOf<'lanes'>> {
  const planLane = async (lane: Cluster): Promise<LaneResult> => {
    if (!request.dryRun) requireCurrentLevel(acceptedViews(lane), lane.quorum);
    return change.plan(lane);
  };
  const planned = await lanes.read(request.includesDefaultLane ? 'with doubt' : 'open', planLane);
  if (request.includesDefaultLane) planned.push(await lanes.answer(DEFAULT_LANE, () => planLane(lanes.fleet.cluster)));
  const digest = digestOfPlans(planned);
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
  const done = await runPlans(planned, lanes, change, request);
  return changedLanesResult(
    lanes.result(done, routineReason),
    plans.length > 0 ? digest : undefined,
    change,
    request.command,
  );
}

/** If only the default lane has a step to confirm, the digest is the one that it has in a cluster without lanes. */
function digestOfPlans(planned: readonly LaneAnswer[]): string {
  const own = planned.find(({ name }) => name === DEFAULT_LANE_NAME)?.plan;
  const hasOthers = planned.some(({ plan }) => plan !== own && plan?.digest !== undefined);
  const ofAll = digestOfLanes(planned.map(({ name, plan }) => ({ name, digest: plan?.digest })));
  return hasOthers ? ofAll : (own?.ownDigest ?? own?.digest ?? ofAll);
}

/** A lane with a fault and no plan is tried too, so that it fails with the error that `--lane` would give. */
async function runPlans(
  planned: readonly LaneAnswer[],
  lanes: EachLane,
  change: PlannedChange,
  request: ChangeRequest,
): Promise<LaneAnswer[]> {
  const outcomes = planned.map((result): LaneOutcome<LaneAnswer> => {
    const { name, plan, isRoutine } = result;
    const state = plan !== undefined || isRoutine === false ? 'planned' : 'not-needed';
    return { lane: name === DEFAULT_LANE_NAME ? DEFAULT_LANE : name, state, text: plan?.text ?? '', result };
  });
  if (!outcomes.some(({ lane }) => lane === DEFAULT_LANE))
    outcomes.push({ lane: DEFAULT_LANE, state: 'left', text: '' });
  const access = await laneAccess(lanes.fleet.cluster);
  const progress = lanes.beginProgress('finished');
  const done = await applyLanes(outcomes, {
    access,
    change: { make: confirmedChange(access, lanes, change, request) },
    home: DEFAULT_LANE,
    leavesLanes: true,
    signal: lanes.signal,
    step: (doing) => request.step(doing),
    beginPhase: () => progress.at,
  }).finally(() => progress.end());
  return done.lanes.flatMap(({ lane, state, error, result }) => {
    if (error !== undefined) return lanes.failure(lane, error);
    if (result === undefined || state !== 'planned') return result ?? [];
    return { ...result, reason: `not tried, because too many lanes have failed; ${result.reason}`, exit: EXIT.no };
  });
}

function confirmedChange(
  access: LaneAccess,
  lanes: EachLane,
  change: PlannedChange,
  request: ChangeRequest,
): LaneChange<LaneAnswer>['make'] {
  let state: 'unknown' | 'some' = 'unknown';
  return async (found, { lane, result: planned }) => {
    const { name, plan: confirmed } = planned!;
    const hooks: LaneHooks = {
      confirm: async (plan) => requireConfirmed(name, plan, confirmed, request.command),
      changing: () => request.changing(state),
      step: (doing) => request.step(`${name}: ${doing}`),
    };
    const applying = change.apply(await lanes.openForChange(access, found, lane), hooks);
    // The runner gives up after many failures. A lane without a plan is expected to fail, so it must not count.
    if (confirmed !== undefined) await applying;
    const result = await lanes.answer(lane, () => applying);
    if (result.changed === 'some') request.changing((state = 'some'));
    return { warnings: [], result };
  };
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
