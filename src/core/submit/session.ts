// A session puts the items of many calls into the chain, in the order of the calls, each once, across failovers.
// Batches: calls that wait are sent together. A lone call waits for no timer.
// Order: every request begins at the first item without a receipt, or names the batch before it. A leader takes a
// batch of the second kind only behind that batch (docs/HTTP.md), so that calls need not wait for an earlier block.
// Once: every item has a key, and an item that is not known to be committed is sent again under it. The retry
// states its age, and its call fails if the sequencer may have forgotten the key by then.
// A call fails alone: for an item that is refused, by its signal, or after `giveUpMs` without progress.
import { AsyncResource } from 'node:async_hooks';
import { randomBytes } from 'node:crypto';
import { MAX_STREAMED_BODY_BYTES } from '../format/http/frames.js';
import type { RouteQuery } from '../format/http/routes.js';
import { backoffMs, jittered } from '../protocol/backoff.js';
import { isBeyondWindow } from '../net/http-answer.js';
import type { HttpAnswer } from '../net/http-call.js';
import { parseRetryAfterMs } from '../net/http-dates.js';
import { pause } from '../base/pause.js';
import { LANE_ADDRESS, type RemoteStatus, type StatusAnswer } from '../sequencer-api/sequencer-client.js';
import { systemClock } from '../base/system-clock.js';
import { Batcher, type Batch, type BatchSize, type Part } from './batch.js';
import { Call, type Caller, type CallOptions, type Outgoing, type Sequenced } from './call.js';
import { givingUpFault, interruptedFault, isAccessCode, laneNotFoundFault, type Fault } from './faults.js';
import { Flight } from './flight.js';
import type { MemoryShares } from './memory-shares.js';
import { unwatchAbort, watchAbort } from './on-abort.js';
import { whyNobody, type Sequencers, type Target } from './sequencers.js';
import { faultOf, isReceipt, verdictsOf, type Miss, type Verdict } from './verdicts.js';
import { REQUEST_TIMING, type RequestTiming } from './monitored-request.js';
import type { LaneStream } from './submission-streams.js';

export interface SessionTiming extends RequestTiming {
  /** The first retry comes at once. Then the pause doubles, up to this. */
  retryMs: number;
}

export interface SessionOptions {
  /** A call fails at the first failed attempt after this time without a receipt for any call. */
  giveUpMs: number;
  timing?: Partial<SessionTiming> | undefined;
  /** For a lane that shares its memory bound with others. */
  shares?: MemoryShares | undefined;
}

/** The sequencer that gets the batches. */
interface Link extends Target {
  /** Whether it answered as the leader last time. Otherwise it forwards. */
  leads: boolean;
  /** Who answered last. Behind a balancer, that changes. */
  id: string;
  /** It takes a batch while earlier ones are in flight. False once a proxy has refused such a batch. */
  overlaps: boolean;
  /** Makes a sequencer of another chain refuse the batch. */
  chain: string;
  stream: LaneStream | undefined;
  searchedAt: number;
  answeredAt: number;
}

const TIMING: SessionTiming = { ...REQUEST_TIMING, retryMs: 100 };
const MOST_MISSED_PROBES = 2;
const REQUEST_TIMEOUT = 408;
const FIRST_PAUSE_MS = 5;
/** How long a status is relied on where the sequencer forwards, or does not check the chain of a batch. */
const STATUS_AGE_MS = 1000;
/**
 * Behind a batch in flight, the next one leaves after a quarter of the age of the oldest, and at least after this time.
 * So an eager leader gets few large batches, and a block time of a second is covered by about eighteen.
 */
const OVERLAP_MS = 10;
const MOST_FLIGHTS = 24;
const MOST_FLYING_BYTES = 4 * 1024 * 1024;

export class Session {
  readonly #timing: SessionTiming;
  readonly #batcher: Batcher;
  readonly #name = randomBytes(9).toString('base64url');
  /** In the order in which they were made. */
  readonly #calls = new Set<Call>();
  /** The oldest first. */
  #flights: Flight[] = [];
  #batches = 0;
  #link: Link | undefined;
  #found: Target | undefined;
  #isRunning = false;
  #overlapTimer: NodeJS.Timeout | undefined;
  /** Ends searches and pauses when no call is left. */
  #waiting = new AbortController();
  #progressAt = -Infinity;
  #failures = 0;

  constructor(
    private readonly sequencers: Sequencers,
    private readonly options: SessionOptions,
  ) {
    this.#timing = { ...TIMING, ...options.timing };
    this.#batcher = new Batcher(options.shares);
  }

