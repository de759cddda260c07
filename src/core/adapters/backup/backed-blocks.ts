// Reads a backup from inside a sequencer: for readers below the store's first block, and for a store that lags.
// The target is asked one thing at a time, because a disk that hangs would take the threads that commits need.
import type { ClusterIdentity } from '../../base/ports.js';
import type { BackedBlocks } from '../../base/trimmed.js';
import { familyOf } from '../../format/generation.js';
import type { Height } from '../../protocol/types.js';
import { firstOf, gapsIn, headOf, readCatalog, type NotedChain } from './catalog.js';
import { chainFolder } from './files.js';
import { readBackup, windowFrom } from './read.js';
import type { BackupTarget } from './target.js';

/** A lane's list of files is large, so it is kept only while somebody reads. */
const KEEP_CATALOG_MS = 30_000;

export class BackupReader {
  private opened: Promise<BackupTarget> | undefined;
  /** By folder. */
  private readonly kept = new Map<string, { chain: NotedChain; forget: NodeJS.Timeout }>();
  private readonly listings = new Map<string, Promise<NotedChain | undefined>>();
  private lastListing: Promise<unknown> = Promise.resolve();
  private queue: Promise<unknown> = Promise.resolve();

  constructor(private readonly open: () => Promise<BackupTarget>) {}

  lane({ cluster, lane }: ClusterIdentity): Omit<BackedBlocks, 'savedTo'> {
    const folder = chainFolder({ cluster: familyOf(cluster), lane });
    const chainUpTo = (height: Height): Promise<NotedChain | undefined> => this.chain(folder, height);
    const target = (): Promise<BackupTarget> => this.target();
    return {
      async firstBelow(to) {
        const chain = await chainUpTo(to);
        return chain && gapsIn(chain.segments, to, to).length === 0 ? firstOf(chain, to) : undefined;
      },
      async keysFrom() {
        const chain = await chainUpTo(Infinity);
        return chain && ((await windowFrom(await target(), chain, headOf(chain))) ?? firstOf(chain));
      },
      async *read(from, to) {
        const chain = await chainUpTo(to);
        if (chain) for await (const blocks of readBackup(await target(), chain, from, to)) yield* blocks;
      },
    };
  }

  /** The files are listed again when the known ones end below `height`. */
  private async chain(folder: string, height: Height): Promise<NotedChain | undefined> {
    const kept = this.kept.get(folder);
    kept?.forget.refresh();
    if (kept !== undefined && headOf(kept.chain) >= height) return kept.chain;
    if (!this.listings.has(folder)) {
      const listing = this.lastListing.then(() => this.list(folder)).finally(() => this.listings.delete(folder));
      this.listings.set(folder, listing);
      this.lastListing = listing.then(
        () => undefined,
        () => undefined,
      );
    }
    return this.listings.get(folder);
  }

  private async list(folder: string): Promise<NotedChain | undefined> {
    const { chains } = await readCatalog(await this.target(), [`${folder}/`]);
    const chain = chains.find((one): one is NotedChain => !!one.note && headOf(one) > 0);
    clearTimeout(this.kept.get(folder)?.forget);
    const forget = (): void => void this.kept.delete(folder);
    if (chain === undefined) forget();
    else this.kept.set(folder, { chain, forget: setTimeout(forget, KEEP_CATALOG_MS).unref() });
    return chain;
  }

  private async target(): Promise<BackupTarget> {
    const target = await (this.opened ??= this.open());
    const read = (name: string): Promise<Buffer> => {
      const bytes = this.queue.then(() => target.read(name));
      this.queue = bytes.then(
        () => undefined,
        () => undefined,
      );
      return bytes;
    };
    return { ...target, read };
  }
}
