// The channel between `seq run` and the backup commands that it starts. This is the side of the command.
import type { ReportProgress } from '../../core/base/progress.js';

/** Other programs may open an IPC channel to `seq` too, and must get no messages. */
export const SUPERVISED_VARIABLE = '_SEQ_SUPERVISED';

export interface ProgressMessage {
  what: string;
  unit: string;
  done: number;
  total: number;
}

/** `ended` follows each round. The round's result on stdout could overtake its last progress. */
export type SupervisedMessage = ProgressMessage | 'ended';

const MIN_MESSAGE_INTERVAL_MS = 200;

export function isSupervised(): boolean {
  return process.env[SUPERVISED_VARIABLE] !== undefined && process.send !== undefined;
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
