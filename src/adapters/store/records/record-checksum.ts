// The checksum of a metadata record: a CRC-32, which also locates a single flipped bit. It is written as 32 tabs and
// carriage returns, so the record stays valid for `JSON.parse` and `Number`, which ignore trailing white space.
import { crc32 } from 'node:zlib';

export const CHECKSUM_BYTES = 32;
const ZERO = 0x09;
const ONE = 0x0d;
const POLYNOMIAL = 0xedb88320;

export interface CheckedRecord {
  /** `unverified`: the record has no checksum. `corrected`: one bit was flipped, and `value` is right. */
  state: 'intact' | 'unverified' | 'corrected' | 'damaged';
  value: Buffer;
}

const shift = (crc: number): number => (crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1);

export function checksumOf(value: Buffer): Buffer {
  const crc = crc32(value);
  const checksum = Buffer.allocUnsafe(CHECKSUM_BYTES);
  for (let bit = 0; bit < CHECKSUM_BYTES; bit++) checksum[bit] = (crc >>> bit) & 1 ? ONE : ZERO;
  return checksum;
}

/** Also true for a damaged checksum. No release writes these two characters into JSON or a number. */
export function endsWithChecksum(record: Buffer): boolean {
  let digits = 0;
  for (let at = Math.max(0, record.length - CHECKSUM_BYTES); at < record.length; at++)
    if (record[at] === ZERO || record[at] === ONE) digits++;
  return digits > CHECKSUM_BYTES / 2;
}

export function verifyChecksum(value: Buffer, checksum: Buffer): CheckedRecord {
  const expected = checksumOf(value);
  if (expected.equals(checksum)) return { state: 'intact', value };
  const syndrome = expected.reduce((bits, digit, bit) => (digit === checksum[bit] ? bits : bits | (1 << bit)), 0);
  // A single wrong digit means that the flip is in the checksum itself.
  if ((syndrome & (syndrome - 1)) === 0) return { state: 'corrected', value };
  // A CRC is linear, so the effect of a flip depends only on its distance from the end.
  for (let bit = 8 * value.length - 1, effect = shift(1); bit >= 0; bit--, effect = shift(effect)) {
    if (effect !== syndrome) continue;
    const corrected = Buffer.from(value);
    corrected[bit >> 3]! ^= 1 << (bit & 7);
    return { state: 'corrected', value: corrected };
  }
  return { state: 'damaged', value };
}
