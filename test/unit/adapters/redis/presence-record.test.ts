// A presence record as `inspect` shows it: plain for one lane, packed for a lane of a fleet.
import { expect, test } from 'vitest';
import { parsePresence, presencePairs } from '../../../../src/adapters/redis/wire/presence-record.js';

const said = (id: string) => ({
  id,
  role: 'leader' as const,
  height: 7,
  version: '1',
  url: 'http://a',
  pid: 2,
  configDigest: 'd',
  extra: { instance: 'one', seenAtMs: '1', why: 'ü "x"' },
});

test.each(['a', 'a+'])('presence: written by %s, and read → the same', (id) => {
  expect(parsePresence([id, 900, presencePairs(said(id))])).toEqual({ ...said(id), pttlMs: 900 });
});

test('presence: one packed record on three nodes → each has the time that its node knows of the process', () => {
  const read = ['5', '6', '5'].map((at) => parsePresence(['a', 900, [...presencePairs(said('a+')), 'seenAtMs', at]]));
  expect(read.map((one) => one?.extra['seenAtMs'])).toEqual(['5', '6', '5']);
});

test.each(['{', '7', '[["leader","7"]]', '[["leader",7],{}]', '[["leader","7"],{"ready":true}]'])(
  'presence: somebody packed %s → it cannot be read',
  (packed) => {
    expect(() => parsePresence(['a', 900, ['role', 'leader', 'packed', packed]])).toThrow();
  },
);
