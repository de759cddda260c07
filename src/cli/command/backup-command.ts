// What the backup commands share: a target as their argument, no cluster, and no time limit unless one is given.
import * as Args from '@oclif/core/args';
import { BackupVanished } from '../../core/backup/errors.js';
import type { BackupTarget, Watcher } from '../../core/backup/target.js';
import { openTarget } from '../compose/backups.js';
import { SeqCommand } from './base-command.js';
import { completes } from '../support/flags/completes.js';
import { checkPath } from '../support/flags/path-value.js';
import { limitHeapGrowth } from '../support/process/heap-growth.js';
import { isOnDeviceOf } from '../support/process/same-device.js';
import {
  exitWithSupervisor,
  isSupervised,
  reportToSupervisor,
  sendToSupervisor,
  STORE_VARIABLE,
} from '../support/process/supervisor.js';
import type { Kind } from '../output/outputs.js';

export const TARGET_ARG = {
  target: completes(
    ['directories'],
    Args.string({ required: true, description: 'a directory, or s3://BUCKET[/PREFIX]' }),
  ),
};

const HEAP_GROWTH_PERCENT = 100;

/** Tells the sequencer that started this command if its target was emptied, and throws the error again. */
export function reportFailedRound(error: unknown): never {
  if (error instanceof BackupVanished && isSupervised()) sendToSupervisor('vanished');
  throw error;
}

export abstract class BackupCommand<K extends Kind> extends SeqCommand<K> {
  static override deadline = false;

  protected async openTarget(name: string): Promise<BackupTarget> {
    if (isSupervised()) {
      exitWithSupervisor();
      this.onClose(() => sendToSupervisor('ended'));
      const store = process.env[STORE_VARIABLE];
      if (store !== undefined) sendToSupervisor((await isOnDeviceOf(name, store)) ? 'same-device' : 'other-device');
    }
    this.step('listing the backup');
    const target = await openTarget(checkPath(name, 'TARGET'), this.signal, (close) => this.onClose(close));
    limitHeapGrowth(HEAP_GROWTH_PERCENT);
    return target;
  }

  protected watcher(what: string, unit: string): Watcher {
    const progress = isSupervised() ? reportToSupervisor(what, unit) : this.longReading(what, unit).at;
    return { signal: this.signal, progress };
  }
}
