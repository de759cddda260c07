// `seq repair`, `repair plan` and `repair apply` in many lanes. Each lane is planned and repaired as `--lane` would.
import type { RepairEvidence } from '../../core/change/repair/evidence.js';
import type { RepairPlan } from '../../core/change/repair/plan.js';
import { applyRepair, isDamageLeft, plannedRepair } from '../../core/change/repair/repair.js';
import { steadyDigest } from '../../core/change/repair/steady-digest.js';
import { EXIT } from '../../core/errors/errors.js';
import { seq, type GivenStep } from '../../core/errors/steps.js';
import { selectionPattern } from '../../core/fleet/run-pattern.js';
import type { Fleet } from '../../core/inspect/survey/fleet.js';
import type { Cluster } from '../compose/open-cluster.js';
import type { LaneDetails, LanePlanSummary } from '../present/cluster/each-lane.js';
import type { KindedResult, ResultOf } from '../present/result.js';
import { repairedResult, stepLegend, withDamageCode } from '../present/stream/repair.js';
import { lanesFlagExcluding, type OutputFormat } from '../support/flags/flags.js';
import { applyConfirmedPlans, type ChangeRequest, type LaneHooks, type PlannedChange } from './confirmed-plans.js';
import { forOneLane } from './each-lane.js';
import { FLAGS_OF_ONE_LANE, inManyLanes, RepairCommand, WHY_DIGEST, type ApplyFlags } from './repair-command.js';
import { allKeys } from '../present/all-keys.js';
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../../core/text/default-lane.js';

export const REPAIR_EACH_LANE_FLAG = lanesFlagExcluding(...FLAGS_OF_ONE_LANE);

/** A fault of a node may affect a thousand lanes alike. */
const MAX_COMPARED_LANES = 5;

/** It has the fields of a plan too. */
type RepairedLane = ResultOf<'repair'> & LaneDetails;

export abstract class RepairLanesCommand<K extends 'repair' | 'repair.apply' | 'repair.plan'> extends RepairCommand<K> {
  private comparedLanes = 0;

  /** Repairs the lanes of `--lanes`, the selected lane, or all lanes. */
  protected async repairLanes(flags: ApplyFlags): Promise<ResultOf<'repair'> | KindedResult> {
    const request = this.eachLaneRequest(flags);
    if (flags.lanes !== undefined) return this.inPattern(flags.lanes, flags, request, ['table', 'plain']);
    const { cluster, others } = await this.lanesToRepair(flags);
    if (others === null) return this.repair(cluster, flags);
    const result = await this.inAllLanes(others, flags, request);
    await this.shareLocks(cluster, flags);
    return result;
  }

  protected async inPattern(
    pattern: string,
    flags: ApplyFlags,
    request: ChangeRequest,
    mergingFormats: readonly OutputFormat[],
  ): Promise<KindedResult> {
    const asLanes = this.switchKind('lanes');
    const lanes = await this.openLanes(pattern, mergingFormats);
    const result = await applyConfirmedPlans(lanes, this.change(flags, request.command), request);
    if (selectionPattern(pattern)(DEFAULT_LANE) && !request.dryRun) await this.shareLocks(lanes.fleet.cluster, flags);
    return asLanes(result);
  }

  protected inAllLanes(
    others: Fleet<Cluster>,
    flags: ApplyFlags,
    request: ChangeRequest,
  ): Promise<ResultOf<'repair'> | KindedResult> {
    return this.changeAllLanes(others, this.change(inManyLanes(flags), request.command), request);
  }

  private change(flags: ApplyFlags, command: GivenStep): PlannedChange<RepairedLane> {
    return {
      verb: 'repair',
      whyDigest: WHY_DIGEST,
      routineReason: 'nothing to repair',
      partialExit: EXIT.no,
      afterwards: [seq('repair verify')],
      plan: (lane) => this.planLane(lane, flags, command),
      apply: (lane, hooks) => this.repairLane(lane, flags, command, hooks),
    };
  }

  private async planLane(lane: Cluster, flags: ApplyFlags, command: GivenStep): Promise<RepairedLane> {
    const { plan, evidence } = await plannedRepair(this.evidenceOptions(lane, flags));
    const planned = { plan, done: null, after: null, warnings: [] };
    const result = repairedResult(planned, true, forOneLane(command, lane.identity.lane));
    const isDisputed = Boolean(plan.disputedHeights?.length) && (flags['dry-run'] || flags.confirm === undefined);
    const isCompared = isDisputed && this.comparedLanes++ < MAX_COMPARED_LANES;
    const comparisons = isCompared ? await this.compareDisputed(lane, flags, plan) : undefined;
    await this.noteComparisons(comparisons ?? [], `In lane ${lane.identity.lane || DEFAULT_LANE_NAME}:\n`);
    return {
      ...result,
      data: { ...result.data, comparisons: allKeys(comparisons), dryRun: flags['dry-run'] === true },
      comparisons: allKeys(comparisons),
      plan: summarizeRepair(plan, evidence),
      isRoutine: plan.steps.length === 0 && !isDamageLeft(plan),
    };
  }

  private async repairLane(
    lane: Cluster,
    flags: ApplyFlags,
    command: GivenStep,
    hooks: LaneHooks,
  ): Promise<RepairedLane> {
    const options = { ...(await this.writeOptions(flags)), ...this.evidenceOptions(lane, flags), ...hooks };
    const repaired = await applyRepair({
      ...options,
      // Other lanes may have been changed.
      unchanged: () => undefined,
      confirm: (plan, evidence) => hooks.confirm(summarizeRepair(plan, evidence)),
    });
    const result = repairedResult(repaired, false, forOneLane(command, lane.identity.lane));
    if (repaired.done !== null) return { ...result, changed: 'some' };
    return { ...withDamageCode(result, repaired.plan), isRoutine: !isDamageLeft(repaired.plan) };
  }
}

/** Undefined if the plan has no step that anybody could take now. */
function summarizeRepair(plan: RepairPlan, evidence: RepairEvidence): LanePlanSummary | undefined {
  const { steps, obstacles, hand, copiesOnly } = plan;
  if (steps.length <= obstacles.length || hand.by === 'nobody') return undefined;
  return {
    text: steps.map(({ node, kind }) => `${kind} ${node}`).join(', '),
    reasons: steps.map(({ node, why }) => `${node}: ${why}`),
    legend: stepLegend(plan),
    digest: steadyDigest(plan, evidence),
    ownDigest: plan.digest,
    needsDigest: !copiesOnly,
  };
}
