import { Flags } from '@oclif/core';
import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { asAge } from '../../cli/support/setting-types.js';
import { pruneQuestion, presentPruned } from '../../cli/present/backup-prune.js';
import type { Result } from '../../cli/present/result.js';
import { confirmChange, givenCommand } from '../../cli/support/confirm.js';
import { usageError } from '../../cli/support/failure.js';
import { ACT_FLAGS } from '../../cli/support/flags.js';
import { requireCatalog } from '../../core/backup/catalog.js';
import { estimatePrune, planPrune, pruneBackup } from '../../core/backup/prune.js';
import { systemClock } from '../../core/nodes/system-clock.js';
import { withFlags } from '../../core/base/given-step.js';

export default class BackupPrune extends BackupCommand {
  static override summary = 'Merge the small files of a backup, and remove what is too old';
  static override description = [
    'Merges small files, and removes each one after its replacement was read back. With --keep it also gives up ' +
      'the blocks and snapshots that no restore to a time within that age needs, and asks before it does.',
    'It covers every lane, needs no cluster, and is safe beside writers, readers and other prunes. A sequencer ' +
      'does the same continuously with seq run --backup-keep.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> backup prune /mnt/backup/seq',
    '<%= config.bin %> backup prune s3://backups/seq --keep 90d --dry-run',
  ];
  static override args = TARGET_ARG;
  static override flags = {
    keep: Flags.string({
      helpValue: 'AGE|all',
      description: 'keep what a restore to any time within this age needs (all)',
    }),
    'dry-run': ACT_FLAGS['dry-run'],
    yes: ACT_FLAGS.yes,
  };
  protected readonly kind = 'backup.prune';

  protected async perform(): Promise<Result> {
    const { args, flags } = await this.parse(BackupPrune);
    if (flags.lane !== undefined) throw usageError('a prune covers every lane: leave out --lane', []);
    const keepMs = asAge(flags.keep ?? 'all', '--keep');
    const catalog = await requireCatalog(await this.openTarget(args.target));
    this.step('finding what the age needs');
    const plan = await planPrune(catalog, keepMs === Infinity ? undefined : systemClock.wall() - keepMs);
    const command = givenCommand(this.id ?? '', this.argv);
    if (flags['dry-run'])
      return presentPruned(plan, await estimatePrune(plan), withFlags(command, { yes: !flags.yes }));
    await confirmChange(pruneQuestion(plan), {
      yes: Boolean(flags.yes),
      confirm: undefined,
      mayAsk: this.mayAsk,
      command,
      signal: this.signal,
      say: (text) => this.note(text),
    });
    this.step('merging and removing files');
    const options = { ...this.watcher('read', 'files'), clock: systemClock, changing: () => this.changing() };
    return presentPruned(plan, await pruneBackup(plan, options));
  }
}
