import { describe, expect, test } from 'vitest';
import { readCarriedHistory, writeCarriedHistory } from '../../../../src/core/format/node-records/carried-history.js';
import {
  readStateRecord,
  writeStateRecord,
  type StateRecord,
} from '../../../../src/core/format/heartbeat/state-record.js';

const DIGEST = 'e4c9é\ud800,"checksum":"0"}';
const HISTORY = { head: 9, ledAbove: 2, version: '1', records: [{ height: 9, hash: '0123456789ab', digest: DIGEST }] };
const STATES: StateRecord = {
  life: 'x',
  openedAt: 0,
  prints: [[9, 'abcde']],
  asks: [],
  digests: [[9, DIGEST]],
  dispute: null,
};

describe.each([
  { name: "a leader's history", record: HISTORY, text: writeCarriedHistory(HISTORY), read: readCarriedHistory },
  { name: "a replica's digests", record: STATES, text: writeStateRecord(STATES), read: readStateRecord },
])('$name', ({ record, text, read }) => {
  test('intact → it is read', () => {
    expect(read(Buffer.from(text).toString())).toEqual(record);
  });

  test('without a checksum, as earlier releases write it → it is read', () => {
    expect(read(JSON.stringify({ ...JSON.parse(text), checksum: undefined }))).toEqual(record);
  });

  test('any one bit is flipped → it is absent or unchanged', () => {
    for (let bit = 0; bit < 8 * Buffer.byteLength(text); bit++) {
      const bytes = Buffer.from(text);
      bytes[bit >> 3]! ^= 1 << (bit & 7);
      expect(read(bytes.toString()) ?? record, `bit ${bit}`).toEqual(record);
    }
  });
});
