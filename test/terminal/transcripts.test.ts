// @module-tag slow
// The transcripts of the README and the tutorial, typed into a real terminal: the program prints what the page shows.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { newHome, root, runSeq } from '../support/spawn-seq.js';
import { missingLines, onTerminal } from '../support/terminal/transcript.js';

test.each([
  { page: 'README.md', before: ['seq lab up'] },
  { page: 'docs/TUTORIAL.md', before: [] },
])('$page', async ({ page, before }) => {
  const blocks = [...readFileSync(join(root, page), 'utf8').matchAll(/```console\n([\s\S]*?)```/g)];
  const steps = blocks.flatMap(([, block]) => block!.split(/^\$ /m).slice(1));
  expect(steps.length).toBeGreaterThanOrEqual(4);
  const home = newHome();
  onTestFinished(async () => void (await runSeq(home, ['lab', 'down'])));
  for (const step of [...before, ...steps]) {
    const [command, ...shown] = step.split('\n');
    const printed = (await onTerminal(home, command!)).join('\n');
    expect.soft(missingLines(shown.join('\n'), printed), `$ ${command}\n${printed}`).toEqual([]);
    // Findings exit with 1 or 2 and are expected here. An error is not.
    expect.soft(printed, command).not.toMatch(/^ {2}changed: /m);
  }
});
