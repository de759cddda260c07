// A round of a writer: it copies what a backup lacks from a sequencer's chains. Committed blocks never change, so a
// sequencer may run meanwhile. An interrupted round leaves a shorter backup, never a gap.
import { ProgressCounter } from '../../text/progress.js';
import { SeqError } from '../../errors/errors.js';
import { namesText } from '../../text/names-text.js';
import type { Clock } from '../../ports/ports.js';
import { BlockPending } from '../../ports/store-backfill.js';
import { entriesOf, parseEntry } from '../../fleet/entries.js';
import { ALL_GROUPS } from '../../fleet/groups.js';
import { groupOfStore, runsElsewhere } from '../../fleet/old-copies.js';
import type { Height } from '../../protocol/types.js';
import { eachAhead } from '../ahead.js';
import { floorOf, isNewerNote } from '../layout/chain-state.js';
import { compareChains, type Pair } from './compare.js';
import { copySnapshot, putBackSnapshot, type AddedSnapshot } from './copy-snapshots.js';
import { TombstoneCopier } from './copy-tombstones.js';
import { copyBlocks, copyHistory, lackingOf, type Copying } from './copy.js';
import type { Draft } from './draft.js';
import { laneName, type Damage } from '../errors.js';
import { chainFolder, type ChainNote } from '../layout/files.js';
import {
  absencesOf,
  childUnserved,
  headOf,
  heldOf,
  holesOf,
  missingOf,
  missingSnapshots,
  snapshotMissing,
  trimmedGaps,
} from '../catalog/holdings.js';
import { mayHoldPurgedData } from '../catalog/purged-data.js';
import { CatalogTracker } from './catalog-tracker.js';
import { gapsIn, sizeOf, within, type Range } from '../ranges.js';
import type { BackupSource } from '../source.js';
import type { BackupTarget, Watcher } from '../target.js';
import { forgetFilledHoles, takeNewHoles, type Hole } from './reported-holes.js';
import { SnapshotAudit } from './snapshot-audit.js';

interface SavedChain {
  lane: string;
  /** The backup has the source's chain up to here. */
  height: Height;
  addedBlocks: number;
  addedBytes: number;
}

export interface SavedRound {
  /** The backup has every block that the source had then, except in the lanes that failed. */
  asOfMs: number;
  lanes: SavedChain[];
  /** What the backup now holds of those lanes. */
  contents: { lane: string; held: Range[]; prunedBelow: Height; begunAtMs: number }[];
  snapshots: AddedSnapshot[];
  /** The lanes that could not be saved. */
  failures: { lane: string; error: SeqError }[];
  /** What had disappeared from the target, and why a snapshot was not added. */
  warnings: string[];
  /** What the backup should hold, and neither it nor this source has. */
  missing: Damage[];
  /** The blocks of `missing`, and those that were trimmed before they were saved. */
  holes: Hole[];
  /** Those of them that are reported for the first time. Absent in the rounds of a sequencer. */
  newHoles?: Hole[];
  /** What the backup lacks because the source's backfill is suspended. */
  notBackfilled: (Range & { lane: string })[];
  /** The target may still hold data of a purged lane. */
  hasPurgedData?: true;
}

export interface WriterOptions {
  /** It runs again and again, so that its rounds add little each. */
  repeats?: boolean;
  /** It adds no new block while another writer keeps the backup fresh. */
  takesTurns?: boolean;
  /** The target had a backup before this writer started. */
  expectsFiles?: boolean;
}

/** These concern one chain. Any other error would meet the next chain, too. */
const OF_ONE_CHAIN = ['BACKUP_FOREIGN', 'BLOCK_PENDING', 'BLOCK_TRIMMED', 'STORE_DAMAGED', 'STORE_UNREADABLE'];
/** A single run gives so many lanes files of their own: the loss of a file then costs one lane, and not all. */
const FEW_LANES = 8;
/** Each holds a part in memory. */
const SNAPSHOTS_AT_ONCE = 4;
/** The rounds of two writers are not in step, so one round without the other's shows nothing. */
const ROUNDS_UNTIL_ALONE = 3;
/** Stores learn of a purge at different moments. */
const PURGE_GRACE_MS = 60_000;

/** How a round left a chain. */
interface Left {
  head: Height;
  agreed: Height;
  /** In the backup. */
  last: Height;
  /** The source's. */
  note: ChainNote;
}

