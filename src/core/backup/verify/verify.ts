// Reads every file of a backup, checks every hash and link, and holds what is sound against what should be there. It
// continues after a damaged file, so that all damage is reported.
import type { CommittedBlock } from '../../ports/ports.js';
import { genesisHash } from '../../format/chain/block.js';
import type { Hash, Height } from '../../protocol/types.js';
import { eachAhead, readAhead } from '../ahead.js';
import { readCatalog, type Catalog } from '../catalog/catalog.js';
import type { Damage } from '../errors.js';
import { ROOT, fileOf, lanePrefix, unpack, type HistoryFile, type SegmentFile } from '../layout/files.js';
import { absencesOf, headOf, missingOf, notHeld, type BackedChain } from '../catalog/holdings.js';
import { damageOfSnapshot } from './prove-snapshots.js';
import { addRange, within, without, type Range } from '../ranges.js';
import { NOT_LINKED, readChains } from '../read/read.js';
import { GONE } from '../layout/round-log.js';
import { decodeBlocks, decodeSegment, hashIn } from '../layout/segments.js';
import type { BackedSnapshot } from '../catalog/snapshot-list.js';
import { BackedSnapshots, snapshotsAtOnce } from '../layout/snapshots.js';
import type { BackupTarget, Watcher } from '../target.js';

const HASH_BYTES = 32;

/** Gets consecutive blocks that are valid. */
type BlockListener = (chain: BackedChain, blocks: readonly CommittedBlock[]) => void;

/** What the files that were read so far say of one chain. */
class ChainCheck {
  readonly sound: Range[] = [];
  /** Of files that are named as damaged. */
  readonly named: Range[] = [];
  /** In the order of the snapshots: the hash of each one's block. Zeros: it was not read. */
  private readonly atSnapshots: Buffer;
  /** The hashes at the ends of the ranges that are linked so far. */
  private readonly ends = new Map<Height, Hash>();

  constructor(
    readonly chain: BackedChain,
    private readonly onBlocks: BlockListener,
  ) {
    if (chain.note) this.ends.set(0, genesisHash(chain.note.cluster, chain.lane));
    this.atSnapshots = Buffer.alloc(chain.snapshots.length * HASH_BYTES);
  }

  hashAtSnapshot(index: number): Hash | undefined {
    const hash = this.atSnapshots.subarray(index * HASH_BYTES, (index + 1) * HASH_BYTES);
    return hash.some(Boolean) ? hash.toString('hex') : undefined;
  }

  /** False: the blocks contradict those of an earlier file. */
  links(blocks: CommittedBlock[]): boolean {
    const from = blocks[0]!.height;
    const { height: to, hash } = blocks.at(-1)!;
    const met: Height[] = [];
    for (let height = from - 1; height <= to; height++) if (this.ends.has(height)) met.push(height);
    if (met.some((height) => this.ends.get(height) !== hashIn(blocks, height))) return false;
    for (const height of met) if (height > 0) this.ends.delete(height);
    if (met.length === 0) this.ends.set(from - 1, blocks[0]!.parent);
    this.ends.set(to, hash);
    const { snapshots } = this.chain;
    for (let index = snapshots.countBelow(from - 1), end = snapshots.countBelow(to + 1); index < end; index++)
      this.atSnapshots.write(hashIn(blocks, snapshots.at(index).height)!, index * HASH_BYTES, 'hex');
    addRange(this.sound, { from, to });
    this.onBlocks(this.chain, blocks);
    return true;
  }
}

/** Progress is counted in files. */
export async function verifyBackup(
  catalog: Catalog,
  watcher: Watcher,
  onBlocks: BlockListener = () => {},
): Promise<Damage[]> {
  const checks = new Map(catalog.chains.map((chain) => [chain.folder, new ChainCheck(chain, onBlocks)]));
  const damages: Damage[] = [...catalog.damages];
  let done = 0;
  const read = (): void => {
    watcher.signal.throwIfAborted();
    watcher.progress(Math.min(++done, catalog.files), catalog.files);
  };
  for await (const damage of checkOwnFiles(catalog, checks, read)) damages.push(damage);
  for await (const damage of checkRounds(catalog, checks, read))
    if (!catalog.damages.some(({ file }) => file === damage.file)) damages.push(damage);
  const ofSnapshots = await checkSnapshots(catalog, [...checks.values()], read);
  const unread = (check: ChainCheck, chain = check.chain): Range[] =>
    without(within(missingOf(chain, check.sound), 1, headOf(check.chain)), check.named);
  const absences = (chain: BackedChain): Damage[] => absencesOf(chain).filter(({ range, of }) => !range || of);
  const isWhole = [...checks.values()].every((check) => unread(check).length === 0);
  if (isWhole && ofSnapshots.length === 0) return [...damages, ...catalog.chains.flatMap(absences)];
  // A prune may have moved or given up what was not found, so it is looked for once more.
  const now = await readCatalog(catalog.target, { lane: catalog.lane, cache: catalog.cache });
  const wants = now.chains.flatMap((chain) => {
    const check = checks.get(chain.folder);
    return check ? unread(check, chain).map((range) => ({ chain, ...range })) : [];
  });
  for await (const piece of readChains(now, wants))
    if ('blocks' in piece) onBlocks(piece.want.chain, piece.blocks);
    else
      damages.push(
        notHeld(piece.damage.lane, { from: Math.max(piece.want.from, piece.damage.range!.from), to: piece.want.to }),
      );
  const isStillThere = ({ lane, snapshot }: Damage): boolean =>
    now.chains.some(({ lane: own, snapshots }) => own === lane && snapshots.hasAt(snapshot!));
  const named = ofSnapshots.filter(isStillThere);
  const isNamed = (absent: Damage): boolean =>
    named.some(({ lane, snapshot }) => lane === absent.lane && snapshot === absent.snapshot);
  return [...damages, ...named, ...now.chains.flatMap(absences).filter((absent) => !isNamed(absent))];
}

