// Finds the errors with which the server keeps answering, and logs when each begins and ends. Errors are counted by
// route and code, so that many callers with one request each are noticed too.
import { isIP } from 'node:net';
import type { HostLog } from '../../../core/ports/log.js';
import { REPORT_WINDOW_MS, type HttpErrorCount } from '../../../core/format/heartbeat/host-reports.js';

export const PERIOD_MS = 2000;

/** A failover or a single mistake of a caller is over sooner. */
const MIN_DURATION_MS = 8000;
const CLEAR_AFTER_MS = 6000;
/** An error that keeps coming back must last longer, or a stranger could fill the log and the timeline. */
const RECURRING = { maxEpisodes: 6, withinMs: 3_600_000, minDurationMs: 300_000 };
const MAX_REPORTED = 8;
const MAX_COUNTED_CALLERS = 64;
const MAX_NAMED_CALLERS = 3;

interface Period {
  requests: number;
  byCaller: Map<string, number>;
}

interface Episode {
  route: string;
  code: string;
  /** The code, and whether the callers have names, so that strangers cannot mask a known caller. */
  kind: string;
  caller: string;
  startedAt: number;
  lastAt: number;
  requests: number;
  /** The newest first. */
  periods: Period[];
  isSustained: boolean;
}

export class Rejections {
  readonly #episodes = new Map<string, Episode>();
  /** By kind, when the latest sustained episodes ended. */
  readonly #endedAt = new Map<string, number[]>();
  /** Advances by whole periods, so that a pause of the process neither begins nor ends an episode. */
  #now = 0;

  constructor(private readonly log: Pick<HostLog, 'line'>) {}

  /** `route` and `code` come from fixed lists, which bounds the episodes. */
  record(route: string, code: string, caller: string): void {
    const kind = `${code} ${isIP(caller) === 0 ? 'named' : 'unnamed'}`;
    const key = `${route} ${kind}`;
    let episode = this.#episodes.get(key);
    if (episode === undefined) {
      const periods = [emptyPeriod()];
      episode = {
        route,
        code,
        kind,
        caller,
        startedAt: this.#now,
        lastAt: 0,
        requests: 0,
        periods,
        isSustained: false,
      };
      this.#episodes.set(key, episode);
    }
    const period = episode.periods[0]!;
    episode.lastAt = this.#now;
    episode.requests += 1;
    period.requests += 1;
    const counted = period.byCaller.get(caller) ?? 0;
    if (counted > 0 || period.byCaller.size < MAX_COUNTED_CALLERS) period.byCaller.set(caller, counted + 1);
  }

  /** Returns the sustained errors. */
  endPeriod(): HttpErrorCount[] {
    const rows: HttpErrorCount[] = [];
    for (const [key, episode] of this.#episodes) {
      if (this.#now - episode.lastAt >= CLEAR_AFTER_MS) {
        this.#episodes.delete(key);
        if (episode.isSustained) this.#end(episode);
        continue;
      }
      if (!episode.isSustained && this.#hasLasted(episode)) this.#begin(episode);
      if (episode.isSustained) rows.push(summarize(episode));
      episode.periods = [emptyPeriod(), ...episode.periods].slice(0, REPORT_WINDOW_MS / PERIOD_MS);
    }
    this.#now += PERIOD_MS;
    rows.sort((a, b) => b.requests - a.requests);
    // One code on many routes must not hide another code.
    const onePerCode = rows.filter((row) => rows.find(({ code }) => code === row.code) === row);
    return [...new Set([...onePerCode, ...rows])].slice(0, MAX_REPORTED);
  }

  #hasLasted({ kind, startedAt, lastAt }: Episode): boolean {
    const oldestEnd = this.#endedAt.get(kind)?.at(-RECURRING.maxEpisodes) ?? -Infinity;
    const isRecurring = startedAt - oldestEnd < RECURRING.withinMs;
    return lastAt - startedAt >= (isRecurring ? RECURRING.minDurationMs : MIN_DURATION_MS);
  }

  #begin(episode: Episode): void {
    episode.isSustained = true;
    episode.caller = rankCallers(episode.periods)[0]!;
    const { route, code, callers } = summarize(episode);
    const fields = { code: 'REQUESTS_REJECTED', error: code, route, callers, requests: episode.requests };
    this.log.line('warn', `requests (${route}) from ${callers} are being rejected with ${code}`, fields);
  }

  #end({ route, code, kind, caller, requests, startedAt, lastAt }: Episode): void {
    // The routes of one incident end at about the same time, and count as one episode.
    const earlier = this.#endedAt.get(kind)?.filter((at) => at <= startedAt) ?? [];
    this.#endedAt.set(kind, [...earlier, lastAt].slice(-RECURRING.maxEpisodes));
    const seconds = (lastAt - startedAt + PERIOD_MS) / 1000;
    const message = `the rejections with ${code} that began with ${caller} have ended (${requests} in ${seconds}s)`;
    this.log.line('info', message, { error: code, route, caller, requests });
  }
}

function emptyPeriod(): Period {
  return { requests: 0, byCaller: new Map() };
}

/** The most rejected first. */
function rankCallers(periods: readonly Period[]): string[] {
  const totals = new Map<string, number>();
  for (const { byCaller } of periods)
    for (const [caller, requests] of byCaller) totals.set(caller, requests + (totals.get(caller) ?? 0));
  return [...totals].sort(([, a], [, b]) => b - a).map(([caller]) => caller);
}

function summarize({ route, code, caller, periods }: Episode): Required<HttpErrorCount> {
  const names = rankCallers(periods);
  const callers =
    names.slice(0, MAX_NAMED_CALLERS).join(', ') + (names.length > MAX_NAMED_CALLERS ? ' and others' : '');
  return { route, code, requests: periods.reduce((sum, one) => sum + one.requests, 0), caller, callers };
}
