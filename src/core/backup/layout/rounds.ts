// The file of a round, in layout 2: the record of what the whole backup should hold, and the new parts of any number of
// lanes. Its content is a line that lists the parts, a line with the record, and then the bytes of the parts.
import type { RegistryCopy } from '../../ports/ports.js';
import { NO_CHAIN, mergeStates, type ChainState, type Track } from './chain-state.js';
import { ROUNDS_ROOT, chainFolder, clusterDigest, digestOf, digits, isChainFolder, pack, unpack } from './files.js';
import type { NewFile } from './files.js';
import { mergeRegistries } from './notes.js';
import { laterOrigin, type Origin } from '../save/origin.js';
import type { Range } from '../ranges.js';
import type { ListedFile } from '../target.js';

export interface RoundFile extends ListedFile {
  folder: string;
  /** One more than the highest that its writer saw. Writers that did not see each other use the same number. */
  number: number;
  parts: number;
}

export interface RoundPart extends Range {
  folder: string;
  track: Track;
  /** Begins the hash of block `to`. */
  ends?: string;
  plain: Buffer;
}

export interface RoundRecord {
  /** By folder. */
  chains: Map<string, ChainState>;
  registry: RegistryCopy | undefined;
  /** The `count` of the tombstones that the backup should hold. */
  tombstones?: number | undefined;
  origin?: Origin | undefined;
  /** The rounds below this number were merged into the lanes' own files. */
  keptFrom: number;
  /** By number: how many files of that number the record includes, where they are several. */
  shared: Map<number, number>;
}

export interface Round {
  parts: RoundPart[];
  /** It is parsed when it is asked for: a reader of blocks does not need it. */
  record(): RoundRecord;
}

export const NO_RECORD: RoundRecord = { chains: new Map(), registry: undefined, keptFrom: 1, shared: new Map() };

const NAME = new RegExp(`^(${ROUNDS_ROOT}/[0-9a-f]{8})/\\d{9}/(\\d{12})-(\\d{1,6})-[0-9a-f]{32}\\.gz$`);

/** Each cluster has its own, so that a cluster that was given the wrong target spoils no other one's record. */
export const roundsFolder = (clusterId: string): string => `${ROUNDS_ROOT}/${clusterDigest(clusterId)}`;

/** Sorts before the name of every round with this number or a higher one. A thousand numbers share a directory. */
export function roundsFrom(folder: string, number: number): string {
  return `${folder}/${digits(Math.floor(number / 1000), 9)}/${digits(number, 12)}`;
}

export function roundFileOf({ name, bytes }: ListedFile): RoundFile | undefined {
  const [, folder, number, parts] = NAME.exec(name) ?? [];
  return folder === undefined ? undefined : { name, bytes, folder, number: Number(number), parts: Number(parts) };
}

export async function encodeRound(
  { folder, number }: Pick<RoundFile, 'folder' | 'number'>,
  record: RoundRecord,
  parts: readonly RoundPart[],
): Promise<NewFile> {
  const table = parts.map(({ plain, ...part }) => ({ ...part, bytes: plain.length }));
  const stored = { ...record, chains: [...record.chains.values()], shared: [...record.shared] };
  const head = Buffer.from(`${JSON.stringify(table)}\n${JSON.stringify(stored)}\n`);
  const bytes = await pack(Buffer.concat([head, ...parts.map(({ plain }) => plain)]));
  return { name: `${roundsFrom(folder, number)}-${parts.length}-${await digestOf(bytes)}.gz`, bytes };
}

/** The round, or what is wrong with its file. */
export async function decodeRound(file: ListedFile, bytes: Buffer): Promise<Round | string> {
  const plain = await unpack(file.name, bytes);
  if (typeof plain === 'string') return plain;
  const recordAt = plain.indexOf('\n') + 1;
  const partsAt = plain.indexOf('\n', recordAt) + 1;
  try {
    const table = JSON.parse(plain.toString('utf8', 0, recordAt)) as (RoundPart & { bytes: number })[];
    let at = partsAt;
    const parts = table.map(({ bytes: size, ...part }) => ({ ...part, plain: plain.subarray(at, (at += size)) }));
    if (partsAt > 0 && at === plain.length && parts.every(({ folder }) => isChainFolder(folder)))
      return { parts, record: () => decodeRecord(plain.toString('utf8', recordAt, partsAt)) };
  } catch {
    // It is refused below.
  }
  return 'the file is not a valid incremental backup';
}

function decodeRecord(text: string): RoundRecord {
  type Stored = Omit<RoundRecord, 'chains' | 'shared'> & { chains: ChainState[]; shared: [number, number][] };
  const { chains, registry, tombstones, origin, keptFrom, shared } = JSON.parse(text) as Stored;
  // The name of a lane becomes part of a path.
  const named = chains.map((state) => [chainFolder(state.note!), state] as const);
  return {
    chains: new Map(named.filter(([folder]) => isChainFolder(folder))),
    registry,
    tombstones,
    origin,
    keptFrom,
    shared: new Map(shared),
  };
}

export function mergeRecords(older: RoundRecord, newer: RoundRecord): RoundRecord {
  const chains = new Map(older.chains);
  for (const [folder, state] of newer.chains) chains.set(folder, mergeStates(chains.get(folder) ?? NO_CHAIN, state));
  const shared = new Map(older.shared);
  for (const [number, files] of newer.shared) shared.set(number, Math.max(files, shared.get(number) ?? 0));
  return {
    chains,
    registry: mergeRegistries(older.registry, newer.registry),
    tombstones: Math.max(older.tombstones ?? 0, newer.tombstones ?? 0) || undefined,
    origin: laterOrigin(older.origin, newer.origin),
    keptFrom: Math.max(older.keptFrom, newer.keptFrom),
    shared,
  };
}
