// A seed from the code of the commit. Every change of the code explores something new, and a run can be repeated: the
// same code draws the same seed before and after it is committed, rebased or merged, and on every machine.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

const root = resolve(import.meta.dirname, '../..');

/** 40 bits of the hash of the sources, or SEQ_TEST_SEED. */
export function commitSeed(): number {
  const given = process.env['SEQ_TEST_SEED'];
  if (given !== undefined) return Number(given);
  const hash = createHash('sha256');
  for (const folder of ['lua', 'src']) {
    const files = readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' });
    for (const file of files.filter((name) => /\.(lua|tsx?)$/.test(name)).sort())
      hash.update(readFileSync(join(root, folder, file)));
  }
  return parseInt(hash.digest('hex').slice(0, 10), 16);
}
