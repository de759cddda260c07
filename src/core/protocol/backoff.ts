// The one back-off: a pause that doubles with each failure in a row, up to a limit.

export interface Backoff {
  /** The pause after the first failure. */
  firstMs: number;
  mostMs: number;
}

/** The pause after `failures` failures in a row; 0 after none. */
export function backoffMs({ firstMs, mostMs }: Backoff, failures: number): number {
  return failures < 1 ? 0 : Math.min(mostMs, firstMs * 2 ** Math.min(failures - 1, 52));
}

/** From 0.5 to 1.5 times the pause, so that many callers do not return together. `unit` is random. */
export function jittered(ms: number, unit: number): number {
  return ms * (0.5 + unit);
}
