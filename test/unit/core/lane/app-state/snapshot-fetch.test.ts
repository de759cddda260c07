// Which source supplies a snapshot, and how long a silent one delays it, in virtual time.
import { expect, test } from 'vitest';
import { pause } from '../../../../../src/core/base/pause.js';
import { SnapshotFetch } from '../../../../../src/core/lane/app-state/snapshot-fetch.js';
import { ManualClock } from '../../../../support/memory/manual-clock.js';

const ID = `0000000000000009-${'a'.repeat(64)}`;

test.each([
  { backupMs: 2000, oldCopy: [ID], installed: ['the backup', 2000] },
  { backupMs: 60_000, oldCopy: [ID], installed: ['an old copy', 5000] },
  { backupMs: 60_000, oldCopy: [], installed: ['the backup', 60_000] },
])('the backup lists after $backupMs ms → $installed', async ({ backupMs, oldCopy, installed }) => {
  const clock = new ManualClock();
  const installs: unknown[] = [];
  const options = {
    clock,
    peers: [],
    emit() {},
    store: { head: () => ({ height: 0 }) },
    schedule: { fleetUrls: () => ['old'] },
  };
  const ports = {
    folder: { held: async () => [], install: async ({ name }: { name: string }) => installs.push([name, clock.now()]) },
    turns: { disk: (work: () => unknown) => work() },
    peer: () => ({ name: 'an old copy', list: async () => oldCopy }),
    backup: async () => ({ name: 'the backup', list: () => pause(clock, backupMs).then(() => [ID]) }),
  };
  const { signal } = new AbortController();
  const wrong = { first: undefined, mayFetch: () => true };
  const fetch = new SnapshotFetch(options as never, ports as never, signal, () => false, wrong);
  fetch.probed(
    { replies: [{ outcome: 'accepted', value: { admission: 'admitted', sequencers: [], head: 9 } }] } as never,
    1,
  );
  void fetch.newest(undefined, 1, signal);
  await clock.advance(100_000);
  expect(installs).toEqual([installed]);
});
