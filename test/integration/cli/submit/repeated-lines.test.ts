// @module-tag slow
// `seq submit` refuses an input whose lines an earlier run has committed under other keys.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { startHttpServer } from '../../../support/network/http-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

/**
 * A file name or `|`, one character for each line, further flags, the exit code, and what the error says. `L` is a line
 * that is too long, `P` is the line `p` without its newline, and `G` is that line when it has grown. A name that ends
 * with `.dos` has CR LF endings. The flags `NEXT` stand for the command that the previous run has printed.
 */
type Run = [input: string, lines: string, flags: string, exit: number, says?: RegExp];

const LONG = 'abcdefghijklmnopqrst';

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
  [
    '--text added',
    [
      ['f.dos', 'a', '', 0],
      ['f.dos', 'a', '--text', 76, /without --text/],
    ],
    'a\r',
  ],
  [
    '--text added after a failure',
    [
      ['f.dos', 'abL', '', 65],
      ['f.dos', 'abc', '--text', 76],
      ['f.dos', 'abc', 'NEXT', 0],
    ],
    'a\rb\rc\r',
  ],
  [
    '--text dropped',
    [
      ['f.dos', 'ab', '--text', 0],
      ['f.dos', 'abc', '', 76],
      ['f.dos', 'abc', 'NEXT', 0],
    ],
    'abc',
  ],
  [
    'a converted copy',
    [
      ['f.dos', 'ab', '', 0],
      ['g', 'ab', '', 76],
    ],
    'a\rb\r',
  ],
  [
    'an edited or shortened file',
    [
      ['f', LONG, '', 0],
      ['f', LONG.replace('t', 'z'), '', 76, /at least the first 16 lines/],
      ['f', 'abc', '', 76],
      ['f', 'abz', '', 0],
    ],
    `${LONG}abz`,
  ],
  [
    'a file that was edited near its beginning',
    [
      ['f', LONG, '', 0],
      ['f', LONG.replace('a', 'z'), '', 76, /at least 19 lines/],
      ['f', `z${LONG}`, '', 76],
      ['g', LONG.slice(3), '', 76],
      ['f', 'z', '', 0],
    ],
    `${LONG}z`,
  ],
  [
    'a short file with another first line',
    [
      ['f', 'abc', '', 0],
      ['f', 'zbc', '', 76],
      ['g', 'zbc', '', 0],
    ],
    'abczbc',
  ],
  [
    'new files that are made of the same few lines',
    [
      ['f', 'abbaab', '', 0],
      ['f', 'babbab', '', 0],
    ],
    'abbaabbabbab',
  ],
  [
    'an edited short file',
    [
      ['f', 'abc', '', 0],
      ['f', 'abz', '', 76],
    ],
    'abc',
  ],
  [
    'a long pipe',
    [
      ['|', LONG, '', 0],
      ['|', LONG, '', 76],
      ['|', `${LONG}u`, '--resume --key-prefix KEYS', 0],
    ],
    `${LONG}u`,
  ],
  [
    'a partial last line',
    [
      ['f', 'abP', '', 0],
      ['f', 'abG', '', 76, /first 2 lines[^]*tail -n \+3/],
    ],
    'abp',
  ],
  [
    'a long line under a key prefix',
    [
      ['f', 'aL', '--key-prefix job', 65],
      ['f', 'ab', 'NEXT', 0],
    ],
    'ab',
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
  let printed: string[] = [];
  for (const [name, lines, flags, exit, says] of runs) {
    const input = lines
      .replace(/./g, name.endsWith('.dos') ? '$&\r\n' : '$&\n')
      .replace('L', 'x'.repeat(2000))
      .replace('P\n', 'p')
      .replace('G', 'pq');
    const args = flags
      .replace('KEYS', api.items[0]?.key?.split(':')[0] ?? '')
      .split(' ')
      .filter(Boolean);
    if (name !== '|') writeFileSync(join(home, name), input);
    const file = name === '|' ? '-' : join(home, name);
    const argv = flags === 'NEXT' ? printed : ['submit', file, '--http', server.url, ...args];
    const { code, stderr } = await runSeq(home, argv, { input });
    printed = /seq (submit .*)/.exec(stderr)?.[1]!.split(' ') ?? [];
    expect(code, stderr).toBe(exit);
    if (says) expect(stderr).toMatch(says);
    if (exit === 76) expect(stderr).toMatch(/ALREADY_SUBMITTED[^]*--resume[^]*--key-prefix/);
  }
  expect(api.items.map(({ text }) => text).join('')).toBe(chain);
});
