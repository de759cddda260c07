// Every command of docs/DIVERGENCE.md, run in order against a lab. Each prints the lines that the page shows after it.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { newHome, root, runSeq } from '../support/spawn-seq.js';

/** Hashes, heights, times and the order of the sequencers differ from run to run. */
const shape = (text: string): string =>
  text
    .replace(/\b[0-9a-f]{8,}\b/g, 'HASH')
    .replace(/seq-[ab]/g, 'seq-x')
    .replace(/\d+(?:[.-]\d+)?/g, 'N')
    .replace(/[\s;]+/g, ' ')
    .trim();

test('the guide to divergent streams: every command exits with 0 and prints what the page shows', async () => {
  const home = newHome();
  const page = readFileSync(join(root, 'docs/DIVERGENCE.md'), 'utf8');
  const env = { SEQ_NODE_TIMEOUT: '1s', COLUMNS: '200' };
  let printed = '';
  try {
    for (const [, kind, body] of page.matchAll(/```(sh|text)\n([\s\S]*?)```/g))
      for (const line of body!.trim().split('\n')) {
        if (kind === 'text') {
          if (line !== '...') expect(shape(printed)).toContain(shape(line));
          continue;
        }
        const typed = line.replace(/--confirm \w+/, () => /--confirm \w+/.exec(printed)![0]);
        const ran = await runSeq(home, [...typed.split(' ').slice(1), '-o', 'table'], { env, limitMs: 120_000 });
        printed = `${ran.stderr}\n${ran.stdout}`.replaceAll(' -o table', '');
        expect(ran.code, `${typed}\n${printed}`).toBe(0);
      }
  } finally {
    await runSeq(home, ['lab', 'down']);
  }
}, 300_000);
