// A seeded search in which cordons race with failovers. One sequencer always survives, and it may be cordoned.
import assert from 'node:assert/strict';
import { Prng } from '../../sim/random.js';
import { LEASE_MS, type CordonSite } from './site.js';

const ROUNDS = 4;
const IDS = ['a', 'b', 'c'];

/** Returns the longest time between two receipts of a lane. */
export async function raceFailovers(site: CordonSite, seed: number): Promise<number> {
  const prng = new Prng(seed, 'cordons');
  const gapMs = await site.longestGapMs(async () => {
    for (let round = 0; round < ROUNDS; round++) await Promise.all([command(site, prng), fail(site, prng)]);
  });
  assert(gapMs <= 3 * LEASE_MS, `a lane stalled for ${gapMs} ms`);
  await site.settle();
  const cordoned = await site.cordoned();
  await site.until('no cordoned sequencer leads', async () =>
    [...(await site.leaders())].every((id) => !cordoned.includes(id) || cordoned === 'abc'),
  );
  return gapMs;
}

async function command(site: CordonSite, prng: Prng): Promise<void> {
  const id = prng.pick([...IDS, ...(await site.leaders()).repeat(3)]);
  const words = ['cordon', id, prng.chance(0.25) ? '--undo' : '--yes', '--timeout', '10s'];
  await site.type(words, prng.chance(0.2) ? prng.int(1, 30) : undefined);
}

async function fail(site: CordonSite, prng: Prng): Promise<void> {
  await site.stage.sleep(prng.int(0, prng.pick([30, 600, 1200])));
  const survivor = prng.pick(IDS);
  for (const id of IDS.filter((one) => one !== survivor && prng.chance(0.75))) {
    const signal = prng.pick(['SIGKILL', 'SIGTERM', 'SIGSTOP'] as const);
    site.note(`# ${signal} to ${id}`);
    if (signal !== 'SIGSTOP') void site.stop(id, signal);
    else for (const { running } of site.processesOf(id)) running?.signal(signal);
  }
  const node = prng.chance(0.3) ? prng.pick(site.members()) : undefined;
  if (node) await site.killServer(node);
  // Longer than the bound, so that no stall is ended by the return of a sequencer.
  await site.stage.sleep(4 * LEASE_MS);
  if (node) await site.startServer(node);
  for (const { running } of site.services) running?.signal('SIGCONT');
  site.startAll();
  await site.stage.sleep(2 * LEASE_MS);
}
