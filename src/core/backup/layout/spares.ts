// In layout 2 only the rounds say whose chain a folder holds, and where a prune has cut it. A spare record beside the
// lanes' own files keeps those of use when the folder of rounds is lost. It is written when a lane, its settings or its
// beginning have changed, and read only without the rounds.
import { readAhead } from '../ahead.js';
import { NO_CHAIN, type ChainState } from './chain-state.js';
import { REGISTRY_FOLDER, digestOf, digits, type NewFile } from './files.js';
import { decodeRound, encodeRound, type RoundRecord } from './rounds.js';
import type { BackupTarget, ListedFile } from '../target.js';

/** The newest ones count together: writers that did not see each other may each have added lanes. */
export const SPARES_KEPT = 2;

const PREFIX = `${REGISTRY_FOLDER}/record-`;
const NAME = new RegExp(`^${PREFIX}\\d{15}-[0-9a-f]{32}\\.gz$`);

export const isSpare = (name: string): boolean => NAME.test(name);

export async function encodeSpare(record: RoundRecord, atMs: number): Promise<NewFile> {
  const { bytes } = await encodeRound({ folder: REGISTRY_FOLDER, number: 0 }, record, []);
  return { name: `${PREFIX}${digits(atMs, 15)}-${await digestOf(bytes)}.gz`, bytes };
}

/** Each record, or what is wrong with its file. */
export async function readSpares(target: BackupTarget, files: readonly ListedFile[]) {
  const records: RoundRecord[] = [];
  const damaged: { file: string; why: string }[] = [];
  for await (const { file, bytes } of readAhead(target, files)) {
    const round = bytes && (await decodeRound(file, bytes));
    if (typeof round === 'string') damaged.push({ file: file.name, why: round });
    else if (round) records.push(round.record());
  }
  return { records, damaged };
}

/** What stays true of a chain, however it has grown since. How far it goes follows from its own files. */
export function lastingPart({ note, begunAtMs, notedAtMs, begins, floor, windows, child }: ChainState): ChainState {
  return {
    ...NO_CHAIN,
    note,
    begunAtMs,
    notedAtMs,
    begins,
    floor,
    windows,
    child: child === 'yes' ? child : undefined,
  };
}

export async function outdatedSpares(target: BackupTarget): Promise<ListedFile[]> {
  const files: ListedFile[] = [];
  for await (const file of target.list(PREFIX)) if (isSpare(file.name)) files.push(file);
  return files.slice(0, -SPARES_KEPT);
}
