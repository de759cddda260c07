import { Flags } from '@oclif/core';
import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { restoreBackup } from '../../cli/compose/backup-restore.js';
import { presentRestored } from '../../cli/present/backup.js';
import type { Result } from '../../cli/present/result.js';
import { heightFlag } from '../../cli/support/flags.js';
import { parseCount, parseTime } from '../../cli/support/units.js';

export default class BackupRestore extends BackupCommand {
  static override summary = 'Make a new store from a backup';
  static override description = [
    'Restores every lane, or those of --lane or --lanes, with its remembered keys and its settings. ' +
      'A sequencer starts on the store, and seq cluster recover can use it after a total loss.',
    'The directory must hold no store. The store appears only when all of it is proven and written. ' +
      'After an interruption, the same command goes on where it was.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> backup restore s3://backups/seq --store /var/lib/seq/a',
    "<%= config.bin %> backup restore /mnt/backup/seq --store new --lanes 'tile-*' --to-time 2026-03-01T12:00Z",
  ];
  static override args = TARGET_ARG;
  static override flags = {
    store: Flags.string({ required: true, helpValue: 'DIR', description: 'directory of the new store' }),
    lanes: Flags.string({
      helpValue: 'PATTERN[,PATTERN]',
      exclusive: ['lane'],
      description:
        'the lanes that match, and the default lane (* is any text, ? one character; !PATTERN leaves lanes out)',
    }),
    'from-height': Flags.string({
      helpValue: 'HEIGHT|head',
      description: 'leave out the blocks below this height, except those that the remembered keys or a child need',
    }),
    'to-height': heightFlag({ description: 'the last block to restore (of one lane)' }),
    'to-time': Flags.string({
      helpValue: 'TIME',
      exclusive: ['to-height'],
      description: 'end each lane with its last block at this time (ISO 8601 with a zone)',
    }),
    'accept-missing-keys': Flags.boolean({
      description: 'restore although remembered keys may lie in blocks that the backup lacks',
    }),
    'accept-missing-snapshots': Flags.boolean({
      description: "pass over snapshots that are lost or damaged, even if a lane's child then has none",
    }),
  };
  protected readonly kind = 'backup.restore';

  protected async perform(): Promise<Result> {
    const { args, flags } = await this.parse(BackupRestore);
    const from = flags['from-height'];
    const fromHeight =
      from === 'head' ? Infinity : from === undefined ? from : parseCount(from, '--from-height', 1, 'head or ');
    const toTimeMs = flags['to-time'] === undefined ? undefined : parseTime(flags['to-time'], '--to-time');
    const target = await this.openTarget(args.target);
    this.step('restoring the store');
    const restored = await restoreBackup({
      target,
      dir: flags.store,
      lane: flags.lane,
      lanes: flags.lanes,
      fromHeight,
      toHeight: flags['to-height'],
      toTimeMs,
      acceptsMissingKeys: flags['accept-missing-keys'],
      acceptsMissingSnapshots: flags['accept-missing-snapshots'],
      warn: (text) => this.warning(text),
      ...this.watcher('restored', 'blocks'),
    });
    return presentRestored(args.target, flags.store, restored);
  }
}
