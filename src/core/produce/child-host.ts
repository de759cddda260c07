// One exec child for the lanes of a process (docs/EXEC.md). Each lane has a session with it, from `open` to `close`.
// The child is started with the first session and ended with the last one. So a lane that fails alone is opened again
// in the same child, and the only lane of a process gets a new child. A failure that cannot be attributed to one lane
// fails all lanes.
import type { ChildProcess, SpawnChild } from '../base/child-process.js';
import type { Interruptible } from '../base/interruptible.js';
import type { Clock } from '../base/ports.js';
import { lineOf, NEWEST_PROTOCOL, parseLongLine, readChildLine, RESULTS_BYTES } from './child-messages.js';
import type { ChildMessage, Feature, Hello, LaneMessage, SeqMessage, SnapshotPlace } from './child-messages.js';
import { ChildWarnings } from './child-warnings.js';
import { HangingLanes } from './hanging-lanes.js';
import { LateDigests } from './late-digests.js';
import { OwedReplies } from './owed-replies.js';
import { QueryPipe } from './queries.js';
import { ResultMemory } from './results.js';

export interface HostOptions {
  spawn: SpawnChild;
  clock: Clock;
  /** Of the sequencer. */
  id: string;
  /** The process runs many lanes, so its child has to speak version 2. */
  manyLanes: boolean;
  /** The child only applies items (`--apply`), so it has to speak version 2. */
  applies?: boolean;
  /** Of the lane with the largest blocks. */
  maxBlockBytes: number;
  /** A mistake of the child that concerns all its lanes, and does not end it. */
  warn?: (text: string) => void;
}

/** `hung`: at a query. `late`: with a block. `killed`: from outside, so nothing that it was asked is to blame. */
export type FailureKind = 'failed' | 'hung' | 'late' | 'killed';

/** One lane as the host knows it. */
export interface Session {
  cluster: string;
  lane: string;
  /** The child has said hello. */
  greeted?(hello: Hello): void;
  /** The snapshot that `open` offers, if any. Null: the session has ended meanwhile. */
  snapshot(): Promise<SnapshotPlace | undefined | null>;
  hear(message: LaneMessage): void;
  /** The child failed as a whole. `ended` follows when it is gone. */
  broken(why: string, kind?: FailureKind): void;
  /** The pipe takes lines again. */
  drained(): void;
  /** The next session of this lane may begin. */
  ended(): void;
}

/** One life of the child. */
interface Run {
  child: ChildProcess;
  /** Null before its hello. */
  protocol: 1 | 2 | null;
  features: readonly Feature[];
  /** When it wrote its last line. */
  heardAt: number;
  ending: boolean;
  sessions: Map<string, Session>;
  /** For each lane that was ever opened: true until its `opened`. Answers before that are of its former session. */
  opening: Map<string, boolean>;
  /** Lanes whose `open` was sent after the last line of the child. */
  unheard: Set<string>;
  owed: OwedReplies;
}

/** Space in a line for everything except the base64 of the block's data. */
const LINE_MARGIN_BYTES = 64 * 1024;
/** A child that misses a deadline, and has been silent this long, hangs for all its lanes. */
const HUNG_MS = 1000;
/** Each lane has its own back-off. Together they start a child at most this often. */
const LEAST_LIFE_MS = 1000;

export class ChildHost {
  readonly resultMemory = new ResultMemory();
  readonly queryPipe = new QueryPipe();
  /** The lanes whose snapshot the child is writing. It may answer for no lane meanwhile. */
  readonly snapshotting = new Set<object>();
  /** When the child last finished a snapshot. */
  snapshottedAt = -Infinity;
  /** As in the last hello. */
  version: string | undefined;
  readonly warnings = new ChildWarnings((text) => this.options.warn?.(text));
  readonly hanging: HangingLanes;
  readonly digests: LateDigests;
  private run: Run | null = null;
  /** They wait for the next child. */
  private readonly waiting = new Set<Session>();
  private notBefore = -Infinity;
  private cancelStart = (): void => {};

  constructor(private readonly options: HostOptions) {
    this.hanging = new HangingLanes(options.clock);
    this.digests = new LateDigests(options.clock, () => this.snapshotting.size > 0);
  }

  /** The former session of the lane must have ended. A session whose snapshot was declined is opened once more. */
  open(session: Session): void {
    const { run } = this;
    if (run === null || run.ending) {
      this.waiting.add(session);
      return this.startSoon();
    }
    run.sessions.set(session.lane, session);
    if (run.protocol !== null) this.greet(run, session);
  }

