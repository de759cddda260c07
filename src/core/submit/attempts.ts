// The attempts that may have committed items without a receipt. A retry states the age of the first one, so that a
// sequencer can tell a key that it has forgotten from one that it has never seen.

/** The monotonic clock stops while a machine is suspended, and the wall clock can be set back, so both are kept. */
export interface SendTime {
  readonly sentAt: number;
  readonly sentAtWallMs: number;
}

/** In a list, both fields ascend. So an item's first attempt is the first one that reaches its number. */
export interface Attempt {
  /** The number of the last item that was sent. */
  lastItem: number;
  sentAtWallMs: number;
}

/**
 * The `lastItem` of an attempt that is assumed for resume state that records no attempts. Items are
 * committed in order, so the attempt cannot have committed anything after the first item that a later run adds.
 */
export const UNKNOWN_LAST_ITEM = Number.MAX_SAFE_INTEGER;

export function isRecorded({ lastItem }: Attempt): boolean {
  return lastItem !== UNKNOWN_LAST_ITEM;
}

export function ageMsOf({ sentAt, sentAtWallMs }: SendTime): number {
  return Math.ceil(Math.max(0, performance.now() - sentAt, Date.now() - sentAtWallMs));
}

/** For an attempt of another call or process. */
export function withSendTime({ lastItem, sentAtWallMs }: Attempt): Attempt & SendTime {
  return { lastItem, sentAtWallMs, sentAt: performance.now() - Math.max(0, Date.now() - sentAtWallMs) };
}

/** An attempt that repeats only items of earlier ones is left out. */
export function withAttempt<One extends Attempt>(attempts: readonly One[], next: One): readonly One[] {
  return next.lastItem > (attempts.at(-1)?.lastItem ?? 0) ? [...attempts, next] : attempts;
}
