import * as Flags from '@oclif/core/flags';
import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { parseSelection, RESTORE_FLAGS } from '../../cli/command/restore-flags.js';
import { restoreBackup } from '../../cli/compose/backup-restore.js';
import { presentRestored } from '../../cli/present/backup.js';
import type { ResultOf } from '../../cli/present/result.js';
import { checkRestoredStore } from '../../cli/run/data-checks.js';
import { settingFlag } from '../../cli/support/flags/setting-flags.js';

export default class BackupRestore extends BackupCommand<'backup.restore'> {
  static override summary = 'Restore a backup into a new store';
  static override description = [
    'Restores every lane, or those selected by --lane or --lanes, with their idempotency keys and settings. ' +
      'Start a sequencer on the new store, or pass it to seq cluster recover if all nodes and stores were lost.',
    'For a point-in-time restore, use --to-time or --to-height.',
    'The directory must not contain a store. The new store appears only after all of it has been verified and ' +
      'written. If the command is interrupted, run it again to continue.',
    'Exits with 1 if a hole in the backup makes a lane begin later than was asked. The store is usable all the same.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> backup restore s3://backups/seq --store /var/lib/seq/a',
    "<%= config.bin %> backup restore /mnt/backup/seq --store new --lanes 'tile-*' --to-time 2026-03-01T12:00Z",
  ];
  static override args = TARGET_ARG;
  static override flags = {
    store: Flags.string({ required: true, helpValue: 'DIR', description: 'directory of the new store' }),
    ...RESTORE_FLAGS,
    'volatile-store': settingFlag('volatile-store'),
    'accept-missing-snapshots': Flags.boolean({
      description: 'skip missing or damaged snapshots, even if that leaves a lane without any snapshot',
    }),
  };
  protected readonly kind = 'backup.restore';

  protected async perform(): Promise<ResultOf<'backup.restore'>> {
    const { args, flags } = await this.parse(BackupRestore);
    const selection = parseSelection(flags, (text) => this.note(text));
    for (const text of checkRestoredStore((await this.surroundings()).sources, flags.store)) this.warning(text);
    const target = await this.openTarget(args.target);
    this.step('restoring the store');
    const restored = await restoreBackup({
      target,
      dir: flags.store,
      ...selection,
      acceptsMissingSnapshots: flags['accept-missing-snapshots'],
      warn: (text) => this.warning(text),
      ...this.watcher('restored', 'blocks'),
    });
    return presentRestored(args.target, flags.store, restored);
  }
}
