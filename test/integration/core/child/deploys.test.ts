// @module-tag slow
// New builds and failing children, with real servers, sequencers and children (docs/EXEC.md).
import { once } from 'node:events';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { endAllAfterEach, flagsOf, type LiveSequencer } from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';
import { ask, Replicas } from '../../../support/children/replicas.js';
import { schemaProblems } from '../../../support/schemas.js';
import { newHome, root, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

const CHILD = 'deployed-child.mjs';

async function finding(replicas: Replicas, code: string, ...flags: string[]) {
  return until(`the finding ${code}`, async () => {
    const answer = await ask('status', ...flagsOf(replicas.nodes), ...flags);
    expect(schemaProblems(answer)).toEqual([]);
    return (answer.data.findings as { code: string; reason: string; next: string[]; advice: string[] }[]).find(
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
  await total(replicas, a);
  await replicas.kill(a);
  const changed = ['--version', '2', '--factor', '2'];
  const barred = await replicas.start('a', [], changed);
  expect((await finding(replicas, 'STATE_DIVERGED')).reason).toContain(
    `at height ${height}, version "2" differs from the history recorded by version "1" (its state digest is "10", not "5"`,
  );
  expect((await fetch(`${barred.url}/readyz`)).status).toBe(503);
  expect(JSON.stringify(await ask('status', ...flagsOf(replicas.nodes)))).toMatch(/earlier build.*--trust-state/);
  expect(await (await fetch(`${barred.url}/metrics`)).text()).toMatch(/^seq_child_info\{version="2"/m);
  await replicas.kill(barred);
  expect(await total(replicas, await replicas.start('a', ['--trust-state'], changed))).toBe(10);
  await replicas.untilFinding(null);
  // A status whose nodes answer too late shows no sequencer, and so none of its warnings.
  const { warnings } = await until('a status that shows the sequencer', async () => {
    const answer = await ask('status', ...flagsOf(replicas.nodes));
    return answer.data.sequencers.some(({ alive }: { alive: boolean }) => alive) ? answer : undefined;
  });
  expect(warnings).toContainEqual(
    expect.stringContaining('a: this sequencer was started with --trust-state; remove that flag'),
  );
});

test('deploy: changed logic on an empty store → the history in its backup names the first block that differs', async () => {
  const backup = join(newHome(), 'backup');
  const replicas = await Replicas.make(['--apply', '--backup', backup, '--backup-every', '1s'], [], CHILD);
  const a = await replicas.start('a');
  const { height } = await replicas.submit(a, '5');
  // The nodes carry only the records of these.
  for (let item = 10; item < 30; item++) await replicas.submit(a, `${item}`);
  const child = [process.execPath, join(root, 'test/support/children', CHILD)];
  await until('the history in the backup', async () => {
    const { stdout } = await runSeq(newHome(), ['replay', '--backup', backup, '-o', 'json', '--', ...child]);
    return JSON.parse(stdout).data?.compared.results > 0 || undefined;
  });
  await replicas.kill(a);
  const barred = await replicas.start('b', [], ['--version', '2', '--factor', '2']);
  expect((await finding(replicas, 'STATE_DIVERGED')).reason).toContain(`at height ${height}, version "2" differs`);
  await replicas.kill(barred);
  expect(await total(replicas, await replicas.start('b'))).toBe(395);
});

test('deploy: --trust-state from a snapshot → seq replay passes the build that runs, and not the former one', async () => {
  const replicas = await Replicas.make(['--apply'], [], CHILD);
  const first = await replicas.start('a');
  await replicas.submit(first, '5');
  await snapshot(replicas);
  await replicas.submit(first, '7');
  await total(replicas, first);
  await replicas.kill(first);
  const changed = ['--version', '2', '--factor', '2'];
  const trusted = await replicas.start('a', ['--trust-state'], changed);
  expect(await total(replicas, trusted)).toBe(19);
  trusted.child.kill('SIGTERM');
  await once(trusted.child, 'exit');
  const replay = [
    'replay',
    '--store',
    replicas.store('a'),
    '--',
    process.execPath,
    join(root, 'test/support/children', CHILD),
  ];
  expect([(await runSeq(newHome(), [...replay, ...changed])).code, (await runSeq(newHome(), replay)).code]).toEqual([
    0, 1,
  ]);
});

test('deploy: a poison item → status, /readyz and the log have a line that shows it', async () => {
  const replicas = await Replicas.make(['--apply'], [], CHILD);
  const a = await replicas.start('a');
  const { height } = await replicas.submit(a, 'poison');
  const { reason, advice } = await finding(replicas, 'PRODUCER_FAILED');
  expect(reason).toMatch(new RegExp(`it was applying block ${height}; its stderr ended with .*it tastes bitter`));
  const replay = `seq replay --store ${replicas.store('a')} -- CMD`;
  expect(advice).toContainEqual(expect.stringContaining(replay));
  expect(await (await fetch(`${a.url}/readyz`)).json()).toMatchObject({ ready: false, replay });
  await until('the line in the log', async () => a.log.find((line) => line.includes(replay)));
  const child = [process.execPath, join(root, 'test/support/children', CHILD)];
  const [, command, ...words] = replay.split(' ').flatMap((word) => (word === 'CMD' ? child : word));
  const replayed = JSON.parse((await runSeq(newHome(), [command!, '-o', 'json', ...words])).stdout);
  expect(Number(replayed.data.failedAt.height)).toBe(height);
});

test.each([
  ['one lane', [], ''],
  ['a fleet', ['--lanes', '*'], 'x'],
])("deploy, %s: a child's stderr and command → only for a token that may read the lane", async (_, flags, lane) => {
  const tokens = join(newHome(), 'tokens');
  writeFileSync(tokens, 'for-everything\nfor-metrics metrics,read:other\nfor-submitting submit\n');
  const replicas = await Replicas.make(['--apply', '--http-token-file', tokens, ...flags], [], CHILD);
  replicas.token = 'for-everything';
  if (lane !== '') await ask('lane', 'add', lane, ...flagsOf(replicas.nodes));
  const a = await replicas.start('a');
  const { height } = await replicas.submit(a, 'poison', lane);
  const told = (path: string, token: string) =>
    until(`${path} names the block`, async () => {
      const text = await (await fetch(`${a.url}${path}`, { headers: { authorization: `Bearer ${token}` } })).text();
      return text.includes(`it was applying block ${height}`) ? text : undefined;
    });
  expect(await told('/readyz', 'for-everything')).toMatch(/it tastes bitter.*seq replay .* -- CMD/);
  expect(await told('/readyz', 'for-metrics')).not.toMatch(/bitter|deployed-child/);
  expect(await told(`/v1/${lane && `lanes/${lane}/`}status`, 'for-submitting')).not.toMatch(/bitter|deployed-child/);
  expect((await fetch(`${a.url}/readyz`)).status).toBe(401);
});

test('deploy: the peers trim past a replica that restarts with a new version → it begins from their snapshot', async () => {
  const flags = ['--apply', '--retain-uncopied=0', '--retain-blocks', '4', '--keep', '4'];
  const replicas = await Replicas.make(flags, ['--dedup-items', '4'], CHILD);
  const a = await replicas.start('a');
  await replicas.submit(a, '1');
  const before = await replicas.start('b');
  await total(replicas, before);
  await until(
    'a snapshot of b',
    async () => (await fetch(`${before.url}/v1/snapshots`, { method: 'POST' })).ok || undefined,
  );
  await replicas.kill(before);
  let last = 0;
  for (let item = 2; item <= 20; item++) last = (await replicas.submit(a, `${item}`)).height;
  await until('a trim', async () => {
    await fetch(`${a.url}/v1/snapshots`, { method: 'POST' });
    return Number((await replicas.status(a))['firstHeight']) > last - 10 || undefined;
  });
  const b = await replicas.start('b', [], ['--version', '2']);
  expect(await total(replicas, b)).toBe(210);
  expect(b.log.filter((line) => line.includes('"failed"'))).toEqual([]);
});

test('deploy: back over two versions whose snapshots it declines → --keep spares its own last one meanwhile', async () => {
  const flags = ['--apply', '--retain-uncopied=0', '--retain-blocks', '2', '--keep', '2'];
  const replicas = await Replicas.make(flags, ['--dedup-items', '1'], CHILD);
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
  const third = await replicas.start('a', [], ['--version', '3']);
  await replicas.submit(third, '6');
  await snapshot(replicas);
  await replicas.kill(third);
  const back = await replicas.start('a', [], ['--fault', 'slow']);
  expect(await total(replicas, back)).toBe(21);
  expect(back.log.filter((line) => line.includes('"offered"')).at(-1)).toContain(`at height ${old.height} offered`);
  expect(back.log.filter((line) => line.includes('"failed"'))).toEqual([]);
});

test("deploy: back to an old version on an empty store → it takes the peer's snapshot of its own version", async () => {
  const replicas = await Replicas.make(
    ['--apply', '--retain-uncopied=0', '--retain-blocks', '2', '--keep', '2'],
    ['--dedup-items', '1'],
    CHILD,
  );
  const first = await replicas.start('a');
  await replicas.submit(first, '1');
  const old = await snapshot(replicas);
  await replicas.kill(first);
  const second = await replicas.start('a', [], ['--version', '2']);
  for (const item of ['2', '3', '4', '5']) {
    await replicas.submit(second, item);
    await snapshot(replicas);
  }
  const back = await replicas.start('b');
  expect(await total(replicas, back)).toBe(15);
  expect(back.log.filter((line) => line.includes('"offered"'))).toEqual([
    expect.stringContaining(`at height ${old.height} offered`),
  ]);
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
  expect((await finding(replicas, 'SNAPSHOT_FAILED')).reason).toMatch(/it was writing the snapshot: .*no ink/);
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
