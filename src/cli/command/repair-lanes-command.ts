// `--lanes` of `seq repair`, `repair plan` and `repair apply`. Each lane is planned and repaired as `--lane` would.
import type { RepairEvidence } from '../../core/change/repair/evidence.js';
import type { RepairPlan } from '../../core/change/repair/plan.js';
import { applyRepair, isDamageLeft, plannedRepair } from '../../core/change/repair/repair.js';
import { steadyDigest } from '../../core/change/repair/steady-digest.js';
import { EXIT } from '../../core/errors/errors.js';
import { seq, type GivenStep } from '../../core/errors/steps.js';
import type { Cluster } from '../compose/open-cluster.js';
import type { Kind } from '../output/outputs.js';
import type { LanePlanSummary } from '../present/cluster/each-lane.js';
import type { KindedResult } from '../present/result.js';
import { planResult, repairedResult, stepLegend, withDamageCode } from '../present/stream/repair.js';
import { lanesFlagExcluding, type OutputFormat } from '../support/flags/flags.js';
import { givenCommand } from '../support/terminal/confirm.js';
import { changeEachLane, type ChangeRequest, type LaneChange, type LaneHooks } from './change-each-lane.js';
import { forOneLane, type LaneResult } from './each-lane.js';
import { RepairCommand, WHY_DIGEST, type ApplyFlags, type RepairFlags } from './repair-command.js';

export const REPAIR_EACH_LANE_FLAG = lanesFlagExcluding('choose-block', 'expect-leader', 'expect-epoch');

export abstract class RepairLanesCommand<K extends Kind> extends RepairCommand<K> {
  protected planLanes(pattern: string, flags: RepairFlags): Promise<KindedResult> {
    const command = givenCommand('repair:apply', this.argv);
    // Scripts read a row for each lane from `plain`.
    return this.runInLanes(pattern, flags, { ...this.eachLaneRequest({ 'dry-run': true }), command }, ['table']);
  }

  protected repairLanes(pattern: string, flags: ApplyFlags): Promise<KindedResult> {
    return this.runInLanes(pattern, flags, this.eachLaneRequest(flags), ['table', 'plain']);
  }

  private async runInLanes(
    pattern: string,
    flags: ApplyFlags,
    request: ChangeRequest,
    mergingFormats: readonly OutputFormat[],
  ): Promise<KindedResult> {
    const asLanes = this.switchKind('lanes');
    const change: LaneChange = {
      verb: 'repair',
      whyDigest: WHY_DIGEST,
      routineReason: 'nothing to repair',
      partialExit: EXIT.no,
      afterwards: [seq('repair verify')],
      plan: (lane) => this.planLane(lane, flags, request.command),
      apply: (lane, hooks) => this.repairLane(lane, flags, request.command, hooks),
    };
    return asLanes(await changeEachLane(await this.openLanes(pattern, mergingFormats), change, request));
  }

  private async planLane(lane: Cluster, flags: RepairFlags, command: GivenStep): Promise<LaneResult> {
    const { plan, evidence } = await plannedRepair(this.evidenceOptions(lane, flags));
    return {
      ...planResult(plan, forOneLane(command, lane.identity.lane)),
      plan: summarizeRepair(plan, evidence),
      isRoutine: plan.steps.length === 0 && !isDamageLeft(plan),
    };
  }

  private async repairLane(
    lane: Cluster,
    flags: ApplyFlags,
    command: GivenStep,
    hooks: LaneHooks,
  ): Promise<LaneResult> {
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
    needsDigest: !copiesOnly,
  };
}