  /**
   * Of a lane that is failing now. `elsewhere`: the child has ended or hangs at a message of that other lane.
   * `isStuck`: it is still at a block of this lane's former session. A lane gets the last words only when they cannot
   * be about another one.
   */
  circumstances({ lane }: Session): {
    elsewhere?: string | undefined;
    isStuck?: boolean;
    lastWords?: string | undefined;
  } {
    const { run } = this;
    if (run?.sessions.has(lane) !== true) return {};
    const { oldest } = run.owed;
    const isOwn = (oldest?.lane ?? lane) === lane;
    const lastWords = run.sessions.size === 1 || (run.ending && isOwn) ? run.child.stderrTail : undefined;
    const elsewhere = !isOwn && (run.ending || this.isSilent(run)) ? oldest?.lane : undefined;
    const isStuck = isOwn && oldest?.request === 'committed' && run.opening.get(lane) === true;
    return { elsewhere, isStuck, lastWords };
  }

  /** False when the pipe is full: wait for `drained`. */
  send({ lane }: Session, message: SeqMessage): boolean {
    const { run } = this;
    if (run?.protocol == null || run.ending) return true;
    const { type } = message;
    if (type === 'open' || type === 'committed' || type === 'produce' || type === 'digest') run.owed.asked(lane, type);
    if (type === 'query') run.owed.asked(lane, type, message.id);
    const line = lineOf(message, run.protocol, lane);
    return line === '' || run.child.send(line);
  }

  /** Whether the present child has named this feature. */
  has(feature: Feature): boolean {
    return this.run?.features.includes(feature) ?? false;
  }

  /**
   * The child owes an older reply than the one to this lane's `produce`, or to its query with this id. If the child
   * fails now, those items or that query are not suspected.
   */
  isBehindOthers({ lane }: Session, queryId?: number): boolean {
    const owed = this.run?.owed;
    if (queryId === undefined) return owed?.isBehind(['produce', 'query', 'digest'], lane, 'produce') ?? false;
    return owed?.isBehind(['open', 'committed', 'produce', 'query', 'digest'], lane, 'query', queryId) ?? false;
  }

  /** When the child last got done with its oldest message or a snapshot, and when with a query that was the oldest. */
  get progress(): Pick<OwedReplies, 'advancedAt' | 'answeredAt'> {
    return this.run?.owed ?? { advancedAt: -Infinity, answeredAt: -Infinity };
  }

  /** Resolves when the session has ended; after the last one, when the child is gone. */
  async close(session: Session, how: FailureKind | 'done'): Promise<void> {
    const { run } = this;
    const { lane } = session;
    // Also for a lane that had failed before: no `opened` will ever say that the child is done with its messages.
    if (how === 'done' && (run?.sessions.get(lane) ?? session) === session) run?.owed.forget(lane);
    if (this.waiting.delete(session)) {
      if (this.waiting.size === 0) this.cancelStart();
      return session.ended();
    }
    if (run?.sessions.get(lane) !== session) return;
    const isMute = how === 'failed' && (run.protocol === null || run.unheard.has(lane));
    const hungAt = isMute || how === 'late' ? this.laneOfHang(run, lane) : undefined;
    if (hungAt !== undefined) this.hanging.hung(hungAt);
    if (run.sessions.size === 1) run.ending = true;
    if (isMute || hungAt !== undefined) this.fail(run, 'it says nothing any more');
    if (how === 'hung' && this.isSilent(run)) this.fail(run, `it hangs at a query of lane ${lane}`);
    if (run.ending) return run.child.end();
    this.send(session, { type: 'close' });
    run.sessions.delete(lane);
    session.ended();
  }

  private isSilent({ heardAt }: Run): boolean {
    return this.options.clock.now() - heardAt >= HUNG_MS;
  }

  /**
   * The lane at whose block the child hangs as a whole, when `lane` has missed a deadline. A lane's own late block does
   * not show that: the child may serve the others meanwhile. A message that has waited in vain behind that block does.
   */
  private laneOfHang(run: Run, lane: string): string | undefined {
    const { oldest } = run.owed;
    if (run.ending || oldest?.request !== 'committed' || !this.isSilent(run)) return undefined;
    return oldest.lane !== lane || (run.unheard.has(lane) && run.sessions.size > 1) ? oldest.lane : undefined;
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
    if (manyLanes) this.notBefore = clock.now() + LEAST_LIFE_MS;
    const sessions = [...this.waiting];
    this.waiting.clear();
    try {
      this.run = this.start(sessions);
    } catch (error) {
      for (const session of sessions) {
        session.broken(`it could not be started: ${(error as Error).message}`);
        session.ended();
      }
    }
  }

