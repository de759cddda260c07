import { Args, Flags } from '@oclif/core';
import { STEER_FLAGS, SteerCommand } from '../../cli/command/steer-command.js';
import type { Result } from '../../cli/present/result.js';
import { drainedResult, drainEffect } from '../../cli/present/cluster/steer.js';
import { ACT_FLAGS } from '../../cli/support/flags.js';
import { drainProcess, undoDrain } from '../../core/change/steer/drain-process.js';

export default class LaneDrain extends SteerCommand {
  static override summary = 'Hand all lanes of a process to the others, and let it end';
  static override description = [
    'The process hands its lanes over, pinned ones too, and tells readers and submitters where the lanes are ' +
      'now. When no lane, submission or reader remains, it ends with exit code 0. It keeps a lane for as long as ' +
      'nobody else could lead it.',
    'Refuses the only process that runs a lane, and the last one that is ready. After --timeout (60s) the ' +
      'command ends and names the lanes that hold the drain up. The drain continues until it is complete, or ' +
      'until --undo cancels it.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lane drain seq-a --dry-run',
    '<%= config.bin %> lane drain seq-a --wait --yes --reason "kernel update"',
  ];
  static override args = { id: Args.string({ required: true, description: 'the --id of the process' }) };
  static override flags = {
    ...STEER_FLAGS,
    yes: ACT_FLAGS.yes,
    wait: Flags.boolean({ description: 'print what remains until the process has ended' }),
    undo: Flags.boolean({
      description: 'cancel the drain: the process stays, and gets lanes again',
      exclusive: ['wait'],
    }),
  };
  protected readonly kind = 'lane.drain';

  protected async perform(): Promise<Result> {
    const { flags, args } = await this.parse(LaneDrain);
    const options = await this.steering(flags);
    if (flags.undo) return drainedResult(await undoDrain({ ...options, id: args.id }), options, !options.dryRun);
    const drained = await drainProcess({
      ...options,
      id: args.id,
      wait: Boolean(flags.wait),
      confirm: (plan) =>
        this.confirmed({ level: 'disruptive', what: `drain ${plan.id}`, effect: drainEffect(plan) }, flags),
      progress: (line) => this.note(line),
    });
    return drainedResult(drained, options);
  }
}
