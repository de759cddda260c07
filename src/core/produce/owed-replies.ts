// The replies that a child owes, over all its lanes, in the order in which they were asked for. Most children read one
// line at a time, so a message waits for all older ones. This order says which message a failure is laid to, and from
// when the child's time for a message counts.
import type { Clock } from '../base/ports.js';

export type Request = 'open' | 'committed' | 'produce' | 'query' | 'digest';

interface Owed {
  lane: string;
  request: Request;
  /** Of a query. */
  id: number | undefined;
}

export class OwedReplies {
  /** When the child last answered a query that was ahead of everything else. */
  answeredAt = -Infinity;
  /** When the child last got done with something that was ahead of everything else. */
  advancedAt = -Infinity;
  private readonly all = new Set<Owed>();
  private readonly byLane = new Map<string, Owed[]>();

  constructor(private readonly clock: Clock) {}

  asked(lane: string, request: Request, id?: number): void {
    const owed: Owed = { lane, request, id };
    this.all.add(owed);
    if (this.byLane.get(lane)?.push(owed) === undefined) this.byLane.set(lane, [owed]);
  }

  replied(lane: string, request: Request, id?: number): void {
    const owed = this.find(lane, request, id);
    if (owed === undefined) return;
    const ofLane = this.byLane.get(lane)!;
    ofLane.splice(ofLane.indexOf(owed), 1);
    if (this.remove(owed) && request === 'query') this.answeredAt = this.advancedAt;
  }

  forget(lane: string): void {
    for (const owed of this.byLane.get(lane) ?? []) this.remove(owed);
    this.byLane.delete(lane);
  }

  /** True when this reply is owed, and so is an older one of the kinds in `among`. */
  isBehind(among: readonly Request[], lane: string, request: Request, id?: number): boolean {
    const own = this.find(lane, request, id);
    if (own === undefined) return false;
    for (const owed of this.all) if (among.includes(owed.request)) return owed !== own;
    return false;
  }

  /** What a child is working at, if it reads one line at a time. */
  get oldest(): Readonly<Owed> | undefined {
    const [oldest] = this.all;
    return oldest;
  }

  private find(lane: string, request: Request, id: number | undefined): Owed | undefined {
    return this.byLane.get(lane)?.find((owed) => owed.request === request && owed.id === id);
  }

  /** True when it was the oldest. */
  private remove(owed: Owed): boolean {
    const [oldest] = this.all;
    this.all.delete(owed);
    if (oldest === owed) this.advancedAt = this.clock.now();
    return oldest === owed;
  }
}
