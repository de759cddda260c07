// The first step of a prune in layout 2: the parts of the rounds move into the lanes' own files, and two rounds without
// parts take their place.
import type { CommittedBlock } from '../../ports/ports.js';
import type { Height } from '../../protocol/types.js';
import { eachAhead, fewAtOnce } from '../ahead.js';
import type { Draft } from '../save/draft.js';
import { SEGMENT_BYTES, laneOfFolder, type NewFile } from '../layout/files.js';
import { historyFile, spanOf } from '../layout/history.js';
import type { Pruning } from './pruning.js';
import type { Range } from '../ranges.js';
import { GONE, type RoundLog } from '../layout/round-log.js';
import { NO_RECORD, mergeRecords, type Round, type RoundFile, type RoundPart } from '../layout/rounds.js';
import { BlockRun, decodeBlocks, hashIn } from '../layout/segments.js';

/** The rounds whose names are in memory together. */
const ROUNDS_AT_ONCE = 20_000;
/** What waits for all lanes together. Above it, the larger half is written. */
const WAITING_BYTES = 24 * 1024 ** 2;

/** History entries that follow each other within a span. */
interface HistoryRun extends Range {
  plain: Buffer;
  length: number;
}

/** Collects the parts of each lane until they fill a file. */
class LaneFiles {
  private readonly runs = new Map<string, BlockRun>();
  private readonly histories = new Map<string, HistoryRun>();
  private full: (() => Promise<NewFile>)[] = [];
  private bytes = 0;

  constructor(private readonly pruning: Pruning) {}

  /** Blocks that do not continue the lane's run begin a new one, so that nothing is dropped on a guess. */
  addBlocks(folder: string, blocks: CommittedBlock[]): void {
    const before = this.runs.get(folder);
    const continues = before !== undefined && hashIn(blocks, before.to) === before.hash;
    if (!continues) this.closeBlocks(folder);
    for (const block of continues ? blocks.slice(before.to + 1 - blocks[0]!.height) : blocks) {
      const run = this.runs.getOrInsertComputed(folder, () => new BlockRun(folder, block));
      run.add(block);
      if (run.weight >= SEGMENT_BYTES) this.closeBlocks(folder);
    }
  }

  addHistory({ folder, from, to, plain }: RoundPart): void {
    const before = this.histories.get(folder);
    if (before && (from > before.to + 1 || from < before.from || to > spanOf(before.from).to))
      this.closeHistory(folder);
    const run = this.histories.getOrInsert(folder, { from, to, plain: Buffer.alloc(0), length: 0 });
    const length = run.length + plain.length;
    if (length > run.plain.length) run.plain = Buffer.concat([run.plain], 2 * length);
    run.length += plain.copy(run.plain, run.length);
    run.to = Math.max(run.to, to);
  }

  /** `addedBytes`: since the last call. */
  async writeFull(addedBytes: number): Promise<void> {
    this.bytes += addedBytes;
    if (this.bytes > WAITING_BYTES) {
      const sizes = [
        ...[...this.runs].map(([folder, { plain }]) => ({ size: plain.length, close: () => this.closeBlocks(folder) })),
        ...[...this.histories].map(([folder, { length }]) => ({
          size: length,
          close: () => this.closeHistory(folder),
        })),
      ].sort((a, b) => a.size - b.size);
      this.bytes = 0;
      for (const { size, close } of sizes)
        if (this.bytes + size > WAITING_BYTES / 2) close();
        else this.bytes += size;
    }
    const { full, pruning } = this;
    this.full = [];
    await eachAhead(full, fewAtOnce(pruning.target), async (encode) => pruning.write(await encode()));
  }

  async writeAll(): Promise<void> {
    for (const folder of [...this.runs.keys()]) this.closeBlocks(folder);
    for (const folder of [...this.histories.keys()]) this.closeHistory(folder);
    await this.writeFull(0);
  }

