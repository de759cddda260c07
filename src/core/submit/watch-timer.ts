// One timer for the watches of all waiting requests of a caller. Nearly every request is answered long before its watch
// is due, and would otherwise start and stop a timer of its own.
export interface Watched {
  onWatchDue(): void;
}

export class WatchTimer {
  /** When each is due, by `performance.now()`. */
  readonly #dueAt = new Map<Watched, number>();
  #timer: NodeJS.Timeout | undefined;
  #firesAt = Infinity;

  /** The timer does not keep the process alive, because the request does. */
  add(watched: Watched, afterMs: number): void {
    const dueAt = performance.now() + afterMs;
    this.#dueAt.set(watched, dueAt);
    if (dueAt < this.#firesAt) this.#schedule(dueAt);
  }

  delete(watched: Watched): void {
    this.#dueAt.delete(watched);
  }

  #schedule(firesAt: number): void {
    clearTimeout(this.#timer);
    this.#firesAt = firesAt;
    if (firesAt < Infinity) this.#timer = setTimeout(this.#fire, Math.max(1, firesAt - performance.now())).unref();
  }

  readonly #fire = (): void => {
    const now = Math.max(performance.now(), this.#firesAt);
    const due: Watched[] = [];
    let nextAt = Infinity;
    for (const [watched, dueAt] of this.#dueAt) {
      if (dueAt <= now) due.push(watched);
      else nextAt = Math.min(nextAt, dueAt);
    }
    this.#schedule(nextAt);
    for (const watched of due) if (this.#dueAt.delete(watched)) watched.onWatchDue();
  };
}
