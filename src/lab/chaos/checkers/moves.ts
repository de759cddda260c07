// Is no lane bounced? Placement leaves a lane with a new leader for some leases before it moves it again.
import type { Anomaly, History } from '../history.js';
import { only } from '../history.js';

/** Stated here once more on purpose: a checker does not take its rule from the code that it checks. */
const REST_LEASES = 3;

export function lanesRest(history: History): Anomaly[] {
  const moves = only(history, 'move').sort((a, b) => a.atLeases - b.atLeases);
  return moves.flatMap((move, at) => {
    const leases = move.atLeases - (moves[at - 1]?.atLeases ?? -Infinity);
    if (leases >= REST_LEASES) return [];
    const what = `${move.who} moved the lane only ${leases.toFixed(1)} lease periods after the lane's last move`;
    return [{ checker: 'lanes rest', what, witness: [moves[at - 1], move] }];
  });
}
