import { READ_FLAGS } from '../../cli/support/flags/flags.js';
import { provenResult } from '../../cli/present/stream/repair.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import {
  inManyLanes,
  REPAIR_FLAGS,
  REPAIR_LANES_FLAG,
  RepairCommand,
  type RepairFlags,
} from '../../cli/command/repair-command.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { plannedRepair } from '../../core/change/repair/repair.js';
import { EXIT } from '../../core/errors/errors.js';
import { verifyStreams } from '../../core/inspect/stream/verify.js';
import { rememberNodes } from '../../core/verify/remember.js';
import { CALLER_FLAGS } from '../../cli/compose/caller.js';
import { requireIntact } from '../../cli/present/stream/stream-verify.js';

export default class RepairVerify extends RepairCommand<'repair.verify'> {
  static override summary = 'Verify that nothing is left to repair';
  static override description =
    'Exits with 0 if every node is admitted and all streams are valid and identical, and with 1 otherwise. An ' +
    'unreachable node cannot be verified, so it also gives 1. Nothing is changed.';
  static override examples = [
    '<%= config.bin %> repair verify -c lab',
    '<%= config.bin %> repair verify -q && echo repaired',
  ];
  static override deadline = false;
  static override flags = {
    ...READ_FLAGS,
    ...REPAIR_LANES_FLAG,
    peer: REPAIR_FLAGS.peer,
    store: REPAIR_FLAGS.store,
    backup: REPAIR_FLAGS.backup,
    ...CALLER_FLAGS,
  };
  protected readonly kind = 'repair.verify';
  protected override acceptsLowerLevel = true;

  protected async perform(): Promise<ResultOf<'repair.verify'> | KindedResult> {
    const { flags } = await this.parse(RepairVerify);
    const verifyLane = (lane: Cluster): Promise<ResultOf<'repair.verify'>> => this.verify(lane, inManyLanes(flags));
    if (flags.lanes !== undefined) return this.switchKind('lanes')(await this.eachLane(flags.lanes, verifyLane));
    const { cluster, others } = await this.lanesToRepair(flags);
    if (others === null) return this.verify(cluster, flags);
    const all = await this.coverOtherLanes(cluster, await verifyLane(cluster), 'nothing to repair', verifyLane);
    return (all.exit ?? EXIT.ok) === EXIT.ok ? all : { ...all, data: { ...all.data, result: 'not-repaired' } };
  }

  private async verify(cluster: Cluster, flags: RepairFlags): Promise<ResultOf<'repair.verify'>> {
    const options = this.evidenceOptions(cluster, flags);
    this.step('reading the blocks of every node');
    const { plan, evidence } = await plannedRepair(options);
    this.step('verifying every stream');
    const verified = await verifyStreams(options);
    await rememberNodes(options, verified);
    options.endProgress();
    const [first] = verified.violations;
    const at = first?.height == null ? '' : ` at height ${first.height}`;
    const result = provenResult(plan, {
      total: verified.total,
      first: first === undefined ? '' : `${first.node || 'between nodes'}${at}: ${first.witness}`,
    });
    return { ...requireIntact(result, verified), meta: { nodesAnswered: evidence.view.answered } };
  }
}
