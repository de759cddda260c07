// Folds consecutive heights that the nodes hold alike into one row, for `seq stream inspect` and `seq watch`. Pure.

/** Fewer rows than this are shown one by one. */
const MIN_RUN = 3;
/** Where nodes hold different things at a height, each height is shown separately. */
export const RUN_CLASSES: ReadonlySet<string> = new Set(['committed', 'undetermined', 'missing', 'trimmed']);

export function foldRuns<Row>(rows: readonly Row[], continues: (one: Row, next: Row) => boolean): Row[][] {
  const runs: Row[][] = [];
  for (const row of rows) {
    const last = runs.at(-1);
    if (last !== undefined && continues(last.at(-1)!, row)) last.push(row);
    else runs.push([row]);
  }
  return runs.flatMap((run) => (run.length < MIN_RUN ? run.map((row) => [row]) : [run]));
}
