// Adds a checksum to each metadata record that is written, and verifies it at each read (docs/FORMATS.md). The
// checksum is part of the value, so it cannot become stale. A record of an old store may have none.
import { META, TOMBSTONE_LOG, type MetaTable, type RecordDamage, type Table, type TableKey } from '../chain-file.js';
import { CHECKSUM_BYTES, checksumOf, endsWithChecksum, verifyChecksum, type CheckedRecord } from './record-checksum.js';

/** The checksummed records of each lane. */
export const LANE_RECORDS: readonly Buffer[] = [
  META.about,
  META.head,
  META.window,
  META.first,
  META.backfill,
  META.keysWholeAt,
  META.proof,
  META.history,
  META.earlierWindows,
  META.config,
];
/** The checksummed records of the whole store, besides the tombstone log. They are in the default lane. */
export const STORE_RECORDS: readonly Buffer[] = [META.registry, META.roster, META.restored, META.tombstoneCount];

const CHECKED_NAMES = new Set([...LANE_RECORDS, ...STORE_RECORDS, TOMBSTONE_LOG].map(String));
const CONFIG = String(META.config);
const ROSTER = String(META.roster);
const TOMBSTONE = String(TOMBSTONE_LOG);
/** Neither JSON nor a number, so a reader handles a failed checksum as it handles an invalid unverified record. */
const INVALID = Buffer.from('damaged');

/** Undefined for a record that has no checksum. */
function checkedName(key: TableKey): string | undefined {
  const name = key.toString();
  if (name.startsWith(TOMBSTONE)) return TOMBSTONE;
  return CHECKED_NAMES.has(name) ? name : undefined;
}

/** The checksum of a roster does not cover the file identity in front of it (roster-record.ts). */
function checkedFrom(name: string, record: Buffer): number {
  if (name !== ROSTER) return 0;
  return /^\d+ \d+ (?=\D)/.exec(record.toString('latin1'))?.[0].length ?? Math.max(0, record.indexOf('{"'));
}

function verifyInline(name: string, record: Buffer): CheckedRecord {
  if (!endsWithChecksum(record)) return { state: 'unverified', value: record };
  const from = checkedFrom(name, record);
  const { state, value } = verifyChecksum(record.subarray(from, -CHECKSUM_BYTES), record.subarray(-CHECKSUM_BYTES));
  return { state, value: from === 0 ? value : Buffer.concat([record.subarray(0, from), value]) };
}

/**
 * The configuration's syntax allows no suffix, so its checksum is a separate record, which can become stale. A mismatch
 * counts only if one flipped bit explains it, and `about` and `head` show that the last writer kept checksums.
 */
function verifyConfig(table: Table, record: Buffer): CheckedRecord {
  const checksum = table.get(META.configChecksum);
  const checked = checksum && verifyChecksum(record, checksum);
  if (checked?.state === 'intact') return checked;
  const hasChecksum = (key: Buffer): boolean => endsWithChecksum(table.get(key) ?? INVALID);
  if (checked?.state === 'corrected' && [META.about, META.head].every(hasChecksum)) return checked;
  return { state: 'unverified', value: record };
}

export function checkedMeta(table: Table, onDamage: (damage: Omit<RecordDamage, 'lane'>) => void): MetaTable {
  const report: MetaTable['report'] = (key, outcome) => onDamage({ record: key.toString().trim(), outcome });
  const verify = (key: TableKey, record: Buffer): CheckedRecord => {
    const name = checkedName(key);
    if (name === undefined) return { state: 'unverified', value: record };
    const checked = name === CONFIG ? verifyConfig(table, record) : verifyInline(name, record);
    const { state } = checked;
    if (state === 'corrected' || state === 'damaged') report(name, state);
    return state === 'damaged' ? { state, value: INVALID } : checked;
  };
  const check: MetaTable['check'] = (key) => {
    const record = table.get(key);
    return record && verify(key, record);
  };
  return {
    ...table,
    check,
    report,
    get: (key) => check(key)?.value,
    entries: (after, limit) =>
      table.entries(after, limit).map(({ key, value }) => ({ key, value: verify(key, value).value })),
    put(key, value) {
      const name = checkedName(key);
      if (name === undefined) return table.put(key, value);
      const checksum = checksumOf(value.subarray(checkedFrom(name, value)));
      if (name !== CONFIG) return table.put(key, Buffer.concat([value, checksum]));
      // The writes of one turn of the event loop share a transaction.
      return Promise.all([table.put(key, value), table.put(META.configChecksum, checksum)]).then(() => true);
    },
  };
}
