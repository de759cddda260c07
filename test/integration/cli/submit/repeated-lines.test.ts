// @module-tag slow
// `seq submit` refuses an input whose lines an earlier run has committed under other keys.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { startHttpServer } from '../../../support/network/http-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

/** A file name or `|`, one character for each line, further flags, and the exit code. `L` is a line that is too long. */
type Run = [input: string, lines: string, flags: string, exit: number];

test.concurrent.for<[string, Run[], string]>([
  [
    'a corrected line',
    [
      ['f', 'abL', '', 65],
      ['f', 'abc', '', 76],
      ['f', 'abc', '--resume', 0],
    ],
    'abc',
  ],
  [
    'a corrected copy',
    [
      ['f', 'abL', '', 65],
      ['g', 'abc', '', 76],
      ['g', 'abc', '--resume', 0],
    ],
    'abc',
  ],
  [
    'a corrected pipe',
    [
      ['|', 'abL', '', 65],
      ['|', 'abc', '', 76],
      ['|', 'abc', '--resume --key-prefix KEYS', 0],
    ],
    'abc',
  ],
  [
    'a grown file',
    [
      ['f', 'a', '', 0],
      ['f', 'ab', '', 76],
      ['f', 'ab', '--key-prefix new', 0],
    ],
    'aab',
  ],
  [
    'a file, and then a pipe',
    [
      ['f', 'ab', '', 0],
      ['|', 'abc', '', 76],
    ],
    'ab',
  ],
  [
    'a dropped key prefix',
    [
      ['f', 'ab', '--key-prefix p', 0],
      ['f', 'ab', '', 76],
    ],
    'ab',
  ],
  [
    'a line that the application refused',
    [
      ['f', 'Rbc', '', 65],
      ['f', 'abc', '', 76],
      ['f', 'a', '', 0],
    ],
    'bca',
  ],
  [
    'new files with the same header',
    [
      ['f', 'h', '', 0],
      ['g', 'ha', '', 0],
      ['g', 'hb', '', 0],
    ],
    'hhahb',
  ],
])('submit: %s', { timeout: 120_000 }, async ([, runs, chain], { onTestFinished }) => {
  const home = newHome();
  const api = new FakeSequencer();
  api.intercept = (items) =>
    items.flatMap((item) =>
      item.data.toString() === 'R' ? { outcome: 'refused', reason: 'by-producer', why: 'no' } : api.commit([item]),
    );
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await startHttpServer({ api, listen, maxBlockBytes: 1024, bounds: { closeMs: 100 } });
  onTestFinished(async () => {
    await server.close();
    rmSync(home, { recursive: true, force: true });
  });
  for (const [name, lines, flags, exit] of runs) {
    const input = lines.replace(/./g, '$&\n').replace('L', 'x'.repeat(2000));
    const args = flags
      .replace('KEYS', api.items[0]?.key?.split(':')[0] ?? '')
      .split(' ')
      .filter(Boolean);
    if (name !== '|') writeFileSync(join(home, name), input);
    const file = name === '|' ? '-' : join(home, name);
    const { code, stderr } = await runSeq(home, ['submit', file, '--http', server.url, ...args], { input });
    expect(code, stderr).toBe(exit);
    if (exit === 76) expect(stderr).toMatch(/ALREADY_SUBMITTED[^]*--resume[^]*--key-prefix/);
  }
  expect(api.items.map(({ text }) => text).join('')).toBe(chain);
});
