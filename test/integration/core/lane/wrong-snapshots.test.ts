// @module-tag slow
// Snapshots that give another state than the agreed one, with real servers, sequencers and children (docs/EXEC.md).
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { endAllAfterEach, flagsOf, type LiveSequencer } from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';
import { ask, Replicas } from '../../../support/children/replicas.js';
import { newHome } from '../../../support/spawn-seq.js';

endAllAfterEach();

const BAD = ['--version', '2', '--fault', 'badsave'];
const MENDED = ['--version', '3'];

/** The nodes keep two blocks, so an empty store begins behind the snapshot that it fetches. */
const cluster = (...flags: string[]) =>
  Replicas.make(
    ['--apply', '--retain-uncopied=0', '--retain-blocks', '2', ...flags],
    ['--dedup-items', '1'],
    'deployed-child.mjs',
  );

const total = async (replicas: Replicas, of: LiveSequencer, lane = '') =>
  ((await replicas.state(of, lane)) as { total?: number }).total;

/** Adds the items, and resolves with the height of a snapshot after them. */
async function saved(replicas: Replicas, at: LiveSequencer, items: number[], lane = ''): Promise<number> {
  for (const item of items) await replicas.submit(at, `${item}`, lane);
  await total(replicas, at, lane);
  return until('a snapshot', async () => {
    const answer = await fetch(`${at.url}/v1/${lane && `lanes/${lane}/`}snapshots`, { method: 'POST' });
    return answer.ok ? Number(/"height":"?(\d+)/.exec(await answer.text())![1]) : undefined;
  });
}

const told = (replicas: Replicas, text: RegExp) =>
  until(`status says ${text}`, async () => {
    const answer = await ask('status', ...flagsOf(replicas.nodes));
    return text.test(JSON.stringify(answer)) ? answer : undefined;
  });

const backedUp = (backup: string, height: number) =>
  until('the snapshot in the backup', async () => {
    const listed = JSON.stringify(await ask('backup', 'ls', backup));
    return new RegExp(`"snapshots":\\[[^\\]]*"height":"?${height}\\b`).test(listed) || undefined;
  });

const logged = ({ log }: LiveSequencer, text: string) =>
  until(`the log says ${text}`, async () => log.find((line) => line.includes(text)));

const offers = ({ log }: LiveSequencer) =>
  log.flatMap((line) => /at height (\d+) offered/.exec(line)?.[1] ?? []).map(Number);

test.each([
  ['a mended build', BAD, MENDED],
  ['a build that names no digest when it opens', BAD, [...MENDED, '--fault', 'unsaid']],
  ['a child without a version', ['--version', 'none', '--fault', 'badsave'], ['--version', 'none']],
])('wrong snapshot: %s, in a lane of a fleet → it begins from the older one', async (_, bad, next) => {
  const replicas = await cluster('--lanes', '*');
  await ask('lane', 'add', 'x', ...flagsOf(replicas.nodes));
  const first = await replicas.start('a');
  const sound = await saved(replicas, first, [1], 'x');
  await replicas.kill(first);
  const second = await replicas.start('a', [], bad);
  const wrong = await saved(replicas, second, [2], 'x');
  await replicas.submit(second, '4', 'x');
  await total(replicas, second, 'x');
  await replicas.kill(second);
  const a = await replicas.start('a', [], next);
  expect([await total(replicas, a, 'x'), offers(a)]).toEqual([7, [wrong, sound]]);
});

test("wrong snapshot: an empty store has begun behind it → a peer's older one and blocks serve, but no changed logic", async () => {
  const replicas = await cluster();
  const first = await replicas.start('a');
  const sound = await saved(replicas, first, [1]);
  await replicas.kill(first);
  const a = await replicas.start('a', [], BAD);
  const wrong = await saved(replicas, a, [2, 3, 4, 5, 6]);
  // A new store with --keep copies the blocks of the de-duplication window, too.
  await until(
    'old keys are forgotten',
    async () => Number((await replicas.status(a))['keysFrom']) > sound + 1 || undefined,
  );
  const changed = await replicas.start('b', ['--keep', '1000'], [...MENDED, '--factor', '2']);
  await told(replicas, /"at height \d+, version ..3.. differs/);
  expect((await fetch(`${changed.url}/readyz`)).status).toBe(503);
  await replicas.kill(changed);
  const b = await replicas.start('b', [], MENDED);
  expect([await total(replicas, b), offers(b)]).toEqual([21, [wrong, sound]]);
  expect(Number((await replicas.status(b))['firstHeight'])).toBeGreaterThan(sound + 1);
  await told(replicas, /b: the snapshot at height \d+ gives a wrong state.*That snapshot was skipped/);
  await replicas.untilFinding(null);
});

test('wrong snapshot: the store is lost, and the backup has no other → its chain serves, and a sound one follows', async () => {
  const backup = join(newHome(), 'backup');
  const replicas = await cluster('--backup', backup, '--backup-every', '1s');
  const first = await replicas.start('a', [], BAD);
  const wrong = await saved(replicas, first, [1, 2, 3, 4, 5]);
  await backedUp(backup, wrong);
  await replicas.submit(first, '0');
  await replicas.kill(first);
  rmSync(replicas.store('a'), { recursive: true });
  const a = await replicas.start('a', [], MENDED);
  expect([await total(replicas, a), offers(a)]).toEqual([15, [wrong]]);
  await logged(a, '"taken"');
  await replicas.kill(a);
  const again = await replicas.start('a', [], MENDED);
  expect([await total(replicas, again), offers(again).length]).toEqual([15, 1]);
});

test('wrong snapshot: nothing else is left → it is refused, until a peer has a sound one', async () => {
  const replicas = await cluster('--keep', '2');
  const a = await replicas.start('a');
  const height = await saved(replicas, a, [1, 2, 3, 4, 5]);
  await until('a trim', async () => Number((await replicas.status(a))['firstHeight']) > 1 || undefined);
  // It loses the total, so only a snapshot with the total 0 loads to the right state.
  const b = await replicas.start('b', [], ['--version', '2', '--fault', 'lossy']);
  await until('the second offer', async () => offers(b).length === 2 || undefined);
  await told(replicas, new RegExp(`"after loading the snapshot at height ${height}, version ..2..`));
  expect((await fetch(`${b.url}/readyz`)).status).toBe(503);
  await saved(replicas, a, [-15]);
  expect(await total(replicas, b)).toBe(0);
  await replicas.untilFinding(null);
});

test('wrong snapshot: the running build has written it → a finding, and --keep spares what it runs from', async () => {
  const replicas = await cluster();
  const sound = ['--version', '2'];
  const first = await replicas.start('a', [], sound);
  const base = await saved(replicas, first, [1, 2]);
  await replicas.kill(first);
  const second = await replicas.start('a', [], BAD);
  await saved(replicas, second, [3]);
  await replicas.kill(second);
  const third = await replicas.start('a', ['--keep', '2'], BAD);
  for (const item of [4, 5, 6, 7]) await saved(replicas, third, [item]);
  await told(replicas, /SNAPSHOT_FAILED.*gives a wrong state.*fix how the child process saves or loads/);
  await replicas.kill(third);
  const a = await replicas.start('a', [], sound);
  expect([await total(replicas, a), offers(a).at(-1)]).toEqual([28, base]);
});

test('a lost store, and only a leader could prove the block of the snapshot → the lane runs without it', async () => {
  const backup = join(newHome(), 'backup');
  const replicas = await cluster('--backup', backup, '--backup-every', '1s');
  const first = await replicas.start('a');
  await backedUp(backup, await saved(replicas, first, [1, 2, 3, 4, 5]));
  // A later configuration says nothing of the copies of an earlier term, and a resting lane makes no block for it.
  expect(await ask('cluster', 'set', '--dedup-window', '48h', '--yes', ...flagsOf(replicas.nodes))).toMatchObject({
    ok: true,
  });
  await replicas.kill(first);
  rmSync(replicas.store('a'), { recursive: true });
  expect(await total(replicas, await replicas.start('a'))).toBe(15);
});
