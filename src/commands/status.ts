import { DiagnosingCommand } from '../cli/command/diagnosing-command.js';
import type { FuelCluster } from '../cli/compose/fuel-nodes.js';
import { fleetStatusResult, statusResult } from '../cli/present/cluster/status.js';
import type { KindedResult, ResultOf } from '../cli/present/result.js';
import { FUEL_FLAGS, LANES_FLAG, READ_FLAGS } from '../cli/support/flags/flags.js';
import { readStatus } from '../core/inspect/report/status.js';
import { refuseNoAnswer } from '../core/inspect/view/nodes/no-answer.js';

export default class Status extends DiagnosingCommand<'status'> {
  static override summary = 'Show the leader, the committed height, the health of every node, and what to do next';
  static override description = [
    'Queries all nodes in parallel. An unreachable node still gets a row. --on shows only some nodes, but the ' +
      'verdict always covers the whole cluster. A sequencer that has stopped sending heartbeats is also asked at ' +
      'its HTTP address, because it may be paused, or run without access to the nodes.',
    'On a terminal, each finding is followed by its best step. The lines `restart`, `automatic recovery` and ' +
      '`format` and the column FLOOR (highest trimmed height) appear only when they need attention. -o wide ' +
      'shows all of them, and every step. The line `recent` reports a failover, a recovery or a re-admitted node ' +
      'of the last 15 minutes.',
    '--lanes evaluates many lanes and lists the worst first. Without it, the default lane is shown, and the verdict ' +
      'covers every lane. If every sequencer runs with --lanes, a terminal shows the ' +
      'lanes, groups and sequencers instead.',
    'Exits with 0 whenever at least one node responds, even if the verdict is CRIT, and with 69 otherwise. Use ' +
      '`seq check` for exit codes that follow the verdict.',
    'The line `copies` shows the running stores, the backup, and any extra blocks that the nodes hold until ' +
      'they have a second copy. For a fleet it shows the worst lane. If the screen is too small, routine lines ' +
      'and the last tables are left out. -o wide and JSON have everything.',
    'In JSON, report.findings is ordered by severity and then by harm to callers, report.unfinished lists ' +
      'unfinished work, and recent lists up to 20 incidents. If the leader can use a node that this command ' +
      'cannot, the margin is `unknown from here`, and JSON and restart-safe count only the verified nodes.',
    'Lanes of seq cluster init --lane are looked for among the first 100,000 keys of each server. After the ' +
      'warning `lane scan incomplete`, check each with --lane. A Redis user that is confined to one lane needs ' +
      'the keys seq:_fleet:* to see the sequencers of a fleet.',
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
  protected readonly kind = 'status';

  protected async perform(): Promise<ResultOf<'status'> | KindedResult> {
    const { flags } = await this.parse(Status);
    const fuel = flags.lanes === undefined ? await this.fuel() : null;
    if (fuel !== null) return this.performFuel(fuel);
    const scope = await this.scope(flags.lanes);
    const asLaneList = scope.listed === null ? null : this.switchKind('lane.ls');
    this.step('asking every node');
    const display = { isBrief: await this.isBrief(), on: scope.cluster.settings.on };
    // --on and --fields select from the table of nodes.
    const isSelected = flags.on !== undefined || flags.fields !== undefined || Boolean(flags.quiet);
    const isForPeople = !isSelected && ['table', 'wide'].includes(await this.format());
    const status = await readStatus(scope, { isForPeople });
    const { verdict, reason } = status.report.headline;
    // The rows may all be OK while a lane is not. Scripts parse them, so the verdict goes to stderr.
    if (flags.quiet && verdict !== 'OK' && !['json', 'yaml', 'ndjson'].includes(await this.format()))
      this.warning(`the verdict is ${verdict}: ${reason}`);
    if (asLaneList) return asLaneList(fleetStatusResult(status, display));
    const result = statusResult(status, display);
    const { view } = status.own;
    // No node answered: the rows still say why, but there is no state to report.
    if (view.answered === 0) await this.presentBeforeFailure(result).then(() => refuseNoAnswer(view));
    return result;
  }

  private async performFuel(cluster: FuelCluster): Promise<KindedResult> {
    const asFuel = this.switchKind('fuel.status');
    const [{ refuseFuelSilence, viewFuel }, { fuelStatusResult }] = await Promise.all([
      import('../core/fuel/probe.js'),
      import('../cli/present/stream/fuel.js'),
    ]);
    this.step('asking every node');
    const { view, probes } = await viewFuel({ ...cluster, signal: this.signal });
    const result = asFuel(fuelStatusResult(view, cluster.budget, cluster.settings.on));
    if (view.answered === 0) await this.presentBeforeFailure(result).then(() => refuseFuelSilence(probes));
    return result;
  }
}
