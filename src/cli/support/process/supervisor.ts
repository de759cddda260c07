// The channel between `seq run` and the backup commands that it starts. This is the side of the command.
import type { ClusterIdentity } from '../../../core/ports/ports.js';
import type { ReportProgress } from '../../../core/text/progress.js';

/**
 * Other programs may open an IPC channel to `seq` too, and must get no messages. The value is a JSON list of the chains
 * that a recovery has abandoned.
 */
export const SUPERVISED_VARIABLE = '_SEQ_SUPERVISED';

/** Set if the store has saved blocks to the target before, so that an empty target is a fault and no new backup. */
export const EXPECTS_FILES_VARIABLE = '_SEQ_BACKUP_EXPECTS_FILES';

/** The directory of the store, for the command that writes its backup. */
export const STORE_VARIABLE = '_SEQ_BACKUP_STORE';

export interface ProgressMessage {
  what: string;
  unit: string;
  done: number;
  total: number;
}

/**
 * `ended` follows each round, because the round's result on stdout could overtake its last progress. `vanished` says
 * that the round has found the target emptied, for which the result has no code of its own. `same-device` or
 * `other-device` precedes each round, because a disk may be mounted at any time, and looking at it may hang.
 */
export type SupervisedMessage = ProgressMessage | 'ended' | 'vanished' | 'same-device' | 'other-device';

const MIN_MESSAGE_INTERVAL_MS = 200;

export function isSupervised(): boolean {
  return process.env[SUPERVISED_VARIABLE] !== undefined && process.send !== undefined;
}

/** The chains of the store that must stay out of the backup. Empty without a supervisor. */
export function readAbandonedChains(): ClusterIdentity[] {
  const chains: unknown = isSupervised() && JSON.parse(process.env[SUPERVISED_VARIABLE]!);
  // A sequencer whose program was replaced while it ran may set another value.
  return Array.isArray(chains) ? (chains as ClusterIdentity[]) : [];
}

export function expectsBackupFiles(): boolean {
  return isSupervised() && process.env[EXPECTS_FILES_VARIABLE] !== undefined;
}

/** The kernel closes the channel however the sequencer ends. */
export function exitWithSupervisor(): void {
  if (!process.connected) killSelf();
  process.off('disconnect', killSelf).on('disconnect', killSelf);
  process.channel?.unref();
}

/** An interrupted write leaves no damage, and an orderly exit would wait for a disk that hangs. */
function killSelf(): void {
  process.kill(process.pid, 'SIGKILL');
}

export function reportToSupervisor(what: string, unit: string): ReportProgress {
  let sentAt = -Infinity;
  return (done, total) => {
    if (done < total && performance.now() - sentAt < MIN_MESSAGE_INTERVAL_MS) return;
    sentAt = performance.now();
    sendToSupervisor({ what, unit, done, total });
  };
}

export function sendToSupervisor(message: SupervisedMessage): void {
  // With a callback, a closed channel raises no error event.
  process.send?.(message, () => undefined);
}
