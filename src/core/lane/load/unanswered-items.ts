// Counts the items of a lane's open submissions by caller. The limit on connections bounds the callers. Pure.
import type { LoadSummary } from '../../base/load.js';

export class UnansweredItems {
  private readonly byCaller = new Map<string, number>();

  /** A negative number removes items. */
  add(caller: string, items: number): void {
    const total = (this.byCaller.get(caller) ?? 0) + items;
    if (total === 0) this.byCaller.delete(caller);
    else this.byCaller.set(caller, total);
  }

  /** `queuedItems` includes the items of submissions that have timed out, for which nobody else may be blamed. */
  findMajority(queuedItems: number): LoadSummary['floodingCaller'] {
    const callers = [...this.byCaller];
    const unanswered = callers.reduce((sum, [, items]) => sum + items, 0);
    const total = Math.max(queuedItems, unanswered);
    const [name, items = 0] = callers.find(([, own]) => own > total / 2) ?? [];
    return name ? { name, percent: Math.floor((100 * items) / total) } : undefined;
  }
}
