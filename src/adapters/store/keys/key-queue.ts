// A receipt is given only when its block proves it, and a block takes milliseconds to read. One submission may repeat
// thousands of keys, of many blocks and in any order. So they wait here by block: each block is read once for all of
// its keys, and the event loop turns in between.
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Height } from '../../../core/protocol/types.js';
import type { Remembered } from './block-keys.js';

/** The time for blocks in one turn of the event loop. One block is always read. */
const SLICE_MS = 10;

interface Waiting {
  lookUp(): Remembered;
  resolve(found: Remembered): void;
}

export class KeyQueue {
  private readonly byHeight = new Map<Height, Waiting[]>();

  /** Runs `lookUp` later, together with the others that read the block at `height`. It never rejects. */
  add(height: Height, lookUp: () => Remembered): Promise<Remembered> {
    if (this.byHeight.size === 0) void this.drain();
    const waiting = this.byHeight.getOrInsert(height, []);
    return new Promise((resolve) => waiting.push({ lookUp, resolve }));
  }

  private async drain(): Promise<void> {
    do {
      await nextTurn();
      const endsAt = performance.now() + SLICE_MS;
      for (const [height, waiting] of this.byHeight) {
        this.byHeight.delete(height);
        for (const { lookUp, resolve } of waiting) resolve(unprovenOnError(lookUp));
        if (performance.now() >= endsAt) break;
      }
    } while (this.byHeight.size > 0);
  }
}

function unprovenOnError(lookUp: () => Remembered): Remembered {
  try {
    return lookUp();
  } catch {
    return 'unproven'; // The store was closed meanwhile, or cannot be read.
  }
}
