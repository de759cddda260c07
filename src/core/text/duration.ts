// Prints a length of time for people: one number, one unit.

/** Where a reader needs more precision than whole seconds. */
export interface DurationStyle {
  /** A shorter time is printed in milliseconds. */
  millisecondsBelowMs?: number;
  /** A shorter time is printed in seconds with one decimal, unless it is printed in milliseconds. */
  tenthsBelowMs?: number;
  /** Omits the space before the unit, so that a table cell is one word. */
  isCompact?: boolean;
}

export function duration(ms: number, style: DurationStyle = {}): string {
  const text = withUnit(ms, style);
  return style.isCompact ? text.replace(' ', '') : text;
}

function withUnit(ms: number, { millisecondsBelowMs = -Infinity, tenthsBelowMs = -Infinity }: DurationStyle): string {
  if (ms < millisecondsBelowMs) return `${Math.round(ms)} ms`;
  if (ms < tenthsBelowMs) return `${(ms / 1000).toFixed(1)} s`;
  const s = Math.round(ms / 1000);
  return s < 120
    ? `${s} s`
    : s < 7200
      ? `${Math.round(s / 60)} min`
      : s < 172_800
        ? `${Math.round(s / 3600)} h`
        : `${Math.round(s / 86_400)} days`;
}
