// When may the gate close for a node that blocks keep running away from (docs/PROTOCOL.md section 8, step 4)?
import { expect, test } from 'vitest';
import { abreast, batchAnswered, gateMissed, newChase } from '../../../../src/core/protocol/fill-chase.js';

test.each<[string, boolean[], number, boolean]>([
  ['one batch took everything', [false, true], 1000, false],
  ['two in a row', [false, true, true], 1000, true],
  ['two, with one between that did not', [true, false, true], 1000, false],
  ['two in a row, but the filling has only just begun', [true, true], 199, false],
])('chase: %s', (_, batches, now, expected) => {
  const chase = newChase(0);
  for (const all of batches) batchAnswered(chase, all);
  expect(abreast(chase, now)).toBe(expected);
});

test('chase: gates close in vain → ever more batches lie between them', () => {
  const chase = newChase(0);
  const waited = [1, 2, 3].map(() => {
    gateMissed(chase);
    let batches = 0;
    for (; !abreast(chase, 1000); batches += 1) batchAnswered(chase, true);
    return batches;
  });
  expect(waited).toEqual([10, 18, 34]);
});
