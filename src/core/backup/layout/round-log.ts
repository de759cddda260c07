// The rounds of one cluster, in the order of their numbers. The newest record includes all earlier ones. No lock and no
// conditional write is needed: writers that did not see each other leave several files of one number, and whoever lists
// them next merges their records. A number that is left out, or has fewer files than the record says, shows a loss.
import { readAhead } from '../ahead.js';
import type { Track } from './chain-state.js';
import type { NewFile } from './files.js';
import { addRange, gapsIn, union, without, type Range } from '../ranges.js';
import { NO_RECORD, decodeRound, encodeRound, mergeRecords, roundFileOf, roundsFrom } from './rounds.js';
import type { Round, RoundFile, RoundPart, RoundRecord } from './rounds.js';
import type { BackupTarget } from '../target.js';

/** The numbers that a running writer lists in each round. It finds a file that came later still in its next survey. */
const RECENT = 64;
/** A record remembers this many numbers with several files. A loss in an older one is found only by reading. */
const MOST_SHARED = 1000;
/** Merged rounds that are still there are read, too: one may have been written while the prune ran. */
const LEFT_OVER = 4;

export const GONE = 'the file was listed, but no longer exists';

/** What is kept of a listing, however long it is. */
export class RoundListing {
  readonly numbers: Range[] = [];
  /** The files of the newest numbers. */
  readonly recent: RoundFile[][] = [];
  /** Those of the newest numbers that have several. */
  readonly shared: RoundFile[][] = [];
  files = 0;
  bytes = 0;

  add(file: RoundFile): void {
    this.files++;
    this.bytes += file.bytes;
    addRange(this.numbers, { from: file.number, to: file.number });
    const newest = this.recent.at(-1);
    if (newest?.[0]!.number !== file.number) this.recent.push([file]);
    else if (newest.push(file) === 2) this.shared.push(newest);
    if (this.recent.length > RECENT) this.recent.shift();
    if (this.shared.length > 2 * MOST_SHARED) this.shared.shift();
  }
}

/** By folder: the heights that missing rounds held. */
export type Losses = Map<string, Record<Track, Range[]>>;

/** The parts of a round, or what is wrong with its file. */
export interface RoundParts {
  file: RoundFile;
  round: Pick<Round, 'parts'> | string;
}

/** What a reader of blocks or of history needs of the rounds. */
export interface RoundReader {
  seek(isEarly: (record: RoundRecord) => boolean): Promise<{ number: number; record: RoundRecord } | undefined>;
  readFrom(number?: number): AsyncIterable<RoundParts> | Iterable<RoundParts>;
}

export class RoundLog implements RoundReader {
  record: RoundRecord = NO_RECORD;
  top = 0;
  /** The file from which the record was taken. Of several with the top number, all readers take the same. */
  newest: string | undefined;
  /** Files that the record should include, and that cannot be read. */
  unreadable: { file: RoundFile; why: string }[] = [];
  /** As of the last survey. */
  surveyed = { files: 0, bytes: 0, holes: [] as Range[], losses: new Map() as Losses, hasLeftOver: false };
  /** By name: the records that were used last. */
  private records = new Map<string, RoundRecord>();

  /** A running writer opens its target anew for each round. */
  constructor(
    public target: BackupTarget,
    readonly folder: string,
  ) {}

  async *list(from = 0): AsyncGenerator<RoundFile> {
    for await (const listed of this.target.list(`${this.folder}/`, roundsFrom(this.folder, Math.max(0, from)))) {
      const file = roundFileOf(listed);
      if (file) yield file;
    }
  }

  /** Each round, or what is wrong with its file. */
  async *read(
    files: AsyncIterable<RoundFile> | Iterable<RoundFile>,
  ): AsyncGenerator<{ file: RoundFile; round: Round | string }> {
    for await (const { file, bytes } of readAhead(this.target, files))
      yield { file, round: bytes === undefined ? GONE : await decodeRound(file, bytes) };
  }

  readFrom(number = 0): AsyncGenerator<{ file: RoundFile; round: Round | string }> {
    return this.read(this.list(number));
  }

  /** `listing`: of all rounds. */
  async survey(listing: RoundListing): Promise<void> {
    await this.adopt(listing);
    const { keptFrom, shared } = this.record;
    const listed = new Map(listing.shared.map((files) => [files[0]!.number, files.length]));
    const short = [...shared].filter(([number, files]) => (listed.get(number) ?? 1) < files);
    const holes = union(
      gapsIn(listing.numbers, keptFrom, this.top),
      short.map(([number]) => ({ from: number, to: number })),
    );
    const isAsBefore = JSON.stringify(holes) === JSON.stringify(this.surveyed.holes);
    const losses = isAsBefore ? this.surveyed.losses : await this.lossesIn(holes);
    const hasLeftOver = (listing.numbers[0]?.from ?? keptFrom) < keptFrom;
    this.surveyed = { files: listing.files, bytes: listing.bytes, holes, losses, hasLeftOver };
  }

