// Lists, adds and removes lanes. These requests are idempotent, and any process that would run the lane can serve them,
// so a call tries the addresses in turn.
import { isErrorCode } from '../core/errors/error-codes.js';
import { EXIT, SeqError, type ExitCode } from '../core/errors/errors.js';
import { refusedOnTheWay } from '../core/net/http-answer.js';
import type { RouteQuery } from '../core/format/http/routes.js';
import { callRoute, type Reply } from '../core/sequencer-api/call-route.js';
import { hostOf, SequencerProbes } from '../core/sequencer-api/sequencer-probes.js';
import { LANE_ADDRESS } from '../core/sequencer-api/sequencer-client.js';
import type { RouteValue } from '../core/sequencer-api/sequencer-routes.js';
import { STATUS_MS, type Sequencers } from '../core/submit/sequencers.js';
import { forPrograms } from './errors.js';
import { Patience } from './retry.js';
import type { ListedLane } from './types.js';

type LaneRoute = 'addLane' | 'removeLane' | 'listLanes';
type Failure = Exclude<Reply<unknown>, { outcome: 'accepted' }>;
type Refusal = Extract<Failure, { outcome: 'refused' }>;
/** `id`: the lane that is changed. A list has none. */
type LaneCall<Route extends LaneRoute = LaneRoute> = { id?: string; query?: RouteQuery<Route>; signal: AbortSignal };

/** A removal waits for the lane's leader to stop, and a purge also waits for a store. */
const CALL_TIMEOUT_MS = 30_000;
const CONNECT_TIMEOUT_MS = 5000;
/** These refusals concern one process, so another address may accept the request. */
const PROCESS_CODES: ReadonlySet<string> = new Set(['LANE_NOT_SERVED', 'NO_ROUTE', 'WRONG_CLUSTER']);
const EXIT_BY_STATUS: Partial<Record<number, ExitCode>> = {
  400: EXIT.usage,
  401: EXIT.denied,
  403: EXIT.denied,
  404: EXIT.notFound,
};

export function processUrlsOf(urls: readonly string[]): string[] {
  return [...new Set(urls.map((url) => url.replace(LANE_ADDRESS, '')))];
}

export class LaneRegistry {
  /** The addresses of the processes. The one that succeeded last comes first. */
  #urls: readonly string[];
  /** The session's probes would ask for the client's lane, which may not exist yet. */
  readonly #probes = new SequencerProbes();

  constructor(
    urls: readonly string[],
    private readonly sequencers: Sequencers,
    private readonly giveUpMs: number,
  ) {
    this.#urls = processUrlsOf(urls);
  }

  async readPage(
    query: RouteQuery<'listLanes'>,
    signal: AbortSignal,
  ): Promise<{ lanes: ListedLane[]; next: string | undefined }> {
    const { page } = await this.call('listLanes', { query: { ...query, scope: 'cluster' }, signal });
    const lanes = page.rows.map(({ lane, group, removed = false, purged = false, finalHeight }) => ({
      lane,
      group,
      removed,
      purged,
      ...(finalHeight !== undefined && { finalHeight }),
    }));
    return { lanes, next: page.next ?? undefined };
  }

  async call<Route extends LaneRoute>(route: Route, call: LaneCall<Route>): Promise<RouteValue<Route>> {
    const patience = new Patience(this.giveUpMs, call.signal);
    let isInDoubt = false;
    for (;;) {
      const credentials = this.sequencers.access;
      const failures = new Map<string, Failure>();
      for (const url of this.#urls) {
        const reply = await this.#attempt(route, url, call);
        if (reply.outcome === 'accepted') {
          this.#urls = [url, ...this.#urls.filter((other) => other !== url)];
          return reply.value;
        }
        isInDoubt ||= route !== 'listLanes' && mayHaveChanged(reply);
        if (call.signal.aborted) throw interruptedError(call, isInDoubt);
        if (route !== 'listLanes' && reply.outcome === 'refused' && concernsLane(reply))
          throw refusalError(reply, isInDoubt);
        failures.set(url, reply);
      }
      const { headerError } = this.sequencers.gateway;
      if (headerError && !isInDoubt) throw headerError;
      const refusal = findFinalRefusal([...failures.values()]);
      const isRotated = this.sequencers.hasNewerCredentials(credentials);
      if (refusal && (!isRotated || patience.isOver)) throw refusalError(refusal, isInDoubt);
      if (patience.isOver) throw giveUpError(call, failures, isInDoubt);
      await patience.wait();
    }
  }

