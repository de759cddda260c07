// The unanswered requests to one child process, over all of its lanes, in the order in which they were sent
// (docs/EXEC.md, "Scheduling and timeouts"). Most children read one line at a time, so a request waits for all older
// ones. Therefore only the oldest request, the head, is charged for time, and a failure is attributed to the head.
import type { Clock } from '../ports/ports.js';
import type { Cancel } from '../ports/schedule.js';

export type RequestKind = 'open' | 'committed' | 'produce' | 'query' | 'snapshot' | 'digest';

export interface Request {
  readonly lane: string;
  readonly kind: RequestKind;
  /** The id of a query, or the height of a block. */
  readonly id?: number;
  /** The size of the snapshot that an `open` offers. */
  readonly bytes?: number;
  readonly timeoutMs: number;
  readonly sentAt: number;
  /** A request of a closed lane stays in the queue, because the child may still be working on it. */
  state: 'live' | 'cancelled' | 'timed out';
  /** The session that sent it has ended. */
  isStale?: true;
  /** A younger request was answered first. */
  isOvertaken?: true;
  /** A reply was matched to the lane's previous session, but may have been meant for this request. */
  mayBeAnswered?: true;
  /** When the previous block of its lane was answered, if it had to wait for that. */
  unblockedAt?: number;
}

/** What `seq` has learned about the child's program. It outlives a restart of the child. */
export interface ChildTraits {
  /**
   * It has answered out of order, so the head need not be what it is working on. Serving other lanes during a snapshot
   * does not count, because a serial child can do that between the steps of the snapshot.
   */
  isConcurrent: boolean;
  /** One block has overtaken another. A child that only writes snapshots in the background never does that. */
  overlapsBlocks: boolean;
}

export interface PendingEvents {
  /** The request is no longer live. `ownMs` is the time that it was charged, if it was answered. */
  settled(request: Request, ownMs?: number): void;
  timedOut(request: Request): void;
  /** The child answers for no lane any more. */
  unresponsive(): void;
}

/** After a pause of this process, timers run before the pipe is read. */
export const READ_GRACE_MS = 50;
/** A serial child hangs as a whole when another request has waited this long behind one that timed out. */
const STALL_MS = 5000;
/** A concurrent child that was silent this long and then answers a younger request may have been blocked by it. */
const BLOCKED_MS = 1000;
const MAX_CREDIT_MS = 600_000;
/** A child that has owed a reply for this long without any output may be hanging. */
const SILENT_MS = 250;

const isBlockWork = ({ kind }: Request): boolean => kind === 'committed' || kind === 'produce';

export class PendingRequests {
  /**
   * How long the child has worked on the request that it answered last, without the wait for other requests. Undefined
   * if that time may include a step of another lane's snapshot.
   */
  lastWorkMs: number | undefined = 0;
  private readonly queue = new Set<Request>();
  private readonly byLane = new Map<string, Request[]>();
  private current: { request: Request; since: number; creditMs: number } | undefined;
  private lastLineAt: number;
  private timer: { at: number; cancel: Cancel } | undefined;
  private isStopped = false;

  constructor(
    private readonly clock: Clock,
    private readonly traits: ChildTraits,
    private readonly events: PendingEvents,
  ) {
    this.lastLineAt = clock.now();
  }

  get head(): Readonly<Request> | undefined {
    return this.current?.request;
  }

  /** The requests of which one has caused a crash or a hang that happens now. */
  get candidates(): Request[] {
    const head = this.current?.request;
    if (head === undefined) return [];
    if (head.state === 'timed out') return [head];
    if (this.traits.isConcurrent) return [...this.queue];
    // The child may have dropped a cancelled request, and moved on to the next one.
    const next = head.state === 'cancelled' ? this.oldestLive() : undefined;
    return next === undefined ? [head] : [head, next];
  }

  /** The lanes that have unanswered requests. */
  get lanes(): Set<string> {
    return new Set([...this.queue].map(({ lane }) => lane));
  }

  /** The child may be hanging. This ends with its next reply, or with a timeout. */
  get isSilent(): boolean {
    for (const { state, kind, sentAt } of this.queue)
      if (state === 'live' && kind !== 'snapshot')
        return this.clock.now() - Math.max(sentAt, this.lastLineAt) >= SILENT_MS;
    return false;
  }

