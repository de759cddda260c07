// Generates the store of a lane that has run for a long time, for benchmarks and tests.
import { randomBytes, randomUUID } from 'node:crypto';
import type { CommittedBlock, Item } from '../../../src/core/ports/ports.js';
import { FORMAT_LEVEL } from '../../../src/core/format/versions/level.js';
import { parseConfiguration, type Configuration } from '../../../src/core/protocol/configuration.js';
import { ChainMaker } from '../states/blocks.js';
import { openStore } from './open-store.js';

const BLOCKS_PER_TERM = 100_000;
const MAX_TRANSACTION = { blocks: 4096, bytes: 8 * 1024 ** 2 };

export interface AgedShape {
  /** One for each second up to now. */
  blocks: number;
  /** Every so many blocks, one has two items. The default is 50, and 0 means that all blocks are empty. */
  itemsEvery?: number;
  /** The default is 200. Items compress to about half. */
  itemBytes?: number;
  /** The default is `counter`, which gives `k-HEIGHT-INDEX`. */
  keys?: 'counter' | 'uuid' | 'none';
  /** The default is `on`. */
  autoRecover?: 'on' | 'off';
}

export interface AgedOptions extends AgedShape {
  cluster?: string;
  lane?: string;
  /** Stops at this height. A later call with the same `cluster` adds the rest. */
  stopAt?: number;
  /** Of the members r1, r2 and so on. Without them the store has no settings, and its backup has the first layout. */
  nodeUrls?: readonly string[];
}

export async function generateAgedStore(dir: string, options: AgedOptions): Promise<void> {
  const { blocks, stopAt = blocks, cluster = randomBytes(8).toString('hex'), lane = '', nodeUrls } = options;
  const store = await openStore({ dir, cluster, lane, generation: 1, journal: false });
  try {
    if (nodeUrls) store.keepSettings(configurationOf(cluster, nodeUrls, options));
    const maker = Object.assign(new ChainMaker(cluster, lane), store.head());
    const startMs = Date.now() - 1000 * (blocks + 1);
    while (maker.height < stopAt) {
      const chunk: CommittedBlock[] = [];
      const last = Math.min(stopAt, maker.height + MAX_TRANSACTION.blocks);
      for (let bytes = 0; maker.height < last && bytes < MAX_TRANSACTION.bytes;) {
        const height = maker.height + 1;
        const epoch = Math.ceil(height / BLOCKS_PER_TERM);
        if (height % BLOCKS_PER_TERM === 1) store.noteLeader(epoch, { id: 'a', height });
        // Real timers are a few milliseconds late, which makes a backup less compressible.
        const timestamp = startMs + 1000 * height + parseInt(maker.hash[0]!, 16);
        const block = maker.block(itemsAt(height, options), { epoch, timestamp });
        chunk.push(block);
        bytes += block.data.length;
      }
      await store.load(chunk);
    }
  } finally {
    await store.close();
  }
}

function itemsAt(height: number, { itemsEvery = 50, itemBytes = 200, keys = 'counter' }: AgedShape): Item[] {
  if (itemsEvery === 0 || height % itemsEvery !== 0) return [];
  return [0, 1].map((index) => ({
    ...(keys !== 'none' && { key: keys === 'uuid' ? randomUUID() : `k-${height}-${index}` }),
    data: Buffer.from(randomBytes(Math.ceil(itemBytes / 2)).toString('hex')),
  }));
}

function configurationOf(
  cluster: string,
  nodeUrls: readonly string[],
  { autoRecover = 'on' }: AgedShape,
): Configuration {
  const settings = 'dedup-ms=86400000 dedup-items=1000000 max-block=1048576 producer=batch:seq/items/1';
  const members = nodeUrls.map((url, at) => `r${at + 1}=${cluster}.0000000${at + 1}@${url}`);
  return parseConfiguration(
    `1.0 ${settings} format=${FORMAT_LEVEL}${autoRecover === 'on' ? ' auto-recover=on' : ''} | ${members.join(' ')}`,
  )!;
}