  async #attempt<Route extends LaneRoute>(
    route: Route,
    url: string,
    call: LaneCall<Route>,
  ): Promise<Reply<RouteValue<Route>>> {
    const { token, tls, agents, gateway } = this.sequencers.access;
    // A hung process would otherwise hold the call for the whole timeout, although another one could serve it.
    if (this.#urls.length > 1 && !gateway?.isRetryDue(hostOf(url))) {
      const probe = await this.#probes.ask(url, { token, tls, agents, gateway }, STATUS_MS, call.signal);
      if (!probe.answered && probe.timedOut) return { outcome: 'not-sent', why: probe.why };
    }
    const request = { ...call, url, token, tls, gateway, timeoutMs: CALL_TIMEOUT_MS, connectMs: CONNECT_TIMEOUT_MS };
    if (route === 'listLanes') return callRoute(route, { ...request, agents });
    const query = { ...call.query, cluster: this.sequencers.cluster } as RouteQuery<Route>;
    // The request has a connection of its own, so that "not sent" is certain.
    return callRoute(route, { ...request, query });
  }
}

function describeCall({ id }: { id?: string }): string {
  return id === undefined ? 'the list of lanes' : `the change of lane ${id}`;
}

function isDenied({ response }: Refusal): boolean {
  return response.status === 401 || response.status === 403;
}

/** Every other process would refuse in the same way. */
function concernsLane(refusal: Refusal): boolean {
  return refusal.error.facts['retryable'] === false && !isDenied(refusal) && !PROCESS_CODES.has(refusal.error.code);
}

/** A process that is down may be the one that runs the lane, but it has the same tokens as the others. */
function findFinalRefusal(failures: readonly Failure[]): Refusal | undefined {
  const refusals = failures.filter((failure) => failure.outcome === 'refused');
  if (refusals.some(({ error }) => error.facts['retryable'])) return undefined;
  return refusals.find(isDenied) ?? (refusals.length === failures.length ? refusals[0] : undefined);
}

function mayHaveChanged(failure: Failure): boolean {
  if (failure.outcome === 'foreign') return !refusedOnTheWay(failure.response);
  if (failure.outcome !== 'refused') return failure.outcome === 'unknown';
  const { code, facts } = failure.error;
  return code === 'OUTCOME_UNKNOWN' || code === 'BUG' || (facts['changed'] ?? 'nothing') !== 'nothing';
}

function refusalError({ error, response }: Refusal, isInDoubt: boolean): SeqError {
  const { code, message, why, facts } = error;
  const suggested = [facts['next']].flat().filter((step) => typeof step === 'string');
  return new SeqError({
    code: isErrorCode(code) ? code : 'REFUSED',
    exit: EXIT_BY_STATUS[response.status] ?? EXIT.precondition,
    message,
    why,
    changed: isInDoubt ? 'unknown' : 'nothing',
    next: suggested,
  });
}

function giveUpError(call: LaneCall, failures: ReadonlyMap<string, Failure>, isInDoubt: boolean): SeqError {
  const hasResponse = [...failures.values()].some(({ outcome }) => outcome === 'refused');
  return new SeqError({
    code: isInDoubt ? 'OUTCOME_UNKNOWN' : hasResponse ? 'NO_PROGRESS' : 'NO_SEQUENCER',
    message: `no process confirmed ${describeCall(call)} in time`,
    why: forPrograms([...failures].map(([url, { why }]) => `${url}: ${why}`).join('; ')),
    changed: isInDoubt ? 'unknown' : 'nothing',
    next: ['repeat the call, which is idempotent'],
    retryable: true,
  });
}

function interruptedError(call: LaneCall, isInDoubt: boolean): SeqError {
  return new SeqError({
    code: 'INTERRUPTED',
    exit: EXIT.sigint,
    message: `${describeCall(call)} was interrupted`,
    why: 'the signal was aborted, or the client was closed',
    changed: isInDoubt ? 'unknown' : 'nothing',
    next: ['repeat the call, which is idempotent'],
    retryable: true,
    cause: call.signal.reason,
  });
}
