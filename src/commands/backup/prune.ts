import * as Flags from '@oclif/core/flags';
import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { asAge } from '../../cli/support/flags/setting-types.js';
import { pruneQuestion, presentPruned } from '../../cli/present/backup-prune.js';
import type { ResultOf } from '../../cli/present/result.js';
import { confirmChange, givenCommand } from '../../cli/support/terminal/confirm.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { ambiguousRetentionError, findAmbiguousRetention } from '../../cli/support/flags/ambiguous-retention.js';
import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import { requireCatalog } from '../../core/backup/catalog/catalog.js';
import { estimatePrune, planPrune, pruneBackup } from '../../core/backup/prune/prune.js';
import { FileSizes } from '../../core/backup/save/file-sizes.js';
import { systemClock } from '../../core/base/system-clock.js';
import { withFlags } from '../../core/errors/given-step.js';

export default class BackupPrune extends BackupCommand<'backup.prune'> {
  static override summary = 'Compact a backup, and optionally delete old blocks';
  static override description = [
    'Compacts small files into larger ones. A file is deleted only after its replacement has been read back. ' +
      'It also deletes the lanes that were removed with seq lane rm --purge.',
    'With --keep, it also deletes old blocks and snapshots, after asking for confirmation. For example, --keep ' +
      '90d keeps everything needed for a point-in-time restore within the last 90 days.',
    'It covers every lane, does not connect to a cluster, and is safe to run during backups, restores and other ' +
      'prunes. To prune continuously, use seq run --backup-keep.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> backup prune /mnt/backup/seq',
    '<%= config.bin %> backup prune s3://backups/seq --keep 90d --dry-run',
  ];
  static override args = TARGET_ARG;
  static override flags = {
    keep: Flags.string({
      helpValue: 'AGE|all',
      description: 'how far back a point-in-time restore must remain possible (all)',
    }),
    'dry-run': ACT_FLAGS['dry-run'],
    yes: ACT_FLAGS.yes,
  };
  protected readonly kind = 'backup.prune';

  protected async perform(): Promise<ResultOf<'backup.prune'>> {
    const { args, flags } = await this.parse(BackupPrune);
    if (flags.lane !== undefined)
      throw usageError('seq backup prune does not accept --lane, because it always covers every lane', []);
    const keepMs = asAge(flags.keep ?? 'all', '--keep');
    const ambiguous = findAmbiguousRetention('--keep', flags.keep);
    if (ambiguous) throw ambiguousRetentionError(ambiguous);
    const target = await this.openTarget(args.target);
    const sizes = new FileSizes(systemClock);
    const catalog = await requireCatalog(sizes.recordingWrites(target));
    this.step('finding the blocks to keep');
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
    this.step('compacting and deleting files');
    const options = { ...this.watcher('read', 'files'), clock: systemClock, changing: () => this.changing() };
    const pruned = await pruneBackup(plan, options);
    await sizes.load(target);
    for (const warning of await sizes.save(target, { hasVisitedAll: false })) this.warning(warning);
    return presentPruned(plan, pruned);
  }
}
