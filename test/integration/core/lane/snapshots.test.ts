// @module-tag slow
// Snapshots and divergence with real servers, sequencers and children (docs/EXEC.md).
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { endAllAfterEach, flagsOf } from '../../../support/live-sequencers.js';
import { eventually, until } from '../../../support/patience.js';
import { ask as askOnly, Replicas } from '../../../support/children/replicas.js';
import { schemaProblems } from '../../../support/schemas.js';
import { newHome } from '../../../support/spawn-seq.js';

endAllAfterEach();

async function ask(...args: string[]) {
  const answer = await askOnly(...args);
  expect(schemaProblems(answer)).toEqual([]);
  return answer;
}

function flip(path: string): void {
  const bytes = readFileSync(path);
  bytes[bytes.length >> 1]! ^= 1;
  writeFileSync(path, bytes);
}

test('snapshots: a few are kept; a restart takes the newest sound one; a damaged one is named', async () => {
  const replicas = await Replicas.make(['--apply']);
  const a = await replicas.start('a');
  const heights: number[] = [];
  for (const key of ['1', '2', '3', '4']) {
    const { height } = await replicas.submit(a, key);
    const { outcomes } = (await ask('snapshot', ...flagsOf(replicas.nodes))).data;
    expect(outcomes).toMatchObject([{ sequencer: 'a', snapshot: { files: 2 } }]);
    heights.push(Number(outcomes[0].snapshot.height));
    expect(heights.at(-1)).toBeGreaterThanOrEqual(height);
  }
  const { digest } = await replicas.state(a);
  await replicas.kill(a);
  const kept = readdirSync(replicas.folder('a'));
  expect(kept.map((id) => parseInt(id, 10))).toEqual(heights.slice(1));
  flip(join(replicas.folder('a'), kept[2]!, 'files', 'db', 'state.json'));
  const again = await replicas.start('a');
  expect(await replicas.state(again)).toMatchObject({ digest, items: 4, openedAt: heights[2] });
  expect(again.log.join('\n')).toMatch(/SNAPSHOT_DAMAGED.*db\/state.json\\" does not match its checksum/);
});

test('snapshots: an empty store begins from a peer, and then from the backup alone; a restore brings one', async () => {
  const home = newHome();
  const target = join(home, 'backup');
  const token = join(home, 'token');
  writeFileSync(token, 'a-secret-token\n');
  const replicas = await Replicas.make(
    ['--apply', '--retain-uncopied=0', '--retain-blocks', '4', '--http-token-file', token],
    ['--dedup-items', '12'],
  );
  replicas.token = 'a-secret-token';
  const a = await replicas.start('a', ['--snapshot-every', '25']);
  const receipts: { height: number; index: number }[] = [];
  for (let item = 0; item < 32; item++) receipts.push(await replicas.submit(a, `k${item}`));
  const { digest } = await replicas.state(a);
  await until('a snapshot', async () => a.log.find((line) => line.includes('"taken"')));
  expect((await fetch(`${a.url}/v1/snapshots`)).status).toBe(401);
  // A store names the window of its last checkpoint, which may begin lower, and a new peer would copy from there.
  await eventually(async () => expect(await replicas.status(a)).toMatchObject({ keysFrom: receipts[20]!.height }));
  const b = await replicas.start('b', ['--keep', '1000']);
  const { openedAt } = await replicas.state(b);
  expect(openedAt).toBeGreaterThanOrEqual(25);
  expect(a.log.filter((line) => line.includes('"taken"'))).toHaveLength(1);
  expect(await replicas.state(b)).toMatchObject({ digest, items: 32 });
  expect(await replicas.status(b)).toMatchObject({ firstHeight: receipts[20]!.height });
  const unbounded = await replicas.start('whole');
  expect(await replicas.state(unbounded)).toMatchObject({ digest, items: 32, openedAt });
  // It answers queries before it has backfilled the older blocks.
  await eventually(async () => expect(await replicas.status(unbounded)).toMatchObject({ firstHeight: 1 }));
  await replicas.kill(unbounded);

  const saved = await ask('backup', 'create', target, '--http', b.url, '--http-token-file', token);
  expect(saved.data.snapshots).toMatchObject([{ lane: '', height: String(openedAt) }]);
  expect((await ask('backup', 'create', target, '--store', replicas.store('a'))).data.snapshots).toEqual([]);
  await Promise.all([replicas.kill(a), replicas.kill(b)]);
  const c = await replicas.start('c', ['--backup', target]);
  const { height, index } = receipts[22]!;
  expect(await replicas.submit(c, 'k22')).toMatchObject({ height, index });
  expect(await replicas.state(c)).toMatchObject({ digest, items: 32, openedAt });
  await replicas.kill(c);

  expect((await ask('backup', 'ls', target)).data.lanes[0].snapshots).toMatchObject([{ height: String(openedAt) }]);
  const restored = await ask('backup', 'restore', target, '--store', replicas.store('d'));
  expect(restored.data.lanes).toMatchObject([{ snapshotHeight: String(openedAt) }]);
  expect(await replicas.state(await replicas.start('d'))).toMatchObject({ digest, openedAt });
  const file = readdirSync(target, { recursive: true, encoding: 'utf8' }).find((name) => /snapshots.*gz$/.test(name))!;
  flip(join(target, file));
  expect((await ask('backup', 'verify', target)).data.damages).toMatchObject([{ file }]);
  expect((await ask('backup', 'restore', target, '--store', replicas.store('e'))).error.code).toBe('BACKUP_DAMAGED');
});

test('snapshots: --snapshot-every takes a duration, also in a resting lane, and refuses a bad value', async () => {
  const replicas = await Replicas.make(['--apply']);
  for (const bad of ['0', '0s', 'often'])
    expect((await ask('run', '--snapshot-every', bad, ...flagsOf(replicas.nodes))).error.code).toBe('BAD_VALUE');
  const a = await replicas.start('a', ['--snapshot-every', '300ms']);
  const { height } = await replicas.submit(a, 'only');
  await until('a snapshot of the last block', async () => {
    const listed = await a.get<{ snapshots: { height: number }[] }>('/v1/snapshots');
    return (listed?.snapshots[0]?.height ?? 0) >= height || undefined;
  });
});

test('snapshots: a producing child that writes for longer than the lease → it is not ended, and leads again', async () => {
  const replicas = await Replicas.make(['--producer', 'exec'], ['--producer', 'exec']);
  const a = await replicas.start('a', [], ['--snapshot-ms', '2500']);
  await replicas.submit(a, 'before');
  const taken = ask('snapshot', '--http', a.url);
  let items = 1;
  while (!a.log.some((line) => line.includes('"taken"'))) await replicas.submit(a, `meanwhile ${items++}`);
  expect((await taken).data.verdict).toBe('OK');
  await replicas.submit(a, 'after');
  expect(await replicas.state(a)).toMatchObject({ items: items + 1, openedAt: 0 });
  // Whether the term misses the child's answer or its own lease first depends on where the snapshot strikes.
  expect(a.log.join('\n')).toMatch(/leader → follower.*"taken"/s);
  // Until the child has missed a deadline of its own, a lone sequencer may lead again before the snapshot is done.
  expect(a.log.join('\n')).toMatch(/leader → follower.*promoting → leader/s);
});

test('snapshots: a block is due while the child writes one → the term ends for that reason, and the next one waits', async () => {
  const replicas = await Replicas.make(['--producer', 'exec'], ['--producer', 'exec']);
  const gate = replicas.store('gate');
  const a = await replicas.start('a', [], ['--snapshot-gate', gate]);
  await replicas.submit(a, 'before');
  const taken = ask('snapshot', '--http', a.url);
  await until('the child to begin', async () => existsSync(gate) || undefined);
  const meanwhile = replicas.submit(a, 'meanwhile');
  await expect.poll(() => a.log.join('\n')).toContain('the child process is busy with a snapshot');
  await until('the term to end', async () => ((await a.leads()) ? undefined : true));
  const held = await fetch(`${a.url}/readyz`);
  expect([held.status, await held.text()]).toEqual([503, expect.stringContaining('busy with a snapshot')]);
  rmSync(gate);
  expect((await taken).data.verdict).toBe('OK');
  await meanwhile;
  const state = await replicas.state(a);
  expect(state).toMatchObject({ items: 2, openedAt: 0 });
  // The line `taken` waits for the sync of the file, so the next term is compared with the child's own answer.
  const since = (): string[] => a.log.slice(a.log.findIndex((line) => line.includes('busy with a snapshot')));
  const next = await until('the next term', async () => since().find((line) => line.includes('promoting → leader')));
  expect(Date.parse((JSON.parse(next) as { time: string }).time)).toBeGreaterThanOrEqual(state.snapshottedAt!);
});

test('divergence: an outvoted replica is named, refuses, stays out after a restart, and is back once it is fixed', async () => {
  const replicas = await Replicas.make(['--apply']);
  const nodes = flagsOf(replicas.nodes);
  const a = await replicas.start('a');
  await replicas.submit(a, 'first');
  const [b, c] = await Promise.all([replicas.start('b'), replicas.start('c')]);
  await Promise.all([replicas.state(b), replicas.state(c)]);
  expect((await ask('snapshot', ...nodes)).data.reason).toBe('3 of 3 snapshots taken');
  const { height } = await replicas.submit(a, 'bug:c');
  const { digest } = await replicas.state(a);
  const named = new RegExp(
    `first differ at height ${height} \\(a, b: "${digest}"; c: "[0-9a-f]{16}"\\); c is in the minority`,
  );
  await replicas.untilFinding(named);
  expect((await ask('check', 'all', ...nodes)).data).toMatchObject({ verdict: 'WARN', reasonCode: 'STATE_DIVERGED' });
  expect(await (await fetch(`${a.url}/metrics`)).text()).toMatch(/^seq_finding\{.*code="STATE_DIVERGED".*\} 1$/m);
  expect((await ask('stepdown', '--to', 'c', '--yes', ...nodes)).error.code).toBe('CANDIDATE_NOT_READY');
  expect((await ask('snapshot', '--http', c.url)).error.code).toBe('STATE_DIVERGED');
  expect(await c.get('/v1/snapshots')).toEqual({ snapshots: [] });
  await replicas.kill(c);
  const unfixed = await replicas.start('c');
  const refusal = await fetch(`${unfixed.url}/v1/query`, { method: 'POST', body: '{}' });
  expect([refusal.status, await refusal.json()]).toMatchObject([503, { error: { code: 'STATE_DIVERGED' } }]);
  await replicas.kill(unfixed);
  replicas.fix();
  expect(await replicas.state(await replicas.start('c'))).toMatchObject({ digest });
  await replicas.untilFinding(null);
});

test('divergence: no majority, and the leader dies → the other waits until an operator trusts it', async () => {
  const replicas = await Replicas.make(['--apply']);
  const a = await replicas.start('a');
  await replicas.submit(a, 'first');
  const b = await replicas.start('b');
  await replicas.state(b);
  await replicas.submit(a, 'bug:a');
  await replicas.untilFinding(/there is no majority; a continues to lead; b will not take over/);
  await replicas.submit(a, 'it goes on');
  await Promise.all([replicas.kill(a), replicas.kill(b)]);
  const waiting = await replicas.start('b');
  await replicas.untilFinding(/there is no majority; b will not take over/);
  expect(await waiting.leads()).toBeUndefined();
  await replicas.kill(waiting);
  await replicas.submit(await replicas.start('b', ['--trust-state']), 'b leads');
  await replicas.start('a');
  await replicas.untilFinding(/a is in the minority/);
});

test('many lanes: each has its snapshots and its own verdict', async () => {
  const replicas = await Replicas.make(['--apply', '--lanes', '*']);
  const nodes = flagsOf(replicas.nodes);
  expect((await ask('lane', 'add', 'one', 'two', ...nodes)).error).toBeNull();
  const [a, b] = await Promise.all([replicas.start('a'), replicas.start('b')]);
  for (const lane of ['one', 'two']) await replicas.submit(a, `in ${lane}`, lane);
  for (const lane of ['one', 'two']) await Promise.all([replicas.state(a, lane), replicas.state(b, lane)]);
  expect((await ask('snapshot', '--lanes', '*', ...nodes)).data.reason).toBe('4 of 4 snapshots taken');
  const c = await replicas.start('c');
  for (const lane of ['one', 'two']) expect((await replicas.state(c, lane)).openedAt).toBeGreaterThan(0);
  const { height } = await replicas.submit(a, 'bug:b', 'two');
  await replicas.untilFinding(new RegExp(`at height ${height} .*b is in the minority`), '--lane', 'two');
  expect((await ask('check', 'all', '--lanes', '*', ...nodes)).data.reasonCode).toBe('STATE_DIVERGED');
  expect(await replicas.state(b, 'one')).toMatchObject({ items: 1 });
});

test('dispute: its file has a newer format → that lane waits, and later opens from its snapshot', async () => {
  const replicas = await Replicas.make(['--apply', '--lanes', '*', '--snapshot-every', '1']);
  await ask('lane', 'add', 'x', ...flagsOf(replicas.nodes), '--node-timeout', '2s');
  const before = await replicas.start('a');
  await replicas.submit(before, 'k', 'x');
  await until('a snapshot', async () => before.log.find((line) => line.includes('"taken"')));
  await replicas.kill(before);
  const path = join(replicas.folder('a'), 'dispute.json');
  writeFileSync(path, '{"format":99}');
  const a = await replicas.start('a');
  await until('the refusal', async () => a.log.find((line) => line.includes('FORMAT_NEWER')));
  expect(readFileSync(path, 'utf8')).toBe('{"format":99}');
  rmSync(path);
  const { items, openedAt } = await replicas.state(a, 'x');
  expect([items, openedAt > 0]).toEqual([1, true]);
});
