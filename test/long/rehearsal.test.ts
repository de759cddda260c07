// The short form of the rehearsal's stories on real processes (docs/PROOF.md), for SEQ_REHEARSAL_MINUTES.
import { expect, test } from 'vitest';
import { rehearse } from '../support/rehearse.js';

const MINUTES = Number(process.env['SEQ_REHEARSAL_MINUTES'] ?? 30);

test(
  'rehearsal: stories on real processes → none fails',
  async () => {
    expect(await rehearse('--real', '--minutes', String(MINUTES))).toMatch(/^[1-9]\d* passed, 0 failed\n$/m);
  },
  (MINUTES + 20) * 60_000,
);