  private start(sessions: readonly Session[]): Run {
    const { spawn, maxBlockBytes } = this.options;
    const maxLineBytes = Math.ceil(maxBlockBytes / 3) * 4 + LINE_MARGIN_BYTES;
    const child = spawn(
      { env: { SEQUENCER_PROTOCOL: String(NEWEST_PROTOCOL) }, maxLineBytes },
      {
        line: (text) => this.read(run, text),
        tooLong: (start, maxBytes) => {
          const message = parseLongLine(start);
          if (message === null) this.fail(run, `it wrote a line longer than ${maxBytes} bytes`);
          else this.hear(run, message);
        },
        ended: (how, signal) => {
          this.fail(run, `it ${how}`, signal === 'SIGKILL' || signal === 'SIGTERM' ? 'killed' : 'failed');
          this.run = null;
          for (const session of run.sessions.values()) session.ended();
          this.startSoon();
        },
      },
    );
    child.onDrain(() => run.sessions.forEach((session) => session.drained()));
    const run: Run = {
      child,
      protocol: null,
      ending: false,
      opening: new Map(),
      unheard: new Set(),
      features: [],
      heardAt: this.options.clock.now(),
      owed: new OwedReplies(this.options.clock),
      sessions: new Map(sessions.map((session) => [session.lane, session])),
    };
    return run;
  }

  private *read(run: Run, line: string): Interruptible {
    // A failed child may go on writing, and each line that is not JSON costs an exception.
    if (!run.ending) this.hear(run, yield* readChildLine(line));
  }

  private hear(run: Run, message: ChildMessage): void {
    if (run.ending) return;
    run.unheard.clear();
    run.heardAt = this.options.clock.now();
    if (message.type === 'hello') return this.hello(run, message);
    const [lane] = run.protocol === 1 ? run.sessions.keys() : [message.lane];
    const opening = lane === undefined ? undefined : run.opening.get(lane);
    if (lane === undefined || opening === undefined) {
      const when = run.protocol === null ? 'before its hello' : 'without a lane that was opened';
      return this.fail(run, `it wrote ${message.type === 'garbage' ? message.why : `${message.type} ${when}`}`);
    }
    if (message.type === 'ack') run.owed.replied(lane, 'committed');
    if (message.type === 'block') run.owed.replied(lane, 'produce');
    if (message.type === 'answer') run.owed.replied(lane, 'query', message.id);
    if (message.type === 'digested') run.owed.replied(lane, 'digest');
    if (message.type === 'snapshotted') run.owed.advancedAt = run.heardAt;
    const isReply = message.type !== 'opened' && message.type !== 'failed' && message.type !== 'garbage';
    if (opening && isReply) return;
    if (!isReply) run.owed.forget(lane);
    if (message.type === 'opened') run.opening.set(lane, false);
    run.sessions.get(lane)?.hear(message);
  }

  private hello(run: Run, hello: Hello): void {
    const { protocol, height, features } = hello;
    if (run.protocol !== null) return this.fail(run, 'it said hello twice');
    if (protocol === 1 && this.options.manyLanes)
      return this.fail(run, 'it speaks protocol 1, which knows one lane; --lanes needs protocol 2');
    if (protocol === 1 && this.options.applies)
      return this.fail(run, 'it speaks protocol 1, which has no items in `committed`; --apply needs protocol 2');
    run.protocol = protocol;
    run.features = features;
    this.version = hello.version;
    this.warnings.hello(hello);
    if (protocol === 2) run.child.allowMore(RESULTS_BYTES);
    for (const session of run.sessions.values()) {
      run.opening.set(session.lane, false);
      session.greeted?.(hello);
      if (protocol === 1) session.hear({ type: 'opened', height });
      else this.greet(run, session);
    }
  }

  private greet(run: Run, session: Session): void {
    const { lane, cluster } = session;
    run.opening.set(lane, true);
    const open = (snapshot?: SnapshotPlace | null): void => {
      if (snapshot === null) return;
      run.unheard.add(lane);
      this.send(session, { type: 'open', cluster, id: this.options.id, ...(snapshot && { snapshot }) });
    };
    if (this.has('snapshot')) void session.snapshot().then(open);
    else open();
  }

  private fail(run: Run, why: string, kind?: FailureKind): void {
    if (run.ending) return;
    run.ending = true;
    void run.child.end();
    for (const session of run.sessions.values()) session.broken(why, kind);
  }
}
