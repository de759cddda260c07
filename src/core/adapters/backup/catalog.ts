// Lists what a backup holds, from the names of its files and from its notes. No segment is read.
import {
  BACKUP_FORMAT,
  MOST_FILE_BYTES,
  REGISTRY_FOLDER,
  ROOT_PREFIX,
  chainFolder,
  decodeChainNote,
  decodeRegistryNote,
  fileOf,
  laneOfFolder,
  matchesName,
  timeOfNote,
  type ChainNote,
  type NoteFile,
  type SegmentFile,
} from './files.js';
import { formatNewer } from '../../format/newer.js';
import type { RegistryCopy } from '../../base/ports.js';
import { compareVersions, parseConfiguration } from '../../protocol/configuration.js';
import type { Height } from '../../protocol/types.js';
import { backupDamaged, backupNotFound, laneName, type Damage } from './errors.js';
import type { BackupTarget } from './target.js';

export interface BackedChain {
  folder: string;
  lane: string;
  /** The newest sound note. undefined when there is none. */
  note: ChainNote | undefined;
  /** When its first note was written. */
  begunAtMs: number;
  /** The `begins` of all its notes, each with its `keysWholeAt`. */
  begins: { first: Height; keysWholeAt: Height | undefined }[];
  /** In the order of their first heights. They may overlap. */
  segments: SegmentFile[];
}

export interface Catalog {
  /** By lane. A lane that was made anew has several, the newest last. */
  chains: BackedChain[];
  registry: RegistryCopy | undefined;
  damagedNotes: Damage[];
}

/** Throws FORMAT_NEWER (78) or BACKUP_UNREACHABLE (74). A target without a backup has no chains. */
export async function readCatalog(target: BackupTarget): Promise<Catalog> {
  const chains = new Map<string, BackedChain>();
  const catalog: Catalog = { chains: [], registry: undefined, damagedNotes: [] };
  for await (const listed of target.list(ROOT_PREFIX)) {
    const format = Number.parseInt(listed.name.slice(ROOT_PREFIX.length), 10);
    if (format > BACKUP_FORMAT)
      throw formatNewer(`the backup in ${target.name} has format ${format}; this version knows ${BACKUP_FORMAT}`);
    const file = fileOf(listed);
    if (file === undefined) continue;
    const { folder } = file;
    if (folder === REGISTRY_FOLDER) {
      if (file.kind === 'note') catalog.registry = (await readNote(file, '', decodeRegistryNote)) ?? catalog.registry;
      continue;
    }
    const lane = laneOfFolder(folder);
    const chain = chains.get(folder) ?? { folder, lane, note: undefined, begunAtMs: 0, begins: [], segments: [] };
    chains.set(folder, chain);
    if (file.kind === 'segment') chain.segments.push(file);
    else {
      const note = await readNote(file, lane, (bytes) => ofFolder(decodeChainNote(bytes), folder));
      chain.begunAtMs ||= timeOfNote(file.name);
      if (note === undefined) continue;
      const { begins, keysWholeAt, ...rest } = note;
      if (begins !== undefined) chain.begins.push({ first: begins, keysWholeAt });
      if (!isBehind(note, chain.note)) chain.note = rest;
    }
  }
  catalog.chains = [...chains.values()].sort((a, b) => a.lane.localeCompare(b.lane) || a.begunAtMs - b.begunAtMs);
  return catalog;

  async function readNote<T>(file: NoteFile, lane: string, decode: (bytes: Buffer) => T): Promise<T | undefined> {
    const bytes = file.bytes > MOST_FILE_BYTES ? undefined : await target.read(file.name);
    const note = bytes !== undefined && (await matchesName(file.name, bytes)) ? decode(bytes) : undefined;
    if (note === undefined)
      catalog.damagedNotes.push({ lane, range: null, file: file.name, why: 'its bytes do not match its name' });
    return note;
  }
}

const ofFolder = (note: ChainNote | undefined, folder: string): ChainNote | undefined =>
  note && chainFolder(note) === folder ? note : undefined;

/** A sequencer that lags may write older settings later. */
export function isBehind(note: ChainNote, other: ChainNote | undefined): boolean {
  if (other === undefined || note.generation !== other.generation) return note.generation < (other?.generation ?? 0);
  const [own, theirs] = [note, other].map(({ config }) => parseConfiguration(config ?? ''));
  return theirs ? !own || compareVersions(own.version, theirs.version) < 0 : false;
}

/** As `readCatalog`, for callers that require the backup, or one lane of it, to exist. Throws BACKUP_NOT_FOUND (66). */
export async function requireCatalog(target: BackupTarget, only?: string): Promise<Catalog> {
  const { chains, registry, damagedNotes } = await readCatalog(target);
  if (chains.length === 0) throw backupNotFound(target.name);
  const wanted = ({ lane }: { lane: string }): boolean => only === undefined || lane === only;
  if (!chains.some(wanted)) throw backupNotFound(target.name, laneName(only!));
  return { chains: chains.filter(wanted), registry, damagedNotes: damagedNotes.filter(wanted) };
}

export type NotedChain = BackedChain & { note: ChainNote };

/** The newest chain of each lane. Throws BACKUP_DAMAGED (65). */
export function currentChains({ chains, damagedNotes }: Catalog, target: string): NotedChain[] {
  if (damagedNotes[0]) throw backupDamaged(target, damagedNotes[0]);
  const newest = [...new Map(chains.map((chain) => [chain.lane, chain])).values()];
  const unnoted = newest.find(({ note }) => note === undefined);
  if (unnoted) throw backupDamaged(target, noteMissing(unnoted));
  return newest as NotedChain[];
}

export function noteMissing({ lane }: BackedChain): Damage {
  return { lane, range: null, file: null, why: 'no sound note says whose chain this is' };
}

export function headOf({ segments }: Pick<BackedChain, 'segments'>): Height {
  return segments.reduce((head, { to }) => Math.max(head, to), 0);
}

export function beginsAt({ begins }: Pick<BackedChain, 'begins'>, height: Height): boolean {
  return begins.some(({ first }) => first === height);
}

/** The lowest height at which a writer's store had all its remembered keys in blocks from `from` on. */
export function keysWholeAt(chain: BackedChain, from: Height): Height {
  const noted = chain.begins.filter(({ first }) => first >= from);
  return Math.min(...noted.map((one) => one.keysWholeAt ?? headOf(chain)));
}

/** The ranges below `to` that were trimmed from the writers' stores before the backup got them. */
export function neverSaved(
  chain: Pick<BackedChain, 'segments' | 'begins'>,
  to: Height,
): { from: Height; to: Height }[] {
  return gapsIn(chain.segments, 1, to).filter((gap) => beginsAt(chain, gap.to + 1) && gap.to < to);
}

/** The block with which a chain that ends at `to` begins in this backup. */
export function firstOf(chain: Pick<BackedChain, 'segments' | 'begins'>, to: Height = headOf(chain)): Height {
  return (neverSaved(chain, to).at(-1)?.to ?? 0) + 1;
}

/** The ranges of from…to that none of the segments holds. */
export function gapsIn(segments: readonly SegmentFile[], from: Height, to: Height): { from: Height; to: Height }[] {
  const gaps: { from: Height; to: Height }[] = [];
  let next = from;
  for (const segment of segments) {
    if (segment.from > next && next <= to) gaps.push({ from: next, to: Math.min(to, segment.from - 1) });
    next = Math.max(next, segment.to + 1);
  }
  return next <= to ? [...gaps, { from: next, to }] : gaps;
}
