// Divides a bounded resource of the server (body memory, feeds, connections) among its lanes, so that a busy lane
// cannot lock the others out. The pool is twice the limit of one lane, and a lane never holds more than it leaves free.
// So a lane alone gets exactly its limit, n busy lanes get 1/(n+1) of the pool each, and room is left for a lane that
// holds nothing.
export class Shares {
  readonly #held = new Map<string, number>();
  #total = 0;
  #pool = 0;

  /** `greed`: a lane may hold this many times what it leaves free. The pool is then that much closer to the limit. */
  constructor(private readonly greed = 1) {}

  /** What all lanes hold together. */
  get total(): number {
    return this.#total;
  }

  /** `limit`: what this lane may hold alone. The pool follows the largest one, so that each lane can reach its own. */
  hasRoom(lane: string, amount: number, limit: number): boolean {
    this.#pool = Math.max(this.#pool, limit + limit / this.greed);
    const held = (this.#held.get(lane) ?? 0) + amount;
    return held <= limit && held <= this.greed * (this.#pool - this.#total - amount);
  }

  /** A negative amount gives back. */
  add(lane: string, amount: number): void {
    const held = (this.#held.get(lane) ?? 0) + amount;
    this.#total += amount;
    if (held === 0) this.#held.delete(lane);
    else this.#held.set(lane, held);
  }
}
