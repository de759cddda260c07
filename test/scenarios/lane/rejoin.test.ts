// How soon a former leader follows again. The bound is in virtual time, because a busy machine would break a real one.
import { expect, test } from 'vitest';
import { Site } from '../../sim/copies/site.js';

/** A quarter of the lease. */
const REJOIN_MS = 250;

test.each([
  ['case 8: a killed leader is started again', 'kill', 'start'],
  ['case 26: a leader wakes after its lease has ended', 'pause', 'wake'],
] as const)('%s → it follows at once', async (_, leave, comeBack) => {
  const site = await new Site({ sequencers: 2, capBytes: 1_000_000 }).start();
  await site.commit(3);
  const former = site.leader!;
  const successor = site.processes.find((one) => one !== former)!;
  former[leave]();
  await site.settle();
  void successor.sequencer!.submit([{ key: 'missed', data: Buffer.from('missed') }]);
  await site.settle();
  expect(former.store.head().height).toBeLessThan(successor.store.head().height);

  former[comeBack]();
  await site.clock.runUntil(site.clock.now() + REJOIN_MS);
  expect(former.sequencer!.status().role).toBe('follower');
  expect(former.store.head()).toEqual(successor.store.head());
});
