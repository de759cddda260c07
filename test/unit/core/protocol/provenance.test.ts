// When is a store of a generation (docs/PROTOCOL.md section 8)? Generation 2 began at block 10.
import { expect, test } from 'vitest';
import { recovererOf, type Answer } from '../../../../src/core/protocol/roster.js';
import { beganText, proofAtOpening, provenanceOf, type Provenance } from '../../../../src/core/protocol/provenance.js';

const HASH = 'a'.repeat(64);
const BEGAN = { began: beganText(2, { height: 10, hash: HASH }), fence: '500@500' };
const FIRST = proofAtOpening({ generation: 0, height: 0, hash: HASH }, 1, {});
const text = ({ generation, timeUs }: Provenance): string => `${generation}${timeUs === undefined ? '?' : '+'}`;

test.each([
  ['its head is that block', 10, HASH, 10, BEGAN, '2+'],
  ['its head is another block of that height', 10, 'b'.repeat(64), 10, BEGAN, '1+'],
  ['it is ahead, on the abandoned chain', 25, HASH, 25, BEGAN, '1+'],
  ['it is ahead, and takes a block', 25, HASH, 26, BEGAN, '2+'],
  ['it is behind', 3, HASH, 3, BEGAN, '1+'],
  ['it is catching up', 3, HASH, 9, BEGAN, '2?'],
  ['it has caught up', 3, HASH, 10, BEGAN, '2+'],
  ['an older release began the generation', 10, HASH, 50, {}, '2?'],
])('opened in generation 2: %s', (_, height, hash, later, settings, expected) => {
  const proof = proofAtOpening({ generation: 1, height, hash, proof: FIRST }, 2, settings);
  expect(text(provenanceOf({ generation: 2, height: later, proof }))).toBe(expected);
});

test('an older release has raised the generation → the proof is void', () => {
  expect(text(provenanceOf({ generation: 3, height: 5, proof: FIRST }))).toBe('3?');
});

test.each([
  ['an abandoned chain', { generation: 1, timeUs: '0' }, 'later'],
  ['a chain that is not proven', { generation: 1 }, 'higher'],
  ['a head that cannot be read', undefined, 'higher'],
])('the highest head is %s → who recovers', (_, provenance, expected) => {
  const answer = (height: number, of: Provenance | undefined): Answer => {
    const heads = new Map([['', { cluster: 'c.2', height, hash: '', config: '', provenance: of }]]);
    return { call: 'c', joined: true, done: false, registry: [], heads };
  };
  const answers = { higher: answer(25, provenance), later: answer(5, { generation: 2, timeUs: '500' }) };
  expect(recovererOf('', new Map(Object.entries(answers)))).toBe(expected);
});
