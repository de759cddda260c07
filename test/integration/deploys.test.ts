// New builds and failing children, with real servers, sequencers and children (docs/EXEC.md).
import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { endAllAfterEach, flagsOf, until, type LiveSequencer } from '../support/live-sequencers.js';
import { ask, Replicas } from '../support/replicas.js';
import { runSeq } from '../support/run-seq.js';
import { schemaProblems } from '../support/schemas.js';

endAllAfterEach();

const CHILD = 'deployed-child.mjs';

async function finding(replicas: Replicas, code: string, ...flags: string[]) {
  return until(`the finding ${code}`, async () => {
    const answer = await ask('status', ...flagsOf(replicas.nodes), ...flags);
    expect(schemaProblems(answer)).toEqual([]);
    return (answer.data.findings as { code: string; reason: string; next: string[] }[]).find(
      (one) => one.code === code,
    );
  });
}

const total = async (replicas: Replicas, of: LiveSequencer) => ((await replicas.state(of)) as { total?: number }).total;

async function snapshot(replicas: Replicas) {
  return until(
    'a snapshot',
    async () => (await ask('snapshot', ...flagsOf(replicas.nodes))).data?.outcomes[0].snapshot,
  );
}

test('deploy: changed logic after kill -9 → status names height and versions; --trust-state replaces the record', async () => {
  const replicas = await Replicas.make(['--apply'], [], CHILD);
  const a = await replicas.start('a');
  const { height } = await replicas.submit(a, '5');
  // The record goes to disk with a later block.
  await total(replicas, a);
  await replicas.submit(a, '0');
  await replicas.kill(a);
  const changed = ['--version', '2', '--factor', '2'];
  const barred = await replicas.start('a', [], changed);
  expect((await finding(replicas, 'STATE_DIVERGED')).reason).toContain(
    `at height ${height}, version "2" differs from the history that version "1" has made (its digest is "10", not "5"`,
  );
  expect((await fetch(`${barred.url}/readyz`)).status).toBe(503);
  expect(await (await fetch(`${barred.url}/metrics`)).text()).toMatch(/^seq_child_info\{version="2"/m);
  await replicas.kill(barred);
  expect(await total(replicas, await replicas.start('a', ['--trust-state'], changed))).toBe(10);
  await replicas.untilFinding(null);
});

test('deploy: a poison item → status, /readyz and the log have a line that shows it', async () => {
  const replicas = await Replicas.make(['--apply'], [], CHILD);
  const a = await replicas.start('a');
  const { height } = await replicas.submit(a, 'poison');
  const { reason, next } = await finding(replicas, 'PRODUCER_FAILED');
  expect(reason).toMatch(new RegExp(`it was applying block ${height}; its last words: .*it tastes bitter`));
  expect(await (await fetch(`${a.url}/readyz`)).json()).toMatchObject({ ready: false, replay: next[0] });
  await until('the line in the log', async () => a.log.find((line) => line.includes(next[0]!)));
  const [, command, ...words] = next[0]!.split(' ');
  const replayed = JSON.parse((await runSeq([command!, '-o', 'json', ...words])).stdout);
  expect(Number(replayed.data.failedAt.height)).toBe(height);
});

test('deploy: back to a version that declines the new snapshots → it gets its own last one', async () => {
  const replicas = await Replicas.make(['--apply'], [], CHILD);
  const first = await replicas.start('a');
  await replicas.submit(first, '1');
  const old = await snapshot(replicas);
  await replicas.kill(first);
  const second = await replicas.start('a', [], ['--version', '2']);
  for (const item of ['2', '3', '4', '5']) {
    await replicas.submit(second, item);
    expect(await snapshot(replicas)).toMatchObject({ version: '2' });
  }
  await replicas.kill(second);
  const back = await replicas.start('a');
  expect(await total(replicas, back)).toBe(15);
  expect(back.log.filter((line) => line.includes('"offered"')).at(-1)).toContain(`at height ${old.height} offered`);
  expect(back.log.filter((line) => line.includes('"failed"'))).toEqual([]);
});

test('deploy: the child dies on its snapshot, and then at writing one → the chain serves; the failures are a finding', async () => {
  const replicas = await Replicas.make(['--apply'], [], CHILD);
  const first = await replicas.start('a', [], ['--fault', 'empty']);
  await replicas.submit(first, '7');
  const { height } = await snapshot(replicas);
  await replicas.kill(first);
  const a = await replicas.start('a', [], ['--fault', 'crash']);
  expect(await total(replicas, a)).toBe(7);
  expect(a.log.join()).toContain(`it was loading the snapshot at height ${height}`);
  for (let attempt = 0; attempt < 2; attempt++) {
    await fetch(`${a.url}/v1/snapshots`, { method: 'POST' });
    await total(replicas, a);
  }
  expect((await finding(replicas, 'SNAPSHOT_FAILED')).reason).toMatch(/it was writing the snapshot at .*no ink/);
  expect(readdirSync(replicas.folder('a')).filter((name) => name.startsWith('.draft'))).toEqual([]);
});

test('a fleet: a timer fires in a resting lane; a misspelt feature is named once', async () => {
  const replicas = await Replicas.make(['--apply', '--lanes', '*'], [], CHILD);
  await ask('lane', 'add', 'x', 'y', ...flagsOf(replicas.nodes));
  const a = await replicas.start('a', [], ['--fault', 'typo']);
  await replicas.submit(a, 'timer', 'x');
  await until('the timer', async () => ((await replicas.state(a, 'x')) as { due?: null }).due === null || undefined);
  expect(a.log.filter((line) => line.includes('querry'))).toHaveLength(1);
});
