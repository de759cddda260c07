// Reads the lanes of a `--store` directory for `seq verify`.
import { sleep, type Waiter } from '../base/pause.js';
import { SeqError } from '../errors/errors.js';
import { advice, seq, type NextStep } from '../errors/steps.js';
import { checkStep, type CheckableStore } from '../format/chain/block-check.js';
import type { StoreFolder, StoreReader } from '../ports/store-folder.js';
import { requireExpectedChain } from '../read/chain-identity.js';
import type { StoreSource } from './store-copy.js';

/** The reads are synchronous, so the event loop gets a turn this often, for signals and for the replies of nodes. */
const YIELD_EVERY_MS = 5;

const START_TO_REPAIR: NextStep[] = [
  advice(
    'check the disk, and start the sequencer of this store; ' +
      'a check of the running sequencer makes it fetch a valid copy',
    seq('verify'),
  ),
];

export class StoppedStore {
  private readonly lanes: ReadonlySet<string>;
  private yieldAt = 0;

  constructor(
    readonly dir: string,
    private readonly folder: StoreFolder,
    private readonly waiter: Waiter,
  ) {
    this.lanes = new Set(folder.lanes);
  }

  /** Whether this is the very store of that sequencer, and no copy of it. */
  belongsTo(id: string): boolean {
    const { owner, isCopy, nodeList } = this.folder;
    return owner === id && isCopy !== true && nodeList?.isCopy !== true;
  }

  /** The store of a group holds only some lanes. */
  holds(lane: string): boolean {
    return this.lanes.has(lane);
  }

  sourceOf(lane: string, cluster: string): StoreSource {
    let store: CheckableStore | undefined;
    return {
      location: { kind: 'store', name: this.dir },
      cure: START_TO_REPAIR,
      check: async (from, to = Infinity) => {
        await this.yieldIfDue();
        return checkStep((store ??= this.open(lane, cluster)), from, to);
      },
    };
  }

  private open(lane: string, cluster: string): CheckableStore {
    const chain = this.folder.chainOf(lane)!;
    // First, because a lane whose identity is damaged throws here and has no cluster to compare.
    chain.head();
    requireExpectedChain({ kind: 'store', path: this.dir }, chain, { lane, cluster });
    return { first: () => chain.first(), head: () => chain.head(), get: (height) => intactBlock(chain, height) };
  }

  private async yieldIfDue(): Promise<void> {
    const { clock } = this.waiter;
    if (clock.now() < this.yieldAt) return;
    await sleep(this.waiter, 0);
    this.yieldAt = clock.now() + YIELD_EVERY_MS;
  }
}

function intactBlock(chain: Pick<StoreReader, 'get'>, height: number): ReturnType<StoreReader['get']> {
  try {
    return chain.get(height);
  } catch (error) {
    if (error instanceof SeqError && error.code === 'STORE_DAMAGED') return undefined;
    throw error;
  }
}
