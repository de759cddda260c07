import { Flags } from '@oclif/core';
import { DEFAULT_LANE } from '../../core/base/default-lane.js';
import { advice } from '../../core/base/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { marginText } from '../../core/inspect/view/restart-safety.js';
import type { Result } from '../../cli/present/result.js';
import { agreedGiven, firstSettings } from '../../cli/run/agreed-given.js';
import { givenCommand } from '../../cli/support/confirm.js';
import { usageError } from '../../cli/support/failure.js';
import { durationFlag, positiveFlag, sizeFlag } from '../../cli/support/flags.js';
import { bootstrap } from '../../core/change/operate/bootstrap.js';
import { runStep } from '../../core/inspect/view/findings/facts.js';
import { systemClock, systemRandom } from '../../core/nodes/system-clock.js';

export default class ClusterInit extends SeqCommand {
  static override summary = 'Make empty Redis servers one cluster';
  static override description = [
    'Every node must answer and be empty (no key of ours in this lane), or nothing is done. If it is ' +
      'interrupted, run the same command again to finish.',
    "The de-duplication window, the largest block and the producer are the cluster's from then on: every " +
      'sequencer takes them, and a sequencer that is started with other values is refused. The first leader ' +
      'decides those that are not named here.',
    'It asks for no confirmation: empty nodes have nothing to lose, and other nodes are refused.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> cluster init --node r1=redis://10.0.0.1 --node r2=redis://10.0.0.2 --node r3=redis://10.0.0.3',
    '<%= config.bin %> cluster init -c prod --auto-recover --dry-run',
  ];
  static override flags = {
    'dry-run': Flags.boolean({ char: 'n', helpGroup: 'CHANGE', description: 'check everything, write nothing' }),
    'dedup-window': durationFlag({ description: 'how long a key is remembered (24h)' }),
    'dedup-items': positiveFlag({ description: 'keys remembered at most (1000000)' }),
    'max-block-bytes': sizeFlag({ description: 'largest payload of a block (1MiB; at most 16MiB)' }),
    'auto-recover': Flags.boolean({
      description: 'after a power cut the sequencers recover the nodes by themselves, when nothing can be lost',
    }),
    producer: Flags.string({
      helpValue: 'batch|exec',
      options: ['batch', 'exec'],
      description: 'the producer of the blocks (default: that of the first leader)',
    }),
  };
  protected readonly kind = 'cluster.init';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(ClusterInit);
    const around = await this.surroundings();
    const agreed = agreedGiven(around.sources);
    const found = await this.cluster({ members: 'as-listed' });
    if (flags['auto-recover'] && found.identity.lane !== DEFAULT_LANE)
      throw usageError('--auto-recover is a setting of a whole cluster, and --lane names one lane', [
        advice('initialise the cluster without --lane, and then add the lane with seq lane add'),
      ]);
    const cluster = found.identity.cluster || `${systemRandom.hex(8)}.1`;
    const nodes = await found.reopen(cluster);
    this.onClose(async () => {
      await Promise.all(nodes.map((node) => node.close()));
    });
    this.step('probing every node');
    const made = await bootstrap({
      nodes,
      cluster,
      lane: found.identity.lane,
      isNamed: found.settings.cluster !== '',
      limitMs: found.nodeTimeoutMs,
      clock: systemClock,
      random: systemRandom,
      dryRun: flags['dry-run'],
      settings: { ...firstSettings(agreed), autoRecover: flags['auto-recover'] },
      changing: () => {
        this.changing();
        this.step('writing to every node');
      },
    });
    const what = {
      new: 'initialised',
      finished: 'finished a bootstrap that was broken off:',
      planned: 'would initialise',
    }[made.how];
    return {
      data: { ...made, dryRun: made.how === 'planned' },
      facts: [
        [
          made.how === 'planned' ? 'would initialise' : 'initialised',
          `cluster ${made.cluster} on ${made.nodes.length} ` +
            `nodes${made.how === 'finished' ? ` (${what} same nonce)` : ''}`,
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
      warnings: made.warnings,
      next: [
        made.how === 'planned'
          ? givenCommand('cluster:init', this.argv)
          : runStep({ producer: agreed.producer.value }, { id: 'seq-a' }),
      ],
      meta: { nodesAsked: made.nodes.length, nodesAnswered: made.nodes.length, quorum: made.quorum },
    };
  }
}
