import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { ChangeCommand } from '../cli/command/change-command.js';
import { completes } from '../cli/support/flags/completes.js';
import { usageError } from '../cli/support/terminal/failure.js';
import { seq } from '../core/errors/steps.js';
import { ACT_FLAGS } from '../cli/support/flags/flags.js';
import { freedLocksResult, freeLocksEffect, stepdownEffect, stepdownResult } from '../cli/present/cluster/stepdown.js';
import type { KindedResult, ResultOf } from '../cli/present/result.js';
import { startCommands } from '../cli/compose/target.js';
import { freeLocks } from '../core/change/leadership/free-locks.js';
import { stepDown } from '../core/change/leadership/stepdown.js';

export default class Stepdown extends ChangeCommand<'stepdown'> {
  static override summary = 'Hand leadership over to another sequencer';
  static override description = [
    'Asks the leader to step down, and waits until its successor has committed a block. ID is the ' +
      'successor, as in `etcdctl move-leader` or `patronictl switchover --candidate`, and is the same ' +
      'as --to. Without ID, the ready follower with the most blocks takes over. To step down only if a ' +
      'certain sequencer leads, use --expect-leader.',
    'The command refuses a successor that is unknown or not ready. --timeout (10s) applies to the handover, and ' +
      'does not include the time at the confirmation prompt.',
    '--revoke is for a leader that hangs. It deletes the locks of that term without asking the ' +
      'leader, after checking that the leader has stopped writing. Even if there is no leader, it ' +
      'deletes stuck locks, which never expire or last longer than a lease (LOCK_STUCK).',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> stepdown -c lab',
    '<%= config.bin %> stepdown seq-b --yes --reason "kernel update"',
    '<%= config.bin %> stepdown --revoke --expect-leader seq-a --yes',
  ];
  static override args = {
    id: completes(
      ['sequencers'],
      Args.string({ ignoreStdin: true, description: 'sequencer that should become the leader (same as --to)' }),
    ),
  };
  static override ownTimeoutMs = 10_000;
  static override flags = {
    ...ACT_FLAGS,
    to: completes(
      ['sequencers'],
      Flags.string({
        helpValue: 'ID',
        description: 'sequencer that should become the leader (default: the ready follower with the most blocks)',
      }),
    ),
    revoke: Flags.boolean({ description: 'delete the locks of a leader that does not respond' }),
  };
  protected readonly kind = 'stepdown';

  protected async perform(): Promise<ResultOf<'stepdown'> | KindedResult> {
    const { args, flags } = await this.parse(Stepdown);
    const to = flags.to ?? args.id;
    if (args.id !== undefined && args.id !== to)
      throw usageError(`two successors are named, ${args.id} and --to ${to}`, [seq('stepdown', { help: true })]);
    const { value: timeoutMs, origin } = await this.ownTimeout();
    // A lock that never expires would also keep `seq cluster upgrade` out.
    this.acceptsLowerLevel = flags.revoke;
    const cluster = await this.cluster();
    await this.requireLaneSelection(cluster);
    const common = {
      ...this.changeOptions(flags, cluster),
      // Without --timeout, a holder is watched for as long as its lease requires.
      ...(origin !== 'default' && { mostWatchMs: timeoutMs }),
      startSequencers: startCommands(cluster.settings).startSequencers,
    };
    const freed = flags.revoke
      ? await freeLocks({
          ...common,
          confirm: (plan) =>
            this.confirmed(
              {
                level: 'disruptive',
                what: `delete the locks of ${[...new Set(plan.locks.map(({ holder }) => holder))].join(', ')}`,
                effect: freeLocksEffect(plan),
              },
              flags,
            ),
        })
      : null;
    if (freed !== null) {
      return this.switchKind('stepdown.revoke')(freedLocksResult(freed, Boolean(flags['dry-run']), this.asGiven));
    }
    const outcome = await stepDown({
      ...common,
      timeoutMs,
      revoke: Boolean(flags.revoke),
      ...(to === undefined ? {} : { to }),
      confirm: (plan) =>
        this.confirmed(
          {
            level: 'disruptive',
            what: flags.revoke
              ? `delete the locks of ${plan.leader.id} so that ${plan.to} can take over`
              : `hand over from ${plan.leader.id} to ${plan.to}`,
            effect: stepdownEffect(plan),
          },
          flags,
        ),
    });
    return stepdownResult(outcome, this.asGiven);
  }
}
