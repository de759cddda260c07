import * as Flags from '@oclif/core/flags';
import { DEFAULT_AUTO_RECOVER } from '../../core/timings/config.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { advice } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { isStoreDeleted } from '../../cli/compose/deleted-store.js';
import { marginText } from '../../core/inspect/view/nodes/restart-safety.js';
import type { ResultOf } from '../../cli/present/result.js';
import { readGivenAgreedSettings, firstSettings, laneSettingFlags } from '../../cli/run/given-agreed-settings.js';
import { settingFlag } from '../../cli/support/flags/setting-flags.js';
import { givenCommand } from '../../cli/support/terminal/confirm.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { bootstrap } from '../../core/change/init/bootstrap.js';
import { firstHttpAddress, runStep } from '../../core/inspect/view/findings/facts.js';
import { systemClock, systemRandom } from '../../core/base/system-clock.js';
import { lowValues } from '../../cli/config/rules.js';
import { setting } from '../../cli/config/settings.js';

const PREFER_LANE_ADD = advice(
  'automatic recovery cannot cover this lane; for more lanes in a cluster, seq lane add is recommended',
);

export default class ClusterInit extends SeqCommand<'cluster.init'> {
  static override summary = 'Create a cluster on empty Redis servers';
  static override description = [
    'The cluster comes back by itself after a power cut, and so do the lanes of seq lane add. A lane that is ' +
      'created here with --lane is not recovered automatically.',
    'Every node must respond and hold no seq data in this lane; otherwise nothing changes. The ' +
      'command overwrites nothing, so it needs no confirmation. If it is interrupted, run it again.',
    'All sequencers share the de-duplication window, the block size and the kind of block producer ' +
      '(--producer). A sequencer that is started with other values is refused. The first leader sets ' +
      'the values that you leave out here.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> cluster init --node r1=redis://10.0.0.1 --node ' +
      'r2=redis://10.0.0.2 --node r3=redis://10.0.0.3',
    '<%= config.bin %> cluster init -c prod --dry-run',
  ];
  static override flags = {
    'dry-run': Flags.boolean({ char: 'n', helpGroup: 'CHANGE', description: 'check everything, write nothing' }),
    ...laneSettingFlags({ showDefaults: true }),
    'allow-open-nodes': settingFlag('allow-open-nodes'),
    'auto-recover': Flags.boolean({
      allowNo: true,
      description:
        'after a power cut, the sequencers rebuild the nodes by themselves if no data would be lost ' +
        '(default: on, except with --lane)',
    }),
    producer: Flags.string({
      helpValue: 'batch|exec',
      options: ['batch', 'exec'],
      description:
        'what builds the blocks: batch (built in) or exec (a child process); by default the first leader decides',
    }),
  };
  protected readonly kind = 'cluster.init';

  protected async perform(): Promise<ResultOf<'cluster.init'>> {
    const { flags } = await this.parse(ClusterInit);
    const around = await this.surroundings();
    const agreed = readGivenAgreedSettings('cluster init', around.sources);
    const found = await this.cluster({ members: 'as-listed' });
    const isDefaultLane = found.identity.lane === DEFAULT_LANE;
    const autoRecover = flags['auto-recover'] ?? (isDefaultLane && DEFAULT_AUTO_RECOVER);
    if (autoRecover && !isDefaultLane)
      throw usageError('--auto-recover applies to the whole cluster, so it cannot be combined with --lane', [
        advice('initialise the cluster without --lane, and then add the lane with seq lane add'),
      ]);
    const cluster = found.identity.cluster || found.settings.pinned || `${systemRandom.hex(8)}.1`;
    const nodes = await found.reopen(cluster);
    this.onClose(async () => {
      await Promise.all(nodes.map((node) => node.close()));
    });
    this.step('probing every node');
    const made = await bootstrap({
      nodes,
      cluster,
      lane: found.identity.lane,
      isNamed: found.settings.cluster !== '' || found.settings.pinned !== undefined,
      isStoreDeleted,
      refusesOpenNodes: !setting(around.sources, 'allow-open-nodes').value,
      limitMs: found.nodeTimeoutMs,
      clock: systemClock,
      random: systemRandom,
      dryRun: flags['dry-run'],
      settings: { ...firstSettings(agreed), autoRecover },
      changing: () => {
        this.changing();
        this.step('writing to every node');
      },
    });
    // The flag would override an address from the context or the environment.
    const http = setting(around.sources, 'http').value === '' && firstHttpAddress(found.identity.lane);
    return {
      data: { ...made, dryRun: made.how === 'planned' },
      facts: [
        [
          made.how === 'planned' ? 'would initialise' : 'initialised',
          `cluster ${made.cluster} on ${made.nodes.length} ` +
            `nodes${made.how === 'finished' ? ' (completed an interrupted initialisation)' : ''}`,
        ],
        ['quorum', `${made.quorum} of ${made.nodes.length}`],
        ['margin', marginText(made.margin, made.quorum)],
      ],
      tables: [
        {
          columns: [{ key: 'node' }, { key: 'before' }, { key: 'url' }, { key: 'version' }, { key: 'run', wide: true }],
          rows: made.nodes.map((n) => ({ node: n.id, before: n.before, url: n.url, version: n.version, run: n.runId })),
        },
      ],
      warnings: [...lowValues(around.sources, ['dedup-items']), ...made.warnings],
      next: [
        made.how === 'planned'
          ? givenCommand('cluster:init', this.argv)
          : runStep({ producer: agreed.producer.value }, { id: 'seq-a', http }),
        ...(isDefaultLane ? [] : [PREFER_LANE_ADD]),
      ],
      meta: { nodesAsked: made.nodes.length, nodesAnswered: made.nodes.length, quorum: made.quorum },
    };
  }
}
