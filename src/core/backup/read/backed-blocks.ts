// Reads a backup from inside a sequencer: for readers below the store's first block, and for a store that lags.
// The target is asked one thing at a time, because a disk that hangs would take the threads that commits need.
import type { ClusterIdentity } from '../../ports/ports.js';
import type { BackedBlocks } from '../../ports/trimmed.js';
import { familyOf } from '../../format/chain/generation.js';
import type { Height } from '../../protocol/types.js';
import { readCatalog } from '../catalog/catalog.js';
import { chainFolder, laneOfFolder } from '../layout/files.js';
import { firstOf, headOf, heldOf, type BackedChain } from '../catalog/holdings.js';
import { rangeAt } from '../ranges.js';
import { historyOf } from './read-history.js';
import { readBackup, type Backup } from './read.js';
import { keyWindows } from './search.js';
import type { BackupTarget } from '../target.js';

/** A survey is used while somebody reads. After a pause, a prune may have given up blocks that it names. */
const KEEP_SURVEY_MS = 30_000;

interface Surveyed {
  backup: Backup;
  chain: BackedChain;
}

export class BackupReader {
  private opened: Promise<BackupTarget> | undefined;
  /** By folder. */
  private readonly kept = new Map<string, Surveyed & { forget: NodeJS.Timeout }>();
  private readonly listings = new Map<string, Promise<Surveyed | undefined>>();
  private lastListing: Promise<unknown> = Promise.resolve();
  private queue: Promise<unknown> = Promise.resolve();

  constructor(private readonly open: () => Promise<BackupTarget>) {}

  lane({ cluster, lane }: ClusterIdentity): Omit<BackedBlocks, 'savedTo'> {
    const folder = chainFolder({ cluster: familyOf(cluster), lane });
    const surveyUpTo = (height: Height): Promise<Surveyed | undefined> => this.survey(folder, height);
    const forget = (): void => this.forget(folder);
    return {
      async firstBelow(to) {
        const { chain } = (await surveyUpTo(to)) ?? {};
        return chain && rangeAt(heldOf(chain), to) ? firstOf(chain, to) : undefined;
      },
      async keysFrom() {
        const { backup, chain } = (await surveyUpTo(Infinity)) ?? {};
        if (backup === undefined || chain === undefined) return undefined;
        const [window] = await keyWindows(backup, [{ chain, to: headOf(chain) }]);
        return window!.from ?? firstOf(chain);
      },
      async records() {
        const { backup, chain } = (await surveyUpTo(Infinity)) ?? {};
        return backup && chain && { last: chain.history.last, get: historyOf(backup, chain) };
      },
      async *read(from, to) {
        const surveyed = await surveyUpTo(to);
        try {
          if (surveyed) yield* readBackup(surveyed.backup, surveyed.chain, from, to);
        } catch (error) {
          forget();
          throw error;
        }
      },
    };
  }

  /** The files are listed again when the known ones end below `height`. */
  private async survey(folder: string, height: Height): Promise<Surveyed | undefined> {
    const kept = this.kept.get(folder);
    kept?.forget.refresh();
    if (kept !== undefined && headOf(kept.chain) >= height) return kept;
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

  private async list(folder: string): Promise<Surveyed | undefined> {
    const survey = { lane: laneOfFolder(folder), isLaneOpen: true };
    const { target, chains, cache } = await readCatalog(await this.target(), survey);
    const chain = chains.find((one) => one.folder === folder && one.note !== undefined && headOf(one) > 0);
    const log = [...cache.logs.values()].find(({ record }) => record.chains.has(folder));
    this.forget(folder);
    if (chain === undefined) return undefined;
    const surveyed = { backup: { target, log }, chain };
    this.kept.set(folder, { ...surveyed, forget: setTimeout(() => this.forget(folder), KEEP_SURVEY_MS).unref() });
    return surveyed;
  }

  private forget(folder: string): void {
    clearTimeout(this.kept.get(folder)?.forget);
    this.kept.delete(folder);
  }

  private async target(): Promise<BackupTarget> {
    const target = await (this.opened ??= this.open());
    const read: BackupTarget['read'] = (name) => {
      const bytes = this.queue.then(() => target.read(name));
      this.queue = bytes.then(
        () => undefined,
        () => undefined,
      );
      return bytes;
    };
    return { ...target, atOnce: 1, read };
  }
}
