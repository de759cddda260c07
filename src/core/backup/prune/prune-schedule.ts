// When does a sequencer prune its backup? A prune costs a few requests for each lane, so it waits for more rounds
// where there are more lanes. Finding what an age needs reads each lane's window of keys, so that is rarer.

const LEAST_ROUNDS = 10;
const ROUNDS_PER_LANE = 2;
/** A backup holds up to this part of its age more than it must, and never more than a day. */
const AGE_SHARE = 0.1;
const DAY_MS = 86_400_000;

export interface FinishedRound {
  lanes: number;
  hasWritten: boolean;
  hasPurgedData?: boolean | undefined;
}

export class PruneSchedule {
  private rounds = 0;
  private written = 0;
  private roundsSincePurge = Infinity;
  private expiredAtMs = -Infinity;
  /** Between the wall clock and the monotonic one, at the first round. */
  private offsetMs: number | undefined;

  /** `keepMs` is Infinity where files are only merged, and undefined where only a purge causes a prune. */
  constructor(private readonly keepMs: number | undefined) {}

  /** The flags of the prune that is due after this round, if one is. */
  after(
    { lanes, hasWritten, hasPurgedData = false }: FinishedRound,
    { nowMs, wallMs, isBusy }: { nowMs: number; wallMs: number; isBusy: boolean },
  ): string[] | undefined {
    this.offsetMs ??= wallMs - nowMs;
    this.rounds++;
    if (hasWritten) this.written++;
    this.roundsSincePurge++;
    if (isBusy) return undefined;
    if (hasPurgedData && this.roundsSincePurge >= LEAST_ROUNDS) {
      this.roundsSincePurge = 0;
      return [];
    }
    if (this.keepMs === undefined || this.rounds < LEAST_ROUNDS) return undefined;
    const expires = this.keepMs < Infinity && nowMs - this.expiredAtMs >= Math.min(DAY_MS, AGE_SHARE * this.keepMs);
    // Of writers that take turns, the one that writes also merges.
    if (!expires && this.written < Math.max(LEAST_ROUNDS, ROUNDS_PER_LANE * lanes)) return undefined;
    this.rounds = 0;
    this.written = 0;
    if (expires) this.expiredAtMs = nowMs;
    // A prune counts by the wall clock. One that has leapt ahead must not cost the backup that much of its age.
    const leapMs = Math.max(0, Math.round(wallMs - nowMs - this.offsetMs));
    return expires ? [`--keep=${this.keepMs + leapMs}ms`] : [];
  }
}
