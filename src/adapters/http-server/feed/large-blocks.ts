// Bounds the memory of the large blocks that consumers are being sent. Consumers at the same height share one copy. A
// consumer whose block does not fit waits without holding it.
import type { CommittedBlock } from '../../../core/ports/ports.js';
import { Shares } from '../limits/shares.js';

export interface BlockRequest {
  lane: string;
  hash: string;
  bytes: number;
  /** What this lane may hold. */
  maxBytes: number;
}

export interface BlockLease {
  /** Returns the copy that all holders use. The first holder's copy becomes that one. */
  share(block: CommittedBlock): CommittedBlock;
  release(): void;
}

export class LargeBlocks {
  readonly #shares = new Shares();
  readonly #held = new Map<string, { holders: number; block?: CommittedBlock }>();
  /** In the order of arrival. Each function tries to get its lease. */
  readonly #waiting = new Map<() => void, string>();

  hasWaiters(lane: string): boolean {
    for (const waitingLane of this.#waiting.values()) if (waitingLane === lane) return true;
    return false;
  }

  /** Undefined: the block does not fit now. */
  tryLease({ lane, hash, bytes, maxBytes }: BlockRequest): BlockLease | undefined {
    const entry = this.#held.get(hash) ?? { holders: 0 };
    if (entry.holders === 0) {
      if (!this.#shares.hasRoom(lane, bytes, maxBytes)) return undefined;
      this.#shares.add(lane, bytes);
      this.#held.set(hash, entry);
    }
    entry.holders += 1;
    return {
      share: (block) => (entry.block ??= block),
      release: () => {
        if (--entry.holders > 0) return;
        this.#held.delete(hash);
        this.#shares.add(lane, -bytes);
        for (const retry of this.#waiting.keys()) retry();
      },
    };
  }

  /** Undefined: the signal was aborted first. */
  lease(request: BlockRequest, signal: AbortSignal): Promise<BlockLease | undefined> {
    return new Promise((resolve) => {
      const retry = (): void => {
        const lease = signal.aborted ? undefined : this.tryLease(request);
        if (lease === undefined && !signal.aborted) return;
        this.#waiting.delete(retry);
        signal.removeEventListener('abort', retry);
        resolve(lease);
      };
      this.#waiting.set(retry, request.lane);
      signal.addEventListener('abort', retry);
      retry();
    });
  }
}