  get shares(): MemoryShares | undefined {
    return this.options.shares;
  }

  get isIdle(): boolean {
    return !this.#isRunning;
  }

  /** The address that was used last. */
  get url(): string | undefined {
    return this.#found?.url;
  }

  /** Resolves with the status of a sequencer that takes items. It fails as a call does. */
  async connect(options: CallOptions): Promise<RemoteStatus> {
    await this.submit([], options);
    return this.#found!.status;
  }

  /** What fits into the next request. */
  batchSize(limits: RemoteStatus['limits']): BatchSize {
    return this.#batcher.size(limits);
  }

  /** Resolves when every item has its receipt. Rejects with a SeqError, or with what `onReceipts` has thrown. */
  submit(items: readonly Outgoing[], options: CallOptions): Promise<{ retries: number }> {
    return new Promise((resolve, onFailure) =>
      this.start(items, { ...options, onDone: (retries) => resolve({ retries }), onFailure }),
    );
  }

  /** As `submit`, without a promise of its own: a program may have a hundred thousand calls waiting. */
  start(items: readonly Outgoing[], caller: Caller): void {
    const call = new Call(items, caller, this.#interrupt);
    const { signal } = caller;
    if (signal?.aborted) return call.onAbort();
    if (signal) watchAbort(signal, call);
    if (this.sequencers.gateway.hasHeaders) call.context = new AsyncResource('SequencerClient');
    this.#calls.add(call);
    if (!this.#isRunning) void this.#run();
    else this.#overlapLater();
  }

  /** Every call that waits rejects with INTERRUPTED. The session takes later calls. */
  interruptAll(reason: Error): void {
    for (const call of [...this.#calls]) this.#interrupt(call, reason);
    this.#link = undefined;
    this.#stopWaiting();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    this.shares?.join();
    this.#failures = 0;
    try {
      while (this.#calls.size > 0 || this.#flights.length > 0) {
        // The calls of this turn of the event loop share a batch. Callers that have just got a receipt are among them.
        if (this.#flights.length === 0) await this.sequencers.uplink.endOfTurn();
        await this.#step();
      }
    } catch (error) {
      for (const call of [...this.#calls]) this.#reject(call, error);
      this.#rewind();
    }
    this.shares?.leave();
    this.#isRunning = false;
    if (this.#calls.size > 0) void this.#run();
  }

  async #step(): Promise<void> {
    if (this.#flights.length === 0) {
      if (this.#calls.size === 0) return;
      const link = this.#currentLink() ?? (await this.#search());
      if (link === undefined) return;
      for (const call of this.#calls) {
        if (call.items.length > 0) break;
        this.#resolve(call);
      }
      if (!this.#send(link)) return;
    }
    const flight = this.#flights[0]!;
    const { batch } = flight;
    const answer = await flight.answer({
      misses: MOST_MISSED_PROBES,
      patienceMs: Math.min(this.options.giveUpMs, this.#timing.attemptMs),
      // A follower is not left for not leading, because it forwards again by itself.
      leader: this.#link?.leads ? this.#link.id : undefined,
    });
    const tookMs = performance.now() - flight.sentAt;
    this.#flights.shift();
    const wasDeserted = flight.isDeserted;
    const miss = this.#settle(flight, answer);
    if (miss === undefined) {
      this.#batcher.answered(batch, tookMs);
      this.#answered(answer);
      if (this.#flights.length > 0) this.#overlapLater();
      else this.#clearOverlapTimer();
      return;
    }
    // A leader accepts no batch behind one that it has not accepted.
    if (miss.unknown) this.#recordFlights();
    this.#rewind();
    if (miss.innocent) return;
    if (flight.options.isConditional && !miss.unknown) {
      this.#batcher.cameTooEarly(batch);
      // Sent again without the condition, the items meet the real cause, if there is one.
      if (this.#link && miss.code === undefined) this.#link.overlaps = false;
      return;
    }
    // A smaller batch follows at once: one call's large item is no reason for another call to give up.
    if (miss.code === 'BODY_TOO_LARGE') return this.#batcher.cap('bytes', batch);
    if (miss.code === 'BATCH_TOO_LARGE' && batch.items > 1) return this.#batcher.cap('items', batch);
    this.#link = undefined;
    if (wasDeserted) return;
    const hasShrunk = this.#batcher.failed(batch, tookMs);
    if (miss.unknown) this.#batcher.unconfirmed(batch, tookMs);
    if (miss.error) this.sequencers.forwarding.noteMove(flight.options.url, miss.error);
    for (const { call } of batch.parts) call.retries += 1;
    // Its bytes were moving, only too slowly for a limit on the way. That is no reason to give up.
    if (hasShrunk && answer.outcome === 'answered' && answer.status === REQUEST_TIMEOUT) return;
    await this.#setback(miss.problem, { leastMs: this.#adapt(miss, batch, answer) });
  }

  #currentLink(): Link | undefined {
    const link = this.#link;
    // Meanwhile a sequencer of another chain may have been started at this address.
    const isStale =
      link !== undefined && link.chain === undefined && performance.now() - link.answeredAt > STATUS_AGE_MS;
    return isStale ? (this.#link = undefined) : link;
  }

  /** Undefined when nobody takes items now. Then it has failed the calls that cannot wait, and paused. */
  async #search(): Promise<Link | undefined> {
    const { signal } = this.#waiting;
    const [oldest] = this.#calls;
    const search = (): ReturnType<Sequencers['search']> => this.sequencers.search(signal);
    const { target, answers } = await (oldest?.context?.runInAsyncScope(search) ?? search());
    if (signal.aborted) return undefined;
    if (target) return this.#use(target);
    const problem = whyNobody(answers);
    const lane = this.#laneNotFound(answers, problem);
    const fault = this.sequencers.hopeless(answers) ?? (lane?.retryable === false ? lane : undefined);
    const untrusted = answers.some((one) => !one.answered && one.untrusted);
    if (fault) for (const call of [...this.#calls]) this.#fail(call, fault);
    else await this.#setback(problem, { nobody: !answers.some(({ answered }) => answered), untrusted, lane });
    return undefined;
  }

  #laneNotFound(answers: readonly StatusAnswer[], problem: string): Fault | undefined {
    const isUnknown = (answer: StatusAnswer) => !answer.answered && answer.code === 'LANE_NOT_FOUND';
    if (!this.sequencers.onlyThese || answers.length === 0 || !answers.every(isUnknown)) return undefined;
    return laneNotFoundFault(this.#found !== undefined || answers.some(({ url }) => LANE_ADDRESS.test(url)), problem);
  }

  #use(target: Target): Link {
    const { id, role, cluster, lane } = target.status;
    const now = performance.now();
    this.#found = target;
    return (this.#link = {
      ...target,
      leads: role === 'leader',
      id,
      overlaps: true,
      chain: `${cluster}/${lane}`,
      stream: this.sequencers.streamTo(target),
      searchedAt: now,
      answeredAt: now,
    });
  }

  /** False when there was nothing to send. */
  #send(link: Link): boolean {
    const batch = this.#batcher.cut(this.#calls, link.status.limits, (call, fault) => this.#fail(call, fault));
    if (batch === undefined) return false;
    const id = `${this.#name}.${(this.#batches += 1)}`;
    const before = this.#flights.at(-1)?.options.id;
    const query = queryOf(link, batch, id, before);
    const isConditional = before !== undefined;
    const stream = this.#mayStream() ? link.stream : undefined;
    const send = (): Flight =>
      new Flight(this.sequencers, batch, { url: link.url, query, id, isConditional, timing: this.#timing, stream });
    this.#flights.push(batch.parts[0]!.call.context?.runInAsyncScope(send) ?? send());
    const { call, to } = batch.parts.at(-1)!;
    if (to < call.items.length || batch.parts.length < this.#calls.size) this.#overlapLater();
    return true;
  }

  /**
   * A retry is a POST, because a balancer binds a stream to one sequencer, which may have caused the failure. So is a
   * batch behind a large POST, which it would overtake.
   */
  #mayStream(): boolean {
    return this.#failures === 0 && (this.#flights.at(-1)?.batch.body.length ?? 0) <= MAX_STREAMED_BODY_BYTES;
  }

  #overlapLater(): void {
    const link = this.#link;
    const flights = this.#flights;
    if (this.#overlapTimer || !link?.overlaps || !link.leads || flights.length === 0) return;
    const flying = flights.reduce((sum, { batch }) => sum + batch.bytes, 0);
    if (flights.length >= MOST_FLIGHTS || flying >= MOST_FLYING_BYTES) return;
    const { sentAt, batch } = flights.at(-1)!;
    if (!this.#batcher.mayFollow(batch, flying)) return;
    const dueAt = sentAt + Math.max(OVERLAP_MS, (sentAt - flights[0]!.sentAt) / 4);
    this.#overlapTimer = setTimeout(
      () => {
        this.#overlapTimer = undefined;
        if (this.#link === link && link.leads && this.#flights.length > 0) this.#send(link);
      },
      Math.max(1, dueAt - performance.now()),
    );
  }

  #clearOverlapTimer(): void {
    clearTimeout(this.#overlapTimer);
    this.#overlapTimer = undefined;
  }

  /** Hands out receipts and final refusals. Returns why the other items are to be sent again, if there are any. */
  #settle(flight: Flight, answer: HttpAnswer): Miss | undefined {
    const { batch, options, credentials } = flight;
    const verdicts = verdictsOf(answer, batch.items);
    const duplicates = answer.outcome === 'answered' ? Number(answer.headers['seq-duplicates']) || 0 : 0;
    const [first] = verdicts as [Verdict];
    // A refused request has changed nothing. With another token, or without its condition, it is a new one.
    const isAnew =
      !isReceipt(first) &&
      ((options.isConditional && first.code === 'BODY_TOO_LARGE') ||
        (isAccessCode(first.code ?? '') && this.sequencers.hasNewerCredentials(credentials)));
    if (isAnew) return first;
    let miss: Miss | undefined;
    let at = 0;
    const setAsideAt = verdicts.findIndex((one) => !isReceipt(one) && one.code === 'ITEM_SET_ASIDE');
    for (const part of batch.parts) {
      const isBehindSetAside = setAsideAt >= 0 && setAsideAt < at;
      const own = verdicts.slice(at, (at += part.to - part.from));
      const found = this.#settlePart(part, own, duplicates, flight);
      if (found === undefined || (miss !== undefined && !miss.innocent)) continue;
      // The leader stopped at another call's item, so this attempt does not count against this call.
      miss = isBehindSetAside && found.code === 'NOT_LEADER' ? { ...found, innocent: true } : found;
    }
    return miss;
  }

  #settlePart({ call, from, to }: Part, verdicts: Verdict[], duplicates: number, flight: Flight): Miss | undefined {
    const settled = this.#handOut(call, verdicts, duplicates);
    if (settled === verdicts.length) return to === call.items.length ? this.#resolve(call) : undefined;
    verdicts.splice(0, settled);
    const miss = verdicts[0] as Miss;
    if (call.isOver) return miss.final ? undefined : miss;
    // The batch stated the age of an older call. The window may still cover this one.
    if (isBeyondWindow(miss.error) && call.firstAttemptOf(call.done)?.sentAt !== flight.batch.firstAttempt?.sentAt)
      return { problem: miss.problem, innocent: true };
    if (verdicts.some((one) => isReceipt(one) || one.unknown)) call.recordAttempt(to, flight);
    for (const verdict of verdicts) {
      if (isReceipt(verdict)) call.hasLaterReceipt = true;
      else if (verdict.unknown) call.suspect(to, verdict.problem);
    }
    // A request that is refused as a whole may name an item behind others of this call.
    const ends = (one: Verdict): boolean => !isReceipt(one) && one.final === true && !isPassed(call, one);
    const finalAt = miss.innocent ? verdicts.findIndex(ends) : miss.final ? 0 : -1;
    if (finalAt < 0) return miss;
    if (call.sent === to) call.rewind();
    const item = call.items[from + settled + finalAt]!;
    this.#fail(
      call,
      faultOf(verdicts[finalAt] as Miss, call, item, { url: flight.options.url, lane: this.#found!.status.lane }),
    );
    return undefined;
  }

  /** Gives the call its receipts, and the refusals that it goes on after, up to the first other verdict. */
  #handOut(call: Call, verdicts: readonly Verdict[], duplicates: number): number {
    let at = 0;
    while (at < verdicts.length) {
      const from = at;
      const first = verdicts[at]!;
      if (isPassed(call, first)) at += 1;
      else while (at < verdicts.length && isReceipt(verdicts[at]!)) at += 1;
      if (at === from) break;
      this.#progressAt = performance.now();
      if (call.isOver) continue;
      try {
        if (isReceipt(first)) call.acknowledge(verdicts.slice(from, at) as Sequenced[], duplicates);
        else call.passRefused(first.error?.why ?? first.problem);
      } catch (error) {
        this.#reject(call, error);
      }
    }
    return at;
  }

  /** Every item of a batch is settled. */
  #answered(answer: HttpAnswer): void {
    const wasRetry = this.#failures > 0;
    this.#failures = 0;
    const link = this.#link;
    if (link === undefined || answer.outcome !== 'answered') return;
    link.answeredAt = performance.now();
    link.leads = answer.headers['seq-leader'] === undefined;
    link.id = String(answer.headers['seq-id'] ?? link.id);
    if (wasRetry) link.stream?.leaveUnlessAt(link.id);
    if (link.leads || link.answeredAt - link.searchedAt < STATUS_AGE_MS) return;
    // It forwards. The search for the leader runs beside the batches, because a silent address would delay them.
    link.searchedAt = link.answeredAt;
    this.sequencers.search(this.#waiting.signal).then(
      ({ target }) => {
        if (target?.status.role === 'leader' && this.#link === link) this.#use(target);
      },
      () => {}, // the next search that a call depends on meets the same error
    );
  }

  #recordFlights(): void {
    for (const flight of this.#flights) for (const { call, to } of flight.batch.parts) call.recordAttempt(to, flight);
  }

  /** Gives up the batches in flight. Everything without a receipt is sent again, from the first item on. */
  #rewind(): void {
    this.#clearOverlapTimer();
    for (const flight of this.#flights.splice(0)) {
      const why = 'the batch was cancelled because the previous batch failed';
      flight.cancel(why);
      for (const { call, to } of flight.batch.parts) call.suspect(to, why);
    }
    for (const call of this.#calls) if (call.sent > call.done) call.rewind();
  }

  /** Makes later batches smaller when the inbox is full. Returns the pause that the sequencer asks for. */
  #adapt({ code }: Miss, batch: Batch, answer: HttpAnswer): number {
    if ((code !== 'BUSY' && code !== 'LANE_FROZEN') || answer.outcome !== 'answered') return 0;
    if (code === 'BUSY') this.#batcher.slowDown(batch);
    return Math.min(1000, parseRetryAfterMs(answer.headers) || 0);
  }

  /** An attempt has failed. Calls whose time is over fail, and the others wait for the next attempt. */
  async #setback(
    problem: string,
    how: { nobody?: boolean; untrusted?: boolean; lane?: Fault | undefined; leastMs?: number },
  ): Promise<void> {
    const { giveUpMs } = this.options;
    const { nobody = false, untrusted = false, lane, leastMs = 0 } = how;
    const { statusSteps } = this.sequencers;
    const now = performance.now();
    for (const call of this.#calls) {
      call.caller.onSetback?.(problem);
      if (now - Math.max(call.startedAt, this.#progressAt) < giveUpMs) continue;
      const { sequenced, doubt } = call;
      const last = call.nameOf(call.lastNumber);
      const facts = { giveUpMs, sequenced, last, problem, doubt, nobody, untrusted, statusSteps };
      this.#fail(call, lane && doubt === '' ? lane : givingUpFault(facts));
    }
    if (this.#calls.size === 0) return;
    const backoff = backoffMs({ firstMs: FIRST_PAUSE_MS, mostMs: this.#timing.retryMs }, this.#failures);
    const ms = Math.max(leastMs, jittered(backoff, Math.random()));
    this.#failures += 1;
    if (ms > 0) await pause(systemClock, ms, this.#waiting.signal);
  }

  readonly #interrupt = (call: Call, reason: unknown): void => {
    this.#fail(call, interruptedFault(call.lastNumber, reason));
    if (this.#calls.size === 0) this.#stopWaiting();
    if (this.#flights.every((flight) => flight.isDeserted))
      for (const flight of this.#flights) flight.cancel('every caller has stopped waiting for the response');
  };

  #stopWaiting(): void {
    this.#clearOverlapTimer();
    this.#waiting.abort();
    this.#waiting = new AbortController();
  }

  #fail(call: Call, fault: Fault): void {
    if (call.sent === call.done) call.caller.onUnconfirmed?.(call.attempts);
    this.#reject(call, call.errorOf(fault));
  }

  #reject(call: Call, error: unknown): void {
    if (this.#end(call)) call.caller.onFailure(error);
  }

  #resolve(call: Call): undefined {
    if (this.#end(call)) call.caller.onDone(call.retries);
  }

  /** False when it had ended before. */
  #end(call: Call): boolean {
    if (call.isOver) return false;
    if (call.caller.signal) unwatchAbort(call.caller.signal, call);
    this.#calls.delete(call);
    return (call.isOver = true);
  }
}

function queryOf(link: Link, { parts }: Batch, id: string, after: string | undefined): RouteQuery<'submitAfter'> {
  return {
    chain: link.chain,
    wait: parts.some(({ call }) => call.caller.wantsResults) ? 'result' : undefined,
    batch: link.overlaps ? id : undefined,
    // Otherwise a call's later items would overtake one that is set aside, and repeating the call would reorder them.
    stop: parts.some(({ call, from }) => call.items.length - from > 1) ? 'set-aside' : undefined,
    after,
  };
}

function isPassed({ caller }: Call, verdict: Verdict): boolean {
  return caller.onRefused !== undefined && !isReceipt(verdict) && verdict.code === 'ITEM_REFUSED';
}
