import { expect, test } from 'vitest';
import { META, type Table, type TableKey } from '../../../../src/adapters/store/chain-file.js';
import { checkedMeta } from '../../../../src/adapters/store/records/checked-meta.js';
import { checksumOf } from '../../../../src/adapters/store/records/record-checksum.js';

async function tableWith(key: string, text: string) {
  const disk = new Map<string, Buffer>();
  const table = {
    get: (name: TableKey) => disk.get(String(name)),
    put: async (name: TableKey, value: Buffer) => Boolean(disk.set(String(name), value)),
  };
  const meta = checkedMeta(table as Table, () => {});
  for (const name of [META.about, META.head, key]) await meta.put(name, Buffer.from(text));
  return { disk, meta };
}

test('the stored checksum is CRC-32, lowest bit first', () => {
  const digits = [...checksumOf(Buffer.from('123456789')).toString()].map((digit) => '\t\r'.indexOf(digit));
  expect(parseInt(digits.reverse().join(''), 2)).toBe(0xcbf43926);
});

test.each([
  ['head', 'head', '7', 0],
  ['window', 'window', '{"from":1,"keyed":40,"prunedTo":0}', 0],
  ['roster', 'roster', '12 34 {"id":"a","roster":{"stores":[]}}', '12 34 '.length],
  ['config', 'config', '5.0 dedup-items=100 | r1=n0@redis://r1', 0],
  ['config checksum', 'config', '5.0 dedup-items=100 | r1=n0@redis://r1', 0],
])('any one bit of %s is flipped → corrected', async (flipped, key, text, from) => {
  const { disk, meta } = await tableWith(key, text);
  const record = disk.get(flipped)!;
  for (let bit = 8 * from; bit < 8 * record.length; bit++) {
    record[bit >> 3]! ^= 1 << (bit & 7);
    expect(meta.check(key), `bit ${bit}`).toEqual({ state: 'corrected', value: Buffer.from(text) });
    record[bit >> 3]! ^= 1 << (bit & 7);
  }
});

test.each([
  ['head', '4', '5', 'head'],
  ['config', '5.0 dedup-items=100', '5.2 dedup-items=100', 'about'],
  ['config', '5.0 dedup-items=100', '5.2 dedup-items=100', 'head'],
  ['config', '5.0 dedup-items=100', '5.1 dedup-items=200', 'config'],
])('an earlier release changes %s from %s to %s, and writes %s → unverified', async (key, before, after, other) => {
  const { disk, meta } = await tableWith(key, before);
  for (const name of [key, other]) disk.set(name, Buffer.from(after));
  expect(meta.check(key)).toEqual({ state: 'unverified', value: Buffer.from(after) });
});

test('an earlier release marks the roster as a copy, and keeps its checksum → intact', async () => {
  const { disk, meta } = await tableWith('roster', '12 34 {"id":"a"}');
  disk.set('roster', Buffer.from(String(disk.get('roster')).replace('12 34', '0 0')));
  expect(meta.check('roster')).toEqual({ state: 'intact', value: Buffer.from('0 0 {"id":"a"}') });
});
