// Measures the callers and consumers of an HTTP server, and publishes the result for the heartbeat and the metrics.
// A request counts at the process that its caller sent it to, and not again where it is forwarded.
import { isDeepStrictEqual } from 'node:util';
import type { FastifyInstance } from 'fastify';
import type { HostLog } from '../../../core/ports/log.js';
import type { Route } from '../../../core/format/http/routes.js';
import type { HostFacts } from '../../../core/format/heartbeat/presence.js';
import type { SequencerApi } from '../../../core/ports/ports.js';
import { laneInPath } from '../lanes.js';
import { CallerRates } from './caller-rates.js';
import { ConsumerLags, type Consumer } from './consumer-lags.js';
import { recentItemAgesMs } from './earlier-receipts.js';
import { callerOf } from './identity.js';
import { RefusedTraffic } from './refused-traffic.js';
import { PERIOD_MS, Rejections } from './rejections.js';
import { RelayFailures } from './relay-failures.js';
import type { ApiRequest } from '../api-request.js';

export type CallerFacts = Pick<
  HostFacts,
  'callers' | 'consumers' | 'httpErrors' | 'unreachedGroups' | 'failingLanes' | 'refusedLanes'
>;

/** The start of an error envelope, which is a whole response or a line in the response to a batch. */
const ERROR_LINE = /^\{"error":\{"code":"([A-Z_]{1,40})"/m;

/** For this long after its start, a process may refuse callers that its predecessor has served. */
const AFTER_START_MS = 120_000;

export class CallerMeter {
  readonly relayFailures = new RelayFailures();
  readonly #rates = new CallerRates();
  readonly #consumers = new ConsumerLags();
  readonly #refused = new RefusedTraffic();
  readonly #rejections: Rejections;
  readonly #lanesWithHistory = new Set<string>();
  readonly #startedAt = performance.now();
  #periodStartedAt = performance.now();

  constructor(
    readonly facts: CallerFacts = {},
    log: Pick<HostLog, 'line'> = { line() {} },
    private readonly laneOf: (name: string) => SequencerApi | undefined = () => undefined,
  ) {
    this.#rejections = new Rejections(log);
  }

  /** Publishes until `over` is aborted. */
  start(over: AbortSignal): void {
    Object.assign(this.facts, { callers: [], consumers: [] });
    const timer = setInterval(() => this.#publish(), PERIOD_MS).unref();
    over.addEventListener('abort', () => clearInterval(timer));
  }

  /** Reads the responses themselves, so that the errors of a leader and those of single items count too. */
  countResponsesOf(app: FastifyInstance): void {
    app.addHook('onSend', (request, { statusCode, raw }, payload, done) => {
      this.countResponse(request, statusCode, raw.destroyed ? undefined : payload);
      done();
    });
  }

  /** `payload` is undefined if the caller has disconnected. */
  countResponse(request: ApiRequest, status: number, payload: unknown): void {
    const hasFailed = status >= 400 || status === 207;
    const text = hasFailed && (typeof payload === 'string' || Buffer.isBuffer(payload)) ? payload.toString() : '';
    this.#countRequest(request);
    const code = text && ERROR_LINE.exec(text)?.[1];
    if (code) this.countError(request, code);
    if (code || status === 200) this.#countSubmission(request, code);
  }

  countError(request: ApiRequest, code: string): void {
    const { route } = request;
    const { name, address, isCounted } = callerOf(request);
    // An operator has asked for a freeze or a drain, and its callers only wait or go elsewhere.
    if (route === undefined || code === 'LANE_FROZEN' || code === 'LANE_MOVED' || !isCounted) return;
    // This answer tells a client that the address is a fleet's.
    if (route.id === 'getStatus' && code === 'LANE_NOT_FOUND' && laneInPath(request) === undefined) return;
    // A client that gets no stream uses POST, whose errors count.
    if (route.id === 'openStream') return;
    const counters = this.#rates.countersFor(name, address);
    if (isProbe(route)) counters.requests += 1;
    counters.errors += 1;
    counters.errorCode = code;
    this.#rejections.record(route.id, code, name);
  }

  countItems(request: ApiRequest, lane: string, items: number): void {
    const { name, address, isCounted } = callerOf(request);
    if (!isCounted) return;
    this.#rates.addItems(name, address, lane, items);
  }

  /** Returns the function to call when the feed has ended. */
  addConsumer(request: ApiRequest, lane: string, progress: Consumer['progress']): () => void {
    const { name, address } = callerOf(request);
    return this.#consumers.add({ name, address, lane, progress });
  }

  #countRequest(request: ApiRequest): void {
    const { name, address, isCounted } = callerOf(request);
    if (isCounted && !isProbe(request.route)) this.#rates.countersFor(name, address).requests += 1;
  }

  #countSubmission(request: ApiRequest, errorCode: string | undefined): void {
    if (request.method !== 'POST' || !callerOf(request).isCounted || !request.route?.id.startsWith('submit')) return;
    const lane = laneInPath(request) ?? '';
    const now = performance.now();
    if (!errorCode) return this.#refused.recordReceipt(lane, now);
    if (errorCode === 'LANE_MOVED') return;
    if (now - this.#startedAt < AFTER_START_MS) this.#readHistory(lane, now);
    this.#refused.recordRefusal(lane, errorCode, now);
  }

  /** Once for each lane, so that strangers cause no further reads. */
  #readHistory(lane: string, now: number): void {
    const api = this.laneOf(lane);
    if (api === undefined || this.#lanesWithHistory.has(lane)) return;
    this.#lanesWithHistory.add(lane);
    this.#refused.recordHistory(
      lane,
      recentItemAgesMs(api, Date.now()).map((ageMs) => now - ageMs),
      now,
    );
  }

  #publish(): void {
    const periodMs = performance.now() - this.#periodStartedAt;
    this.#periodStartedAt += periodMs;
    const errors = this.#rejections.endPeriod();
    this.#update('httpErrors', errors.length === 0 ? undefined : errors);
    this.#update('callers', this.#rates.endPeriod(periodMs));
    this.#update('consumers', this.#consumers.endPeriod(periodMs, Date.now()));
    this.#update('failingLanes', this.relayFailures.endPeriod(performance.now()));
    this.#update('refusedLanes', this.#refused.endPeriod(performance.now()));
  }

  /** A fleet writes a heartbeat whenever a fact is a new object. */
  #update<Name extends keyof CallerFacts>(name: Name, value: CallerFacts[Name]): void {
    if (!isDeepStrictEqual(this.facts[name], value)) this.facts[name] = value;
  }
}

/** Balancers, scrapers and sequencers send these all the time, so they count only when they are rejected. */
function isProbe(route: Route | undefined): boolean {
  if (route === undefined) return true;
  const { id, needs } = route;
  return needs === 'metrics' || needs === 'nothing' || id === 'getStatus' || id === 'openStream';
}
