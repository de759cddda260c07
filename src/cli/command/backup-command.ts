// What the backup commands share: a target as their argument, no cluster, and no time limit unless one is given.
import { Args } from '@oclif/core';
import type { BackupTarget, Watcher } from '../../core/adapters/backup/target.js';
import { openTarget } from '../compose/backups.js';
import { SeqCommand } from './base-command.js';

export const TARGET_ARG = {
  target: Args.string({ required: true, description: 'a directory, or s3://BUCKET[/PREFIX]' }),
};

export abstract class BackupCommand extends SeqCommand {
  static override deadline = false;

  protected openTarget(name: string): Promise<BackupTarget> {
    this.step('listing the backup');
    return openTarget(name, this.signal, (close) => this.onClose(close));
  }

  protected watcher(what: string, unit: string): Watcher {
    return { signal: this.signal, progress: this.longReading(what, unit).at };
  }
}
