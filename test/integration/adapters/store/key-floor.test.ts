// Five minutes of keys at any rate: in a running store, after a rebuild, under a --keep size, and in a backup.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { META } from '../../../../src/adapters/store/chain-file.js';
import { laneFile, lanesPath, openEnvironment } from '../../../../src/adapters/store/lmdb/environment.js';
import { parseBound } from '../../../../src/cli/support/flags/units.js';
import { requireCatalog } from '../../../../src/core/backup/catalog/catalog.js';
import { keyWindows } from '../../../../src/core/backup/read/search.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import { NeededBlocks } from '../../../../src/core/host/trim/needed-blocks.js';
import { StoreTrimmer } from '../../../../src/core/host/trim/store-trimmer.js';
import type { KeyLimits } from '../../../../src/core/protocol/key-window.js';
import { ManualClock } from '../../../support/memory/manual-clock.js';
import { eventually } from '../../../support/patience.js';
import { Lanes, memoryTarget, watcher } from '../../../support/states/backups.js';
import { openStore } from '../../../support/store/open-store.js';

// One key counts as 200,000, so the five keys of `Lanes` are the default limit.
vi.mock(import('../../../../src/core/protocol/key-window.js'), async (original) => {
  const real = await original();
  const SCALE = 200_000;
  const scaled = (limits: KeyLimits): KeyLimits => ({ ...limits, dedupItems: limits.dedupItems * SCALE });
  return {
    ...real,
    keyFloorMs: (limits) => real.keyFloorMs(scaled(limits)),
    evictionCause: (limits, block) =>
      real.evictionCause(scaled(limits), { ...block, newerKeys: block.newerKeys * SCALE }),
  };
});

/** One block with one key a second, for 400 s. */
async function filledStore({ dedupItems, dedupMs }: KeyLimits) {
  const dir = mkdtempSync(join(tmpdir(), 'seq-key-floor-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const lanes = new Lanes(['']).grow(400);
  lanes.settings = { dedupItems, dedupMs };
  const open = async () => {
    const store = await openStore({ dir, cluster: 'c1', lane: '', keepItems: dedupItems, keepMs: dedupMs });
    onTestFinished(() => store.close());
    return store;
  };
  const store = await open();
  await Promise.all(lanes.blocks.get('')!.map((block) => store.append(block)));
  await store.flush();
  return { dir, lanes, store, open };
}

test.each([
  ['the default', { dedupItems: 5, dedupMs: 86_400_000 }, 100],
  ['a lower limit', { dedupItems: 4, dedupMs: 86_400_000 }, 397],
  ['a short duration', { dedupItems: 5, dedupMs: 60_000 }, 340],
  ['a limit that covers more', { dedupItems: 350, dedupMs: 86_400_000 }, 51],
])('key floor: %s → the store, a rebuild and a backup have the same window', async (_, limits, from) => {
  const { dir, lanes, store, open } = await filledStore(limits);
  expect([store.receipt(`k${from - 1}`), store.receipt(`k${from}`)]).toMatchObject([undefined, { height: from }]);
  await store.close();

  const environment = openEnvironment(dir, lanesPath(dir), {});
  await laneFile(environment, '').meta.remove(META.window);
  await environment.root.close();
  expect((await open()).keysFrom()).toBe(from);

  const target = memoryTarget();
  await new BackupWriter({ wall: Date.now }, { repeats: true, takesTurns: false }).save(
    target,
    lanes.source(),
    watcher,
  );
  const catalog = await requireCatalog(target);
  expect(await keyWindows(catalog, [{ chain: catalog.chains[0]!, to: 400 }])).toMatchObject([{ from }]);
});

test.each([
  ['10', 100],
  ['10s', 100],
  ['1GiB', 1],
  ['1MiB', 396],
])('key floor: --keep %s on a resting lane → the store begins at block %i', async (keep, first) => {
  const { store, open } = await filledStore({ dedupItems: 5, dedupMs: 86_400_000 });
  const clock = new ManualClock();
  const lane = { store, producer: {}, limits: { retainBlocks: 1, retainBytes: 1e9 } };
  const needed = Object.assign(new NeededBlocks(lane as never, () => ({ config: '' })), { nodesFloor: 400 });
  const trimmer = new StoreTrimmer({
    clock,
    facts: {},
    bound: parseBound(keep),
    lanes: () => [{ name: '', store, needed }],
    usedBytes: () => 3 * 2 ** 20,
    hasAllLanes: () => true,
    dormantLanes: () => 0,
    log: { line: () => {} },
    fail: (error) => expect.fail(error.message),
  });
  trimmer.start();
  await eventually(async () => {
    await clock.advance(10_000);
    expect(store.first()).toBe(first);
  });
  trimmer.stop();
  await store.close();
  expect((await open()).keysFrom()).toBe(Math.max(100, first));
});
