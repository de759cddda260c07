// @module-tag slow
// The commands under "Test the cluster" in docs/OPERATING.md, run in their order against a healthy lab.
import { afterAll, expect, test } from 'vitest';
import { blockWith } from '../support/manual/guide-blocks.js';
import { newHome, runSeq } from '../support/spawn-seq.js';

const home = newHome();
afterAll(() => runSeq(home, ['lab', 'down']), 120_000);

const commands = blockWith('docs/OPERATING.md', 'seq stepdown').commands.map(({ text }) => text.replace(/^seq /, ''));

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
