// I19: no item is committed above the height of a confirmed freeze before that freeze expires.
import type { Checker } from '../history.js';

/** A leader reads the nodes' clocks with an error of up to half a round trip. */
const CLOCK_ERROR_MS = 100;

export const frozen: Checker = ({ entries }) =>
  entries.flatMap((freeze) => {
    if (freeze.is !== 'freeze') return [];
    const commit = entries.find(
      (entry) =>
        entry.is === 'event' &&
        entry.event.type === 'committed' &&
        entry.event.height > freeze.height &&
        (entry.event.items ?? 0) > 0 &&
        entry.t < freeze.expiresAt - CLOCK_ERROR_MS,
    );
    const what = `an item was committed above the frozen height ${freeze.height}`;
    return commit ? [{ checker: 'frozen', what, witness: [freeze, commit] }] : [];
  });
