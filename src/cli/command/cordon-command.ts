// What `seq cordon` and its alias `seq uncordon` share.
import * as Args from '@oclif/core/args';
import { setCordon } from '../../core/change/cordon/cordon.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import { HangingServers } from '../../core/inspect/survey/hanging.js';
import { cordonEffect, cordonResult } from '../present/cluster/cordon.js';
import type { ResultOf } from '../present/result.js';
import { completes } from '../support/flags/completes.js';
import { ACT_FLAGS } from '../support/flags/flags.js';
import { ChangeCommand, type ChangeFlags } from './change-command.js';
import { STEER_FLAGS } from './steer-command.js';

export const CORDON_ARGS = {
  id: completes(['sequencers'], Args.string({ required: true, ignoreStdin: true, description: 'id of the sequencer' })),
};
export const CORDON_FLAGS = { ...STEER_FLAGS, yes: ACT_FLAGS.yes };

export abstract class CordonCommand extends ChangeCommand<'cordon'> {
  // For its manifest, oclif stops collecting at a class without static fields, such as ChangeCommand.
  static override baseFlags = ChangeCommand.baseFlags;
  static override ownTimeoutMs = 60_000;
  protected readonly kind = 'cordon';

  protected async changeCordon(id: string, flags: ChangeFlags & { undo: boolean }): Promise<ResultOf<'cordon'>> {
    const timeoutMs = (await this.ownTimeout()).value;
    const cluster = await this.cluster();
    const result = await setCordon({
      ...this.changeOptions(flags, cluster),
      ...(await laneAccess(cluster)),
      timeoutMs,
      command: this.asGiven,
      id,
      lane: cluster.identity.lane,
      skipHung: new HangingServers(cluster.clock).guard,
      undo: Boolean(flags.undo),
      confirm: (plan) =>
        this.confirmed({ level: 'disruptive', what: `cordon ${plan.id}`, effect: cordonEffect(plan) }, flags),
    });
    return cordonResult(result, this.asGiven);
  }
}
