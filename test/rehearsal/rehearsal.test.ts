// Stories of the obedient operator (docs/PROOF.md), on fixed seeds.
import { beforeAll, describe, expect, test } from 'vitest';
import { rehearse } from '../support/rehearse.js';

test('rehearsal: stories in virtual time → none fails', async () => {
  expect(await rehearse('--from', '6', '--seeds', '8')).toMatch(/^8 passed, 0 failed\n$/m);
}, 300_000);

const MENDED = [
  ['a store returns to a generation that it has given up', 36],
  ['an abandoned store is trimmed above the head of the nodes', 88],
  ['the record of a dead sequencer outlives clocks that were set back', 97],
  ['a recovery from a store meets maxmemory', 167],
  ['the default lane has no leader yet, and another lane has no automatic recovery', 193],
  ['automatic recovery is turned off, and a lane refuses', 243],
  ['a recovery leaves a lane out, and its sequencers have ended', 257],
  ['the dumps are older than a resize', 268],
  ['two lanes are lost', 288],
  ['a hold stands when the power fails', 335],
  ['the nodes have lost a lane of cluster init --lane', 345],
  ['only a fleet holds the default lane', 473],
  ['a duplicate id shows after its store has joined', 489],
  ['a fleet that has never held the default lane, beside a lane of cluster init --lane', 1085],
  ['the dumps are older than the generation of sequencers that still run', 2297],
] as const;

describe('rehearsal', () => {
  let printed: string;
  beforeAll(async () => {
    printed = await rehearse('--only', MENDED.map(([, seed]) => seed).join(), '--whole');
  }, 300_000);

  test.each(MENDED)('%s → it ends well', (_, seed) => {
    expect(printed).toMatch(/^\d+ passed, \d+ failed$/m);
    expect(printed).not.toContain(`seed ${seed} fails`);
  });
});