  add(request: Request): void {
    this.queue.add(request);
    if (this.byLane.get(request.lane)?.push(request) === undefined) this.byLane.set(request.lane, [request]);
    if (this.current?.request.state !== 'live') this.update();
  }

  /** Returns false when the reply belongs to a previous session of the lane. */
  answered(lane: string, kind: RequestKind, queryId?: number): boolean {
    const request = this.find(lane, kind, queryId);
    if (request === undefined) return true;
    const { current } = this;
    const now = this.clock.now();
    const isLive = request.state === 'live';
    const hasPassedSnapshot = this.queue.has(request) && current?.request !== request && this.overtake(request, now);
    this.remove(request);
    this.measure(request, now);
    if (hasPassedSnapshot) this.lastWorkMs = undefined;
    this.lastLineAt = now;
    if (isLive) this.events.settled(request, current?.request === request ? now - current.since : 0);
    if (kind === 'open') {
      if (isLive) this.removeStale(lane);
      else this.doubtLive(lane);
    }
    this.update();
    return isLive;
  }

  /** The child has given up the lane. Returns false when that concerns a previous session of the lane. */
  givenUp(lane: string): boolean {
    const isStale = this.removeStale(lane);
    if (isStale) this.doubtLive(lane);
    else
      for (const request of [...(this.byLane.get(lane) ?? [])]) {
        this.remove(request);
        this.events.settled(request);
      }
    this.lastLineAt = this.clock.now();
    this.update();
    return !isStale;
  }

  /** The lane is closed, so the child need not answer its requests. */
  cancel(lane: string): void {
    for (const request of [...(this.byLane.get(lane) ?? [])]) {
      request.isStale = true;
      if (request.state === 'live') {
        request.state = 'cancelled';
        this.events.settled(request);
      }
      if (request.mayBeAnswered) this.remove(request);
    }
    if (this.byLane.get(lane)?.length === 0) this.byLane.delete(lane);
    this.update();
  }

  /** The child may still be working on a request of the lane's previous session. */
  hasStale(lane: string): boolean {
    return this.byLane.get(lane)?.some(({ isStale, mayBeAnswered }) => isStale ?? mayBeAnswered) ?? false;
  }

  /** True when this request is unanswered, and an older one is too. */
  isWaiting(lane: string, kind: RequestKind, queryId?: number): boolean {
    const request = this.find(lane, kind, queryId);
    return request !== undefined && request !== this.head;
  }

  /** Ends all timeouts. The queue stays as it is, to attribute the failure. */
  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  private find(lane: string, kind: RequestKind, queryId: number | undefined): Request | undefined {
    return this.byLane.get(lane)?.find((one) => one.kind === kind && (queryId === undefined || one.id === queryId));
  }

  private measure({ lane, sentAt, unblockedAt = sentAt }: Request, now: number): void {
    this.lastWorkMs = now - Math.max(sentAt, this.traits.overlapsBlocks ? unblockedAt : this.lastLineAt);
    const next = this.byLane.get(lane)!.find(isBlockWork);
    if (next !== undefined) next.unblockedAt = now;
  }

  private oldestLive(): Request | undefined {
    for (const request of this.queue) if (request.state === 'live') return request;
    return undefined;
  }

  /** A child works through the requests of a session in order. Only a snapshot may continue beside later ones. */
  private mayHaveStarted(request: Request): boolean {
    const first = this.byLane
      .get(request.lane)!
      .find((one) => one === request || (one.isStale === request.isStale && one.kind !== 'snapshot'));
    return first === request;
  }

  private remove(request: Request): void {
    this.queue.delete(request);
    const ofLane = this.byLane.get(request.lane)!;
    ofLane.splice(ofLane.indexOf(request), 1);
  }

  private removeStale(lane: string): boolean {
    const stale = this.byLane.get(lane)?.filter(({ state }) => state !== 'live') ?? [];
    for (const request of stale) this.remove(request);
    return stale.length > 0;
  }

  private doubtLive(lane: string): void {
    const open = this.find(lane, 'open', undefined);
    if (open !== undefined) open.mayBeAnswered = true;
  }

