// @module-tag slow
// A lab that runs an application, started by the vitest set-up of docs/CLIENT.md.
import { execFile } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { stateOf } from '../../../src/lab/process-identity.js';
import type { LabState } from '../../../src/lab/state.js';
import { bin, environment, newHome, root, runSeq } from '../../support/spawn-seq.js';

const APPLICATION_TEST = `
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, inject, test } from 'vitest';
import { SequencerClient } from '${join(root, 'dist/index.js')}';
test('a new lane has its own state', async () => {
  const { home, ...options } = inject('seq');
  writeFileSync(process.env.REPORT, JSON.stringify({ home, state: readFileSync(home + '/seq/lab/lab.json', 'utf8') }));
  const client = new SequencerClient(options);
  expect(await client.addLane('c-1')).toMatchObject({ created: true });
  const receipts = await client.lane('c-1').submit({ key: 'k', data: 'x' }, { wait: 'result' });
  expect(receipts).toMatchObject([{ result: { count: 1 } }]);
}, 120_000);
`;

test('the documented set-up, in two runs at once → each has a lab of its own, and leaves nothing', async () => {
  const setup = /```js\n(import \{ execFileSync.*?)\n```/s.exec(
    readFileSync(join(root, 'docs/CLIENT.md'), 'utf8'),
  )![1]!;
  expect(setup.split('\n').length).toBeLessThanOrEqual(10);
  const project = newHome();
  for (const folder of ['bin', 'node_modules']) mkdirSync(join(project, folder));
  symlinkSync(bin, join(project, 'bin/seqctl'));
  symlinkSync(join(root, 'node_modules/vitest'), join(project, 'node_modules/vitest'));
  symlinkSync(root, join(project, 'node_modules/seqctl'));
  copyFileSync(join(root, 'examples/tally.mjs'), join(project, 'app.mjs'));
  // The test also gets the lab's folder, so that its removal can be checked.
  writeFileSync(join(project, 'lab.mjs'), setup.replace('{ urls, token:', '{ home, urls, token:'));
  writeFileSync(join(project, 'app.test.mjs'), APPLICATION_TEST);
  writeFileSync(join(project, 'vitest.config.mjs'), "export default { test: { globalSetup: 'lab.mjs' } };");
  const run = async (name: string): Promise<{ home: string; state: string }> => {
    const REPORT = join(project, name);
    const env = environment(project, { REPORT, PATH: `${project}/bin:${process.env['PATH']}` });
    await promisify(execFile)(process.execPath, ['node_modules/vitest/vitest.mjs', 'run'], { cwd: project, env });
    return JSON.parse(readFileSync(REPORT, 'utf8')) as { home: string; state: string };
  };
  for (const { home, state } of await Promise.all([run('first'), run('second')])) {
    const { processes } = JSON.parse(state) as LabState;
    expect(processes.map(({ identity }) => stateOf(identity!))).toEqual(Array(6).fill('dead'));
    expect(existsSync(home)).toBe(false);
  }
  expect(existsSync(join(project, 'config'))).toBe(false);
});

test.each([
  ['--apply', 'USAGE'],
  ['--snapshot-every 5', 'USAGE'],
  ['--apply --producer exec -- cat', 'USAGE'],
  ['--producer batch -- cat', 'USAGE'],
  ['--lanes C-*', 'BAD_LANE'],
])('lab up %s → %s, and no lab', async (args, code) => {
  const home = newHome();
  const { stdout } = await runSeq(home, ['lab', 'up', '-o', 'json', ...args.split(' ')]);
  expect(JSON.parse(stdout)).toMatchObject({ error: { code } });
  expect(existsSync(join(home, 'state/seq/lab'))).toBe(false);
});
