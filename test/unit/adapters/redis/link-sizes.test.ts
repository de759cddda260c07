// How many entries a read asks for, and how long a large call may take: what the link has shown decides.
import { expect, test } from 'vitest';
import { ReadSize } from '../../../../src/adapters/redis/read-size.js';
import { readInPieces } from '../../../../src/adapters/redis/read-in-pieces.js';
import { LinkRates } from '../../../../src/core/lane/lead/link-rates.js';
import type { NodePort } from '../../../../src/core/ports/ports.js';
import type { EntriesRead, Entry, NodeReply } from '../../../../src/core/protocol/types.js';

test('read size: failures halve it down to 1, and the pause grows up to a second', () => {
  const size = new ReadSize();
  const seen = Array.from({ length: 9 }, () => {
    const asked = size.asked(64);
    size.failed(asked, false);
    return [asked, size.pauseMs];
  });
  expect(seen).toEqual([
    [64, 0],
    [32, 50],
    [16, 100],
    [8, 200],
    [4, 400],
    [2, 800],
    [1, 1000],
    [1, 1000],
    [1, 1000],
  ]);
  expect(size.trouble).toBe('');
});

test('read size: a read that passes ends the pause; slow ones shrink, quick ones grow; the rate is told', () => {
  const size = new ReadSize();
  size.failed(64, false);
  size.passed(size.asked(64), true, 32_000_000, 4000);
  expect([size.asked(64), size.bytesPerS]).toEqual([4, 8_000_000]);
  size.passed(4, true, 4_000_000, 500);
  expect(size.asked(64)).toBe(4);
  for (const expected of [8, 16, 32, 64]) {
    size.passed(size.asked(64), true, 4000, 1);
    expect(size.asked(64)).toBe(expected);
  }
  expect(size.pauseMs).toBe(0);
});

test('read size: one small entry that was waited for → no rate is claimed', () => {
  const size = new ReadSize();
  size.passed(1, true, 1500, 450);
  expect(size.bytesPerS).toBeNull();
});

test('read size: cut off → told from the second time on, and not asked for again before a smaller one grew', () => {
  const size = new ReadSize();
  size.failed(64, true);
  expect(size.trouble).toBe('');
  size.failed(32, true);
  expect(size.trouble).toMatch(/^a read of 32 blocks was cut off/);
  size.passed(size.asked(64), true, 4000, 1);
  expect(size.asked(64)).toBe(31);
  size.passed(32, false, 4000, 1);
  expect(size.trouble).toBe('');
});

const node = {} as NodePort;
const silent: NodeReply<unknown> = { outcome: 'unknown', step: 'call', cause: 'no answer', late: 'once' };
const accepted: NodeReply<unknown> = { outcome: 'accepted', incarnation: '', value: null };

test('link rate: silence after large calls lengthens the deadline up to the bound, an answer shortens it', () => {
  const rates = new LinkRates(1500);
  const mib = 1024 * 1024;
  expect(rates.extraMs(node, mib)).toBeCloseTo(21, 0);
  for (let i = 0; i < 20; i++) rates.learn(node, mib, silent, 100);
  expect(rates.extraMs(node, mib)).toBe(1500);
  rates.learn(node, mib, accepted, 250);
  expect(rates.extraMs(node, mib)).toBeCloseTo(500, 0);
  rates.learn(node, 100, silent, 100);
  rates.learn(node, mib, { outcome: 'unknown', step: 'connect', cause: 'ECONNREFUSED' }, 100);
  expect(rates.extraMs(node, mib)).toBeCloseTo(500, 0);
});

/** A node with heights 1 to 7 whose answers of more than `most` entries are cut. `later`: what changes after a piece. */
function cutting(most: number, later: { incarnation?: string; trimmed?: number } = {}) {
  return async (afterId: string, count: number): Promise<NodeReply<EntriesRead>> => {
    const { incarnation = 'first', trimmed = 0 } = afterId === '' ? {} : later;
    const heights = [1, 2, 3, 4, 5, 6, 7].filter((at) => at > Math.max(Number(afterId), trimmed)).slice(0, count);
    if (heights.length > most) return { outcome: 'unknown', step: 'call', cause: 'ECONNRESET' };
    const entries = heights.map((height) => ({ height, hash: `h${height}`, parent: `h${height - 1}` }) as Entry);
    return { outcome: 'accepted', incarnation, value: { entries, damaged: [], lastId: String(heights.at(-1) ?? '') } };
  };
}

test.each([
  ['two entries pass', 64, cutting(2), '1234567'],
  ['one entry passes', 64, cutting(1), '1234567'],
  ['the limit ends within a piece', 5, cutting(2), '12345'],
  ['nothing passes', 64, cutting(0), 'unknown'],
  ['the node is trimmed in between', 64, cutting(2, { trimmed: 3 }), 'unknown'],
  ['another incarnation answers in between', 64, cutting(2, { incarnation: 'second' }), 'unknown'],
])('read in pieces: %s', async (_what, limit, read, expected) => {
  const reply = await readInPieces(limit, read);
  const got = reply.outcome === 'accepted' ? reply.value.entries.map(({ height }) => height).join('') : reply.outcome;
  expect(got).toBe(expected);
});
