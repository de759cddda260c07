import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../../cli/command/base-command.js';
import type { LaneResult } from '../../cli/command/each-lane.js';
import { verifyResult } from '../../cli/present/stream/stream-verify.js';
import { FUEL_FLAGS, LANES_FLAG, READ_FLAGS, RANGE_FLAGS } from '../../cli/support/flags/flags.js';
import type { FuelCluster } from '../../cli/compose/fuel-nodes.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { askOptions } from '../../cli/compose/target.js';
import { verifyStreams, type VerifyOptions } from '../../core/inspect/stream/verify.js';
import { rememberNodes } from '../../core/verify/remember.js';
import { EXIT } from '../../core/errors/errors.js';

export default class StreamVerify extends SeqCommand<'stream.verify'> {
  static override summary = 'Verify every block on every node, and that no two nodes contradict each other';
  static override description = [
    'Checks hashes, parent links, gaps, epochs, timestamps and admission, and lists each violation with its ' +
      'evidence. An unreachable node is reported as not verified. --on verifies only some nodes. No block is ' +
      'changed. Damage is recorded on the nodes, so that `seq status` shows it until it is cured.',
    'Exits with 1 if there is a violation or a node holds another chain, with 69 if too few nodes could be read, ' +
      'and with 3 if --from and --to select no block. A node that ' +
      'only lags or holds an uncommitted block is reported, but does not count as a violation. `seq ' +
      'repair verify` is stricter, and exits with 1 for such a node.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> stream verify -c lab',
    '<%= config.bin %> stream verify -q && echo valid',
  ];
  static override deadline = false;
  static override readsFuel = true;
  static override flags = {
    ...READ_FLAGS,
    ...FUEL_FLAGS,
    ...RANGE_FLAGS,
    ...LANES_FLAG,
    'exit-code': Flags.boolean({
      description:
        'has no effect, because the command always exits 1 on a violation, and 69 when too few nodes ' +
        'could be read',
    }),
  };
  protected readonly kind = 'stream.verify';

  protected async perform(): Promise<ResultOf<'stream.verify'> | KindedResult> {
    const { flags } = await this.parse(StreamVerify);
    const verifyLane = async (lane: Cluster): Promise<LaneResult> => {
      const result = await this.verify(lane, flags, () => undefined);
      return { ...result, isRoutine: result.exit !== EXIT.no };
    };
    if (flags.lanes !== undefined) {
      const asLanes = this.switchKind('lanes');
      const lanes = await this.openLanes(flags.lanes);
      return asLanes(lanes.result(await lanes.read('open', verifyLane), 'no violation'));
    }
    const fuel = await this.fuel();
    if (fuel !== null) return this.performFuel(fuel);
    const cluster = await this.cluster();
    this.step('verifying the streams of every node');
    const progress = this.longReading('verified');
    const own = await this.verify(cluster, flags, progress.at).finally(() => progress.end());
    return this.coverOtherLanes(cluster, own, 'no violation', verifyLane);
  }

  private async verify(
    cluster: Cluster,
    flags: Record<'from' | 'to', number | undefined>,
    progress: VerifyOptions['progress'],
  ): Promise<ResultOf<'stream.verify'>> {
    const options = askOptions(cluster);
    const only = cluster.settings.on === null ? {} : { only: new Set(cluster.asked.map((node) => node.id)) };
    const verified = await verifyStreams({
      ...options,
      signal: this.signal,
      progress,
      ...only,
      from: flags.from,
      to: flags.to,
    });
    await rememberNodes(options, verified);
    return verifyResult(verified);
  }

  private async performFuel(cluster: FuelCluster): Promise<KindedResult> {
    const asFuel = this.switchKind('fuel.verify');
    const [{ verifyFuel }, { fuelVerifyResult }] = await Promise.all([
      import('../../core/fuel/verify.js'),
      import('../../cli/present/stream/fuel.js'),
    ]);
    const { flags } = await this.parse(StreamVerify);
    this.step('reading the streams of every node');
    const progress = this.longReading('read');
    const verified = await verifyFuel(
      { ...cluster, signal: this.signal },
      { from: flags.from, to: flags.to, progress: progress.at },
    );
    progress.end();
    const result = fuelVerifyResult(verified, cluster);
    const exit = verified.total > 0 ? EXIT.no : result.verdict?.verdict === 'UNKNOWN' ? EXIT.noQuorum : EXIT.ok;
    return asFuel({ ...result, exit });
  }
}
