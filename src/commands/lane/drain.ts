import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { STEER_FLAGS, SteerCommand } from '../../cli/command/steer-command.js';
import type { ResultOf } from '../../cli/present/result.js';
import { drainedResult, drainEffect } from '../../cli/present/cluster/steer.js';
import { completes } from '../../cli/support/flags/completes.js';
import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import { drainProcess, undoDrain } from '../../core/change/placement/drain-process.js';

export default class LaneDrain extends SteerCommand<'lane.drain'> {
  static override summary = 'Move all lanes off a process, and shut it down';
  static override description = [
    'The process hands over all its lanes, including pinned ones, and refers its clients to the new leaders. ' +
      'It exits with 0 when no lane, submission or reader remains. It keeps leading a lane until another process ' +
      'can take it.',
    'The command refuses to drain the only process that runs a lane, or the last process that is ready. ' +
      "It warns if the process's store has the only known copy of some blocks.",
    'After --timeout (60s), the command exits and lists the lanes that are blocking the drain. The drain ' +
      'continues until it completes or is cancelled with --undo.',
    'From the start of the drain, /readyz returns 503. A request for a lane that has moved gets 503 LANE_MOVED ' +
      "with the new leader's URL. An open feed ends with a line `moved`, which has that " +
      'URL and the next height. --undo cannot cancel a drain that a signal started.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> lane drain seq-a --wait --yes --reason "kernel update"',
    '<%= config.bin %> lane drain seq-a --dry-run',
  ];
  static override args = {
    id: completes(['sequencers'], Args.string({ required: true, description: 'id of the process to drain' })),
  };
  static override flags = {
    ...STEER_FLAGS,
    yes: ACT_FLAGS.yes,
    wait: Flags.boolean({ description: 'show progress until the process has exited' }),
    undo: Flags.boolean({
      description: 'cancel the drain, so that the process keeps running and gets lanes again',
      exclusive: ['wait'],
    }),
  };
  protected readonly kind = 'lane.drain';

  protected async perform(): Promise<ResultOf<'lane.drain'>> {
    const { flags, args } = await this.parse(LaneDrain);
    const options = await this.steering(flags);
    if (flags.undo) return drainedResult(await undoDrain({ ...options, id: args.id }), options, !options.dryRun);
    const drained = await drainProcess({
      ...options,
      id: args.id,
      wait: Boolean(flags.wait),
      confirm: (plan) =>
        this.confirmed({ level: 'disruptive', what: `drain ${plan.id}`, effect: drainEffect(plan) }, flags),
    });
    return drainedResult(drained, options);
  }
}
