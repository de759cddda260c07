// Detects a disk that stalls under the local store (docs/PROTOCOL.md sections 5 and 6). Receipts wait for the sync, so
// a sequencer that cannot sync must not lead. A disk may hang for minutes and report no error. This file measures every
// sync against one bound. After a sync that took too long, one that is in time shows that the disk has recovered.
import { pause } from '../base/pause.js';
import type { Clock } from '../ports/ports.js';
import type { Height } from '../protocol/types.js';

export interface DiskWatchOptions {
  clock: Clock;
  /** A sync that takes longer than this is a stall. */
  boundMs: number;
  /** Syncs a write that changes nothing. Absent: the store's own writes are all there is to measure. */
  check?: () => Promise<void>;
  /** The sequencer has stopped: the disk, or a store that is closed, is not asked any more. */
  over(): boolean;
  /** Called once when the disk stalls, and once when it recovers. */
  changed(): void;
  /** `tookMs` excludes the wait for earlier syncs. */
  synced(height: Height, tookMs: number): void;
}

export class DiskWatch {
  /** Blocks that wait for their sync, in order. */
  private readonly waiting: { height: Height; since: number }[] = [];
  private lastDone = -Infinity;
  /** `tookMs` is null where another lane has found the stall. */
  private late: { tookMs: number | null } | null = null;
  private stalls = false;
  private timer = false;
  private checking = false;

  constructor(private readonly options: DiskWatchOptions) {}

  /** True while the disk does not sync, and after that until a sync was in time. */
  get stalled(): boolean {
    return this.stalls;
  }

  /** Describes the stall; '' while it syncs in time. */
  get why(): string {
    if (!this.stalls) return '';
    const first = this.waiting[0];
    const sinceMs = Math.round(this.stillMs());
    if (first !== undefined && sinceMs > this.options.boundMs)
      return `its disk has not synced block ${first.height} for ${sinceMs} ms`;
    if (this.heard) return 'its disk stalled while another lane was writing, and is still slow';
    return `its disk took ${Math.round(this.late?.tookMs ?? sinceMs)} ms for a sync, and is still slow`;
  }

  /** The stall is known from another lane. */
  get heard(): boolean {
    return this.late?.tookMs === null;
  }

  /** Another lane on this disk has found that it stalls. A lane that rests would not notice before work comes. */
  hear(): void {
    if (this.stalls) return;
    this.late = { tookMs: null };
    this.tell();
    void this.check();
  }

  /** Measures the sync of one block. The blocks come in order, and so do their syncs. */
  follow(height: Height, synced: Promise<void>): void {
    const block = { height, since: this.options.clock.now() };
    this.waiting.push(block);
    this.arm();
    synced.then(
      () => this.done(block),
      () => this.waiting.splice(0), // A store that failed ends the process.
    );
  }

  private done({ height, since }: { height: Height; since: number }): void {
    this.waiting.shift();
    const { clock, boundMs } = this.options;
    const now = clock.now();
    // Time is counted from the last completed sync at the earliest, so that a queue that moves is not taken for a
    // stall.
    const tookMs = now - Math.max(since, this.lastDone);
    this.lastDone = now;
    this.options.synced(height, tookMs);
    if (tookMs > boundMs) this.late = { tookMs };
    else if (now - since <= boundMs) this.late = null;
    this.tell();
    if (this.late) void this.check();
  }

  /** How long a block has waited without any sync completing, in ms. */
  stillMs(): number {
    const first = this.waiting[0];
    return first === undefined ? 0 : this.options.clock.now() - Math.max(first.since, this.lastDone);
  }

  private arm(): void {
    if (this.timer) return;
    this.timer = true;
    const { clock, boundMs } = this.options;
    clock.after(Math.max(0, boundMs - this.stillMs()) + 1, () => {
      this.timer = false;
      this.tell();
      if (this.waiting.length > 0 && !this.stalls) this.arm();
    });
  }

  private tell(): void {
    const stalls = this.late !== null || this.stillMs() > this.options.boundMs;
    if (stalls === this.stalls) return;
    this.stalls = stalls;
    this.options.changed();
  }

  /** While nobody leads there may be nothing to sync. So the disk is tested with a write that changes nothing. */
  private async check(): Promise<void> {
    const { clock, boundMs, check, over } = this.options;
    if (this.checking) return;
    this.checking = true;
    while (this.late !== null && !over()) {
      const since = clock.now();
      if (check === undefined) this.late = null;
      else await check().catch(() => {}); // A store that failed ends the process by its own error.
      if (check !== undefined && this.late !== null && clock.now() - since <= boundMs) this.late = null;
      this.tell();
      if (this.late !== null) await pause(clock, boundMs / 2);
    }
    this.checking = false;
  }
}