  /** The request is a snapshot, or follows one in its lane. */
  private isHeldBySnapshot(request: Request): boolean {
    return (
      this.byLane.get(request.lane)!.find((one) => one === request || one.kind === 'snapshot')!.kind === 'snapshot'
    );
  }

  /** Returns whether a child that is not known to be concurrent has passed the snapshot of another lane. */
  private overtake(request: Request, now: number): boolean {
    let hasPassedSnapshot = false;
    for (const older of this.queue) {
      if (older === request) break;
      if (older.lane !== request.lane && this.isHeldBySnapshot(older)) {
        hasPassedSnapshot = older.isOvertaken = true;
        if (older.state !== 'live') this.queue.delete(older);
        continue;
      }
      if (older.state === 'live' && isBlockWork(older) && isBlockWork(request)) this.traits.overlapsBlocks = true;
      if (older.state === 'live') older.isOvertaken = this.traits.isConcurrent = true;
      // A concurrent child may still answer it, so the lane remembers it.
      else if (this.traits.isConcurrent) this.queue.delete(older);
      else this.remove(older);
    }
    const { current } = this;
    const blockedMs = now - Math.max(this.lastLineAt, request.sentAt);
    if (current !== undefined && blockedMs >= BLOCKED_MS)
      current.creditMs = Math.min(MAX_CREDIT_MS, current.creditMs + blockedMs);
    return hasPassedSnapshot && !this.traits.isConcurrent;
  }

  /** One timer serves many requests: it is only moved when the next deadline is earlier. */
  private update(): void {
    const [request] = this.queue;
    if (request !== this.current?.request) this.current = request && { request, since: this.clock.now(), creditMs: 0 };
    const at = this.nextDeadline()?.at;
    if (this.isStopped || at === undefined || (this.timer?.at ?? Infinity) <= at) return;
    const { clock } = this;
    this.timer?.cancel();
    const timer = {
      at,
      cancel: clock.after(Math.max(0, at - clock.now()), () => {
        const firedAt = Math.max(at, clock.now());
        timer.cancel = clock.after(READ_GRACE_MS, () => this.check(firedAt));
      }),
    };
    this.timer = timer;
  }

  private check(firedAt: number): void {
    this.timer = undefined;
    const deadline = this.nextDeadline();
    if (deadline === undefined || deadline.at > firedAt) return this.update();
    if (deadline.isOfChild) return this.events.unresponsive();
    const { request } = this.current!;
    request.state = 'timed out';
    this.events.settled(request);
    this.events.timedOut(request);
    this.update();
  }

  /** When the head times out or, with `isOfChild`, when the child counts as unresponsive unless it writes a line. */
  private nextDeadline(): { at: number; isOfChild: boolean } | undefined {
    if (this.current === undefined) return undefined;
    const { request: head, since, creditMs } = this.current;
    const { isConcurrent } = this.traits;
    const expiry = since + creditMs + head.timeoutMs;
    const silentSince = (request: Request): number => Math.max(request.sentAt, this.lastLineAt);
    if (head.state !== 'live') {
      const next = this.oldestLive();
      if (next === undefined) return undefined;
      if (head.state === 'timed out' && !isConcurrent) return { at: silentSince(next) + STALL_MS, isOfChild: true };
      return { at: Math.max(expiry, silentSince(next)) + Math.max(STALL_MS, next.timeoutMs), isOfChild: true };
    }
    if (this.clock.now() < expiry || this.lastLineAt >= expiry) return { at: expiry, isOfChild: false };
    // Another lane's request may be blocking the thread. The child's next line shows whether the head alone is late.
    // At its start, a concurrent child may have had no chance to answer out of order, so an `open` always counts.
    const others = [...this.queue]
      .filter(({ lane, kind, sentAt }) => lane !== head.lane && sentAt < expiry && (isConcurrent || kind === 'open'))
      .filter((other) => this.mayHaveStarted(other));
    const at = others.reduce((last, other) => Math.max(last, silentSince(other) + other.timeoutMs), expiry);
    return { at, isOfChild: isConcurrent && others.length > 0 };
  }
}
