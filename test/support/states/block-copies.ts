// Copies of one short chain, each with its own defects.
import type { CommittedBlock } from '../../../src/core/ports/ports.js';
import { BlockTrimmed } from '../../../src/core/ports/trimmed.js';
import type { LocalArchive } from '../../../src/core/read/offline.js';
import { ChainMaker, keyed } from './blocks.js';

export interface CopyShape {
  first?: number;
  head?: number;
  /** The heights whose payloads do not match their hashes. */
  damaged?: number[];
  /** The first height of a different, valid chain. */
  forksAt?: number;
  /** The copy becomes unreachable after it has returned this many blocks. */
  stopsAfter?: number;
  /** The shape after the first read. */
  later?: CopyShape;
}

export function blocksOf({ head = 20, damaged = [], forksAt = Infinity }: CopyShape): CommittedBlock[] {
  const maker = new ChainMaker();
  return Array.from({ length: head }, (_, at) => maker.block(keyed(at + 1 >= forksAt ? 'x' : 'k'))).map((block) =>
    damaged.includes(block.height) ? { ...block, data: Buffer.from('damaged') } : block,
  );
}

export const CHAIN: readonly CommittedBlock[] = blocksOf({});

/** The copies are named a, b, c and so on. */
export function copiesOf(shapes: readonly CopyShape[]): (LocalArchive & { reads(): number })[] {
  return shapes.map((initial, at) => {
    const name = String.fromCharCode(97 + at);
    let reads = 0;
    let returned = 0;
    return {
      name,
      first: () => initial.first ?? 1,
      head: () => initial.head ?? CHAIN.length,
      reads: () => reads,
      async *read(from, to) {
        const shape = reads++ === 0 ? initial : (initial.later ?? initial);
        const { first = 1, stopsAfter = Infinity } = shape;
        if (from < first) throw new BlockTrimmed(from, first, name);
        for (const block of blocksOf(shape).slice(from - 1, to)) {
          if (returned++ >= stopsAfter) throw new Error('connection refused');
          yield block;
        }
      },
    };
  });
}
