// What the commands that change a cluster share: how the operator confirms the change, and what the change is told of
// the operator, the reason and the expected leader.
import { systemClock, systemRandom } from '../../core/base/system-clock.js';
import type { Cluster } from '../compose/open-cluster.js';
import type { OpenRequest } from './command-nodes.js';
import { requireCurrentLevel } from '../../core/format/versions/level.js';
import { acceptedViews } from '../../core/nodes/discovery/found-cluster.js';
import { askOptions } from '../compose/target.js';
import { confirmChange, givenCommand, type Asking, type Change } from '../support/terminal/confirm.js';
import { expectationOf } from '../support/flags/expectation.js';
import { operatorOf } from '../support/process/operator.js';
import { SeqCommand } from './base-command.js';
import type { ChangeRequest, PlannedChange } from './confirmed-plans.js';
import type { Fleet } from '../../core/inspect/survey/fleet.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import type { LaneDetails } from '../present/cluster/each-lane.js';
import type { AnyResult, KindedResult } from '../present/result.js';
import { asDryRun, unconfirmed, withoutFlags } from '../../core/errors/given-step.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import { lanesHeld } from '../../core/fleet/lanes-held.js';
import { namesText } from '../../core/text/names-text.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { advice, type GivenStep } from '../../core/errors/steps.js';
import type { Kind } from '../output/outputs.js';

/** The values of ACT_FLAGS. */
export interface ChangeFlags {
  'dry-run'?: boolean | undefined;
  yes?: boolean | undefined;
  confirm?: string | undefined;
  reason?: string | undefined;
  'expect-leader'?: string | undefined;
  'expect-epoch'?: number | undefined;
}

/** The values of EVERY_LANE_FLAGS. */
interface LanesFlags {
  lanes?: string | undefined;
  'leave-lanes'?: boolean | undefined;
}

export abstract class ChangeCommand<K extends Kind> extends SeqCommand<K> {
  /** True for a command that migrates the lane, that only reads, or that removes an obstacle to the migration. */
  protected acceptsLowerLevel = false;

  /** Throws FORMAT_TOO_LOW for a lane that needs `seq cluster upgrade`. */
  protected override async cluster(request?: OpenRequest): Promise<Cluster> {
    const cluster = await super.cluster(request);
    if (!this.acceptsLowerLevel) requireCurrentLevel(acceptedViews(cluster), cluster.quorum);
    return cluster;
  }

  /** The command as it was given. A refusal repeats it with one flag more. */
  protected get asGiven(): GivenStep {
    return givenCommand(this.id ?? '', this.argv);
  }

  /** Resolves when the operator has agreed, by flag or by answer. Throws otherwise. */
  protected confirmed(change: Change, flags: ChangeFlags): Promise<void> {
    return this.nestedStep('waiting for confirmation', () => confirmChange(change, this.asking(flags)));
  }

  protected asking(flags: ChangeFlags): Asking {
    return {
      yes: Boolean(flags.yes),
      confirm: flags.confirm,
      mayAsk: this.mayAsk,
      command: this.asGiven,
      signal: this.signal,
      say: (text) => this.note(text),
    };
  }

  /** With --lanes, the cluster is opened in its default lane, and the answer is of another kind. */
  protected lanesCluster({ lanes }: LanesFlags): Promise<Cluster> {
    if (lanes !== undefined) this.switchKind('lanes.change');
    return this.cluster(lanes === undefined ? {} : { lane: DEFAULT_LANE });
  }

  /** For a change that reaches the default lane last. Throws LANES_LEFT instead of widening `--lane _default`. */
  protected async refuseDefaultLaneAlone(cluster: Cluster): Promise<void> {
    if (!(await this.selectsDefaultLane(cluster))) return;
    const others = await lanesHeld(await laneAccess(cluster));
    if (others.length === 0) return;
    throw new SeqError({
      code: 'LANES_LEFT',
      message: `only the default lane is selected, but the cluster also has ${namesText(others)}`,
      why: 'the other lanes are found through the default lane, so this change must reach them first',
      changed: 'nothing',
      next: [advice('for all lanes', asDryRun(withoutFlags(unconfirmed(this.asGiven), ['lane'])))],
    });
  }

  /** What a change of a set of lanes takes. The timeout is for each lane. */
  protected async lanesOptions(flags: ChangeFlags & LanesFlags, cluster: Cluster) {
    return {
      ...this.changeOptions(flags, cluster),
      timeoutMs: (await this.ownTimeout()).value,
      pattern: flags.lanes,
      leavesLanes: Boolean(flags['leave-lanes']),
      command: this.asGiven,
      confirm: (change: Change) => this.confirmed(change, flags),
    };
  }

  /** What a change by confirmed plans takes from the command line. */
  protected eachLaneRequest(flags: ChangeFlags & LanesFlags): ChangeRequest {
    return {
      includesDefaultLane: flags.lanes === undefined,
      dryRun: Boolean(flags['dry-run']),
      hasDigest: flags.confirm !== undefined,
      command: unconfirmed(this.asGiven),
      confirm: (change) => this.confirmed(change, flags),
      changing: (state) => this.changing(state),
      step: (doing) => this.step(doing),
    };
  }

  /** Plans, confirms and changes the default lane and all `others`. */
  protected async changeAllLanes<Own extends AnyResult>(
    others: Fleet<Cluster>,
    change: PlannedChange<Own & LaneDetails>,
    request: ChangeRequest,
  ): Promise<Own | KindedResult> {
    const lanes = await this.eachLaneOf(others, ['table', 'plain']);
    const { applyConfirmedPlans } = await import('./confirmed-plans.js');
    // The newest outcome of the default lane, whose complete result is shown.
    const own: { result?: Own; error?: unknown } = {};
    const keep = async <Result extends Own>(lane: Cluster, work: Promise<Result>): Promise<Result> => {
      if (lane.identity.lane !== DEFAULT_LANE) return work;
      return (own.result = await work.catch((error: unknown) => {
        throw (own.error = error);
      }));
    };
    const all = await applyConfirmedPlans(
      lanes,
      {
        ...change,
        plan: (lane) => keep(lane, change.plan(lane)),
        apply: (lane, hooks) => keep(lane, change.apply(lane, hooks)),
      },
      request,
    );
    if (own.result !== undefined && own.error === undefined) return lanes.withOthers(own.result, all);
    const concerned = all.data.lanes.filter(({ exit, changed }) => exit !== EXIT.ok || changed !== undefined);
    if (own.error instanceof SeqError && concerned.length === 1) throw own.error;
    return this.switchKind('lanes')(all);
  }

  /** What every change takes, whichever it is. */
  protected changeOptions(flags: ChangeFlags, cluster: Cluster) {
    return {
      ...askOptions(cluster),
      clock: systemClock,
      random: systemRandom,
      signal: this.signal,
      reason: flags.reason ?? '',
      operator: operatorOf(this.id ?? '', this.argv),
      dryRun: Boolean(flags['dry-run']),
      expect: expectationOf(flags),
      changing: (state: 'unknown' | 'some', changed: string[]) => this.changing(state, changed),
      step: (doing: string) => this.step(doing),
    };
  }
}
