// Reads the lanes of a `--store` directory for `seq verify`.
import { sleep, type Waiter } from '../base/pause.js';
import { SeqError } from '../errors/errors.js';
import { advice, seq, type NextStep } from '../errors/steps.js';
import { checkStep, type CheckableStore } from '../format/chain/block-check.js';
import type { StoreFolder, StoreReader } from '../ports/store-folder.js';
import { requireExpectedChain } from '../read/chain-identity.js';
import { canRebuildState, checkSnapshots, noSnapshotFault, snapshotFault } from '../format/chain/snapshot-check.js';
import type { SnapshotFolder } from '../ports/snapshots.js';
import type { Problem } from './lane-copy.js';
import { notChecked, problemOfFault, type StoreSource } from './store-copy.js';

/** The reads are synchronous, so the event loop gets a turn this often, for signals and for the replies of nodes. */
const YIELD_EVERY_MS = 5;

const START_TO_REPAIR: NextStep[] = [
  advice(
    'check the disk, and start the sequencer of this store; ' +
      'a check of the running sequencer makes it fetch a valid copy',
    seq('verify'),
  ),
];

const START_TO_REPLACE_SNAPSHOT: NextStep[] = [
  advice(
    'check the disk, and start the sequencer of this store; it uses an older snapshot or the chain, or fetches a ' +
      'snapshot from another sequencer or its --backup, and then needs a new one',
    seq('snapshot'),
  ),
];
const REPLACE_STORE: NextStep[] = [
  advice('replace the store: check the disk, rename the directory, and start its sequencer on an empty store'),
];

export interface StoredSnapshots {
  folderOf(chain: { cluster: string; lane: string }): Pick<SnapshotFolder, 'held' | 'prove'>;
  /** False if the store's last start is known to have had no child process. */
  mayHaveChild: boolean;
}

export class StoppedStore {
  private readonly lanes: ReadonlySet<string>;
  private yieldAt = 0;

  constructor(
    readonly dir: string,
    private readonly folder: StoreFolder,
    private readonly waiter: Waiter,
    private readonly snapshots: StoredSnapshots,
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
      checkStart: async () => {
        store ??= this.open(lane, cluster);
        return this.checkStart(lane);
      },
      check: async (from, to = Infinity) => {
        await this.yieldIfDue();
        return checkStep((store ??= this.open(lane, cluster)), from, to);
      },
    };
  }

  private async checkStart(lane: string): Promise<Problem[]> {
    const chain = this.folder.chainOf(lane)!;
    const why = chain.findStartDamage?.();
    if (why !== undefined) return [problemOfFault({ code: 'STORE_UNREADABLE', height: null, why }, REPLACE_STORE)];
    // Before the snapshots are listed, because a running sequencer takes a snapshot and then trims.
    const first = chain.first();
    const { intact, damaged } = await checkSnapshots(this.snapshots.folderOf(chain), {
      hashAt: (height) => intactBlock(chain, height)?.hash ?? intactBlock(chain, height + 1)?.parent,
      pace: () => this.yieldIfDue(),
    }).catch((error: unknown) => {
      this.waiter.signal?.throwIfAborted();
      if (error instanceof SeqError) throw error;
      const next = [advice('run this command as the user of the sequencer')];
      throw notChecked('the snapshots were not read', (error as Error).message, next);
    });
    const needsSnapshot = chain.hasChild === true && this.snapshots.mayHaveChild;
    const lacking = needsSnapshot && !canRebuildState(intact, first) ? [noSnapshotFault(first)] : [];
    return [...damaged.map(snapshotFault), ...lacking].map((fault) => problemOfFault(fault, START_TO_REPLACE_SNAPSHOT));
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
