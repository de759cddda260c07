// One exec child for the lanes of a process (docs/EXEC.md). Each lane has a session with it, from `open` to `close`.
// The child is started with the first session and ended with the last one. So a lane that fails alone is opened again
// in the same child, and the only lane of a process gets a new child. A crash or a hang of the process fails all lanes.
import type { ChildProcess, SpawnChild } from '../ports/child-process.js';
import type { Interruptible } from '../ports/interruptible.js';
import type { Clock } from '../ports/ports.js';
import type { Cancel } from '../ports/schedule.js';
import type { SnapshotOffer } from '../ports/snapshots.js';
import { withoutChildText } from '../text/child-text.js';
import { Availability } from './availability.js';
import {
  lineOf,
  NEWEST_PROTOCOL,
  parseLongLine,
  readChildLine,
  RESULTS_BYTES,
  SEQUENCER_FEATURES,
} from './child-messages.js';
import type { AvailabilityMessage, ChildMessage, Feature, Hello, LaneMessage, SeqMessage } from './child-messages.js';
import { ChildScheduler } from './child-scheduler.js';
import { ChildTurns } from './child-turns.js';
import { ChildWarnings } from './child-warnings.js';
import { LateDigests } from './late-digests.js';
import { watchLoading, type LoadProgress } from './load-progress.js';
import { PendingRequests, type ChildTraits, type Request, type RequestKind } from './pending-requests.js';
import { Quarantine } from './quarantine.js';
import { QueryPipe } from './queries.js';
import { ResultMemory } from './results.js';
import { SnapshotBackoff } from './snapshot-backoff.js';
import { DEFAULT_TIMEOUTS, describeTimeout, FLUSH_HINT, requestOf, type Timeouts } from './timeouts.js';

export interface HostOptions {
  spawn: SpawnChild;
  clock: Clock;
  /** The sequencer's id. */
  id: string;
  /** The process runs many lanes, so its child has to speak version 2. */
  manyLanes: boolean;
  /** Called when a child of version 1 is rejected for that reason. */
  onSingleLaneChild?: () => void;
  /** The child only applies items (`--apply`), so it has to speak version 2. */
  applies?: boolean;
  /** The largest block size among the lanes. */
  maxBlockBytes: number;
  /** A mistake of the child that concerns all its lanes, and does not end it. */
  warn?: (text: string) => void;
  progress?: (progress: LoadProgress) => void;
}

/** `killed`: by a signal from outside, so no query is to blame. `reported`: the child has sent `failed`. */
export type FailureKind = 'failed' | 'timeout' | 'killed' | 'reported';

/** What a lane's failure is attributed to. `unknown`: the child was working for several lanes, or for none. */
export type Cause = 'own' | 'previous session' | 'unknown' | { otherLane: string };

/** One lane as the host knows it. */
export interface Session {
  cluster: string;
  lane: string;
  timeouts?: Partial<Timeouts>;
  /** The child has said hello. */
  greeted?(hello: Hello): void;
  /** The snapshot that `open` offers, if any. Null: the session has ended meanwhile. */
  snapshot(): Promise<SnapshotOffer | undefined | null>;
  /** The lane waits for its turn. */
  queued?(): void;
  /** It is the lane's turn, and `open` is being sent. */
  opening?(): void;
  /** `workMs`: how long the child has worked on the request that this message answers, if that is known. */
  hear(message: LaneMessage, workMs: number | undefined): void;
  /** The child has sent `unavailable` or `available`. */
  availabilityChanged?(): void;
  /** A request has timed out, or the child has failed as a whole. The session must call `close`. */
  broken(why: string, kind?: FailureKind): void;
  /** The lane may send blocks again. */
  resume(): void;
  /** The next session of this lane may begin. */
  ended(): void;
}

