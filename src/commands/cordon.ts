import { Args, Flags } from '@oclif/core';
import { ChangeCommand } from '../cli/command/change-command.js';
import { STEER_FLAGS } from '../cli/command/steer-command.js';
import { cordonEffect, cordonResult } from '../cli/present/cluster/cordon.js';
import type { Result } from '../cli/present/result.js';
import { ACT_FLAGS } from '../cli/support/flags.js';
import { setCordon } from '../core/change/cordon/cordon.js';
import { laneAccess } from '../core/fleet/lane-access.js';
import { HangingServers } from '../core/inspect/survey/hanging.js';

export default class Cordon extends ChangeCommand {
  static override summary = 'Move leadership off a sequencer for maintenance';
  static override description = [
    'The sequencer hands over every lane that it leads, and keeps following, forwarding and serving reads. Until ' +
      '--undo, also after a restart, it leads only when no other sequencer can.',
    'The command returns when the successors have committed. It refuses if a lane has no successor, or if an ' +
      'older release would ignore the cordon. If several processes have this id, --lane selects the one that runs ' +
      'that lane.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> cordon seq-a --yes --reason "kernel update"',
    '<%= config.bin %> cordon seq-a --undo',
  ];
  static override args = { id: Args.string({ required: true, ignoreStdin: true, description: 'id of the sequencer' }) };
  static override ownTimeoutMs = 60_000;
  static override flags = {
    ...STEER_FLAGS,
    yes: ACT_FLAGS.yes,
    undo: Flags.boolean({ description: 'remove the cordon, so that the sequencer can lead again' }),
  };
  protected readonly kind = 'cordon';

  protected async perform(): Promise<Result> {
    const { flags, args } = await this.parse(Cordon);
    const timeoutMs = (await this.ownTimeout()).value;
    const cluster = await this.cluster();
    const result = await setCordon({
      ...this.changeOptions(flags, cluster),
      ...(await laneAccess(cluster)),
      timeoutMs,
      command: this.asGiven,
      id: args.id,
      lane: cluster.identity.lane,
      skipHung: new HangingServers(cluster.clock).guard,
      undo: Boolean(flags.undo),
      confirm: (plan) =>
        this.confirmed({ level: 'disruptive', what: `cordon ${plan.id}`, effect: cordonEffect(plan) }, flags),
    });
    return cordonResult(result, this.asGiven);
  }
}
