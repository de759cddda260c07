import { Flags } from '@oclif/core';
import { SeqCommand } from '../../cli/command/base-command.js';
import { downgradeStore } from '../../cli/compose/stores.js';
import type { ResultOf } from '../../cli/present/result.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';

const RELEASES = ['0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0'] as const;

const reasonsFor = (release: string): Record<'moved' | 'there' | 'fleet' | 'settled', string> => ({
  moved: 'release 0.1.0 can open the store now',
  there: 'the store needs no downgrade',
  fleet: 'release 0.1.0 can open the store now, if it runs with --lanes; no lane had to be moved',
  settled: `release ${release} can open the store now, with all its lanes`,
});

export default class StoreDowngrade extends SeqCommand<'store.downgrade'> {
  static override summary = 'Prepare a store for an earlier release';
  static override description = [
    "Checkpoints the store's journal (write-ahead log), and converts its index of idempotency keys to the format of " +
      'releases up to 0.7.0. Those releases can also rebuild that index when they start, but far more slowly. Stop ' +
      'the sequencer first. An interrupted downgrade loses nothing, and can be repeated.',
    'For release 0.1.0, which is the default of --to, the command also moves the chain of one lane (--lane; the ' +
      'default lane without it) into the file that this release reads. If the sequencer runs with --lanes, the ' +
      'command moves nothing, and checks that release 0.1.0 can read every lane.',
    'The command does not convert the snapshots of your application. The version of the application that you run ' +
      'afterwards must be able to load them (docs/UPGRADING.md).',
  ].join('\n');
  static override examples = ['<%= config.bin %> store downgrade --store /var/lib/seq/a --to 0.7.0'];
  static override flags = {
    store: Flags.string({ required: true, helpValue: 'DIR', description: 'the --store of the sequencer' }),
    to: Flags.option({ options: RELEASES })({
      default: '0.1.0',
      helpValue: 'RELEASE',
      description: 'the release that will open the store afterwards',
    }),
  };
  static override deadline = false;
  protected readonly kind = 'store.downgrade';

  protected async perform(): Promise<ResultOf<'store.downgrade'>> {
    const { flags } = await this.parse(StoreDowngrade);
    const lane = (await this.setting('lane')).value;
    const indexed = this.longReading('indexed', 'blocks');
    const progress = this.longReading('moved', 'blocks');
    const { outcome, height } = await downgradeStore(
      flags.store,
      lane,
      {
        to: flags.to,
        signal: this.signal,
        keyProgress: ({ done, total }) => indexed.at(done, total),
        progress: ({ done, total }) => progress.at(done, total),
      },
      (text) => this.warning(text),
    );
    return {
      data: { store: flags.store, lane, height, moved: outcome === 'moved' },
      verdict: { verdict: 'OK', reason: reasonsFor(flags.to)[outcome], reasonCode: 'OK' },
      facts: [
        ['store', flags.store],
        ['lane', lane === DEFAULT_LANE ? 'default' : lane],
        ['height', height],
      ],
    };
  }
}