/** One child process. */
interface Run {
  child: ChildProcess;
  /** Null before its hello. */
  protocol: 1 | 2 | null;
  features: readonly Feature[];
  ending: boolean;
  /** After a failure of the process: the lane that it is attributed to. */
  culprit?: string | undefined;
  /** It has written a line after its hello, so it does flush its output. */
  hasReplied: boolean;
  /** The time that it has spent on opening lanes and on catching them up. */
  reloadMs: number;
  /** The lanes whose last line found the pipe full. */
  backlogged: Set<string>;
  sessions: Map<string, Session>;
  /** For each lane that was ever opened: true until its `opened`. Replies before that are of its previous session. */
  opening: Map<string, boolean>;
  /** The lanes that have caught up. */
  serving: Set<string>;
  availability: Availability;
  pending: PendingRequests;
  scheduler: ChildScheduler;
  cancelHello: Cancel;
  cancelProgress?: Cancel;
}

/** Space in a line for everything except the base64 of the block's data. */
const LINE_MARGIN_BYTES = 64 * 1024;
/** Each lane has its own back-off. Together they start a child at most this often. */
const MIN_START_INTERVAL_MS = 1000;
const REQUEST_OF_REPLY: Partial<Record<LaneMessage['type'], RequestKind>> = {
  opened: 'open',
  ack: 'committed',
  block: 'produce',
  'no block': 'produce',
  answer: 'query',
  snapshotted: 'snapshot',
  'snapshot-failed': 'snapshot',
  digested: 'digest',
};

export class ChildHost {
  readonly resultMemory = new ResultMemory();
  readonly queryPipe = new QueryPipe();
  /** As in the last hello. */
  version: string | undefined;
  readonly warnings = new ChildWarnings((text) => this.options.warn?.(text));
  readonly quarantine: Quarantine;
  readonly snapshotBackoff: SnapshotBackoff;
  readonly digests: LateDigests;
  private readonly traits: ChildTraits = { isConcurrent: false, overlapsBlocks: false };
  readonly turns: ChildTurns = new ChildTurns(this.traits);
  private run: Run | null = null;
  /** They wait for the next child. */
  private readonly waiting = new Set<Session>();
  private notBefore = -Infinity;
  private cancelStart = (): void => {};

  constructor(private readonly options: HostOptions) {
    this.quarantine = new Quarantine(options.clock);
    this.snapshotBackoff = new SnapshotBackoff(options.clock);
    this.digests = new LateDigests(options.clock, () => this.run?.scheduler.hasRoomForDigest === false);
  }

  /** No request is unanswered, and no slow one has just ended. */
  get isIdle(): boolean {
    const { run } = this;
    return run === null || (run.pending.head === undefined && !run.scheduler.wasJustBusy);
  }

  get isShared(): boolean {
    return (this.run?.sessions.size ?? 0) > 1;
  }

  /** The child's reason, while it says that it cannot lead this lane. */
  whyUnavailable({ lane }: Session): string | undefined {
    return this.run?.availability.reasonFor(lane);
  }

  /** The previous session of the lane must have ended. A session whose snapshot was declined is opened once more. */
  open(session: Session): void {
    const { run } = this;
    if (run === null || run.ending) {
      this.waiting.add(session);
      return this.startSoon();
    }
    run.sessions.set(session.lane, session);
    if (run.protocol !== null) this.greet(run, session);
  }

  /** From now on the lane's blocks go ahead of the work that can wait. */
  caughtUp({ lane }: Session): void {
    this.run?.serving.add(lane);
    this.quarantine.caughtUp(lane);
  }

  /** For a lane that is failing now. It gets the stderr tail only when that cannot be about another lane. */
  diagnose({ lane }: Session): { cause: Cause; stderrTail?: string | undefined } {
    const { run } = this;
    if (run?.sessions.has(lane) !== true) return { cause: 'own' };
    const own = run.pending.hasStale(lane) ? 'previous session' : 'own';
    const stderrTail = hasOpenedOthers(run, lane) ? undefined : run.child.stderrTail;
    const { culprit = run.sessions.size === 1 ? lane : undefined } = run;
    if (!run.ending || culprit === lane) return { cause: own, stderrTail };
    return culprit === undefined ? { cause: 'unknown', stderrTail } : { cause: { otherLane: culprit } };
  }

