// Limits how many moving lanes a process copies at once. Lanes that catch up share the child process, so if many began
// together under load, each would fall behind faster than it advances. Pure: the caller gives the time.

const MAX_COPYING = 4;
/** A lane that takes longer keeps copying, but no longer holds up the others. */
const TURN_MS = 15_000;

export class ArrivalQueue {
  private startedAt = new Map<string, number>();
  private waiting = new Set<string>();

  isWaiting(lane: string): boolean {
    return this.waiting.has(lane);
  }

  /** `behind` are the moving lanes that have not caught up, in order. Returns whether one may start now. */
  advance(behind: readonly string[], now: number): boolean {
    const { startedAt: before, waiting } = this;
    this.startedAt = new Map(behind.flatMap((lane) => (before.has(lane) ? [[lane, before.get(lane)!]] : [])));
    const copying = [...this.startedAt.values()].filter((at) => now - at < TURN_MS).length;
    const queued = behind.filter((lane) => !before.has(lane));
    for (const lane of queued.splice(0, MAX_COPYING - copying)) this.startedAt.set(lane, now);
    this.waiting = new Set(queued);
    return [...waiting].some((lane) => !this.waiting.has(lane));
  }
}
