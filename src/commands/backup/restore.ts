import { Flags } from '@oclif/core';
import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { restoreBackup } from '../../cli/compose/backups.js';
import { presentRestored } from '../../cli/present/backup.js';
import type { Result } from '../../cli/present/result.js';
import { heightFlag } from '../../cli/support/flags.js';
import { parseCount } from '../../cli/support/units.js';

export default class BackupRestore extends BackupCommand {
  static override summary = 'Make a new store from a backup';
  static override description = [
    'Restores every lane, or the one of --lane, with its remembered keys and its settings. A sequencer starts ' +
      'on the store, and seq cluster recover can use it after a total loss.',
    'The directory must hold no store. The store appears only when all of it is proven and written.',
  ].join('\n');
  static override examples = ['<%= config.bin %> backup restore s3://backups/seq --store /var/lib/seq/a'];
  static override args = TARGET_ARG;
  static override flags = {
    store: Flags.string({ required: true, helpValue: 'DIR', description: 'directory of the new store' }),
    'from-height': Flags.string({
      helpValue: 'HEIGHT|head',
      description: 'leave out the blocks below this height, except those that the remembered keys need',
    }),
    'to-height': heightFlag({ description: 'the last block to restore (of one lane)' }),
    'accept-missing-keys': Flags.boolean({
      description: 'restore although remembered keys may lie in blocks that were trimmed before they were saved',
    }),
  };
  protected readonly kind = 'backup.restore';

  protected async perform(): Promise<Result> {
    const { args, flags } = await this.parse(BackupRestore);
    const from = flags['from-height'];
    const fromHeight =
      from === 'head' ? Infinity : from === undefined ? from : parseCount(from, '--from-height', 1, 'head or ');
    const target = await this.openTarget(args.target);
    const wanted = { dir: flags.store, lane: flags.lane, fromHeight, toHeight: flags['to-height'] };
    const acceptsMissingKeys = flags['accept-missing-keys'];
    this.step('restoring the store');
    const restored = await restoreBackup({
      target,
      ...wanted,
      acceptsMissingKeys,
      ...this.watcher('restored', 'blocks'),
    });
    return presentRestored(args.target, flags.store, restored);
  }
}
