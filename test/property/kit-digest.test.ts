// History keeps the kit's digests, so they must stay those of release 0.3.0 for every state.
import '../support/fuzz-seed.js';
import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hashCanonical } from '../../src/app/canonical.js';

/** As release 0.3.0 computed it. */
function released(state: object) {
  const text = JSON.stringify(state, (_, value: unknown) => {
    if (typeof value === 'bigint') return String(value);
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
    if (value instanceof Map || value instanceof Set) return [...value];
    return Object.fromEntries(Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1)));
  });
  return { digest: createHash('sha256').update(text).digest('hex').slice(0, 32), length: text.length };
}

const KEYS = [
  '',
  '0',
  '1',
  '10',
  '9',
  '01',
  '-1',
  '1.5',
  '4294967294',
  '4294967295',
  '__proto__',
  'a',
  'B',
  'é',
  '😀',
  '\uffff',
  '\ud800',
  '"',
];

test('any value → the digest and the length of 0.3.0', async () => {
  const key = fc.oneof(fc.constantFrom(...KEYS), fc.string({ unit: 'binary' }));
  const kinds = { withBigInt: true, withBoxedValues: true, withDate: true, withMap: true, withSet: true };
  const more = { withNullPrototype: true, withSparseArray: true, withTypedArray: true, stringUnit: 'binary' } as const;
  const states = fc.oneof(
    fc.object({ key, ...kinds, ...more, maxDepth: 3 }),
    fc.object({ key, maxKeys: 50, maxDepth: 1 }),
  );
  await fc.assert(
    fc.property(states, (state) => {
      const hashed = hashCanonical(state);
      expect(hashed).toMatchObject(released(state));
    }),
    { numRuns: 1000 },
  );
});

test.each<[string, object]>([
  ['keys of every kind', Object.fromEntries(KEYS.toReversed().map((key, at) => [key, at]))],
  [
    'records with one first key',
    [
      { a: 1, c: 2, b: 3 },
      { a: 1, b: 2, d: 3 },
      { a: 1, c: 2 },
      { a: 1, c: 2, b: 3 },
    ],
  ],
  ['toJSON with its key', { x: { toJSON: (key: string) => ({ z: key, y: [{ toJSON: (at: string) => at }] }) } }],
  ['values that JSON leaves out', { a: undefined, b() {}, c: Symbol(), d: [undefined, () => {}], e: Buffer.from('x') }],
  [
    'long texts',
    { a: 'é"😀'.repeat(30_000), b: Array.from({ length: 300 }, (_, at) => '€'.repeat(at)), c: 10n ** 200n },
  ],
  ['more than one buffer', Array.from({ length: 20_000 }, (_, at) => ({ title: `lot ${at}`, at, half: at / 2 }))],
])('%s → the digest of 0.3.0', (_, state) => {
  expect(hashCanonical(state)).toMatchObject(released(state));
});
