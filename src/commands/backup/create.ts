import { Flags } from '@oclif/core';
import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { SnapshotWriter } from '../../cli/compose/backup-snapshots.js';
import { storeSource } from '../../cli/compose/backups.js';
import { CALLER_FLAGS } from '../../cli/compose/caller.js';
import { presentSaved } from '../../cli/present/backup.js';
import type { Result } from '../../cli/present/result.js';
import { WATCH_FLAGS } from '../../cli/support/flags.js';
import { peerSource } from '../../core/adapters/backup/peer-source.js';
import { nothingToSave } from '../../core/adapters/backup/errors.js';
import { BackupWriter } from '../../core/adapters/backup/save.js';
import { systemClock } from '../../core/nodes/system-clock.js';

export default class BackupCreate extends BackupCommand {
  static override summary = "Add a sequencer's chains to a backup";
  static override description = [
    'Copies every lane of a store, or of a running sequencer, into immutable, compressed files, with the ' +
      'newest snapshot of its child. The sequencer may run meanwhile. ' +
      ' A repeat adds only what the backup lacks, and several writers may share one target.',
    'For s3://, the endpoint, region and credentials come from AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID and ' +
      'the other places where the AWS SDK looks. ' +
      'A sequencer does the same continuously with seq run --backup.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> backup create /mnt/backup/seq --store /var/lib/seq/a',
    '<%= config.bin %> backup create s3://backups/seq --http http://10.0.0.5:7070 --http-token-file token',
  ];
  static override args = TARGET_ARG;
  static override flags = {
    store: Flags.string({ exactlyOne: ['store', 'http'], helpValue: 'DIR', description: "a sequencer's store" }),
    http: Flags.string({ helpValue: 'URL', description: 'a running sequencer, instead of a store' }),
    ...CALLER_FLAGS,
    ...WATCH_FLAGS,
  };
  protected readonly kind = 'backup.create';
  private readonly writer = new BackupWriter(systemClock);
  private snapshots = new SnapshotWriter();

  protected async perform(): Promise<Result> {
    const { args, flags } = await this.parse(BackupCreate);
    const target = await this.openTarget(args.target);
    const asOfMs = systemClock.wall();
    const source =
      flags.http === undefined
        ? await storeSource(flags.store!, (close) => this.onClose(close))
        : await peerSource(flags.http, await this.callerAccess(), this.signal);
    const chains = source.chains.filter(({ note }) => flags.lane === undefined || note.lane === flags.lane);
    if (chains.length === 0) throw nothingToSave(flags.store ?? flags.http!, flags.lane);
    this.step('writing the backup');
    this.changing();
    const saved = await this.writer.save(target, { ...source, chains }, this.watcher('saved', 'blocks'));
    if (saved.losses.length > 0) this.snapshots = new SnapshotWriter();
    const sound = chains.filter(({ note }) => !saved.failures.some(({ lane }) => lane === note.lane));
    const snapshots = await this.snapshots.save(target, sound, this.watcher('saved', 'bytes of a snapshot'));
    return presentSaved(args.target, saved, asOfMs, snapshots);
  }
}
