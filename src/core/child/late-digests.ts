// A child with a large state gives no digest with most blocks. If it has the feature `digest`, it is asked for one when
// a lane falls quiet, so that the state at the head is recorded and compared (docs/EXEC.md, "Large states"). The lanes
// of a child take turns, and share one budget of time.
import type { Clock } from '../ports/ports.js';
import type { Cancel } from '../ports/schedule.js';

const QUIET_MS = 50;
/** The pause after a digest is this many times as long as the digest took, so they get less than 5 % of the time. */
const PAUSE_FACTOR = 20;
/** A process that was suspended has measured more than the digest. */
const LONGEST_PAUSE_MS = 60_000;
const AT_STOP_MS = 1000;

export interface DigestLane {
  /** The child has applied every block that it was sent. */
  isIdle(): boolean;
  ask(): void;
}

export class LateDigests {
  /** When each lane applied its last block, the earliest first. */
  private readonly due = new Map<DigestLane, number>();
  private readonly asked = new Map<DigestLane, { at: number; cancel?: Cancel; done?: () => void }>();
  private notBefore = -Infinity;
  private cancelTurn: Cancel | undefined;

  /** `isBusy`: an answer would wait for other work, and so seem costly. */
  constructor(
    private readonly clock: Clock,
    private readonly isBusy: () => boolean,
  ) {}

  acknowledged(lane: DigestLane, lacksDigest: boolean): void {
    this.due.delete(lane);
    if (!lacksDigest) return;
    this.due.set(lane, this.clock.now());
    this.plan();
  }

  /** False when the lane was not asked. */
  answered(lane: DigestLane): boolean {
    const asked = this.asked.get(lane);
    if (asked === undefined) return false;
    const now = this.clock.now();
    this.notBefore = now + Math.min(LONGEST_PAUSE_MS, PAUSE_FACTOR * (now - asked.at));
    this.forget(lane);
    return true;
  }

  /** Another build may start next, so the last digest does not wait for its turn. Undefined: none is lacking. */
  beforeStop(lane: DigestLane): Promise<void> | undefined {
    if (this.due.has(lane) && !this.asked.has(lane)) this.ask(lane);
    const asked = this.asked.get(lane);
    if (asked === undefined || asked.done !== undefined) return undefined;
    return new Promise((resolve) => {
      asked.cancel = this.clock.after(AT_STOP_MS, resolve);
      asked.done = resolve;
    });
  }

  forget(lane: DigestLane): void {
    const asked = this.asked.get(lane);
    asked?.cancel?.();
    asked?.done?.();
    this.asked.delete(lane);
    this.due.delete(lane);
    this.cancelTurn?.();
    this.cancelTurn = undefined;
    this.plan();
  }

  private plan(leastMs = 0): void {
    if (this.cancelTurn !== undefined || this.asked.size > 0) return;
    const [since] = this.due.values();
    if (since === undefined) return;
    const waitMs = Math.max(since + QUIET_MS, this.notBefore) - this.clock.now();
    this.cancelTurn = this.clock.after(Math.max(leastMs, Math.ceil(waitMs)), () => this.takeTurn());
  }

  private takeTurn(): void {
    this.cancelTurn = undefined;
    if (this.isBusy()) return this.plan(QUIET_MS);
    for (const [lane, since] of this.due) {
      if (this.asked.size > 0 || since + QUIET_MS > this.clock.now()) break;
      // A lane that is not idle comes again with its next acknowledgement.
      this.due.delete(lane);
      if (lane.isIdle()) this.ask(lane);
    }
    this.plan();
  }

  private ask(lane: DigestLane): void {
    this.asked.set(lane, { at: this.clock.now() });
    lane.ask();
  }
}
