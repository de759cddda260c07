// The renewal of a lease shares the event loop with every request. Work that callers can ask for in any amount takes
// turns here: together it gets one slice of time in each turn of the loop, in the order in which it began to wait.

/** A renewal needs several turns of the loop. So after a turn this long, as on a busy machine, the work rests. */
const LONG_TURN_MS = 200;
const REST_MS = 20;
/**
 * Most of the work on a batch comes later: its block, its keys and its results. So the rest goes on while the loop is
 * so busy that a pause takes this long, up to a limit.
 */
const BUSY_PAUSE_MS = 50;
const MOST_REST_MS = 1000;

export class Pace {
  /** Undefined until somebody works in this turn of the event loop. */
  #endsAt: number | undefined;
  #rest: Promise<void> | undefined;
  readonly #waiting: (() => void)[] = [];

  constructor(private readonly sliceMs: number) {}

  /** Undefined: the caller may work now. */
  turn(): Promise<void> | undefined {
    if (this.#waiting.length === 0 && this.#hasTime()) return undefined;
    setImmediate(this.#release);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  readonly #release = (): void => {
    if (this.#hasTime()) this.#waiting.shift()!();
    else if (this.#rest) void this.#rest.then(() => setImmediate(this.#release));
    else setImmediate(this.#release);
  };

  #hasTime(): boolean {
    if (this.#rest) return false;
    const now = performance.now();
    if (this.#endsAt !== undefined) return now < this.#endsAt;
    this.#endsAt = now + this.sliceMs;
    setImmediate(() => this.#endTurn(now));
    return true;
  }

  #endTurn(beganAt: number): void {
    this.#endsAt = undefined;
    if (performance.now() - beganAt < LONG_TURN_MS) return;
    this.#rest = untilLoopIsFree().then(() => (this.#rest = undefined));
  }
}

async function untilLoopIsFree(): Promise<void> {
  const endsAt = performance.now() + MOST_REST_MS;
  for (;;) {
    const pausedAt = performance.now();
    await new Promise((done) => setTimeout(done, REST_MS));
    const now = performance.now();
    if (now - pausedAt < BUSY_PAUSE_MS || now >= endsAt) return;
  }
}
