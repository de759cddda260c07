import { Flags } from '@oclif/core';
import { unconfirmed } from '../../core/base/given-step.js';
import { seq } from '../../core/base/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { givenCommand } from '../../cli/support/confirm.js';
import { durationFlag, positiveFlag } from '../../cli/support/flags.js';
import { labOutside } from '../../cli/compose/lab.js';
import { LAB_CONTEXT } from '../../cli/config/lab-context.js';
import { operatorOf } from '../../cli/support/operator.js';
import { nextForLab, processTable } from '../../cli/present/lab.js';
import { allKeys } from '../../cli/present/all-keys.js';
import type { ResultOf } from '../../cli/present/result.js';
import { EXIT } from '../../core/base/errors.js';
import { LAB_LANES, type LabSettings } from '../../lab/plan.js';
import { attachSelf } from '../../lab/self.js';
import { labDirectory } from '../../lab/state.js';
import { labUp } from '../../lab/up.js';

export default class LabUp extends SeqCommand<'lab.up'> {
  static override summary = 'Start a real cluster on this machine';
  static override description = [
    'Starts Redis servers and sequencers, creates a context named lab, and returns after the first commit. With ' +
      '--lanes it returns when every lane has a leader.',
    'Running it again adds sequencers or lanes if you ask for more. It also restarts sequencers that exited because ' +
      'their cluster was recovered. Processes that you killed stay dead.',
    'After seq lab down --keep, it recovers the lab as after a power cut. It starts the Redis servers, shows the ' +
      'recovery plan and asks for confirmation. In a script, --yes is enough if nothing can be lost; otherwise ' +
      '--confirm and --accept-possible-loss are needed. If you decline, the Redis servers stay up for inspection.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lab up',
    '<%= config.bin %> lab up --yes',
    '<%= config.bin %> lab up --lanes 1000',
    '<%= config.bin %> lab up --nodes 5 --sequencers 3 --ttl 1s --block-time 200ms --eager',
  ];
  static override flags = {
    nodes: positiveFlag({ description: 'number of Redis servers (default: 3)' }),
    sequencers: positiveFlag({ description: 'number of sequencers (default: 2)' }),
    lanes: positiveFlag({ description: 'number of lanes; also makes 3 sequencers and --eager the default' }),
    persist: Flags.string({
      helpValue: 'none|everysec|always',
      options: ['none', 'everysec', 'always'],
      description: 'Redis append-only persistence (default: none)',
    }),
    ttl: durationFlag({ description: 'duration of the leader lease (default: 3s)' }),
    'block-time': durationFlag({ description: 'maximum time between blocks (default: 1s)' }),
    eager: Flags.boolean({ allowNo: true, description: 'produce a block as soon as an item arrives' }),
    watch: Flags.boolean({ description: 'open seq watch afterwards' }),
    tui: Flags.boolean({ description: 'same as --watch' }),
    yes: Flags.boolean({
      char: 'y',
      helpGroup: 'KEPT LAB',
      description: 'recover without asking, if nothing can be lost',
    }),
    confirm: Flags.string({
      helpGroup: 'KEPT LAB',
      helpValue: 'DIGEST',
      description: 'confirm the recovery plan that has this digest (hash)',
    }),
    'accept-possible-loss': Flags.boolean({
      helpGroup: 'KEPT LAB',
      description: 'recover even if acknowledged blocks may be lost',
    }),
    reason: Flags.string({
      helpGroup: 'KEPT LAB',
      helpValue: 'TEXT',
      description: 'reason to store in the audit record',
    }),
  };
  static override deadline = false;
  static override graceMs = 3000;
  protected readonly kind = 'lab.up';

  protected async perform(): Promise<ResultOf<'lab.up'> | null> {
    const { flags } = await this.parse(LabUp);
    const directory = labDirectory();
    this.step('bringing the lab up');
    this.changing('some');
    const outside = labOutside(directory, {
      yes: Boolean(flags.yes),
      confirm: flags.confirm,
      acceptLoss: Boolean(flags['accept-possible-loss']),
      reason: flags.reason ?? 'seq lab up',
      mayAsk: this.mayAsk,
      command: unconfirmed(givenCommand(this.id ?? '', this.argv)),
      say: (text) => this.note(text),
      operator: operatorOf(this.id ?? '', this.argv),
      step: (doing) => this.step(doing),
      changing: (state, nodes) => this.changing(state, nodes),
    });
    const { processes, started, settings, recovered } = await labUp({
      directory,
      wanted: wantedOf(flags),
      outside,
      report: (line) => this.note(line),
      signal: this.signal,
    });
    const result = {
      data: { directory, context: LAB_CONTEXT, settings: allKeys(settings), started, recovered, processes },
      warnings: recovered?.warnings ?? [],
      text:
        recovered !== null
          ? `the lab is up again in ${directory}; cluster ${recovered.cluster} was ` +
            `recovered at height ${recovered.head}`
          : started.length > 0
            ? `the lab is up in ${directory}`
            : `the lab already exists in ${directory}; nothing was started`,
      tables: [processTable(processes)],
      next: [
        ...nextForLab(processes),
        ...(settings.lanes === undefined
          ? [seq('status', { c: LAB_CONTEXT }), seq('lab scenario'), seq('lab demo'), seq('lab kill', 'leader')]
          : [seq('status', { lanes: LAB_LANES, c: LAB_CONTEXT }), seq('lab demo'), seq('lab kill', 'seq-a')]),
        seq('lab down'),
      ],
    };
    if (!flags.watch && !flags.tui) return result;
    const lanes = settings.lanes === undefined ? [] : ['--lanes', LAB_LANES];
    process.exitCode = (await attachSelf(['watch', '-c', LAB_CONTEXT, ...lanes])) ?? EXIT.bug;
    return null;
  }
}

function wantedOf(flags: Record<string, unknown>): Partial<LabSettings> {
  const names = {
    nodes: 'nodes',
    sequencers: 'sequencers',
    lanes: 'lanes',
    persist: 'persist',
    ttl: 'ttlMs',
    'block-time': 'blockTimeMs',
    eager: 'eager',
  };
  return Object.fromEntries(
    Object.entries(names).flatMap(([flag, setting]) => (flags[flag] === undefined ? [] : [[setting, flags[flag]]])),
  );
}
