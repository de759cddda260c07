import { SeqCommand } from '../cli/command/base-command.js';
import type { Fleet } from '../core/inspect/survey/fleet.js';
import type { FuelCluster } from '../cli/compose/fuel-nodes.js';
import type { Scope } from '../core/inspect/survey/scope.js';
import { FUEL_FLAGS, LANES_FLAG, READ_FLAGS } from '../cli/support/flags.js';
import { briefStatus, statusResult } from '../cli/present/cluster/cluster-view.js';
import { withLocks } from '../cli/present/cluster/locks.js';
import type { Result } from '../cli/present/result.js';
import { readLane } from '../core/inspect/survey/survey.js';
import { refuseNoAnswer } from '../core/inspect/view/no-answer.js';
import { powerCutOfAll } from '../core/inspect/view/power-cut.js';
import { DEFAULT_LANE } from '../core/base/default-lane.js';
import { isWorse } from '../core/base/verdicts.js';
import { readLocks } from '../core/nodes/keep-locks.js';
import { withServiceFindings } from '../core/inspect/view/service.js';
import { asSummary } from '../cli/present/best-step.js';

export default class Status extends SeqCommand {
  static override summary = 'Show the leader, the committed height, the health of every node, and what to do next';
  static override description = [
    'Queries all nodes in parallel. An unreachable node still gets a row. --on shows only some nodes, but the ' +
      'verdict always covers the whole cluster.',
    'On a terminal, the verdict is followed by the best next step. The lines `restart`, `automatic recovery` and ' +
      '`format` and the column FLOOR (highest trimmed height) appear only when they need attention. -o wide ' +
      'shows all of them, and every step.',
    '--lanes evaluates many lanes and lists the worst first. Without it, the default lane is shown, and the verdict ' +
      'is OK only if every other lane can commit too.',
    'Exits with 0 whenever at least one node responds, even if the verdict is CRIT, and with 69 otherwise. Use ' +
      '`seq check` for exit codes that follow the verdict.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> status -c lab',
    '<%= config.bin %> status --watch --interval 500ms',
    '<%= config.bin %> status -o json --fields verdict,leader.id',
  ];
  static override readsFuel = true;
  static override flags = {
    ...READ_FLAGS,
    ...FUEL_FLAGS,
    ...LANES_FLAG,
  };
  protected kind = 'status';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(Status);
    const fuel = flags.lanes === undefined ? await this.fuel() : null;
    if (fuel !== null) return this.performFuel(fuel);
    const scope = await this.scope(flags.lanes);
    const { cluster, listed } = scope;
    this.step('asking every node');
    const showsLocks = cluster.identity.lane === DEFAULT_LANE && flags['from-bundle'] === undefined;
    // A node that has cost its timeout once is not waited for again.
    const answering = cluster.nodes.filter(({ id }) => cluster.views.get(id)?.outcome === 'accepted');
    const locks = showsLocks
      ? readLocks(answering, '', { limitMs: cluster.nodeTimeoutMs, clock: cluster.clock })
      : null;
    if (listed !== null) return withLocks(await this.performLanes(listed, scope), await locks);
    const reading = { known: cluster.views, twice: true, expectedCluster: cluster.settings.cluster };
    const { view: availability } = await readLane(scope.options(reading));
    const view = withServiceFindings(availability);
    const commits = !isWorse(availability, { verdict: 'WARN' });
    const shown = cluster.settings.on === null ? undefined : new Set(cluster.settings.on);
    // The other lanes are read only beside a default lane that commits.
    const isAlone = cluster.identity.lane === DEFAULT_LANE && !commits;
    const powerCut = isAlone ? powerCutOfAll(view.powerCut, undefined) : view.powerCut;
    const result = withLocks(statusResult({ ...view, powerCut }, shown), await locks);
    // No node answered: the rows still say why, but there is no state to report.
    const isBrief = await this.isBrief();
    const display = (full: Result): Result => (isBrief ? asSummary(briefStatus(full, view)) : full);
    if (view.answered === 0) await this.presentBeforeFailure(display(result)).then(() => refuseNoAnswer(view));
    const others = commits ? await scope.judgeOthers(view.verdict === 'OK' ? 'OK' : 'WARN') : null;
    if (others === null) return display(result);
    return display((await import('../cli/present/cluster/overview.js')).besideLanes(result, others, view));
  }

  private async performLanes(fleet: Fleet, scope: Scope): Promise<Result> {
    this.kind = 'lane.ls';
    const [{ overviewOf }, { fleetStatusResult }] = await Promise.all([
      import('../core/inspect/survey/overview.js'),
      import('../cli/present/cluster/overview.js'),
    ]);
    const [survey, home] = await Promise.all([
      overviewOf(fleet.lanes('closed too')),
      readLane(scope.options({ known: scope.cluster.views })),
    ]);
    const isBrief = await this.isBrief();
    const result = fleetStatusResult(survey, isBrief, home.view);
    return isBrief ? asSummary(result) : result;
  }

  private async performFuel(cluster: FuelCluster): Promise<Result> {
    this.kind = 'fuel.status';
    const [{ refuseFuelSilence, viewFuel }, { fuelStatusResult }] = await Promise.all([
      import('../core/fuel/probe.js'),
      import('../cli/present/stream/fuel.js'),
    ]);
    this.step('asking every node');
    const { view, probes } = await viewFuel({ ...cluster, signal: this.signal });
    const result = fuelStatusResult(view, cluster.budget, cluster.settings.on);
    if (view.answered === 0) await this.presentBeforeFailure(result).then(() => refuseFuelSilence(probes));
    return result;
  }
}
