// The newest records of a lane's history, as its leader leaves them on the nodes (docs/EXEC.md, "History"). They
// outlive the leader, so a replica that has missed those blocks meets them even when it starts alone. A text that is
// damaged, or of another format, reads as absent. Pure.
import type { Hash, Height } from '../../protocol/types.js';
import { parseChecked, stringifyChecked } from '../json/checked-json.js';

const CARRIED_FORMAT = 1;
/** 48 bits tell a block from the one that a recovery has put in its place. */
const HASH_LENGTH = 12;

interface CarriedRecord {
  height: Height;
  /** The block's hash, or its start. */
  hash: Hash;
  digest?: string | undefined;
  results?: string | undefined;
}

interface Loaded {
  /** Of the child, not of the snapshot. */
  version: string | undefined;
  /** See `HistoryMark`. */
  trustedFrom: Height | undefined;
}

export interface CarriedHistory {
  /** The head of the leader's store. A node that was away holds a text with a lower one. */
  head: Height;
  /** The blocks above this one are of its own leadership. */
  ledAbove: Height;
  /** Of the leader's child. */
  version: string | undefined;
  records: CarriedRecord[];
  /** The last leader's child began from a snapshot. It may have left the records of the leader before it. */
  loaded?: Loaded | undefined;
}

export function writeCarriedHistory({ head, ledAbove, version, records, loaded }: CarriedHistory): string {
  const rows = records.map(({ height, hash, digest, results }) => [
    height,
    hash.slice(0, HASH_LENGTH),
    digest,
    results,
  ]);
  return stringifyChecked({ format: CARRIED_FORMAT, head, ledAbove, version, records: rows, loaded });
}

export function readCarriedHistory(text: string): CarriedHistory | undefined {
  const { format, head, ledAbove, version, records: rows, loaded } = parseChecked(text) ?? {};
  if (format !== CARRIED_FORMAT || !isHeight(head) || !Array.isArray(rows)) return undefined;
  const records = rows.flatMap((row: unknown): CarriedRecord[] => {
    const [height, hash, digest, results] = Array.isArray(row) ? (row as unknown[]) : [];
    if (!isHeight(height) || typeof hash !== 'string' || hash.length !== HASH_LENGTH) return [];
    return [{ height, hash, digest: textOf(digest), results: textOf(results) }];
  });
  return {
    head,
    ledAbove: isHeight(ledAbove) ? ledAbove : head,
    version: textOf(version),
    records,
    loaded: loadedOf(loaded),
  };
}

function loadedOf(value: unknown): Loaded | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const { version, trustedFrom } = value as Record<string, unknown>;
  return { version: textOf(version), trustedFrom: isHeight(trustedFrom) ? trustedFrom : undefined };
}

const isHeight = (value: unknown): value is Height => Number.isSafeInteger(value) && (value as number) >= 0;
const textOf = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);
