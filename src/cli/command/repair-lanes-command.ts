// `--lanes` of `seq repair`, `repair plan` and `repair apply`. Each lane is planned and repaired as `--lane` would.
import type { EvidenceOptions } from '../../core/change/repair/evidence.js';
import type { RepairPlan, RepairWish } from '../../core/change/repair/plan.js';
import { applyRepair, isDamageLeft, plannedRepair, type RepairOptions } from '../../core/change/repair/repair.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import { unconfirmed } from '../../core/errors/given-step.js';
import { seq, type GivenStep } from '../../core/errors/steps.js';
import type { Cluster } from '../compose/open-cluster.js';
import type { Kind } from '../output/outputs.js';
import type { LanePlanSummary } from '../present/cluster/each-lane.js';
import type { KindedResult } from '../present/result.js';
import { planResult, repairedResult } from '../present/stream/repair.js';
import { lanesFlagExcluding } from '../support/flags/flags.js';
import { confirmChange, givenCommand } from '../support/terminal/confirm.js';
import { changeEachLane, type ChangeRequest, type LaneChange, type LaneHooks } from './change-each-lane.js';
import { forOneLane, type LaneResult } from './each-lane.js';
import { RepairCommand, type ApplyFlags, type RepairFlags } from './repair-command.js';

export const REPAIR_EACH_LANE_FLAG = lanesFlagExcluding('choose-block', 'expect-leader', 'expect-epoch');

export abstract class RepairLanesCommand<K extends Kind> extends RepairCommand<K> {
  protected planLanes(pattern: string, flags: RepairFlags): Promise<KindedResult> {
    return this.repairLanes(pattern, { ...flags, 'dry-run': true }, givenCommand('repair:apply', this.argv));
  }

  /** `command` carries the plans out. */
  protected async repairLanes(
    pattern: string,
    flags: ApplyFlags,
    command = unconfirmed(givenCommand(this.id ?? '', this.argv)),
  ): Promise<KindedResult> {
    const asLanes = this.switchKind('lanes');
    // Released scripts read a row for each lane from the `plain` output of `repair plan`.
    const lanes = await this.openLanes(pattern, this.id === 'repair:plan' ? ['table'] : ['table', 'plain']);
    let shared: Promise<{ options: RepairOptions }> | undefined;
    const change: LaneChange = {
      verb: 'repair',
      whyDigest: 'this plan does more than copy committed blocks',
      routineReason: 'nothing to repair',
      partialExit: EXIT.no,
      afterwards: [seq('repair verify')],
      plan: (lane) => this.planLane(lane, flags, command),
      apply: async (lane, hooks) =>
        this.repairLane(lane, flags, (await (shared ??= this.applyOptions(flags, null))).options, hooks, command),
    };
    const request: ChangeRequest = {
      dryRun: Boolean(flags['dry-run']),
      hasDigest: flags.confirm !== undefined,
      command,
      confirm: (asked) =>
        confirmChange(asked, {
          yes: flags.yes === true,
          confirm: flags.confirm,
          mayAsk: this.mayAsk,
          command,
          signal: this.signal,
          say: (text) => this.note(text),
        }),
      changing: (state) => this.changing(state),
      step: (doing) => this.step(doing),
    };
    return asLanes(await changeEachLane(lanes, change, request));
  }

  /** The store of a group holds only that group's lanes, so the other lanes go on without it. */
  private laneEvidenceOptions(lane: Cluster, flags: RepairFlags): EvidenceOptions & RepairWish {
    const options = this.evidenceOptions(lane, flags);
    const archives: EvidenceOptions['archives'] = (view) =>
      options.archives!(view).catch((error: unknown) => {
        if (!(error instanceof SeqError && error.code === 'STORE_NOT_FOUND')) throw error;
        this.warning(`--store ${flags.store} was not used for the lanes that it does not hold`);
        return this.evidenceOptions(lane, { ...flags, store: undefined }).archives!(view);
      });
    return { ...options, archives };
  }

  private async planLane(lane: Cluster, flags: RepairFlags, command: GivenStep): Promise<LaneResult> {
    const { plan } = await plannedRepair(this.laneEvidenceOptions(lane, flags));
    return {
      ...planResult(plan, forOneLane(command, lane.identity.lane)),
      plan: summarizeRepair(plan),
      isRoutine: plan.steps.length === 0 && !isDamageLeft(plan),
    };
  }

  private async repairLane(
    lane: Cluster,
    flags: RepairFlags,
    shared: RepairOptions,
    hooks: LaneHooks,
    command: GivenStep,
  ): Promise<LaneResult> {
    const repaired = await applyRepair({
      ...shared,
      ...this.laneEvidenceOptions(lane, flags),
      ...hooks,
      // Other lanes may have been changed.
      unchanged: () => undefined,
      confirm: (plan) => hooks.confirm(summarizeRepair(plan)),
    });
    const result = repairedResult(repaired, false, forOneLane(command, lane.identity.lane));
    return repaired.done === null
      ? { ...result, isRoutine: !isDamageLeft(repaired.plan) }
      : { ...result, changed: 'some' };
  }
}

/** Undefined if the plan has no step that anybody could take now. */
function summarizeRepair(plan: RepairPlan): LanePlanSummary | undefined {
  const { steps, obstacles, hand, copiesOnly } = plan;
  if (steps.length <= obstacles.length || hand.by === 'nobody') return undefined;
  const isCatchingUp = hand.by === 'leader' && steps.every(({ kind }) => kind === 'backfill');
  return {
    text: steps.map(({ node, kind }) => `${kind} ${node}`).join(', '),
    digest: isCatchingUp ? undefined : plan.digest,
    needsDigest: !copiesOnly,
  };
}
