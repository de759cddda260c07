import * as Flags from '@oclif/core/flags';
import { diffResult } from '../../cli/present/stream/stream-diff.js';
import { advice, seq } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { FUEL_FLAGS, READ_FLAGS, positiveFlag, RANGE_FLAGS } from '../../cli/support/flags/flags.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import { askOptions } from '../../cli/compose/target.js';
import { diffStreams } from '../../core/inspect/stream/matrix-diff.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import type { ReportProgress } from '../../core/text/progress.js';
import { EXIT } from '../../core/errors/errors.js';

export default class StreamDiff extends SeqCommand<'stream.diff'> {
  static override summary = 'Compare one node with the committed chain, or two nodes with each other';
  static override description =
    '--on selects one node or two. A block that is still being ' +
    'written is not reported. Heights that either side has trimmed are skipped. Stream entries that ' +
    'seq did not write are listed.';
  static override examples = [
    '<%= config.bin %> stream diff --on r2',
    '<%= config.bin %> stream diff --on r1,r3 --exit-code',
  ];
  static override deadline = false;
  static override readsFuel = true;
  static override flags = {
    ...READ_FLAGS,
    ...FUEL_FLAGS,
    ...RANGE_FLAGS,
    limit: positiveFlag({ default: 1000, description: 'maximum number of differences to list' }),
    'exit-code': Flags.boolean({ description: 'exit 1 when there is a difference' }),
  };
  protected readonly kind = 'stream.diff';

  protected async perform(): Promise<ResultOf<'stream.diff'> | KindedResult> {
    const { flags } = await this.parse(StreamDiff);
    const on = flags.on ?? [];
    if (on.length < 1 || on.length > 2)
      throw usageError(`stream diff needs one or two nodes in --on, but got ${on.length}`, [
        advice('--on ID compares a node with the committed chain'),
        advice('--on ID,ID compares two nodes with each other'),
        advice('to compare all nodes', seq('stream inspect')),
      ]);
    if (on[0] === on[1]) throw usageError(`--on names ${on[0]} twice`, [advice('--on ID,ID with two nodes')]);
    const fuel = await this.fuel();
    if (fuel !== null) {
      const asFuel = this.switchKind('fuel.diff');
      const [{ diffFuel }, { fuelDiffResult }] = await Promise.all([
        import('../../core/fuel/diff.js'),
        import('../../cli/present/stream/fuel.js'),
      ]);
      this.step(`comparing ${on.join(' and ')}`);
      const reading = this.longReading('read');
      const found = await diffFuel({ ...fuel, signal: this.signal }, on, flags.limit, {
        from: flags.from,
        to: flags.to,
        progress: reading.at,
      });
      reading.end();
      const told = fuelDiffResult(found, on, fuel);
      return asFuel(flags['exit-code'] && found.total > 0 ? { ...told, exit: EXIT.no } : told);
    }
    const cluster = await this.cluster();
    const compare = async (lane: Cluster, progress: ReportProgress): Promise<ResultOf<'stream.diff'>> => {
      const { limit, from, to } = flags;
      const diff = await diffStreams({ ...askOptions(lane), signal: this.signal, progress, on, limit, from, to });
      const differs = diff.total > 0 || diff.strays.found.length > 0;
      return { ...diffResult(diff, on), ...(flags['exit-code'] && differs && { exit: EXIT.no }) };
    };
    this.step(`comparing ${on.join(' and ')}`);
    const progress = this.longReading('compared');
    const own = await compare(cluster, progress.at).finally(() => progress.end());
    return this.coverOtherLanes(cluster, own, 'no difference', (lane) => compare(lane, () => undefined));
  }
}
