// Stories of the obedient operator (docs/PROOF.md), on fixed seeds.
import { expect, test } from 'vitest';
import { rehearse } from '../support/rehearse.js';

test('rehearsal: stories in virtual time → none fails', async () => {
  expect(await rehearse('--from', '6', '--seeds', '8')).toMatch(/^8 passed, 0 failed\n$/m);
}, 300_000);