async function* checkOwnFiles(
  { target, lane }: Catalog,
  checks: ReadonlyMap<string, ChainCheck>,
  read: () => void,
): AsyncGenerator<Damage> {
  async function* files(): AsyncGenerator<SegmentFile | HistoryFile> {
    for await (const listed of target.list(lane === undefined ? `${ROOT}/` : lanePrefix(lane))) {
      const file = fileOf(listed);
      if (file?.kind !== 'segment' && file?.kind !== 'history') continue;
      if (checks.has(file.folder)) yield file;
    }
  }
  /** The segment that reaches highest. One that lies inside it meets none of the ends. */
  let widest: { folder: string; blocks: CommittedBlock[] } | undefined;
  const wrongIn = (file: SegmentFile, blocks: CommittedBlock[]): string | undefined => {
    const outer = widest?.folder === file.folder ? hashIn(widest.blocks, file.to) : undefined;
    if (outer !== undefined) return outer === blocks.at(-1)!.hash ? undefined : NOT_LINKED;
    if (!checks.get(file.folder)!.links(blocks)) return NOT_LINKED;
    widest = { folder: file.folder, blocks };
    return undefined;
  };
  for await (const { file, bytes } of readAhead(target, files())) {
    read();
    if (bytes === undefined) continue;
    const check = checks.get(file.folder)!;
    const damage = { lane: check.chain.lane, range: { from: file.from, to: file.to }, file: file.name };
    if (file.kind === 'history') {
      const plain = await unpack(file.name, bytes);
      if (typeof plain === 'string') yield { ...damage, of: 'history', why: plain };
      continue;
    }
    const blocks = await decodeSegment(file, bytes);
    const why = typeof blocks === 'string' ? blocks : wrongIn(file, blocks);
    if (why === undefined) continue;
    addRange(check.named, file);
    yield { ...damage, why };
  }
}

async function* checkRounds(
  { log }: Catalog,
  checks: ReadonlyMap<string, ChainCheck>,
  read: () => void,
): AsyncGenerator<Damage> {
  for await (const { file, round } of log?.read(log.list()) ?? []) {
    read();
    if (typeof round === 'string') {
      if (round !== GONE) yield { lane: '', range: null, of: 'round', file: file.name, why: round };
      continue;
    }
    for (const part of round.parts) {
      const check = part.track === 'blocks' ? checks.get(part.folder) : undefined;
      if (check === undefined) continue;
      const blocks = decodeBlocks(part, part.plain);
      if (typeof blocks !== 'string' && check.links(blocks)) continue;
      addRange(check.named, part);
      const why = typeof blocks === 'string' ? blocks : NOT_LINKED;
      yield { lane: check.chain.lane, range: { from: part.from, to: part.to }, file: file.name, why };
    }
  }
}

async function checkSnapshots(catalog: Catalog, checks: readonly ChainCheck[], read: () => void): Promise<Damage[]> {
  const damages: Damage[] = [];
  const withSnapshots = checks.filter(({ chain }) => chain.snapshots.length > 0);
  function* all(): Generator<BackedSnapshot> {
    for (const { chain } of withSnapshots) yield* chain.snapshots.newestFirst();
  }
  const counted: BackupTarget = {
    ...catalog.target,
    async read(name) {
      read();
      return catalog.target.read(name);
    },
  };
  await eachAhead(withSnapshots, snapshotsAtOnce(catalog.target, all()), async (check) => {
    const { chain } = check;
    const backed = new BackedSnapshots(counted, chain.folder);
    for (let index = chain.snapshots.length - 1; index >= 0; index--) {
      const { id } = chain.snapshots.at(index);
      const damage = await damageOfSnapshot(backed, { lane: chain.lane, id, blockHash: check.hashAtSnapshot(index) });
      if (damage) damages.push(damage);
    }
  });
  return damages;
}
