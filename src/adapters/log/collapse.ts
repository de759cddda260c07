// Collapses repeated log lines, so that a node that is down for an hour does not hide the important line. Two lines are
// the same when kind, names and words are the same; numbers may differ. The first line is written at once. Repeats
// within a time window are counted. One summary is written when the window ends, when the memory bound is reached, or
// at the end. Every line that is left out is counted. A change of state is never a repeat. It is written at once, after
// the summaries of the earlier lines about the same subject. A line that reports an ongoing failure is written in full
// only once. For as long as it repeats, each window has only its summary.

export interface Repeats<T> {
  /** The last of the repeated lines. */
  line: T;
  times: number;
}

/** What a line is about. */
export interface Topic {
  /** For example, one node. */
  subject: string;
  /** The state that the subject has now. Undefined for a line that reports no state, such as an alarm. */
  state?: string;
  /** The lane that reports it. When many lanes report the same change, only the first one is written. */
  reporter?: string;
}

interface Seen<T> {
  until: number;
  last: T | undefined;
  times: number;
  topic: Topic | undefined;
  isOngoing: boolean;
  /** Who has reported this line, and whether that reporter has reported another state since. */
  reporters: Map<string, { hasLeft: boolean }>;
}

export class Collapser<T> {
  readonly #seen = new Map<string, Seen<T>>();

  constructor(
    private readonly options: {
      windowMs: number;
      maxKinds: number;
      now: () => number;
      summary: (repeats: Repeats<T>) => void;
    },
  ) {}

  /** True: write it now. False: it was counted. */
  admit(key: string, line: T, topic?: Topic, { isOngoing = false } = {}): boolean {
    const now = this.options.now();
    const reporter = topic?.reporter ?? '';
    if (now >= (this.#seen.get(key)?.until ?? Infinity)) this.#endWindow(key, now);
    if (topic?.state !== undefined) this.#noteState(key, topic, reporter);
    const known = this.#seen.get(key);
    if (known) {
      known.times += 1;
      known.last = line;
      known.reporters.set(reporter, { hasLeft: false });
      return false;
    }
    if (this.#seen.size >= this.options.maxKinds) this.#tell(this.#seen.keys().next().value as string);
    const reporters = new Map([[reporter, { hasLeft: false }]]);
    this.#seen.set(key, { until: now + this.options.windowMs, last: undefined, times: 0, topic, isOngoing, reporters });
    return true;
  }

  /** Writes the summaries that are due; all of them when `all`. */
  flush(all = false): void {
    const now = this.options.now();
    for (const [key, { until }] of [...this.#seen]) {
      if (all) this.#tell(key);
      else if (now >= until) this.#endWindow(key, now);
    }
  }

  get kinds(): number {
    return this.#seen.size;
  }

  #noteState(key: string, { subject, state }: Topic, reporter: string): void {
    const known = this.#seen.get(key);
    const hasReturned = known?.reporters.get(reporter)?.hasLeft === true;
    for (const [otherKey, other] of [...this.#seen]) {
      if (other.topic?.subject !== subject) continue;
      if (hasReturned) this.#tell(otherKey);
      else if (other.topic.state !== state) {
        if (known === undefined) this.#summarize(other);
        if (other.topic.state !== undefined && other.reporters.has(reporter))
          other.reporters.set(reporter, { hasLeft: true });
      }
    }
  }

  #endWindow(key: string, now: number): void {
    const known = this.#seen.get(key);
    if (!known?.isOngoing || known.times === 0) return this.#tell(key);
    this.#summarize(known);
    known.until = now + this.options.windowMs;
  }

  #tell(key: string): void {
    const known = this.#seen.get(key);
    this.#seen.delete(key);
    if (known) this.#summarize(known);
  }

  #summarize(seen: Seen<T>): void {
    if (seen.last !== undefined) this.options.summary({ line: seen.last, times: seen.times });
    seen.last = undefined;
    seen.times = 0;
  }
}

/** What makes two lines the same: their text without numbers. Names with digits (r1, seq-2) stay different. */
export function sameness(...parts: string[]): string {
  return parts
    .map((part) => part.replace(/(?<![A-Za-z0-9_-])\d+(?:\.\d+)?/g, '#'))
    .join('\u0000')
    .slice(0, 500);
}