  /** Whether the lane may send a block now. If not, its session is resumed when it may. */
  admitBlock(session: Session): boolean {
    const { run } = this;
    if (run === null || run.ending || run.backlogged.has(session.lane)) return false;
    return run.sessions.size === 1 || run.scheduler.admitBlock(session.lane, () => session.resume());
  }

  /** Calls `send` when it is the lane's turn to write a snapshot, unless its session ends first. */
  scheduleSnapshot({ lane }: Session, send: () => void): void {
    this.run?.scheduler.scheduleSnapshot(lane, send);
  }

  send({ lane, timeouts = {} }: Session, message: SeqMessage): void {
    const { run } = this;
    if (run?.protocol == null || run.ending) return;
    const asked = requestOf(message, timeouts, !this.isIdle);
    if (asked !== undefined) {
      const request: Request = { ...asked, lane, sentAt: this.options.clock.now(), state: 'live' };
      run.scheduler.sent(request);
      run.pending.add(request);
    }
    const line = lineOf(message, run.protocol, lane);
    if (line !== '' && !run.child.send(line)) run.backlogged.add(lane);
  }

  /** Whether the present child has named this feature. */
  has(feature: Feature): boolean {
    return this.run?.features.includes(feature) ?? false;
  }

  /**
   * An older request than this lane's `produce`, or than its query with this id, is unanswered. If the child fails now,
   * those items or that query are not suspected.
   */
  isBehindOthers({ lane }: Session, queryId?: number): boolean {
    return this.run?.pending.isWaiting(lane, queryId === undefined ? 'produce' : 'query', queryId) ?? false;
  }

  /** The oldest unanswered request is one of this kind for this lane. */
  isWorkingOn({ lane }: Session, kind: RequestKind): boolean {
    const head = this.run?.pending.head;
    return head?.lane === lane && head.kind === kind;
  }

  /** Resolves when the session has ended; after the last one, when the child is gone. */
  async close(session: Session): Promise<void> {
    const { run } = this;
    const { lane } = session;
    if (this.waiting.delete(session)) {
      if (this.waiting.size === 0) this.cancelStart();
      return session.ended();
    }
    if (run?.sessions.get(lane) !== session) return;
    if (run.ending || run.sessions.size === 1) return this.end(run);
    if (run.opening.has(lane)) this.send(session, { type: 'close' });
    run.sessions.delete(lane);
    run.serving.delete(lane);
    run.availability.forget(lane);
    run.scheduler.cancel(lane);
    run.pending.cancel(lane);
    session.ended();
    // Not at once: when the sequencer stops, the other lanes are about to close too.
    await Promise.resolve();
    run.scheduler.dispatch();
  }

  /** The next child starts only when the last one is gone, because two would write to one state. */
  private startSoon(): void {
    if (this.run !== null || this.waiting.size === 0) return;
    const { clock, manyLanes } = this.options;
    this.cancelStart();
    if (clock.now() < this.notBefore) {
      this.cancelStart = clock.after(this.notBefore - clock.now(), () => this.startSoon());
      return;
    }
    if (manyLanes) this.notBefore = clock.now() + MIN_START_INTERVAL_MS;
    const sessions = [...this.waiting];
    this.waiting.clear();
    try {
      this.run = this.start(sessions);
    } catch (error) {
      for (const session of sessions) {
        session.broken(`the child process could not be started: ${(error as Error).message}`);
        session.ended();
      }
    }
  }

