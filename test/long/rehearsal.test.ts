// The short form of the rehearsal's stories on real processes (docs/PROOF.md).
import { expect, test } from 'vitest';
import { rehearse } from '../support/stories/rehearse.js';
import { scaled } from '../support/scale.js';

const MINUTES = scaled(30);

test(
  'rehearsal: stories on real processes → none fails',
  async () => {
    expect(await rehearse('--real', '--minutes', String(MINUTES))).toMatch(/^[1-9]\d* passed, 0 failed\n$/m);
  },
  (MINUTES + 20) * 60_000,
);