export class BackupWriter {
  private readonly lookout: CatalogTracker;
  private readonly tombstones = new TombstoneCopier();
  private readonly audit = new SnapshotAudit();
  /** As of the last survey. */
  private lostSnapshots: Damage[] = [];
  /** By folder. */
  private left = new Map<string, Left>();
  private lookedAtMs = 0;
  private published: string | undefined;
  /** The newest round of any writer at the end of this one's last round, and for how many rounds no other has come. */
  private newestRound: string | undefined;
  private roundsAlone = 0;
  /** The `count` of the tombstones when the target was last found to hold no purged data. */
  private cleanAtCount: number | undefined;

  constructor(
    private readonly clock: Pick<Clock, 'wall'>,
    private readonly options: WriterOptions = {},
  ) {
    this.lookout = new CatalogTracker(clock, options.expectsFiles);
  }

  /**
   * Progress is counted in blocks. Throws BACKUP_FOREIGN (76) or FORMAT_NEWER (78) before it writes a block, and
   * BACKUP_UNREACHABLE (74). A foreign or damaged chain stops no other one: its error is thrown only if none is saved.
   * The round of a sequencer that stops (`isLast`) leaves no block to another writer.
   */
  async save(
    target: BackupTarget,
    source: BackupSource,
    watcher: Watcher & { ofSnapshot?: Watcher['progress'] },
    sourceAtMs: number = this.clock.wall(),
    { isLast = false }: { isLast?: boolean } = {},
  ): Promise<SavedRound> {
    try {
      const { draft, isSurveyed, warnings } = await this.lookout.openDraft(target, source);
      warnings.push(...describeUndeleted(draft, source, sourceAtMs));
      const round = new Round(draft, source, watcher);
      const onlyGaps = !isLast && this.isFresh(draft, round.current());
      this.roundsAlone = draft.catalog.log?.newest === this.newestRound ? this.roundsAlone + 1 : 0;
      const isShared = onlyGaps || (this.options.takesTurns === true && this.roundsAlone < ROUNDS_UNTIL_ALONE);
      await round.compare(this.left);
      await round.copyTombstones(this.tombstones);
      await round.copy(
        { onlyGaps, nowMs: Math.floor(this.clock.wall()), mayUseOwnFiles: this.options.repeats !== true },
        this.left,
      );
      const lostSnapshots = await round.copySnapshots({ isShared, isSurveyed }, this.audit);
      if (isSurveyed) this.lostSnapshots = lostSnapshots;
      const saved = round.result(onlyGaps ? this.lookedAtMs : sourceAtMs);
      saved.missing.push(...this.lostSnapshots);
      warnings.push(...(await forgetFilledHoles(target, round.withFilledGaps(), saved.holes)));
      const left = round.sound().map((pair) => [pair.chain.folder, leftOf(pair)] as const);
      this.left = new Map(left);
      this.lookedAtMs = sourceAtMs;
      this.published = draft.published;
      this.newestRound = draft.catalog.log?.newest;
      const hasPurgedData = await this.findPurgedData(draft, isSurveyed);
      if (this.options.takesTurns !== true) saved.newHoles = await takeNewHoles(target, saved.holes);
      return { ...saved, warnings: [...warnings, ...saved.warnings], ...(hasPurgedData && { hasPurgedData }) };
    } catch (error) {
      this.lookout.discardCatalog();
      throw error;
    }
  }

  private async findPurgedData({ catalog }: Draft, isSurveyed: boolean): Promise<boolean> {
    const { count } = catalog.tombstones;
    // A writer that had not seen a mark may have added files since.
    if (count === this.cleanAtCount && !(isSurveyed && catalog.purged.length > 0)) return false;
    const isFound = await mayHoldPurgedData(catalog);
    this.cleanAtCount = isFound ? undefined : count;
    return isFound;
  }

  /**
   * Another writer has added blocks since this one's last round, and the backup has all that this one had then. That
   * needs no common clock. Of two writers that wrote at the same moment, the one whose round counts as newest goes on.
   */
  private isFresh({ catalog }: Draft, pairs: readonly Pair[]): boolean {
    if (this.options.takesTurns !== true) return false;
    if (this.published !== undefined && this.published === catalog.log?.newest) return false;
    const then = (pair: Pair): Left => this.left.get(pair.chain.folder) ?? leftOf(pair);
    const isCovered = (pair: Pair): boolean =>
      headOf(pair.chain) >= then(pair).head && (!catalog.log || pair.chain.history.last >= then(pair).agreed);
    const hasNews = pairs.some(({ source, chain }) => source.head > headOf(chain));
    return hasNews && pairs.some((pair) => headOf(pair.chain) > then(pair).last) && pairs.every(isCovered);
  }
}

