// Lets many lanes share one pool of connections. A fixed limit would let the requests of a stalled lane occupy the
// whole pool, so a request counts against the shared limit only for a moment. Each lane also has a limit of its own.
import type { Borrower, Lender } from './http-pool.js';

/** A request that has lasted this long is waiting for its lane, and no longer counts against the shared limit. */
const STALLED_MS = 50;

export class SharedConnections {
  readonly #gates: Gates;

  /** `maxRequests`: to one origin, both for the recent requests of all lanes and for all requests of one lane. */
  constructor(
    private readonly pool: () => Lender,
    private readonly maxRequests: number,
  ) {
    this.#gates = new Gates(maxRequests, STALLED_MS);
  }

  forLane(): Lender {
    const own = new Gates(this.maxRequests, Infinity);
    return {
      lend: (endpoint, borrower) =>
        own.enter(endpoint.origin, borrower, () =>
          this.#gates.enter(endpoint.origin, borrower, () => this.pool().lend(endpoint, borrower)),
        ),
      dropIdle: () => this.pool().dropIdle(),
    };
  }
}

interface Gate {
  /** When each was admitted, the oldest first. */
  admitted: Map<Borrower, number>;
  waiting: { borrower: Borrower; proceed(): void }[];
  timer?: NodeJS.Timeout | undefined;
}

/** A semaphore for each origin, whose permits expire. */
class Gates {
  readonly #byOrigin = new Map<string, Gate>();

  constructor(
    private readonly permits: number,
    private readonly expiryMs: number,
  ) {}

  enter(origin: string, borrower: Borrower, proceed: () => void): void {
    const gate = this.#byOrigin.getOrInsert(origin, { admitted: new Map(), waiting: [] });
    gate.waiting.push({ borrower, proceed });
    void borrower.answer.then(() => gate.admitted.delete(borrower) && this.#admit(origin, gate));
    this.#admit(origin, gate);
  }

  #admit(origin: string, gate: Gate): void {
    const { admitted, waiting } = gate;
    while (waiting.length > 0 && (admitted.size < this.permits || this.#expireOldest(origin, gate))) {
      const { borrower, proceed } = waiting.shift()!;
      if (borrower.isSettled) continue;
      admitted.set(borrower, performance.now());
      proceed();
    }
    if (admitted.size === 0 && this.#byOrigin.get(origin) === gate) this.#byOrigin.delete(origin);
  }

  /** False if the oldest permit is still valid. The waiting requests are then looked at again when it expires. */
  #expireOldest(origin: string, gate: Gate): boolean {
    const [borrower, admittedAt] = gate.admitted.entries().next().value!;
    const leftMs = admittedAt + this.expiryMs - performance.now();
    if (leftMs <= 0) return gate.admitted.delete(borrower);
    if (leftMs < Infinity)
      gate.timer ??= setTimeout(() => {
        gate.timer = undefined;
        this.#admit(origin, gate);
      }, Math.ceil(leftMs)).unref();
    return false;
  }
}
