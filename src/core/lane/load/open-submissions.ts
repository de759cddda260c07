// The submissions of a lane that have no response yet. Every request enters and leaves, so this is a linked list,
// which hashes nothing. Pure.
import type { LoadSummary } from '../../ports/load.js';

interface Submission {
  items: number;
  caller: string;
  startedAt: number;
  older: Submission | undefined;
  newer: Submission | undefined;
}

export class OpenSubmissions {
  items = 0;
  private oldest: Submission | undefined;
  private newest: Submission | undefined;

  get oldestAt(): number | undefined {
    return this.oldest?.startedAt;
  }

  firstStartAfter(time: number): number | undefined {
    let one = this.oldest;
    while (one && one.startedAt <= time) one = one.newer;
    return one?.startedAt;
  }

  /** Returns the function that removes the submission, which must be called once. */
  add(items: number, caller: string, startedAt = 0): () => void {
    const submission: Submission = { items, caller, startedAt, older: this.newest, newer: undefined };
    if (this.newest) this.newest.newer = submission;
    else this.oldest = submission;
    this.newest = submission;
    this.items += items;
    return () => this.remove(submission);
  }

  *[Symbol.iterator](): Iterator<Submission> {
    for (let one = this.oldest; one; one = one.newer) yield one;
  }

  private remove(submission: Submission): void {
    const { older, newer, items } = submission;
    if (older) older.newer = newer;
    else this.oldest = newer;
    if (newer) newer.older = older;
    else this.newest = older;
    // A removed entry in the old generation would keep all later ones alive until a full garbage collection.
    submission.older = submission.newer = undefined;
    this.items -= items;
  }
}

/** `queuedItems` includes the items of submissions that have timed out, for which nobody else may be blamed. */
export function findFloodingCaller(open: readonly Submission[], queuedItems: number): LoadSummary['floodingCaller'] {
  const byCaller = new Map<string, number>();
  for (const { caller, items } of open) byCaller.set(caller, (byCaller.get(caller) ?? 0) + items);
  const unanswered = open.reduce((sum, { items }) => sum + items, 0);
  const total = Math.max(queuedItems, unanswered);
  const [name, items = 0] = [...byCaller].find(([, own]) => own > total / 2) ?? [];
  return name ? { name, percent: Math.floor((100 * items) / total) } : undefined;
}
