// The renewal of a lease shares the event loop with every request. Work that callers can ask for in any amount takes
// turns here: together it gets one slice of time in each turn of the loop, in the order in which it began to wait.
export class Pace {
  /** Undefined until somebody works in this turn of the event loop. */
  #endsAt: number | undefined;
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
    else setImmediate(this.#release);
  };

  #hasTime(): boolean {
    if (this.#endsAt !== undefined) return performance.now() < this.#endsAt;
    this.#endsAt = performance.now() + this.sliceMs;
    setImmediate(() => (this.#endsAt = undefined));
    return true;
  }
}