  private start(sessions: readonly Session[]): Run {
    const { clock, manyLanes, progress } = this.options;
    const { traits, quarantine } = this;
    const { helloMs = DEFAULT_TIMEOUTS.helloMs } = sessions[0]!.timeouts ?? {};
    const run: Run = {
      child: this.spawn(() => run),
      protocol: null,
      features: [],
      ending: false,
      hasReplied: false,
      reloadMs: 0,
      backlogged: new Set(),
      sessions: new Map(sessions.map((session) => [session.lane, session])),
      opening: new Map(),
      serving: new Set(),
      availability: new Availability(),
      pending: new PendingRequests(clock, traits, {
        settled: (request, ownMs) => {
          if (!run.serving.has(request.lane)) run.reloadMs += ownMs ?? 0;
          run.scheduler.settled(request, ownMs);
        },
        timedOut: (request) =>
          run.sessions.get(request.lane)?.broken(describeTimeout(request, run.hasReplied), 'timeout'),
        unresponsive: () => this.fail(run, 'it stopped responding', 'timeout'),
      }),
      scheduler: new ChildScheduler({
        clock,
        traits,
        isServing: (lane) => run.serving.has(lane),
        isSuspect: (lane) => quarantine.isSuspect(lane),
        isSilent: () => run.pending.isSilent,
      }),
      cancelHello: clock.after(helloMs, () =>
        this.fail(
          run,
          `the child process did not send its hello message within ${helloMs} ms; ${FLUSH_HINT}`,
          'timeout',
        ),
      ),
    };
    if (manyLanes && progress !== undefined)
      run.cancelProgress = watchLoading(clock, () => ({ ready: run.serving.size, total: run.sessions.size }), progress);
    run.child.onDrain(() => {
      const lanes = [...run.backlogged];
      run.backlogged.clear();
      for (const lane of lanes) run.sessions.get(lane)?.resume();
    });
    return run;
  }

  private spawn(runOf: () => Run): ChildProcess {
    const { spawn, maxBlockBytes } = this.options;
    const maxLineBytes = Math.ceil(maxBlockBytes / 3) * 4 + LINE_MARGIN_BYTES;
    return spawn(
      { env: { SEQUENCER_PROTOCOL: String(NEWEST_PROTOCOL), SEQUENCER_FEATURES }, maxLineBytes },
      {
        line: (text) => this.read(runOf(), text),
        tooLong: (start, maxBytes) => {
          const message = parseLongLine(start);
          if (message === null) this.fail(runOf(), `the child process wrote a line longer than ${maxBytes} bytes`);
          else this.hear(runOf(), message);
        },
        ended: (how, signal) => {
          const run = runOf();
          this.fail(run, `it ${how}`, signal === 'SIGKILL' || signal === 'SIGTERM' ? 'killed' : 'failed');
          this.run = null;
          for (const session of run.sessions.values()) session.ended();
          this.startSoon();
        },
      },
    );
  }

  private *read(run: Run, line: string): Interruptible {
    // A failed child may go on writing, and each line that is not JSON costs an exception.
    if (!run.ending) this.hear(run, yield* readChildLine(line, run.child.maskArguments));
  }

  private hear(run: Run, message: ChildMessage): void {
    if (run.ending) return;
    if (message.type === 'hello') return this.hello(run, message);
    const [lane] = run.protocol === 1 ? run.sessions.keys() : [message.lane];
    if (message.type === 'unavailable' || message.type === 'available') return this.setAvailability(run, lane, message);
    if (lane === undefined || !run.opening.has(lane)) {
      const when = run.protocol === null ? 'before its hello' : 'that does not refer to an open lane';
      return this.fail(run, `it wrote ${message.type === 'garbage' ? message.why : `${message.type} ${when}`}`);
    }
    if (this.settle(run, lane, message)) run.sessions.get(lane)?.hear(message, run.pending.lastWorkMs);
    if (message.type === 'ack' && run.pending.head === undefined) this.turns.refill();
    run.scheduler.dispatch();
  }

  private setAvailability(run: Run, lane: string | undefined, message: AvailabilityMessage): void {
    const { reason, height } = message.type === 'unavailable' ? message : { reason: undefined, height: undefined };
    const session = lane === undefined ? undefined : run.sessions.get(lane);
    if (lane === undefined || session !== undefined) run.availability.set(lane, reason);
    for (const one of lane === undefined ? run.sessions.values() : [session]) one?.availabilityChanged?.();
    if (height !== undefined && lane !== undefined) this.hear(run, { type: 'no block', lane, height });
  }

