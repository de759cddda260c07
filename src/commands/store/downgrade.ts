import { Flags } from '@oclif/core';
import { SeqCommand } from '../../cli/command/base-command.js';
import { downgradeStore } from '../../cli/compose/stores.js';
import type { ResultOf } from '../../cli/present/result.js';
import { DEFAULT_LANE } from '../../core/base/default-lane.js';

const REASONS = {
  moved: 'release 0.1.0 can open the store now',
  there: 'the store needs no downgrade',
  fleet: 'release 0.1.0 can open the store now, if it runs with --lanes; the store needed no conversion',
  settled: 'release 0.2.0 can open the store now, with all its lanes',
};

export default class StoreDowngrade extends SeqCommand<'store.downgrade'> {
  static override summary = 'Prepare a store for an earlier release';
  static override description = [
    'Moves the chain of one lane (--lane; the default lane without it) into the file that release 0.1.0 reads when ' +
      'it runs a single lane. Stop the sequencer first. An interrupted move loses nothing, and can be repeated.',
    'The store of a sequencer that runs with --lanes needs no conversion. The command only checks ' +
      'that release 0.1.0 can read every lane in it.',
    'Release 0.2.0 needs a downgrade only if the sequencer was killed and left its journal ' +
      '(write-ahead log) behind. With --to 0.2.0 the command only checkpoints that journal into the ' +
      "store's database.",
    'The command does not convert the snapshots of your application. The version of the application that you run ' +
      'afterwards must be able to load them (docs/UPGRADING.md).',
  ].join('\n');
  static override examples = ['<%= config.bin %> store downgrade --store /var/lib/seq/a'];
  static override flags = {
    store: Flags.string({ required: true, helpValue: 'DIR', description: 'the --store of the sequencer' }),
    to: Flags.option({ options: ['0.1.0', '0.2.0'] as const })({
      default: '0.1.0',
      helpValue: '0.1.0|0.2.0',
      description: 'the release that will open the store afterwards',
    }),
  };
  static override deadline = false;
  protected readonly kind = 'store.downgrade';

  protected async perform(): Promise<ResultOf<'store.downgrade'>> {
    const { flags } = await this.parse(StoreDowngrade);
    const lane = (await this.setting('lane')).value;
    const progress = this.longReading('moved', 'blocks');
    const { outcome, height } = await downgradeStore(
      flags.store,
      lane,
      { to: flags.to, signal: this.signal, progress: ({ done, total }) => progress.at(done, total) },
      (text) => this.warning(text),
    );
    return {
      data: { store: flags.store, lane, height, moved: outcome === 'moved' },
      verdict: { verdict: 'OK', reason: REASONS[outcome], reasonCode: 'OK' },
      facts: [
        ['store', flags.store],
        ['lane', lane === DEFAULT_LANE ? 'default' : lane],
        ['height', height],
      ],
    };
  }
}