function describeUndeleted({ catalog: { tombstones } }: Draft, { chains }: BackupSource, nowMs: number): string[] {
  const lanes = chains
    .filter(({ note }) => tombstones.isPurged(chainFolder(note)))
    .filter(({ note }) => nowMs - (parseEntry(tombstones.get(note.lane)!)?.atMs ?? 0) > PURGE_GRACE_MS)
    .map(({ note }) => laneName(note.lane));
  if (lanes.length === 0) return [];
  return [`the backup leaves out purged lanes that the source still holds: ${namesText(lanes)}`];
}

function leftOf({ source, chain }: Pair): Left {
  const agreed = Math.min(source.head, source.history?.mark().agreed ?? 0);
  return { head: source.head, agreed, last: headOf(chain), note: source.note };
}

class Round {
  private pairs: Pair[];
  private readonly group: string | undefined;
  private readonly oldCopies: ReadonlySet<Pair>;
  private readonly failures = new Map<Pair, SeqError>();
  private readonly added = new Map<Pair, { addedBlocks: number; addedBytes: number }>();
  private readonly snapshots: AddedSnapshot[] = [];
  private readonly warnings: string[] = [];
  private readonly hadGaps = new Set<Pair>();
  /** The ids of the recorded snapshots that the listing does not show whole. */
  private readonly lostAtSurvey: ReadonlySet<string>;

  constructor(
    private readonly draft: Draft,
    private readonly source: BackupSource,
    private readonly watcher: Watcher & { ofSnapshot?: Watcher['progress'] },
  ) {
    this.pairs = source.chains
      .filter(({ note }) => !draft.catalog.tombstones.isPurged(chainFolder(note)))
      .map((one) => ({ source: one, chain: draft.chain(chainFolder(one.note)) }));
    this.lostAtSurvey = new Set(this.pairs.flatMap(({ chain }) => missingSnapshots(chain)));
    this.group = groupOfStore(source.registry);
    const listed = this.group === undefined ? undefined : entriesOf(source.registry!.entries);
    this.oldCopies = new Set(
      this.pairs.filter((pair) => runsElsewhere(listed?.get(pair.source.note.lane), this.group)),
    );
    for (const pair of this.pairs) if (pair.source.unreadable) this.fail(pair, pair.source.unreadable);
    for (const pair of this.sound()) {
      const { isBackfilling, first } = pair.source;
      if (isBackfilling && first - 1 > headOf(pair.chain))
        this.fail(pair, new BlockPending(first - 1, 'the source store', first));
    }
  }

  sound(): Pair[] {
    return this.pairs.filter((pair) => !this.failures.has(pair));
  }

  /** Without the lanes that have moved away. Their new group's writers do not save this store's other lanes. */
  current(): Pair[] {
    return this.sound().filter((pair) => !this.oldCopies.has(pair));
  }

  /** The folders of the chains in which this round has filled a gap. */
  withFilledGaps(): string[] {
    return this.sound().flatMap((pair) => (this.hadGaps.has(pair) ? pair.chain.folder : []));
  }

  /** A chain that is as an earlier round left it, and has no gap to fill, was compared then. */
  async compare(left: ReadonlyMap<string, Left>): Promise<void> {
    const changed = this.sound().filter((pair) => {
      const { head = -1, last = -1, note } = left.get(pair.chain.folder) ?? {};
      if (isNewerNote(pair.source.note, note)) return true;
      return pair.source.head !== head || last < head || lackingOf(pair, { onlyGaps: false }).length > 0;
    });
    await compareChains(this.draft.catalog, changed, (pair, error) => this.fail(pair, error));
    this.mustSaveOne();
  }

  async copyTombstones(copier: TombstoneCopier): Promise<void> {
    const { draft, source } = this;
    const hasForeignChain = [...this.failures.values()].some(({ code }) => code === 'BACKUP_FOREIGN');
    this.warnings.push(...(await copier.copy(draft, source, { hasForeignChain })));
    this.pairs = this.pairs.filter(({ chain }) => !draft.catalog.tombstones.isPurged(chain.folder));
  }

