// One exec child for the lanes of a process (docs/EXEC.md). Each lane has a session with it, from `open` to `close`.
// The child is started with the first session and ended with the last one. So a lane that fails alone is opened again
// in the same child, and the only lane of a process gets a new child. What cannot be laid to one lane fails them all.
import { lineOf, NEWEST_PROTOCOL, parseChildLine, type LaneMessage, type SeqMessage } from './child-messages.js';
import { Child, type ChildOptions } from './child-process.js';

export interface HostOptions extends Pick<ChildOptions, 'command' | 'args' | 'env' | 'cwd' | 'clock' | 'log'> {
  /** Of the sequencer. */
  id: string;
  /** The process runs many lanes, so its child has to speak version 2. */
  manyLanes: boolean;
  /** Of the lane with the largest blocks. */
  maxBlockBytes: number;
  /** From SIGTERM to SIGKILL. */
  killAfterMs?: number;
}

/** One lane as the host knows it. */
export interface Session {
  cluster: string;
  lane: string;
  hear(message: LaneMessage): void;
  /** The child failed as a whole. `ended` follows when it is gone. */
  broken(why: string): void;
  /** The pipe takes lines again. */
  drained(): void;
  /** The next session of this lane may begin. */
  ended(): void;
}

/** One life of the child. */
interface Run {
  child: Child;
  /** Null before its hello. */
  protocol: 1 | 2 | null;
  ending: boolean;
  sessions: Map<string, Session>;
  /** For each lane that was ever opened: true until its `opened`. Answers before that are of its former session. */
  opening: Map<string, boolean>;
  /** Lanes whose `open` was sent after the last line of the child. */
  unheard: Set<string>;
  /** Lanes with an unanswered `produce`, the oldest first. */
  asked: Set<string>;
}

/** Space in a line for everything except the base64 of the block's data. */
const LINE_MARGIN_BYTES = 64 * 1024;
/** Each lane has its own back-off. Together they start a child at most this often. */
const LEAST_LIFE_MS = 1000;

export class ChildHost {
  private run: Run | null = null;
  /** They wait for the next child. */
  private readonly waiting = new Set<Session>();
  private notBefore = -Infinity;
  private cancelStart = (): void => {};

  constructor(private readonly options: HostOptions) {}

  /** The former session of the lane must have ended. */
  open(session: Session): void {
    const { run } = this;
    if (run === null || run.ending) {
      this.waiting.add(session);
      return this.startSoon();
    }
    run.sessions.set(session.lane, session);
    if (run.protocol !== null) this.greet(run, session);
  }

  /** False when the pipe is full: wait for `drained`. */
  send({ lane }: Session, message: SeqMessage): boolean {
    const { run } = this;
    if (run?.protocol == null || run.ending) return true;
    if (message.type === 'produce') run.asked.add(lane);
    const line = lineOf(message, run.protocol, lane);
    return line === '' || run.child.send(line);
  }

  /** The child owes an older `produce` of another lane. If it fails now, the items of this lane are not suspected. */
  isBehindOthers({ lane }: Session): boolean {
    const [oldest] = this.run?.asked ?? [];
    return this.run?.asked.has(lane) === true && oldest !== lane;
  }

  /** Resolves when the session has ended; after the last one, when the child is gone. */
  async close(session: Session, how: 'failed' | 'done'): Promise<void> {
    const { run } = this;
    const { lane } = session;
    if (this.waiting.delete(session)) {
      if (this.waiting.size === 0) this.cancelStart();
      return session.ended();
    }
    if (run?.sessions.get(lane) !== session) return;
    if (run.sessions.size === 1) run.ending = true;
    if (how === 'failed' && (run.protocol === null || run.unheard.has(lane)))
      this.fail(run, 'it says nothing any more');
    if (run.ending) return run.child.end();
    this.send(session, { type: 'close' });
    run.sessions.delete(lane);
    if (how === 'done') run.asked.delete(lane);
    session.ended();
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
    const { env, maxBlockBytes, killAfterMs = 2000 } = this.options;
    const maxLineBytes = Math.ceil(maxBlockBytes / 3) * 4 + LINE_MARGIN_BYTES;
    const child = new Child(
      { ...this.options, env: { ...env, SEQUENCER_PROTOCOL: String(NEWEST_PROTOCOL) }, maxLineBytes, killAfterMs },
      {
        line: (text) => this.hear(run, text),
        garbage: (why) => this.fail(run, `it wrote ${why}`),
        ended: (how) => {
          this.fail(run, `it ${how}`);
          this.run = null;
          for (const session of run.sessions.values()) session.ended();
          this.startSoon();
        },
      },
    );
    child.onDrain(() => run.sessions.forEach((session) => session.drained()));
    const run: Run = {
      ...{ child, protocol: null, ending: false, opening: new Map(), unheard: new Set(), asked: new Set() },
      sessions: new Map(sessions.map((session) => [session.lane, session])),
    };
    return run;
  }

  private hear(run: Run, text: string): void {
    if (run.ending) return;
    run.unheard.clear();
    const message = parseChildLine(text);
    if (message.type === 'hello') return this.hello(run, message);
    const [lane] = run.protocol === 1 ? run.sessions.keys() : [message.lane];
    const opening = lane === undefined ? undefined : run.opening.get(lane);
    if (lane === undefined || opening === undefined) {
      const when = run.protocol === null ? 'before its hello' : 'without a lane that was opened';
      return this.fail(run, `it wrote ${message.type === 'garbage' ? message.why : `${message.type} ${when}`}`);
    }
    if (message.type !== 'ack') run.asked.delete(lane);
    if (opening && (message.type === 'ack' || message.type === 'block')) return;
    if (message.type === 'opened') run.opening.set(lane, false);
    run.sessions.get(lane)?.hear(message);
  }

  private hello(run: Run, { protocol, height }: { protocol: 1 | 2; height: number }): void {
    if (run.protocol !== null) return this.fail(run, 'it said hello twice');
    if (protocol === 1 && this.options.manyLanes)
      return this.fail(run, 'it speaks protocol 1, which knows one lane; --lanes needs protocol 2');
    run.protocol = protocol;
    for (const session of run.sessions.values()) {
      run.opening.set(session.lane, false);
      if (protocol === 1) session.hear({ type: 'opened', height });
      else this.greet(run, session);
    }
  }

  private greet(run: Run, session: Session): void {
    const { lane, cluster } = session;
    run.opening.set(lane, true);
    run.unheard.add(lane);
    this.send(session, { type: 'open', cluster, id: this.options.id });
  }

  private fail(run: Run, why: string): void {
    if (run.ending) return;
    run.ending = true;
    void run.child.end();
    for (const session of run.sessions.values()) session.broken(why);
  }
}
