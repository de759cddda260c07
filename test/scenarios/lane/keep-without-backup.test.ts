// @module-tag slow
// What `--keep` may delete from a store that has no `--backup` of its own (docs/DISK.md).
import { expect, test } from 'vitest';
import { parseBound } from '../../../src/cli/support/flags/units.js';
import { BlockTrimmed, type BackedBlocks } from '../../../src/core/ports/trimmed.js';
import { factOf } from '../../../src/core/format/heartbeat/presence.js';
import type { PeerPort } from '../../../src/core/ports/peer-port.js';
import { Site } from '../../sim/copies/site.js';
import type { SimProcess } from '../../sim/process.js';

const DAY_MS = 86_400_000;

function siteKeeping(bounds: readonly string[]): Site {
  const site = new Site({ sequencers: bounds.length, capBytes: 0 });
  for (const [at, one] of site.processes.entries()) {
    const storeBytes = (): number => 100_000 * (one.store.head().height - one.store.first());
    one.emptyStore({ keepItems: 1 });
    one.settings.keep = parseBound(bounds[at]!);
    one.ports = { storeBytes, catchUp: undefined, peerPort: peersOf(site) } as SimProcess['ports'];
  }
  return site;
}

function peersOf({ processes }: Site): PeerPort {
  const storeAt = (url: string): SimProcess['store'] => processes.find(({ id }) => url === `http://${id}`)!.store;
  return {
    async *blocks(url, from, to) {
      const store = storeAt(url);
      if (from < store.first()) throw new BlockTrimmed(from, store.first(), url);
      for (let height = from; height <= to; height++) yield store.get(height)!;
    },
    lowestHeights: async (url) => ({ firstHeight: storeAt(url).first(), keysFrom: storeAt(url).keysFrom() }),
  };
}

function backupUpTo(savedTo: () => number): BackedBlocks {
  return {
    savedTo,
    report: () => ({ range: { from: 1, to: savedTo() } }),
    firstBelow: async () => undefined,
    keysFrom: async () => undefined,
    async *read() {},
    records: async () => undefined,
  };
}

async function restart(site: Site, one: SimProcess): Promise<void> {
  one.kill();
  one.start();
  await site.settle();
}

test.each<[string, (site: Site) => Promise<void>]>([
  ['nothing else happens', async () => {}],
  ['the store restarts', (site) => restart(site, site.processes[0]!)],
  [
    'the nodes lose their lists, and the store restarts',
    async (site) => {
      for (const node of site.nodes) {
        site.wipe(node);
        await site.settle();
      }
      await restart(site, site.processes[0]!);
    },
  ],
  [
    'it stays away for two days, beside another standby',
    async (site) => {
      site.clock.wall = (
        (wall) => () =>
          wall() + 2 * DAY_MS
      )(site.clock.wall.bind(site.clock));
      await site.settle();
    },
  ],
])('the only sequencer with a backup is down, and %s → the others keep what the backup lacks', async (_, happen) => {
  const site = siteKeeping(['30', '30', '30']);
  const [a, , writer] = site.processes as [SimProcess, SimProcess, SimProcess];
  writer.ports.backedBlocks = () => backupUpTo(() => Math.max(1, writer.store.syncedHeight()));
  await site.start();
  await site.commit(50);
  await site.settle();
  expect(a.store.first()).toBeGreaterThan(1);
  writer.kill();
  const savedTo = writer.store.head().height;
  await site.settle();
  await happen(site);
  await site.commit(150);
  await site.settle();
  await site.settle();
  expect([a.store.first() <= savedTo + 1, await site.fact('overBoundBy')]).toEqual([true, 'peer-backup']);

  await site.start();
  await site.settle();
  expect(a.store.head().height - a.store.first()).toBeLessThan(35);
});

test('the other sequencer runs without its backup → the store is trimmed again', async () => {
  const site = siteKeeping(['30', '1000']);
  const [a, b] = site.processes as [SimProcess, SimProcess];
  b.ports.backedBlocks = () => backupUpTo(() => 1);
  await site.start();
  await site.commit(100);
  await site.settle();
  expect(a.store.first()).toBe(2);
  delete b.ports.backedBlocks;
  await restart(site, b);
  expect(a.store.head().height - a.store.first()).toBeLessThan(35);
});

test.each([
  ['30', '30', true],
  ['30', '1000', false],
  ['30', '10s', true],
  ['30', '1d', false],
  ['4MiB', '4MiB', true],
  ['4MiB', '1GiB', false],
])('a peer with --keep %s overtakes a store with --keep %s → it drops its blocks: %s', async (ahead, own, drops) => {
  const site = siteKeeping([ahead, own]);
  const [a, b] = site.processes as [SimProcess, SimProcess];
  await site.start();
  await site.commit(5);
  await site.settle();
  b.kill();
  const { height } = b.store.head();
  await site.settle();
  await site.commit(150);
  await site.settle();
  expect(a.store.first()).toBeGreaterThan(height + 1);
  await site.start();
  await site.settle();
  const heartbeat = (await site.views())[0]!.sequencers.find(({ id }) => id === b.id);
  expect([b.store.get(height) === undefined, factOf(heartbeat, 'stranded') === undefined]).toEqual([drops, drops]);
});