  async copy(
    { mayUseOwnFiles, ...how }: Pick<Copying, 'onlyGaps' | 'nowMs'> & { mayUseOwnFiles: boolean },
    left: ReadonlyMap<string, Left>,
  ): Promise<void> {
    const { draft, watcher } = this;
    const lacking = this.sound().map((pair) => sizeOf(lackingOf(pair, how)));
    const total = lacking.reduce((sum, blocks) => sum + blocks, 0);
    const ownFiles = mayUseOwnFiles && lacking.filter(Boolean).length <= FEW_LANES;
    let done = 0;
    for (const [at, pair] of this.sound().entries()) {
      this.warnOfLoss(pair, left.get(pair.chain.folder)?.last ?? 0);
      if (lackingOf(pair, { onlyGaps: true }).length > 0) this.hadGaps.add(pair);
      if (mayContinue(pair)) draft.note(pair.source);
      noteChild(draft, pair, { addsBlocks: lacking[at]! > 0 });
      noteGroup(draft, pair, this.group);
    }
    for (const pair of this.sound()) {
      const added = { addedBlocks: 0, addedBytes: 0 };
      this.added.set(pair, added);
      const copied = (blocks: number, bytes: number): void => {
        added.addedBlocks += blocks;
        added.addedBytes += bytes;
        watcher.progress((done += blocks), total);
        watcher.signal.throwIfAborted();
      };
      const copying = { ...how, draft, ownFiles, copied };
      const last = headOf(pair.chain);
      try {
        await copyBlocks(pair, copying, left.get(pair.chain.folder)?.last ?? 0);
        if (last > 0) this.warnings.push(...trimmedGaps(pair.chain, last));
        await copyHistory(pair, copying);
      } catch (error) {
        this.fail(pair, error);
      }
    }
    draft.keepRegistry(this.source.registry);
    await draft.publish();
    this.mustSaveOne();
  }

  /** Returns the snapshots that a survey has found incomplete, and that the source cannot replace. */
  async copySnapshots(how: { isShared: boolean; isSurveyed: boolean }, audit: SnapshotAudit): Promise<Damage[]> {
    const { draft, watcher } = this;
    const { target } = draft.catalog;
    const lost: Damage[] = [];
    audit.beginSurvey();
    const counter = new ProgressCounter(watcher.ofSnapshot);
    const countSnapshot = (): Watcher['progress'] => {
      let counted: number | undefined;
      return (done, total) => {
        watcher.signal.throwIfAborted();
        if (counted === undefined) counter.expect(total);
        counter.advance(done - (counted ?? 0));
        counted = done;
      };
    };
    // The lanes of a fleet take their snapshots at about the same time, and no block is saved meanwhile.
    await eachAhead(this.sound(), Math.min(SNAPSHOTS_AT_ONCE, draft.catalog.target.atOnce), async (pair) => {
      const { chain } = pair;
      let lostIds: string[] = [];
      try {
        const added = await copySnapshot(pair, { ...how, draft }, countSnapshot());
        if (added) this.snapshots.push(added);
        if (!how.isSurveyed) return;
        // Another writer may have recorded a snapshot since the listing.
        const unlisted = missingSnapshots(chain).filter((id) => !this.lostAtSurvey.has(id));
        lostIds = (await audit.findIncomplete(target, chain)).filter((id) => !unlisted.includes(id));
        for (const lostId of lostIds) {
          const restored = await putBackSnapshot(pair, { target, lostId }, countSnapshot());
          if (restored === undefined) continue;
          this.snapshots.push(restored);
          lostIds = lostIds.filter((id) => id !== lostId);
        }
      } catch (error) {
        watcher.signal.throwIfAborted();
        const { code, message, why } = error as Partial<SeqError>;
        if (code === 'BACKUP_UNREACHABLE') throw error;
        if (this.isPurgedInSource(pair)) return;
        this.warnings.push(
          `no snapshot of ${laneName(pair.chain.lane)} was backed up: ${message}${why ? `: ${why}` : ''}`,
        );
      }
      lost.push(...lostIds.map((id) => snapshotMissing(chain.lane, id)));
    });
    await draft.publish();
    return lost;
  }

