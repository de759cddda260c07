// What one child process has said about its ability to lead (docs/EXEC.md, "Unavailable"). The latest message counts.

export class Availability {
  private ofAllLanes: string | undefined;
  private readonly byLane = new Map<string, string | undefined>();

  /** Undefined while the lane is available. */
  reasonFor(lane: string): string | undefined {
    return this.byLane.has(lane) ? this.byLane.get(lane) : this.ofAllLanes;
  }

  /** Without a lane, it concerns all lanes, including those that are opened later. */
  set(lane: string | undefined, reason: string | undefined): void {
    if (lane !== undefined) return void this.byLane.set(lane, reason);
    this.byLane.clear();
    this.ofAllLanes = reason;
  }

  forget(lane: string): void {
    this.byLane.delete(lane);
  }
}
