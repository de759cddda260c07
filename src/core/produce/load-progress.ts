// Logs how many lanes a child has loaded, while the start of a fleet takes long.
import type { Clock } from '../base/ports.js';
import type { Cancel } from '../base/schedule.js';

const REPORT_EVERY_MS = 5000;

export interface LoadProgress {
  /** The lanes that have caught up, of those that the child has or is getting. */
  ready: number;
  total: number;
  elapsedMs: number;
}

/** Reports after 5 s and then at most every 5 s, when the count has changed. Returns the function that stops it. */
export function watchLoading(
  clock: Clock,
  count: () => Pick<LoadProgress, 'ready' | 'total'>,
  report: (progress: LoadProgress) => void,
): Cancel {
  const startedAt = clock.now();
  let reported: number | undefined;
  const tick = (): void => {
    const { ready, total } = count();
    if (ready < total) cancel = clock.after(REPORT_EVERY_MS, tick);
    if (ready !== reported && (ready < total || reported !== undefined))
      report({ ready, total, elapsedMs: clock.now() - startedAt });
    reported = ready;
  };
  let cancel = clock.after(REPORT_EVERY_MS, tick);
  return () => cancel();
}
