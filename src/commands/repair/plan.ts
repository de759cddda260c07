import { READ_FLAGS } from '../../cli/support/flags/flags.js';
import { givenCommand } from '../../cli/support/terminal/confirm.js';
import { planResult } from '../../cli/present/stream/repair.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import { REPAIR_FLAGS, REPAIR_LANES_FLAG } from '../../cli/command/repair-command.js';
import { RepairLanesCommand } from '../../cli/command/repair-lanes-command.js';
import { plannedRepair } from '../../core/change/repair/repair.js';

export default class RepairPlan extends RepairLanesCommand<'repair.plan'> {
  static override summary =
    'Show which blocks need a repair, what each step would write, and which heights cannot be ' +
    'repaired automatically';
  static override description =
    'Reads and verifies the stream of every node, and changes nothing. The plan digest is a hash of ' +
    'the steps and the state of the nodes, so `repair apply --confirm DIGEST` refuses if either has ' +
    'changed. It covers every lane, or those of --lanes. The digest confirms the repair of all of them, ' +
    'and each lane also has a digest of its own.';
  static override examples = [
    '<%= config.bin %> repair plan -c lab',
    '<%= config.bin %> repair plan --choose-block 9f3c21aa',
    '<%= config.bin %> repair plan -o json',
  ];
  static override deadline = false;
  static override flags = { ...READ_FLAGS, ...REPAIR_LANES_FLAG, ...REPAIR_FLAGS };
  protected readonly kind = 'repair.plan';
  protected override acceptsLowerLevel = true;

  protected async perform(): Promise<ResultOf<'repair.plan'> | KindedResult> {
    const { flags } = await this.parse(RepairPlan);
    const command = givenCommand('repair:apply', this.argv);
    const request = { ...this.eachLaneRequest({ ...flags, 'dry-run': true }), command };
    // Scripts read a row for each lane from `plain`.
    if (flags.lanes !== undefined) return this.inPattern(flags.lanes, flags, request, ['table']);
    const { cluster, others } = await this.lanesToRepair(flags);
    if (others !== null) return this.inAllLanes(others, flags, request);
    this.step('reading the blocks of every node');
    const options = this.evidenceOptions(cluster, flags);
    const { plan, evidence } = await plannedRepair(options);
    options.endProgress();
    const comparisons = await this.compareDisputed(cluster, flags, plan);
    const result = await this.withComparisons(planResult(plan, command), comparisons, flags);
    return { ...result, meta: { nodesAnswered: evidence.view.answered } };
  }
}