  /** Learns what others have added. False: rounds have disappeared, and only a survey can tell what is left. */
  async refresh(): Promise<boolean> {
    const listing = new RoundListing();
    for await (const file of this.list(this.top - RECENT + 1)) listing.add(file);
    if ((listing.numbers.at(-1)?.to ?? 0) < this.top) return false;
    await this.adopt(listing);
    return this.unreadable.every(({ why }) => why !== GONE);
  }

  /** Writes the next round. `merged` must include the present record, apart from what tombstones replace. */
  async append(merged: RoundRecord, parts: readonly RoundPart[], write: (file: NewFile) => Promise<void>) {
    const record = withinBounds(merged);
    const file = await encodeRound({ folder: this.folder, number: this.top + 1 }, record, parts);
    await write(file);
    this.top++;
    this.record = record;
    this.newest = file.name;
    this.records.set(file.name, record);
    return file;
  }

  /**
   * The highest round whose record is `isEarly`, which must be true up to some round and false from there on. The
   * search begins at the top, because most readers want recent blocks.
   */
  async seek(isEarly: (record: RoundRecord) => boolean): Promise<{ number: number; record: RoundRecord } | undefined> {
    let found: { number: number; record: RoundRecord } | undefined;
    let low = this.record.keptFrom;
    let high = this.top;
    for (let back = 1; low <= high; back *= 4) {
      const number = Math.max(high - back, Math.floor((low + high) / 2));
      const probed = await this.firstFrom(number);
      if (probed && isEarly(probed.record)) {
        found = probed;
        low = probed.number + 1;
      } else high = number - 1;
    }
    return found;
  }

  private async firstFrom(number: number): Promise<{ number: number; record: RoundRecord } | undefined> {
    for await (const { file, round } of this.readFrom(number))
      if (typeof round !== 'string') return { number: file.number, record: round.record() };
    return undefined;
  }

  private async adopt(listing: RoundListing): Promise<void> {
    const used = new Map<string, RoundRecord>();
    const unreadable = new Map<string, { file: RoundFile; why: string }>();
    const load = async (file: RoundFile): Promise<RoundRecord | undefined> => {
      const known = used.get(file.name) ?? this.records.get(file.name);
      if (known) used.set(file.name, known);
      else
        for await (const { round } of this.read([file])) {
          if (typeof round === 'string') unreadable.set(file.name, { file, why: round });
          else used.set(file.name, round.record());
        }
      return used.get(file.name);
    };
    const recent = listing.recent.flat();
    let newest: string | undefined;
    for (const file of recent.toReversed()) {
      if (!(await load(file))) continue;
      newest = file.name;
      break;
    }
    const top = recent.at(-1)?.number ?? 0;
    const base = used.get(newest ?? '') ?? { ...NO_RECORD, keptFrom: top + 1 };
    const countedFrom = base.shared.size < MOST_SHARED ? base.keptFrom : Math.min(...base.shared.keys());
    const unmerged = listing.shared.filter(
      ([file, ...others]) => file!.number >= countedFrom && others.length >= (base.shared.get(file!.number) ?? 1),
    );
    let record = { ...base, shared: new Map(base.shared) };
    const merge = async (file: RoundFile): Promise<void> => {
      const other = file.name === newest ? undefined : await load(file);
      if (other) record = mergeRecords(other, record);
    };
    for (const files of unmerged) {
      for (const file of files) await merge(file);
      record.shared.set(files[0]!.number, files.length);
    }
    const failed = [...unreadable.values()];
    for (const file of recent.filter(({ number }) => number < base.keptFrom).slice(-LEFT_OVER)) await merge(file);
    this.record = withinBounds(record);
    this.top = top;
    this.newest = newest;
    this.unreadable = failed;
    this.records = new Map([...used].slice(0, 2 * LEFT_OVER));
  }

  /** The records on both sides of a hole say which heights were added between them. */
  private async lossesIn(holes: readonly Range[]): Promise<Losses> {
    const losses: Losses = new Map();
    const of = (all: Losses, folder: string): Record<Track, Range[]> =>
      all.get(folder) ?? all.set(folder, { blocks: [], history: [] }).get(folder)!;
    for (const hole of holes) {
      const found: Losses = new Map();
      let before: RoundRecord | undefined;
      let after = this.record;
      for await (const { file, round } of this.readFrom(hole.from - 1)) {
        if (typeof round === 'string') continue;
        if (file.number < hole.from) before ??= round.record();
        for (const part of round.parts) addRange(of(found, part.folder)[part.track], part);
        if (file.number <= hole.to) continue;
        after = round.record();
        break;
      }
      for (const [folder, state] of after.chains)
        for (const track of ['blocks', 'history'] as const) {
          const added = { from: (before?.chains.get(folder)?.[track].last ?? 0) + 1, to: state[track].last };
          for (const range of without([added], of(found, folder)[track])) addRange(of(losses, folder)[track], range);
        }
    }
    return losses;
  }
}

function withinBounds(record: RoundRecord): RoundRecord {
  const shared = [...record.shared].filter(([number]) => number >= record.keptFrom).sort(([a], [b]) => a - b);
  return { ...record, shared: new Map(shared.slice(-MOST_SHARED)) };
}
