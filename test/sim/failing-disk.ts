// Models a store after a write error. Like the real store, it rejects every later block without learning its keys.
import type { ChainStore, Clock } from '../../src/core/ports/ports.js';
import type { Prng } from './random.js';
import type { Fault } from './scenario.js';

export interface WriteError {
  /** How many more blocks the store takes into memory. Their syncs fail. */
  acceptedBlocks: number;
  /** How long the sequencer runs before it handles the error, as when it first waits for its child. */
  reportMs: number;
}

export class FailingDisk {
  error: WriteError | null = null;
  private failedAppends = 0;

  constructor(private readonly clock: Clock) {}

  wrap(store: ChainStore): ChainStore {
    return {
      ...store,
      begin: (block, keysWholeAt) =>
        this.error === null ? store.begin(block, keysWholeAt) : Promise.reject(new Error('disk full')),
      append: (block) => {
        const { error } = this;
        if (error === null) return store.append(block);
        if (this.failedAppends++ < error.acceptedBlocks) void store.append(block);
        return new Promise((_, reject) => this.clock.after(error.reportMs, () => reject(new Error('disk full'))));
      },
    };
  }
}

/** Each write error begins with one of the other faults, because those cause the takeovers and the retries. */
export function drawWriteErrors(prng: Prng, others: readonly Fault[], ttlMs: number): Fault[] {
  return Array.from({ length: prng.int(0, 3) }, (): Fault => ({
    at: prng.pick(others).at,
    kind: 'write-error',
    process: prng.pick(['@leader', '@others', '@others']),
    onTakeover: prng.chance(0.7),
    withinMs: 4 * ttlMs,
    acceptedBlocks: prng.pick([0, 0, 1, 2]),
    reportMs: prng.pick([0, 10, ttlMs / 2, ttlMs]),
  }));
}
