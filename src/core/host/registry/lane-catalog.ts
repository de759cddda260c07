// Tells callers which lanes exist. Every answer rests on a quorum's reading of the registry that began after the
// request, so it includes the changes that other processes have acknowledged. Pages are in the order of names, so any
// process can continue a list.
import { SeqError } from '../../errors/errors.js';
import { seq } from '../../errors/steps.js';
import type { TombstoneReader } from '../../ports/tombstones.js';
import { parseEntry, type LaneEntry } from '../../fleet/entries.js';
import { readRegistry, votersOf, type Registry, type RegistryNodes } from '../../fleet/registry.js';
import { hasRemovalsAfter } from '../../fleet/removed-pages.js';
import { LIST_WAS_LOST } from '../../format/heartbeat/process-lane.js';
import { pause, poll } from '../../base/pause.js';
import type { LaneCatalog, LanePage, LanePageRequest } from '../directory.js';
import type { StoredRegistry } from './stored-registry.js';

const PAGE_SIZE = 1000;
/** Names that are read from the store in one turn of the event loop. */
const SCAN_SIZE = 1000;
const COPY_POLL_MS = 20;
const COPY_TIMEOUT_MS = 5000;

interface CatalogParts {
  home(): RegistryNodes;
  stored: Pick<StoredRegistry, 'scope' | 'usesTombstones' | 'progress' | 'isRemoved'>;
  tombstones: TombstoneReader | undefined;
  followRemovals(): void;
}

export class RegistryCatalog implements LaneCatalog {
  constructor(private readonly parts: CatalogParts) {}

  async lookUp(lane: string): ReturnType<LaneCatalog['lookUp']> {
    const { lanes, highest } = await readRegistry(this.parts.home(), { part: 'named', names: [lane] });
    return lanes.get(lane)?.state ?? (highest.has(lane) ? 'undecided' : 'absent');
  }

  async page({ after, fits, includesRemoved }: LanePageRequest): Promise<LanePage> {
    const { home, stored } = this.parts;
    const isWanted = (name: string): boolean => name > after && name !== LIST_WAS_LOST && fits(name);
    const registry = await readRegistry(home(), includesRemoved ? stored.scope() : { part: 'active' });
    const isShown = ({ state }: LaneEntry): boolean => state === 'open' || (includesRemoved && state !== 'newer');
    const entries = [...registry.lanes.values()].filter((entry) => isShown(entry) && isWanted(entry.name));
    if (includesRemoved && stored.usesTombstones) {
      await this.awaitRemovals(registry);
      entries.push(...(await this.readRemoved(after, (name) => isWanted(name) && !registry.lanes.has(name))));
    }
    entries.sort((a, b) => (a.name < b.name ? -1 : 1));
    return { entries: entries.slice(0, PAGE_SIZE), hasMore: entries.length > PAGE_SIZE };
  }

  /** The nodes keep removed lanes in no useful order, so they are listed from the store's copy. */
  private async awaitRemovals(registry: Registry): Promise<void> {
    const { home, stored, followRemovals } = this.parts;
    const { clock } = home();
    const isCopied = (): boolean =>
      votersOf(registry).every((node) => !hasRemovalsAfter(node, stored.progress.cursors[node.port.id] ?? ''));
    if (isCopied()) return;
    followRemovals();
    // A node that is still building its index has given no position to wait for.
    const timeoutMs = votersOf(registry).some(({ last, size }) => last === '' && size > 0) ? 0 : COPY_TIMEOUT_MS;
    const limits = { everyMs: COPY_POLL_MS, endAt: clock.now() + timeoutMs };
    if (await poll({ clock }, limits, async () => isCopied() || undefined)) return;
    throw new SeqError({
      code: 'STATE_NOT_READY',
      message: 'this process cannot list all removed lanes yet',
      why: 'its store is still copying their names from the nodes',
      changed: 'nothing',
      next: [seq('status')],
      retryable: true,
    });
  }

  /** Returns more than a page, unless there are no more. */
  private async readRemoved(after: string, isWanted: (name: string) => boolean): Promise<LaneEntry[]> {
    const { home, stored, tombstones } = this.parts;
    const entries: LaneEntry[] = [];
    for (let last = after; tombstones && entries.length <= PAGE_SIZE;) {
      const names = tombstones.namesAfter(last, SCAN_SIZE);
      for (const name of names.filter((one) => isWanted(one) && stored.isRemoved(one))) {
        const entry = parseEntry(tombstones.get(name)!);
        if (entry) entries.push(entry);
      }
      if (names.length < SCAN_SIZE) break;
      last = names.at(-1)!;
      await pause(home().clock, 1);
    }
    return entries;
  }
}
