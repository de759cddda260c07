// Divides the rows of the overview among its panels, so that none is blank while another hides content. Pure.

export interface RowRequest {
  /** What the panel gets in any case, if it has that much content. */
  min: number;
  /** What its whole content takes. */
  max: number;
  /** Spare rows go to the lowest number first. Panels with the same number share them equally. */
  rank: number;
}

/** The rows of each panel. Their sum exceeds `total` only if the minimums do. */
export function shareRows<Name extends string>(
  total: number,
  requests: Record<Name, RowRequest>,
): Record<Name, number> {
  const shares = Object.entries<RowRequest>(requests).map(([name, { min, max, rank }]) => ({
    name,
    max,
    rank,
    rows: Math.min(min, max),
  }));
  for (let spare = shares.reduce((left, { rows }) => left - rows, total); spare > 0; spare -= 1) {
    const [next] = shares.filter(({ rows, max }) => rows < max).sort((a, b) => a.rank - b.rank || a.rows - b.rows);
    if (next === undefined) break;
    next.rows += 1;
  }
  return Object.fromEntries(shares.map(({ name, rows }) => [name, rows])) as Record<Name, number>;
}
