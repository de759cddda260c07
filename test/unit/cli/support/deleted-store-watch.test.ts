// A running sequencer notices that its store has left its directory.
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { watchDisk } from '../../../../src/cli/support/process/disk-room.js';
import type { HostFacts } from '../../../../src/core/format/heartbeat/presence.js';
import { eventually } from '../../../support/patience.js';

function createStore(dir: string): void {
  mkdirSync(dir);
  writeFileSync(join(dir, 'lanes.mdb'), '');
}

test.each([
  ['nothing', () => {}],
  ['an empty directory', mkdirSync],
  ['another store', createStore],
])('%s takes the place of a store → it is reported until it is back', async (_, replace) => {
  const home = mkdtempSync(join(tmpdir(), 'seq-store-'));
  const dir = join(home, 'store');
  const aside = join(home, 'aside');
  const facts: HostFacts = {};
  createStore(dir);
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const stop = await watchDisk(dir, facts);
  onTestFinished(() => {
    stop();
    vi.useRealTimers();
    rmSync(home, { recursive: true });
  });
  renameSync(dir, aside);
  replace(dir);
  vi.advanceTimersToNextTimer();
  await eventually(() => expect(facts.storeDeleted).toBe(true));
  rmSync(dir, { recursive: true, force: true });
  renameSync(aside, dir);
  vi.advanceTimersToNextTimer();
  await eventually(() => expect(facts.storeDeleted).toBeUndefined());
});