  private closeBlocks(folder: string): void {
    const run = this.runs.get(folder);
    this.runs.delete(folder);
    if (run) this.full.push(() => run.segment());
  }

  private closeHistory(folder: string): void {
    const run = this.histories.get(folder);
    this.histories.delete(folder);
    if (run) this.full.push(() => historyFile(folder, run, run.plain.subarray(0, run.length)));
  }
}

interface Folding {
  pruning: Pruning;
  /** The parts of a chain below this height are dropped. */
  floorIn(folder: string): Height;
}

/** Takes the rounds up to the catalog's newest. Writers may add others meanwhile. */
export async function foldRounds(draft: Draft, log: RoundLog, folding: Folding): Promise<void> {
  const { top } = log;
  for (let from = 0; from <= top;) {
    const files: RoundFile[] = [];
    for await (const file of log.list(from)) {
      if (file.number > top || (files.length >= ROUNDS_AT_ONCE && file.number > files.at(-1)!.number)) break;
      files.push(file);
    }
    if (files.length === 0) return;
    from = files.at(-1)!.number + 1;
    await foldSome(draft, log, { ...folding, files });
  }
}

async function foldSome(
  draft: Draft,
  log: RoundLog,
  { files, pruning, floorIn }: Folding & { files: RoundFile[] },
): Promise<void> {
  const lanes = new LaneFiles(pruning);
  const folded: RoundFile[] = [];
  let record = NO_RECORD;
  let latest: { file: RoundFile; round: Round } | undefined;
  for await (const { file, round } of log.read(files)) {
    pruning.step();
    const why = typeof round === 'string' ? round : addParts(floorIn, lanes, round);
    if (why !== undefined && why !== GONE)
      pruning.damages.push({ lane: '', range: null, of: 'round', file: file.name, why });
    if (typeof round === 'string' || why !== undefined) continue;
    for (const { folder } of round.parts)
      if (draft.catalog.tombstones.isPurged(folder)) pruning.purgedLanes.add(laneOfFolder(folder));
    // Only a round that shares its number, or was left over, may be unknown to the later ones.
    if (latest && (latest.file.number === file.number || latest.file.number === folded.at(-2)?.number))
      record = mergeRecords(record, latest.round.record());
    else if (latest && latest.file.number < log.record.keptFrom) record = mergeRecords(record, latest.round.record());
    latest = { file, round };
    folded.push(file);
    await lanes.writeFull(round.parts.reduce((sum, { plain }) => sum + plain.length, 0));
  }
  const hasHoles = log.surveyed.holes.length > 0;
  if (latest === undefined || (folded.length <= 2 && folded.every(({ parts }) => parts === 0) && !hasHoles)) return;
  await lanes.writeAll();
  if (await log.refresh()) draft.absorb(log.record);
  // What a lost round held now counts as filed, too. So it stays missing, until a writer puts it back.
  for (const [folder, state] of mergeRecords(record, latest.round.record()).chains) {
    if (draft.catalog.tombstones.isPurged(folder)) continue;
    const blocks = { ...state.blocks, filedTo: state.blocks.last };
    const history = { ...state.history, filedTo: state.history.last };
    draft.update(draft.chain(folder), { ...state, blocks, history, child: state.child === 'yes' ? 'yes' : undefined });
  }
  draft.keepFrom(latest.file.number + 1);
  await draft.publish();
  draft.touch();
  await draft.publish();
  await pruning.remove(folded);
}

/** What is wrong with the round, if anything. */
function addParts(floorIn: Folding['floorIn'], lanes: LaneFiles, { parts }: Round): string | undefined {
  for (const part of parts) {
    if (part.to < floorIn(part.folder)) continue;
    if (part.track === 'history') lanes.addHistory(part);
    else {
      const blocks = decodeBlocks(part, part.plain);
      if (typeof blocks === 'string') return blocks;
      lanes.addBlocks(part.folder, blocks);
    }
  }
  return undefined;
}
