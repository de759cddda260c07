import { SeqCommand } from '../cli/command/base-command.js';
import { secretsOf } from '../cli/support/operator.js';
import { LANES_FLAG, READ_FLAGS, positiveFlag } from '../cli/support/flags.js';
import { historyResult } from '../cli/present/cluster/history.js';
import type { Result } from '../cli/present/result.js';
import { CALLER_FLAGS, type CallerAccess } from '../cli/compose/caller.js';
import { askOptions } from '../cli/compose/target.js';
import { readHistory } from '../core/inspect/report/history.js';
import { cleaner } from '../core/base/redact.js';

export default class HistoryCommand extends SeqCommand {
  static override summary =
    'Show who led when: epoch, heights, duration, gap before it, why it ended; and what operators changed';
  static override description =
    "Terms come from the blocks that the nodes retain, and older ones from the sequencers' stores, over HTTP. " +
    "Changes come from the nodes' audit records. Values that were not recorded are marked: ? means unknown, " +
    'and ≤ and ≥ are bounds. Blocks that every node got by a re-admission are copies, and do not say who led. ' +
    '--lanes shows the newest terms and changes of many lanes together.';
  static override examples = ['<%= config.bin %> history -c lab', '<%= config.bin %> history --limit 5 -o json'];
  static override deadline = false;
  static override flags = {
    ...READ_FLAGS,
    ...LANES_FLAG,
    ...CALLER_FLAGS,
    limit: positiveFlag({ default: 20, description: 'maximum number of terms and changes, newest first' }),
  };
  protected readonly kind = 'history';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(HistoryCommand);
    const fleet = flags.lanes === undefined ? null : await this.fleet(flags.lanes);
    const cluster = fleet?.cluster ?? (await this.cluster());
    const list = await fleet?.list();
    this.step('reading the retained blocks and the audit records');
    const progress = this.longReading('read', fleet === null ? undefined : 'lanes');
    let access: Promise<CallerAccess> | undefined;
    const history = await readHistory({
      ...(fleet?.reader.options ?? askOptions(cluster)),
      lanes: list && fleet?.reader.over(() => list),
      strangers: cluster.strangers.map(({ port }) => port),
      signal: this.signal,
      limit: flags.limit,
      // A bundle is a record of the past: its sequencers are not asked.
      access: flags['from-bundle'] === undefined ? () => (access ??= this.callerAccess()) : undefined,
      progress: progress.at,
      clean: cleaner(secretsOf(cluster)),
    });
    progress.end();
    return historyResult(history, { byLane: fleet !== null });
  }
}
