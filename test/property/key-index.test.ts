// @module-tag slow
// The key index of a real store against a plain map, through crashes, damage, changed limits, trims, purges and
// key tables, with full and with 8-bit fingerprints.
import '../support/fuzz-seed.js';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { laneFile, type Environment } from '../../src/adapters/store/lmdb/environment.js';
import { LaneStores } from '../../src/adapters/store/lane-stores.js';
import type { LmdbStore } from '../../src/adapters/store/lmdb-store.js';
import { itemDigest } from '../../src/core/format/chain/items.js';
import { ChainMaker, keyed } from '../support/states/blocks.js';
import { eventually } from '../support/patience.js';
import { tombstoneOf } from '../support/states/backups.js';
import { writeKeyTable } from '../support/store/old-store.js';

const fingerprints = vi.hoisted(() => ({ bytes: 12 }));
vi.mock(import('../../src/adapters/store/keys/fingerprint.js'), async (original) => {
  const real = await original();
  let salts = 0;
  return {
    ...real,
    // Seeded runs repeat, and a new log sorts now before and now after the one that it replaces.
    newSalt: () => itemDigest(Buffer.from(String(salts++))).slice(0, 16),
    writeFingerprint(out, offset, salt, key) {
      real.writeFingerprint(out, offset, salt, key);
      out.fill(0, offset + fingerprints.bytes, offset + real.FINGERPRINT_BYTES);
    },
  };
});

const LANE = 'orders';

class Scenario {
  base = mkdtempSync(join(tmpdir(), 'seq-keys-'));
  lives = 0;
  stores!: LaneStores;
  store!: LmdbStore;
  maker = new ChainMaker('c1', LANE);
  limits = { dedupItems: 3000, dedupMs: 1000 };
  now = 1000;
  keyCount = 0;
  /** The model: the keyed blocks of the window, and the newest that has left it. */
  window: { height: number; timestamp: number; keys: string[] }[] = [];
  evictedHeight = 0;
  synced: Promise<unknown> = Promise.resolve();

  get dir() {
    return join(this.base, String(this.lives));
  }

  get table() {
    return laneFile((this.stores as unknown as { environment: Environment }).environment, LANE).keys;
  }

  async open() {
    this.stores = await LaneStores.open(this.dir);
    await this.openLane();
  }

  async openLane() {
    this.store = await this.stores.lane({ cluster: this.maker.cluster, lane: LANE });
    this.store.keepKeys(this.limits);
  }

  nextBlock(keys: string[]) {
    const block = this.maker.block(keyed(...keys), { timestamp: this.now });
    if (keys.length > 0) this.window.push({ ...block, keys });
    for (let [oldest] = this.window; oldest && oldest.height < block.height; [oldest] = this.window) {
      const newer = this.window.slice(1).reduce((sum, { keys }) => sum + keys.length, 0);
      if (newer < this.limits.dedupItems && oldest.timestamp >= this.now - this.limits.dedupMs) break;
      this.evictedHeight = this.window.shift()!.height;
    }
    return block;
  }

  async check(seed: number, mayBeUnknown: boolean) {
    const expected = new Map<string, object>();
    for (const { height, keys } of this.window)
      keys.forEach((key, index) => expected.has(key) || expected.set(key, { height, index, epoch: 1 }));
    const edges = [this.window[0], this.window.at(-1)].flatMap((block) => block?.keys.slice(-1) ?? []);
    const sample = Array.from({ length: 25 }, (_, at) => `k${(seed + at * 7919) % (this.keyCount + 50)}`);
    for (const key of [...edges, ...sample]) {
      const found = await (seed % 2 ? this.store.receipt(key) : this.store.receiptSoon(key));
      if (found === 'unproven' && mayBeUnknown) continue;
      const receipt = expected.get(key);
      // While the log is rebuilt, a key that the chain has twice may get its later receipt.
      if (mayBeUnknown && typeof found === 'object')
        expect(this.window.find(({ height }) => height === found.height)?.keys[found.index]).toBe(key);
      else expect(found, key).toEqual(receipt && { ...receipt, digest: itemDigest(keyed(key)[0]!.data) });
    }
    expect(this.store.lastEviction()?.height ?? 0).toBe(this.evictedHeight);
  }
}

