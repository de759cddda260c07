// How long `seq stepdown --revoke` watches a leader before it takes the lock.
import { expect, test } from 'vitest';
import { leaderWatchMs } from '../../../../../src/core/inspect/view/sequencers/lease.js';
import type { SequencerRow } from '../../../../../src/core/inspect/view/sequencers/presence.js';

test.each([
  [{ alive: true, blockTimeMs: 1000 }, 1500],
  [{ alive: true, blockTimeMs: 5000 }, 7500],
  [{ alive: true, blockTimeMs: 100, restMs: 1500 }, 2250],
  [{ alive: false, blockTimeMs: 5000 }, 2000],
])('revoke: a leader with %o → watched for %i ms', (said, ms) => {
  expect(leaderWatchMs('a', [{ id: 'a', ttlMs: 15_000, ...said } as SequencerRow])).toBe(ms);
});
