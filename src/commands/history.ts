import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../cli/command/base-command.js';
import { secretsOf } from '../cli/support/process/operator.js';
import { LANES_FLAG, READ_FLAGS, positiveFlag } from '../cli/support/flags/flags.js';
import { historyResult, timelineResult } from '../cli/present/cluster/history.js';
import type { ResultOf } from '../cli/present/result.js';
import { CALLER_FLAGS, type CallerAccess } from '../cli/compose/caller.js';
import { askOptions } from '../cli/compose/target.js';
import { readHistory } from '../core/inspect/history/history.js';
import { parseTimeWindow } from '../cli/support/flags/time-window.js';
import { cleaner } from '../core/text/redact.js';

/** The default of --limit with --since or --until. */
const TIMELINE_LIMIT = 1000;

export default class HistoryCommand extends SeqCommand<'history'> {
  static override summary = 'Show past leaders, why each term ended, and the changes that operators made';
  static override description =
    'Each row is a term, the time in which one sequencer led under one epoch. HEIGHTS are the blocks ' +
    'that it produced, and GAP is the time between the previous block and its first one. Leaders ' +
    'record their terms on the nodes and in their stores. The newest 256 terms are kept for the ' +
    'default lane, and the newest 48 for a named lane. Terms without a record ' +
    'are inferred from the blocks on the nodes and, over HTTP, in the stores. ' +
    'In such a row, ? means unknown, and ≤ and ≥ mark bounds. --lanes shows the newest terms and ' +
    'changes of many lanes.\n' +
    'With --since or --until, the table is a timeline of terms, nodes that were lost or re-admitted, findings ' +
    'that began or ended, and changes. It includes the faults of the other lanes. The default of --limit is then 1000.';
  static override examples = [
    '<%= config.bin %> history -c lab',
    '<%= config.bin %> history --since 8h',
    '<%= config.bin %> history --limit 5 -o json',
  ];
  static override deadline = false;
  static override flags = {
    ...READ_FLAGS,
    ...LANES_FLAG,
    ...CALLER_FLAGS,
    since: Flags.string({
      helpValue: 'AGE|TIME',
      description: 'show the timeline from this age or time, such as 8h, yesterday or 2026-03-01 14:00',
    }),
    until: Flags.string({ helpValue: 'AGE|TIME', description: 'show the timeline up to this age or time' }),
    limit: positiveFlag({ default: 20, description: 'maximum number of terms and changes, newest first' }),
  };
  protected readonly kind = 'history';

  protected async perform(): Promise<ResultOf<'history'>> {
    const { flags, metadata } = await this.parse(HistoryCommand);
    const windowAt = parseTimeWindow(flags, (text) => this.note(text));
    const listed = flags.lanes === undefined ? null : await this.fleet(flags.lanes, { withUnlisted: false });
    const cluster = listed?.cluster ?? (await this.cluster());
    const window = windowAt?.(cluster.clock.wall());
    // The default lane's timeline includes the other lanes.
    const fleet = listed ?? (window ? null : await this.lanesWithItems(cluster));
    const list = await fleet?.list();
    const others = window ? await this.otherLanes(cluster) : null;
    this.step('reading the term log, the retained blocks and the audit records');
    const progress = this.longReading('read', fleet === null ? undefined : 'lanes');
    let access: Promise<CallerAccess> | undefined;
    const history = await readHistory({
      ...(fleet?.reader.options ?? askOptions(cluster)),
      lanes: list && fleet?.reader.over(() => list),
      others: others?.lanes('as shown'),
      strangers: cluster.strangers.map(({ port }) => port),
      signal: this.signal,
      limit: window && metadata.flags['limit']?.setFromDefault ? TIMELINE_LIMIT : flags.limit,
      window,
      // A bundle is a record of the past: its sequencers are not asked.
      access: flags['from-bundle'] === undefined ? () => (access ??= this.callerAccess()) : undefined,
      progress: progress.at,
      clean: cleaner(secretsOf(cluster)),
    });
    progress.end();
    const isForPeople = ['table', 'wide'].includes(await this.format());
    return (window ? timelineResult : historyResult)(history, { byLane: fleet !== null, isForPeople });
  }
}
