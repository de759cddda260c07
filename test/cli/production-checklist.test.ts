// The commands under "Test the cluster" in docs/PRODUCTION.md, run in their order against a healthy lab.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { newHome, root, runSeq } from '../support/spawn-seq.js';

const home = newHome();
afterAll(() => runSeq(home, ['lab', 'down']), 120_000);

const page = readFileSync(join(root, 'docs/PRODUCTION.md'), 'utf8');
const commands = [...page.matchAll(/^seq (.+?)(?: +#.*)?$/gm)].map(([, words]) => words!);

test('production checklist: every command succeeds, and the leader changes', async () => {
  const seq = async (words: string) => {
    const ran = await runSeq(home, words.split(' '), { env: { SEQ_NODE_TIMEOUT: '1s' } });
    expect(ran.code, `seq ${words}\n${ran.stdout}${ran.stderr}`).toBe(0);
    return ran.stdout;
  };
  const leader = async () => JSON.parse(await seq('status -o json')).data.leader.id;
  await seq('lab up');
  await seq('context use lab');
  const before = await leader();
  for (const words of commands) await seq(words);
  expect(await leader()).not.toBe(before);
}, 300_000);
