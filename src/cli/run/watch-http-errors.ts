// Counts the errors that the HTTP server returns, and publishes those that recur with the heartbeat.
import { REPORT_WINDOW_MS, type HttpErrorCount } from '../../core/format/host-reports.js';

const PERIOD_MS = 2000;
/** A failover or a single mistake of a caller affects fewer periods of the window. */
const MIN_PERIODS = 5;
const CLEAR_AFTER_PERIODS = 3;
const MAX_REPORTED = 2;

export interface HttpErrorWatch {
  /** Both names come from fixed lists, which bounds the counters. */
  record(route: string, code: string): void;
  stop(): void;
}

export function watchHttpErrors(facts: { httpErrors?: readonly HttpErrorCount[] | undefined }): HttpErrorWatch {
  /** `periods`: the requests in each period, the newest first. */
  const counters = new Map<string, { route: string; code: string; periods: number[] }>();
  const timer = setInterval(() => {
    const recurring: HttpErrorCount[] = [];
    for (const [key, { route, code, periods }] of counters) {
      if (!periods.slice(0, CLEAR_AFTER_PERIODS).some(Boolean)) counters.delete(key);
      else if (periods.filter(Boolean).length >= MIN_PERIODS)
        recurring.push({ route, code, requests: periods.reduce((sum, requests) => sum + requests) });
      if (periods.unshift(0) > REPORT_WINDOW_MS / PERIOD_MS) periods.pop();
    }
    recurring.sort((a, b) => b.requests - a.requests);
    facts.httpErrors = recurring.length === 0 ? undefined : recurring.slice(0, MAX_REPORTED);
  }, PERIOD_MS).unref();
  return {
    record(route, code) {
      const key = `${route} ${code}`;
      if (!counters.has(key)) counters.set(key, { route, code, periods: [0] });
      counters.get(key)!.periods[0]!++;
    },
    stop: () => clearInterval(timer),
  };
}
