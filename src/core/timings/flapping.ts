// When repeated unplanned failovers are reported. The writer and the readers of a heartbeat share these values.
export const FLAPPING = {
  windowMs: 15 * 60_000,
  minFailovers: 2,
  /** Bounds the heartbeat. */
  maxFailovers: 20,
} as const;