  /** Matches a message to its request. Returns false when it is a late reply to the lane's previous session. */
  private settle(run: Run, lane: string, message: LaneMessage): boolean {
    const kind = REQUEST_OF_REPLY[message.type];
    run.hasReplied = true;
    if (kind === undefined) return run.pending.givenUp(lane);
    if (!run.pending.answered(lane, kind, message.type === 'answer' ? message.id : undefined)) return false;
    if (kind === 'digest') this.quarantine.digested(lane);
    if (kind === 'open') run.opening.set(lane, false);
    return run.opening.get(lane) === false;
  }

  private hello(run: Run, hello: Hello): void {
    const { protocol, height, features } = hello;
    if (run.protocol !== null) return this.fail(run, 'the child process sent its hello message twice');
    if (protocol === 1 && this.options.manyLanes) {
      this.options.onSingleLaneChild?.();
      return this.fail(
        run,
        'the child process uses protocol 1, which supports only one lane; --lanes needs protocol 2',
      );
    }
    if (protocol === 1 && this.options.applies)
      return this.fail(
        run,
        'the child process uses protocol 1, whose `committed` messages carry no items; --apply needs protocol 2',
      );
    run.cancelHello();
    run.protocol = protocol;
    run.features = features;
    this.version = hello.version;
    this.warnings.hello(hello);
    if (protocol === 2) run.child.allowMore(RESULTS_BYTES);
    for (const session of run.sessions.values()) {
      session.greeted?.(hello);
      if (protocol === 2) this.greet(run, session);
      else {
        run.opening.set(session.lane, false);
        session.hear({ type: 'opened', height }, 0);
      }
    }
  }

  private greet(run: Run, session: Session): void {
    const { lane, cluster } = session;
    if (run.opening.has(lane)) run.opening.set(lane, true);
    const schedule = (offer?: SnapshotOffer | null): void => {
      if (offer === null || run.ending || run.sessions.get(lane) !== session) return;
      session.queued?.();
      const snapshot = offer && { height: offer.height, path: offer.path, version: offer.version };
      run.scheduler.scheduleOpen(lane, offer?.bytes ?? 0, () => {
        run.opening.set(lane, true);
        session.opening?.();
        this.send(session, { type: 'open', cluster, id: this.options.id, snapshot, bytes: offer?.bytes });
      });
    };
    if (this.has('snapshot')) void session.snapshot().then(schedule);
    else schedule();
  }

  private end(run: Run): Promise<void> {
    run.ending = true;
    run.cancelHello();
    run.cancelProgress?.();
    run.pending.stop();
    run.scheduler.stop();
    return run.child.end();
  }

  private fail(run: Run, why: string, kind: FailureKind = 'failed'): void {
    if (run.ending) return;
    void this.end(run);
    const candidates = run.pending.candidates;
    const lanes = new Set(candidates.map(({ lane }) => lane));
    run.culprit = lanes.size === 1 ? candidates[0]!.lane : run.scheduler.laneOnTrial;
    const request = candidates.find(({ lane }) => lane === run.culprit);
    // A child that is opening lanes may be concurrent without having shown it yet. A second wrong blame would cost the
    // lane its snapshot, so the next attempt must not overlap with the other lanes that may be at fault.
    const others = request?.kind === 'open' ? run.pending.lanes : [];
    for (const lane of request === undefined ? lanes : others) this.quarantine.suspect(lane);
    if (request !== undefined && [...run.sessions.keys()].some((lane) => lane !== request.lane))
      this.quarantine.strike(request, kind === 'timeout' ? 'hang' : 'crash', run.reloadMs);
    const reasonFor = (lane: string): string => (hasOpenedOthers(run, lane) ? withoutChildText(why) : why);
    if ([...run.sessions.keys()].every((lane) => reasonFor(lane) !== why))
      this.options.warn?.(`the child process failed: ${why}`);
    for (const session of run.sessions.values()) session.broken(reasonFor(session.lane), kind);
  }
}

/**
 * Lines on stderr and stray lines on stdout name no lane. They may quote an item of any lane that the child has opened,
 * even one that it has closed since, and whichever lane it was serving when it failed.
 */
function hasOpenedOthers({ opening }: Run, lane: string): boolean {
  return opening.size > (opening.has(lane) ? 1 : 0);
}
