// Starts a sequencer again after a failure that may pass by itself. The printed systemd unit never restarts after the
// exit codes of these errors, so under a service manager the sequencer waits for as long as it takes. Otherwise it
// waits briefly, and then ends with the error.
import type { ErrorCode } from '../../core/errors/error-codes.js';
import { SeqError } from '../../core/errors/errors.js';
import type { HostLog } from '../../core/ports/log.js';
import type { Clock } from '../../core/ports/ports.js';
import { pause } from '../../core/base/pause.js';
import { backoffMs, type Backoff } from '../../core/protocol/backoff.js';
import type { StartObstacle } from '../../core/host/start/ports.js';

const BACKOFF: Backoff = { firstMs: 250, mostMs: 4000 };

/** The transient errors, and how long each is waited for without a service manager. */
const TRANSIENT: Partial<Record<ErrorCode, number>> = {
  // The previous process is still stopping.
  PORT_IN_USE: 10_000,
  STORE_LOCKED: 10_000,
  // The secret store, or the agent that writes its files, is not up yet.
  SECRET_UNREADABLE: 10_000,
  CERTIFICATE_UNREADABLE: 0,
  // A managed failover or a DNS change is under way.
  REPLICA: 0,
  SAME_SERVER: 0,
  // The presence record of a stopped sequencer has not expired yet.
  CONFIG_DRIFT: 0,
  OLDER_SEQUENCER: 5000,
  STORE_NO_ROOM: 0,
};
/** At boot, the address of `--http` or the name server may come after the service. */
const LATE_ADDRESS = { errnos: ['EADDRNOTAVAIL', 'ENOTFOUND', 'EAI_AGAIN'], waitMs: 60_000 };
const SHORTAGES = ['EAGAIN', 'EMFILE', 'ENFILE', 'ENOMEM', 'ENOSPC', 'EDQUOT'];

/** Who learns of a failed start: systemd, a person at a terminal, or anything else. */
export type Starter = 'service-manager' | 'terminal' | 'other';

export interface RetryOptions {
  starter: Starter;
  clock: Clock;
  log: Pick<HostLog, 'line'>;
  signal: AbortSignal;
  onWait?(obstacle: StartObstacle): void;
  /** Called before the error of a sequencer that never became ready is thrown. */
  onRefused?(obstacle: StartObstacle): Promise<void>;
}

/** `run` calls `onReady` when the sequencer serves. A later error is never retried. */
export async function retryStart(run: (onReady: () => void) => Promise<void>, options: RetryOptions): Promise<void> {
  const { starter, clock, log, signal } = options;
  let isReady = false;
  let firstFailureAt: number | undefined;
  for (let failures = 1; !signal.aborted; failures++) {
    try {
      return await run(() => void (isReady = true));
    } catch (error) {
      const waitMs = isReady || starter === 'terminal' ? undefined : waitMsFor(error);
      firstFailureAt ??= clock.now();
      if (waitMs === undefined || (starter === 'other' && clock.now() - firstFailureAt >= waitMs)) {
        if (!isReady && !signal.aborted) await options.onRefused?.(obstacleOf(error));
        throw error;
      }
      const { code, message } = obstacleOf(error);
      options.onWait?.({ code, message });
      const why = error instanceof SeqError ? ` (${error.why})` : '';
      const limit = starter === 'other' ? ` for up to ${waitMs / 1000} s` : '';
      log.line(
        'warn',
        `cannot start yet, retrying${limit}: ${message}${why}`,
        { event: 'start', code },
        `start ${code}`,
      );
    }
    await pause(clock, backoffMs(BACKOFF, failures), signal);
  }
}

function obstacleOf(error: unknown): StartObstacle {
  return { code: error instanceof SeqError ? error.code : 'SYSTEM_ERROR', message: (error as Error).message };
}

/** Undefined: waiting does not help. */
function waitMsFor(error: unknown): number | undefined {
  const errno = ((error instanceof SeqError ? error.cause : error) as NodeJS.ErrnoException | undefined)?.code ?? '';
  const code = error instanceof SeqError ? error.code : undefined;
  if (code === 'HTTP_ADDRESS' && LATE_ADDRESS.errnos.includes(errno)) return LATE_ADDRESS.waitMs;
  return (code && TRANSIENT[code]) ?? (SHORTAGES.includes(errno) ? 0 : undefined);
}