async function append(on: Scenario, seed: number) {
  for (let blocks = 0; blocks <= seed % 5; blocks++) {
    const count = [0, 1, 7, 200, 333, 900][(seed + blocks * blocks) % 6]!;
    const keys = Array.from({ length: count }, () => `k${on.keyCount++}`);
    if (count === 7) keys.push(`k${seed % on.keyCount}`);
    on.now += seed % 97;
    on.synced = on.store.append(on.nextBlock(keys));
  }
}

async function damage(on: Scenario, seed: number) {
  await on.store.flush();
  await on.store.buildKeys();
  const pages = on.table.entries(undefined, 1000);
  const page = pages[seed % pages.length];
  if (page === undefined) return;
  await on.table.remove(page.key);
  const bytes = [page.value, page.key, undefined][seed % 3];
  if (bytes) {
    bytes[(seed >> 3) % bytes.length]! ^= 1 << (seed % 8);
    await on.table.put(page.key, page.value);
  }
  await on.check(seed, true);
  if (seed % 4 === 0) return STEPS.crash(on);
  await append(on, seed);
  await on.check(seed, true);
  while (await on.store.scrub());
  await on.store.buildKeys();
}

const STEPS = {
  append,
  appendMore: append,
  appendAndFlush: (on: Scenario, seed: number) => append(on, seed).then(() => on.store.flush()),
  damage,
  async limits(on: Scenario, seed: number) {
    on.limits = { dedupItems: [0, 250, 3000, 9000][seed % 4]!, dedupMs: [50, 1000, 1e9][seed % 3]! };
    on.store.keepKeys(on.limits);
  },
  trim: (on: Scenario) => on.store.trim(on.maker.height),
  async restart(on: Scenario) {
    await on.stores.close();
    await on.open();
  },
  async crash(on: Scenario) {
    await on.synced;
    const old = on.dir;
    on.lives++;
    mkdirSync(on.dir);
    // The writer's lock keeps a transaction of the background from tearing the copy.
    (on.stores as unknown as { environment: Environment }).environment.root.transactionSync(() => {
      for (const name of ['lanes.mdb', 'chain.mdb', 'journal'])
        if (existsSync(join(old, name))) copyFileSync(join(old, name), join(on.dir, name));
    });
    await on.stores.close();
    rmSync(old, { recursive: true });
    await on.open();
  },
  async openKeyTable(on: Scenario, seed: number) {
    await on.stores.close();
    await writeKeyTable(on.dir, LANE);
    await on.open();
    if (seed % 2) await append(on, seed);
    if (seed % 3) await STEPS.crash(on);
  },
  async begin(on: Scenario) {
    on.evictedHeight = on.maker.block().height;
    on.window = [];
    await on.store.begin(on.nextBlock([`k${on.keyCount++}`]));
  },
  async purge(on: Scenario) {
    await on.store.close();
    await on.stores.keepRegistry({ cluster: 'c1.1', entries: [] }, [tombstoneOf(LANE, on.maker.cluster)]);
    await eventually(() => expect(on.stores.erasing()).toEqual([]));
    expect(on.table.firstKey()).toBeUndefined();
    Object.assign(on, { maker: new ChainMaker('c1_anew_0123abcd', LANE), window: [], evictedHeight: 0 });
    await on.openLane();
  },
};

const names = Object.keys(STEPS) as (keyof typeof STEPS)[];
const steps = fc.array(fc.tuple(fc.constantFrom(...names), fc.noBias(fc.nat(1e6))), { minLength: 20, maxLength: 30 });

test.each([96, 8])('key index: %d-bit fingerprints → the answers of a plain map', async (bits) => {
  fingerprints.bytes = bits / 8;
  const property = fc.property(steps, async (story) => {
    const on = new Scenario();
    await on.open();
    try {
      for (const [name, seed] of story) {
        const isPurged = on.maker.cluster !== 'c1';
        await STEPS[name === 'purge' && isPurged ? 'append' : name](on, seed);
        await on.check(seed, false);
      }
    } finally {
      await on.stores.close();
      rmSync(on.base, { recursive: true });
    }
  });
  await fc.assert(property, { numRuns: Number(process.env['SEQ_TEST_KEY_STORIES'] ?? 8), endOnFailure: true });
});
