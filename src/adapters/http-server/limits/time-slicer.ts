// The renewal of a lease shares the event loop with every request. Work that callers can ask for in any amount takes
// turns here: together it gets one slice of time in each turn of the loop, in the order in which it began to wait.
import type { Interruptible } from '../../../core/ports/interruptible.js';

/**
 * A renewal needs several turns of the loop, and time for the nodes to answer. So after a turn this long, as on a busy
 * machine, the work rests for at least half as long.
 */
const LONG_TURN_MS = 200;
const PAUSE_MS = 20;
/**
 * Most of the work on a batch comes later: its block, its keys and its results. So the rest goes on while the loop is
 * so busy that a pause takes this long, up to a limit.
 */
const BUSY_PAUSE_MS = 50;
const MOST_REST_MS = 1000;

/** All paces of a server share one. Otherwise the work of one would fill the rest of another. */
export class EventLoopCooldown {
  /** Undefined while work may be done. */
  over: Promise<void> | undefined;

  after(turnMs: number): void {
    if (turnMs >= LONG_TURN_MS) this.over ??= untilLoopIsFree(turnMs / 2).then(() => (this.over = undefined));
  }
}

export class TimeSlicer {
  /** Undefined until somebody works in this turn of the event loop. */
  #endsAt: number | undefined;
  readonly #waiting: (() => void)[] = [];

  constructor(
    private readonly sliceMs: number,
    private readonly rest: EventLoopCooldown,
  ) {}

  /** Undefined: the caller may work now. */
  turn(): Promise<void> | undefined {
    if (this.#waiting.length === 0 && this.#hasTime()) return undefined;
    setImmediate(this.#release);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** For a caller that has its turn. It keeps its place between the steps, so no later caller overtakes it. */
  async inSteps<Result>(work: Interruptible<Result>): Promise<Result> {
    for (;;) {
      const step = work.next();
      if (step.done) return step.value;
      if (this.#hasTime()) continue;
      setImmediate(this.#release);
      await new Promise<void>((resolve) => this.#waiting.unshift(resolve));
    }
  }

  readonly #release = (): void => {
    if (this.#hasTime()) this.#waiting.shift()!();
    else if (this.rest.over) void this.rest.over.then(() => setImmediate(this.#release));
    else setImmediate(this.#release);
  };

  #hasTime(): boolean {
    if (this.rest.over) return false;
    const now = performance.now();
    if (this.#endsAt !== undefined) return now < this.#endsAt;
    this.#endsAt = now + this.sliceMs;
    setImmediate(() => this.#endTurn(now));
    return true;
  }

  #endTurn(beganAt: number): void {
    this.#endsAt = undefined;
    this.rest.after(performance.now() - beganAt);
  }
}

async function untilLoopIsFree(leastMs: number): Promise<void> {
  const beganAt = performance.now();
  for (;;) {
    const pausedAt = performance.now();
    await new Promise((done) => setTimeout(done, PAUSE_MS));
    const now = performance.now();
    const isFree = now - pausedAt < BUSY_PAUSE_MS;
    if (now - beganAt >= Math.min(isFree ? leastMs : Infinity, MOST_REST_MS)) return;
  }
}