  result(asOfMs: number): SavedRound {
    const { chains, damages } = this.draft.catalog;
    const held = new Set(chains.filter((chain) => headOf(chain) > 0).map(({ lane }) => lane));
    const failed = new Set([...this.failures.keys()].map(({ chain }) => chain));
    return {
      asOfMs,
      lanes: this.sound().map((pair) => ({ lane: pair.chain.lane, height: savedTo(pair), ...this.added.get(pair)! })),
      contents: this.sound().map(({ chain }) => ({
        lane: chain.lane,
        held: heldOf(chain),
        prunedBelow: floorOf(chain),
        begunAtMs: chain.begunAtMs,
      })),
      snapshots: this.snapshots.toSorted((a, b) => a.lane.localeCompare(b.lane) || a.height - b.height),
      failures: [...this.failures].map(([{ chain }, error]) => ({ lane: chain.lane, error })),
      warnings: [
        ...this.warnings,
        ...this.sound()
          .flatMap(({ chain }) => childUnserved(chain))
          .slice(0, 1),
      ],
      missing: [
        ...damages.filter(({ of, lane }) => of === 'lane' && !held.has(lane)),
        // Between two surveys the snapshots that others have added are not listed.
        ...chains
          .flatMap((chain) => (failed.has(chain) ? [] : absencesOf(chain)))
          .filter(({ range, of }) => range !== null && of === undefined),
      ],
      holes: chains
        .filter((chain) => !failed.has(chain))
        .flatMap((chain) => {
          const { folder, lane } = chain;
          return [...holesOf(chain), ...missingOf(chain)].map(({ from, to }) => ({ folder, lane, from, to }));
        }),
      notBackfilled: this.current()
        .filter(({ source }) => source.isBackfillSuspended)
        .flatMap(({ source, chain }) =>
          gapsIn(heldOf(chain), floorOf(chain), source.first - 1).map((gap) => ({ ...gap, lane: chain.lane })),
        ),
    };
  }

  private warnOfLoss({ source, chain }: Pair, onceSavedTo: Height): void {
    const [gap] = within(missingOf(chain), source.first, source.head);
    const lost = gap ?? (onceSavedTo > headOf(chain) ? { from: headOf(chain) + 1, to: onceSavedTo } : undefined);
    if (lost === undefined) return;
    this.warnings.push(
      `blocks ${lost.from} to ${lost.to} of ${laneName(chain.lane)} had disappeared from ` +
        `${this.draft.catalog.target.name}; those that the source still has are backed up again`,
    );
  }

  private fail(pair: Pair, error: unknown): void {
    if (!(error instanceof SeqError) || !OF_ONE_CHAIN.includes(error.code)) throw error;
    // Nothing repairs an old copy, so its failure would stop every later round and prune.
    const isOld = this.oldCopies.has(pair);
    if (isOld)
      this.warnings.push(`skipped the old copy of ${laneName(pair.chain.lane)}, which has moved away: ${error.why}`);
    if (isOld || this.isPurgedInSource(pair)) this.pairs = this.pairs.filter((other) => other !== pair);
    else if (!this.failures.has(pair)) this.failures.set(pair, error);
  }

  /** A store may delete a chain while the round reads it. That is no damage. */
  private isPurgedInSource({ source: { note } }: Pair): boolean {
    return this.source.tombstones?.get(note.lane)?.purge === note.cluster;
  }

  private mustSaveOne(): void {
    const [first] = this.failures.values();
    if (first && this.sound().length === 0) throw first;
  }
}

/** A recovered chain that ends below the backup's may have abandoned the rest, which must not get its generation. */
function mayContinue({ source, chain }: Pair): boolean {
  return source.head >= headOf(chain) || source.note.generation <= (chain.note?.generation ?? Infinity);
}

/** A sequencer trims by this. Another writer may have left a gap in the source's range since the round began. */
function savedTo(pair: Pair): Height {
  const [gap] = lackingOf(pair, { onlyGaps: false });
  return gap ? Math.min(gap.from - 1, headOf(pair.chain)) : pair.source.head;
}

function noteGroup(draft: Draft, { chain }: Pair, group: string = ALL_GROUPS): void {
  const isNoted = chain.groups?.includes(group) ?? group === ALL_GROUPS;
  if (!isNoted && draft.catalog.log) draft.update(chain, { groups: [group] });
}

function noteChild(draft: Draft, { source, chain }: Pair, { addsBlocks }: { addsBlocks: boolean }): void {
  const child = source.hasChild === undefined ? 'unknown' : source.hasChild ? 'yes' : 'no';
  if (chain.child === 'yes' || chain.child === child || (child === 'unknown' && !addsBlocks)) return;
  if (draft.catalog.log) draft.update(chain, { child });
}
