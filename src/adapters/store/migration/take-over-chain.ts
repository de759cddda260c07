// A lane that ran with `--lane X` and now runs with `--lanes`, or the other way round, left its chain in another
// default directory. The nodes may have trimmed those blocks, and without them nobody could lead. So they are copied.
// The other store is only read, and its process may still run.
import { closing } from '../../../core/base/disposable.js';
import { SeqError } from '../../../core/errors/errors.js';
import type { HostLog } from '../../../core/ports/log.js';
import { mayExist } from '../../../core/base/missing-file.js';
import type { ChainStore } from '../../../core/ports/ports.js';
import { openStoreFolder, type StoreFolder } from '../lmdb-reader.js';

/** One transaction takes at most this much, so that memory does not grow with the chain. */
const AT_ONCE = { bytes: 16 * 1024 * 1024, blocks: 2000 };

export interface TakeOverOptions {
  /** Of the other store. */
  dir: string;
  cluster: string;
  generation: number;
  lane: string;
  log: HostLog;
  /** Ends the copy between two transactions. The next start goes on from there. */
  signal: AbortSignal;
  progress(at: { lane: string; done: number; total: number }): void;
}

/** Appends the blocks that the other store has beyond this one's head. What prevents that is a warning. */
export async function takeOverChain(store: ChainStore, options: TakeOverOptions): Promise<void> {
  const { dir, lane, log } = options;
  if (!mayExist(dir)) return;
  let why: string | undefined;
  try {
    await using folder = closing(openStoreFolder(dir));
    why = await copy(folder, store, options);
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    why = error.code === 'STORE_NOT_FOUND' ? undefined : `${error.message} (${error.why})`;
  }
  if (why === undefined) return;
  const text = `${lane || 'the default lane'}: could not import blocks from the store ${dir}: ${why}`;
  log.line('warn', `${text}; continuing from height ${store.head().height}`, { event: 'store', lane, dir });
}

/** Returns why it copies nothing; undefined when it has copied, or there is nothing to copy. */
async function copy(folder: StoreFolder, store: ChainStore, options: TakeOverOptions): Promise<string | undefined> {
  const { cluster, generation, lane, dir, log, signal, progress } = options;
  const chain = folder.chainOf(lane);
  const from = store.head().height;
  const total = chain?.cluster === cluster ? chain.head().height : 0;
  if (chain === undefined || total <= from) return undefined;
  // A recovery may have gone on below that store's head. A chain without a generation is of the first one.
  if (Math.max(1, chain.generation) !== generation)
    return (
      `the ${total} blocks in that store are from before a cluster recovery; to use them, pass that ` +
      'directory as --store'
    );
  if (from === 0 && chain.first() > 1)
    await store.begin(chain.get(chain.first())!, Math.max(chain.head().height, chain.keysWholeAt()));
  const { height: held, hash } = store.head();
  if (held < total && chain.get(held + 1)?.parent !== hash)
    return `block ${held + 1} of that store does not link to the newest block of this store`;
  let synced: Promise<void>[] = [];
  let bytes = 0;
  try {
    for (const block of chain.range(held + 1, total)) {
      synced.push(store.append(block));
      bytes += block.data.byteLength;
      if (bytes < AT_ONCE.bytes && synced.length < AT_ONCE.blocks) continue;
      await Promise.all(synced);
      synced = [];
      bytes = 0;
      progress({ lane, done: block.height, total });
      if (signal.aborted) break;
    }
  } finally {
    await Promise.all(synced);
  }
  const text = `imported blocks ${Math.max(from + 1, store.first())} to ${store.head().height} from the store ${dir}`;
  log.line('info', `${lane || 'the default lane'}: ${text}`, { event: 'store', lane, dir });
  return undefined;
}
