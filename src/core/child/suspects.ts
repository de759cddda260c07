// Finds the items that make the child fail. A client sends its item again until it has a receipt, so one item that the
// child cannot take would end one term after another. Items that were there twice when the child failed are suspects. A
// suspect is offered alone, after a block without it has shown that the child works. If the child fails once more, the
// item is set aside and refused with the child's reason. An outage can look the same, so after a pause the item gets
// another trial.
import { itemDigest } from '../format/chain/items.js';
import type { Clock, Item } from '../ports/ports.js';
import { backoffMs } from '../protocol/backoff.js';

/** Failures with an item that make it a suspect. */
const SUSPECT = 2;
/** Each timeout stops the lane for a lease, so one is enough to make suspects of so few items. */
const FEW_ITEMS = 16;
const MOST_SUSPECTS = 50_000;
const MOST_SET_ASIDE = 1000;
/** Only the last deadlines are compared, so that a lease that has become shorter does not postpone a trial for good. */
const RECENT_DEADLINES = 5;
const TRIAL_PAUSE = { firstMs: 30_000, mostMs: 3_600_000 };

export class Suspects {
  /** How often the child failed while it was offered this item. */
  private readonly failures = new Map<string, number>();
  private readonly aside = new Map<string, { why: string; trials: number; until: number }>();
  /** `down`: the child has failed with items and without any. It gets none until it has made a block. */
  private child: 'working' | 'failed' | 'down' = 'working';
  /** The lane's budget: after a failed trial, no item gets one until then. */
  private nextTrialAt = -Infinity;
  /** The deadlines of the last requests for a block. The last one is that of the current request. */
  private readonly deadlinesMs: number[] = [];

  constructor(private readonly clock: Clock) {}

  /** The leader asks for a block, and waits this long for it. */
  recordDeadline(deadlineMs: number): void {
    if (this.deadlinesMs.push(deadlineMs) > RECENT_DEADLINES) this.deadlinesMs.shift();
  }

  /** How many items, from the front, may be offered now. */
  offerable(items: readonly Item[]): number {
    if (this.child === 'down') return 0;
    if (this.isEmpty) return items.length;
    const first = items.findIndex((item) => this.isSuspect(nameOf(item)));
    if (first < 0) return items.length;
    if (first > 0) return first;
    return this.child === 'working' && !this.isDeadlineShort ? 1 : 0;
  }

  /** A failure at this offer sets its only item aside. */
  isTrial(offered: readonly Item[]): boolean {
    return offered.length === 1 && !this.isEmpty && this.isSuspect(nameOf(offered[0]!));
  }

  /** The child answered for these items. */
  passed(offered: readonly Item[], taken: number): void {
    this.child = 'working';
    if (this.isEmpty) return;
    for (const name of offered.slice(0, taken).map(nameOf)) {
      this.failures.delete(name);
      this.aside.delete(name);
    }
  }

  /** The child failed while it was asked for a block of these items. `mayBeCause`: nothing else explains it. */
  failed(offered: readonly Item[], why: string, mayBeCause: boolean, isTimeout = false): void {
    const now = this.clock.now();
    const alone = offered.length === 1 ? nameOf(offered[0]!) : '';
    if (this.aside.has(alone)) this.nextTrialAt = now + TRIAL_PAUSE.firstMs;
    if (!mayBeCause || this.child === 'down') return;
    this.child = offered.length === 0 && this.failures.size > 0 ? 'down' : 'failed';
    // Otherwise every item that waited during an outage would need a block of its own afterwards.
    if (this.child === 'down') return this.failures.clear();
    if (this.isSuspect(alone)) {
      const trials = (this.aside.get(alone)?.trials ?? 0) + 1;
      this.failures.delete(alone);
      // This item explains the failures. Many further trials would cost more than one failure at a second culprit.
      if (this.failures.size > FEW_ITEMS) for (const name of this.failures.keys()) this.failures.set(name, SUSPECT - 1);
      return keep(this.aside, alone, { why, trials, until: now + backoffMs(TRIAL_PAUSE, trials) }, MOST_SET_ASIDE);
    }
    const weight = isTimeout && offered.length <= FEW_ITEMS ? SUSPECT : 1;
    for (const name of offered.map(nameOf))
      keep(this.failures, name, (this.failures.get(name) ?? 0) + weight, MOST_SUSPECTS);
  }

  /** Why this item is refused now; null when it is not. */
  refusal(item: Item): string | null {
    const found = this.aside.size === 0 ? undefined : this.aside.get(nameOf(item));
    return found !== undefined && this.clock.now() < Math.max(found.until, this.nextTrialAt) ? found.why : null;
  }

  /** For `status`, while items are refused. */
  get warning(): string | undefined {
    if (this.aside.size === 0) return undefined;
    const now = this.clock.now();
    const refused = [...this.aside.values()].filter(({ until }) => now < Math.max(until, this.nextTrialAt));
    if (refused.length === 0) return undefined;
    const items = refused.length === 1 ? '1 item is' : `${refused.length} items are`;
    return `${items} refused with ITEM_SET_ASIDE after a failure of the child process (${refused.at(-1)!.why})`;
  }

  private get isEmpty(): boolean {
    return this.failures.size + this.aside.size === 0;
  }

  /** The leader has used up much of its lease, so a timeout would say little about the item. */
  private get isDeadlineShort(): boolean {
    return (this.deadlinesMs.at(-1) ?? Infinity) < Math.max(...this.deadlinesMs) / 2;
  }

  private isSuspect(name: string): boolean {
    return this.aside.has(name) || (this.failures.get(name) ?? 0) >= SUSPECT;
  }
}

function nameOf({ key, data }: Item): string {
  return `${itemDigest(data)} ${key ?? ''}`;
}

/** The oldest ones are forgotten. */
function keep<T>(map: Map<string, T>, name: string, value: T, most: number): void {
  map.delete(name);
  map.set(name, value);
  for (const oldest of map.keys()) {
    if (map.size <= most) return;
    map.delete(oldest);
  }
}
