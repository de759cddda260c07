// What `seq run` does when its store takes long: it logs a copy's progress, and does not wait for a disk that hangs.
import type { SeqLog } from '../../adapters/log/log.js';
import { pause } from '../../core/base/pause.js';
import { systemClock } from '../../core/base/system-clock.js';
import { threadHangs } from '../support/process/hung-threads.js';

const CLOSE_LIMIT_MS = 2000;
const PROGRESS_MS = 2000;

/** Logs the first step of a long copy, and then one every few seconds. */
export function progressOf(what: string, dir: string, log: SeqLog) {
  let nextAt = 0;
  return ({ lane, done, total }: { lane: string; done: number; total: number }): void => {
    if (systemClock.now() < nextAt) return;
    nextAt = systemClock.now() + PROGRESS_MS;
    const text = `${lane || 'the default lane'}: ${what} ${dir}: ${done} of ${total} blocks`;
    log.line('info', text, { event: 'store', lane, done, total });
  };
}

/** What was acknowledged is synced, and a store that nobody closed opens like one after a power cut. */
export async function closeInTime(stores: { close(): Promise<void> }, dir: string, log: SeqLog): Promise<void> {
  const closed = new AbortController();
  const closing = stores.close().then(() => closed.abort());
  await Promise.race([closing, pause(systemClock, CLOSE_LIMIT_MS, closed.signal)]);
  if (closed.signal.aborted) return;
  threadHangs();
  log.line('warn', `the disk of ${dir} is not responding, so the process exits without closing its store`, {
    code: 'STORE_STALLED',
  });
}
