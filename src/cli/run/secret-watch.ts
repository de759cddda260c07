// Announces the certificates, keys and passwords with which the next start would fail. The process goes on with what it
// has loaded, and with its open connections, so nothing else would show them before a restart.
import type { HostFacts } from '../../core/format/heartbeat/presence.js';
import type { HostLog } from '../../core/ports/log.js';
import type { Clock } from '../../core/ports/ports.js';

const CHECK_MS = 2000;

export interface SecretWatchOptions {
  clock: Clock;
  log: Pick<HostLog, 'line'>;
  facts: HostFacts;
  findProblems(): Promise<readonly Error[]>;
}

/** Returns a function that stops it. */
export function watchSecrets({ clock, log, facts, findProblems }: SecretWatchOptions): () => void {
  let hadProblem = false;
  let isStopped = false;
  const check = async (): Promise<void> => {
    const [problem] = await findProblems().catch((error: Error) => [error]);
    if (isStopped) return;
    // The first check may have come between the writes of a certificate and its key.
    const message = hadProblem ? problem?.message : undefined;
    if (message !== undefined && message !== facts.secretProblem)
      log.line('warn', `the next start may fail: ${message}`, { code: 'SECRET_INVALID' });
    facts.secretProblem = message;
    hadProblem = problem !== undefined;
    cancel = clock.after(CHECK_MS, () => void check());
  };
  let cancel = clock.after(CHECK_MS, () => void check());
  return () => {
    isStopped = true;
    cancel();
  };
}
