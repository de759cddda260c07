// Finds the next leader for submissions that wait here. Its first block may reach this follower late, so the follower
// probes for it: soon at first, then ever more rarely, until the regular polls are just as frequent.
import type { Clock } from '../../ports/ports.js';
import { TIMES } from '../../timings/times.js';

export class LeaderSearch {
  private since: number | null = null;
  private cancel: (() => void) | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly pollMs: number,
    private readonly probe: () => void,
  ) {}

  /** `wanted`: somebody waits, and no leader is known. Called after each probe, and when somebody begins to wait. */
  update(wanted: boolean): void {
    if (!wanted) {
      this.cancel?.();
      this.cancel = this.since = null;
      return;
    }
    const now = this.clock.now();
    this.since ??= now;
    if (this.cancel !== null || now - this.since > this.pollMs) return;
    this.cancel = this.clock.after(Math.max(TIMES.retryMs, (now - this.since) / 2), () => {
      this.cancel = null;
      this.probe();
    });
  }
}
