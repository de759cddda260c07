// A drained process takes its store off the roster only after it has reported its end, and that step can fail.
// Automatic recovery would then wait for a store that never returns.
import { sleep, type Waiter } from '../../base/pause.js';
import { SeqError } from '../../errors/errors.js';
import { seq } from '../../errors/steps.js';
import { isOn } from '../../protocol/roster.js';
import { readRoster, type RosterAt } from './edit-roster.js';

const POLL_MS = 200;
const TIMEOUT_MS = 10_000;

/** Resolves when the roster no longer lists the store that this sequencer has just run. Throws PARTIAL. */
export async function awaitDeparture(sequencer: string, at: RosterAt & Waiter): Promise<void> {
  // An older store of the same sequencer may be absent, and is not meant.
  const candidates = new Set<string>();
  let wasUnreadable = false;
  for (const endAt = at.clock.now() + TIMEOUT_MS; ; await sleep(at, POLL_MS)) {
    const { roster, posts, trouble } = await readRoster(at);
    // Its heartbeat may have expired while the roster could not be read.
    wasUnreadable ||= trouble !== '';
    for (const { id, isLive } of posts)
      if ((isLive || wasUnreadable) && roster.stores.get(id)?.name === sequencer) candidates.add(id);
    const listed = [...candidates].filter((id) => roster.stores.has(id));
    if (trouble === '' && (listed.length === 0 || !isOn(roster))) return;
    if (at.clock.now() < endAt) continue;
    throw new SeqError({
      code: 'PARTIAL',
      message: `${sequencer} has handed over its lanes, but automatic recovery may still wait for its store`,
      why: trouble === '' ? 'the store is still on the roster' : `the roster cannot be read: ${trouble}`,
      changed: 'some',
      next: [seq('store forget', ...listed, { 'dry-run': true })],
    });
  }
}
