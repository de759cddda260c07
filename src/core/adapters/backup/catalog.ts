// Lists what a backup holds, from the names of its files and from its notes. No segment is read.
import {
  BACKUP_FORMAT,
  MOST_FILE_BYTES,
  REGISTRY_FOLDER,
  ROOT,
  ROOT_PREFIX,
  chainFolder,
  contentOfNote,
  decodeChainNote,
  decodeRegistryNote,
  fileOf,
  laneOfFolder,
  lanePrefix,
  matchesName,
  timeOfNote,
  type ChainNote,
  type NoteFile,
  type SegmentFile,
} from './files.js';
import { entriesOf, missingFrom, type LaneEntry } from '../../fleet/entries.js';
import { generationOf } from '../../format/generation.js';
import { formatNewer } from '../../format/newer.js';
import type { RegistryCopy } from '../../base/ports.js';
import { compareVersions, parseConfiguration } from '../../protocol/configuration.js';
import type { Height } from '../../protocol/types.js';
import { backupNotFound, laneName, type Damage } from './errors.js';
import { holdsAny, type BackupTarget } from './target.js';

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
  /** By lane. A lane that was made anew has several, in the order in which they were first saved. */
  chains: BackedChain[];
  registry: RegistryCopy | undefined;
  /** `hasTwin`: a sound note has the bytes that this one had. */
  damagedNotes: (Damage & { hasTwin: boolean })[];
  /** The names of sound notes whose twin is missing. */
  loneNotes: string[];
}

async function* filesIn(target: BackupTarget, prefixes: string[]): ReturnType<BackupTarget['list']> {
  // The folders of later formats sort behind this one's.
  for await (const { name } of target.list(ROOT_PREFIX, `${ROOT}0`)) {
    const format = Number.parseInt(name.slice(ROOT_PREFIX.length), 10);
    if (format > BACKUP_FORMAT)
      throw formatNewer(`the backup in ${target.name} has format ${format}; this version knows ${BACKUP_FORMAT}`);
  }
  for (const prefix of prefixes) yield* target.list(prefix);
}

/**
 * Only files with these prefixes are listed. Throws FORMAT_NEWER (78) or BACKUP_UNREACHABLE (74). A target without a
 * backup has no chains.
 */
export async function readCatalog(target: BackupTarget, prefixes: string[] = [`${ROOT}/`]): Promise<Catalog> {
  const chains = new Map<string, BackedChain>();
  let registry: RegistryCopy | undefined;
  const damaged: (Damage & { file: string })[] = [];
  const twins = new Map<string, { names: string[]; isSound: boolean }>();
  for await (const listed of filesIn(target, prefixes)) {
    const file = fileOf(listed);
    if (file === undefined) continue;
    const { folder } = file;
    if (folder === REGISTRY_FOLDER) {
      if (file.kind === 'note') registry = mergeRegistries(registry, await readNote(file, '', decodeRegistryNote));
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
  return {
    chains: [...chains.values()].sort((a, b) => a.lane.localeCompare(b.lane) || a.begunAtMs - b.begunAtMs),
    registry,
    damagedNotes: damaged.map((one) => ({ ...one, hasTwin: twins.get(contentOfNote(one.file))!.isSound })),
    loneNotes: [...twins.values()].flatMap(({ names, isSound }) => (isSound && names.length === 1 ? names : [])),
  };

  async function readNote<T>(file: NoteFile, lane: string, decode: (bytes: Buffer) => T): Promise<T | undefined> {
    const bytes = file.bytes > MOST_FILE_BYTES ? undefined : await target.read(file.name);
    const note = bytes !== undefined && (await matchesName(file.name, bytes)) ? decode(bytes) : undefined;
    if (note === undefined)
      damaged.push({ lane, range: null, file: file.name, why: 'its bytes do not match its name' });
    const { names = [], isSound = false } = twins.get(contentOfNote(file.name)) ?? {};
    twins.set(contentOfNote(file.name), { names: [...names, file.name], isSound: isSound || note !== undefined });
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

/** Operators' clocks are trusted only for changes that lie further apart than this. */
const CLOCKS_DIFFER_MS = 600_000;

/**
 * A store that lags may write an older list of lanes later, so the newest entry of each lane counts. That is the one
 * with the higher version, unless it is clearly older: versions begin again after a list was lost. `held` itself is
 * returned when `other` adds nothing to it.
 */
export function mergeRegistries(
  held: RegistryCopy | undefined,
  other: RegistryCopy | undefined,
): RegistryCopy | undefined {
  if (held === undefined || other === undefined) return held ?? other;
  const [before, after] = [entriesOf(held.entries), entriesOf(other.entries)];
  const higher = new Set(missingFrom(before, after));
  const isAhead = (entry: LaneEntry): boolean => {
    const atMs = before.get(entry.name)?.atMs;
    const laterMs = atMs && entry.atMs ? entry.atMs - atMs : 0;
    return Math.abs(laterMs) > CLOCKS_DIFFER_MS ? laterMs > 0 : higher.has(entry);
  };
  const ahead = new Set([...after.values()].filter(isAhead).map(({ name }) => name));
  const cluster = generationOf(other.cluster) > generationOf(held.cluster) ? other.cluster : held.cluster;
  if (ahead.size === 0 && cluster === held.cluster) return held;
  const kept = held.entries.filter(({ name }) => !ahead.has(name));
  return { cluster, entries: [...kept, ...other.entries.filter(({ name }) => ahead.has(name))] };
}

/** As `readCatalog`, for callers that require the backup, or one lane of it, to exist. Throws BACKUP_NOT_FOUND (66). */
export async function requireCatalog(target: BackupTarget, only?: string): Promise<Catalog> {
  const catalog = await readCatalog(target, only === undefined ? undefined : [`${REGISTRY_FOLDER}/`, lanePrefix(only)]);
  if (catalog.chains.length === 0) {
    const hasOthers = only !== undefined && (await holdsAny(target, `${ROOT}/`));
    throw backupNotFound(target.name, hasOthers ? laneName(only) : undefined);
  }
  return { ...catalog, damagedNotes: catalog.damagedNotes.filter(({ lane }) => only === undefined || lane === only) };
}

export type NotedChain = BackedChain & { note: ChainNote };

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
