import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../../cli/command/base-command.js';
import { refuseLaneFlag } from '../../cli/command/lane-names.js';
import { completes } from '../../cli/support/flags/completes.js';
import { LANES_FLAG, WATCH_FLAGS } from '../../cli/support/flags/flags.js';
import { listResult } from '../../cli/present/cluster/overview.js';
import type { ResultOf } from '../../cli/present/result.js';
import { overviewOf, type LaneOrder } from '../../core/inspect/survey/overview.js';

const RATE_MS = 250;
const SORTED_RATE_MS = 2000;

export default class LaneLs extends SeqCommand<'lane.ls'> {
  static override summary = 'List the lanes with their leader, height and health';
  static override description = [
    'Each open lane gets the same verdict as in seq status. The default lane and removed lanes are not listed.',
    'RATE is in blocks per second, measured over about 250 ms, or over 2 s with --sort rate. -o ndjson prints ' +
      'one line per lane.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lane ls',
    "<%= config.bin %> lane ls -c prod --lanes 'tile-*' --sort trouble",
    '<%= config.bin %> lane ls --leader seq-a --sort rate',
  ];
  static override flags = {
    ...WATCH_FLAGS,
    ...LANES_FLAG,
    sort: Flags.string({
      helpValue: 'name|trouble|rate',
      options: ['name', 'trouble', 'rate'],
      description: 'sort order (name)',
    }),
    leader: completes(
      ['sequencers'],
      Flags.string({ helpValue: 'ID', description: 'list only the lanes that this sequencer leads' }),
    ),
  };
  protected readonly kind = 'lane.ls';

  protected async perform(): Promise<ResultOf<'lane.ls'>> {
    const { flags } = await this.parse(LaneLs);
    refuseLaneFlag(flags);
    const fleet = await this.fleet(flags.lanes ?? '*');
    const list = await (flags.lanes === undefined ? fleet.reader.list() : fleet.list('closed too'));
    await fleet.requireCertain(list);
    const order = (flags.sort ?? 'name') as LaneOrder;
    const survey = await overviewOf(
      fleet.reader.over(() => list),
      order === 'rate' ? SORTED_RATE_MS : RATE_MS,
    );
    return listResult(survey, order, flags.leader, await this.isBrief());
  }
}
