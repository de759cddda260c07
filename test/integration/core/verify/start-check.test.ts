// @module-tag slow
// `seq verify` calls a store intact only if it would start again and could lead: its files, and the snapshots it needs.
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Replicas } from '../../../support/children/replicas.js';
import { endAllAfterEach, flagsOf } from '../../../support/live-sequencers.js';
import { eventually } from '../../../support/patience.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

async function seq(replicas: Replicas, ...words: string[]) {
  const { code, stdout } = await runSeq(newHome(), [
    ...words,
    '--json',
    '--node-timeout',
    '3s',
    ...flagsOf(replicas.nodes),
  ]);
  return { exit: code, ...JSON.parse(stdout).data };
}

async function verify(replicas: Replicas, ...flags: string[]) {
  const { exit, problems } = await seq(replicas, 'verify', ...flags);
  return [exit, ...new Set(problems.map(({ code }: { code: string }) => code))];
}

const SNAPSHOT_DAMAGES: Record<string, (snapshot: string) => void> = {
  changed: (snapshot) => writeFileSync(stateIn(snapshot), readFileSync(stateIn(snapshot)).reverse()),
  truncated: (snapshot) => writeFileSync(stateIn(snapshot), ''),
  'without its manifest': (snapshot) => rmSync(join(snapshot, 'manifest.json')),
  deleted: (snapshot) => rmSync(snapshot, { recursive: true }),
};
const stateIn = (snapshot: string) => join(snapshot, 'files', 'db', 'state.json');
const newestIn = (folder: string) =>
  join(
    folder,
    readdirSync(folder).findLast((name) => /^\d/.test(name))!,
  );

test('the only snapshot of a trimmed store is bad → exit 1, and a new one lets the state survive', async () => {
  const flags = ['--apply', '--retain-uncopied=0', '--retain-blocks', '2', '--keep', '2'];
  const replicas = await Replicas.make(flags, ['--dedup-items', '2', '--dedup-window', '1s']);
  const a = await replicas.start('a');
  for (let item = 0; item < 12; item++) await replicas.submit(a, `k${item}`);
  const { digest } = await replicas.state(a);
  await seq(replicas, 'snapshot');
  await eventually(async () => expect((await replicas.status(a)).firstHeight).toBeGreaterThan(1));
  expect(await verify(replicas)).toEqual([0]);
  for (const [name, damage] of Object.entries(SNAPSHOT_DAMAGES)) {
    damage(newestIn(replicas.folder('a')));
    expect(await verify(replicas), name).toEqual([1, 'SNAPSHOT_DAMAGED']);
    expect(await verify(replicas), name).toEqual([0]);
  }
  await replicas.kill(a);
  for (const [name, damage] of Object.entries(SNAPSHOT_DAMAGES)) {
    const copy = join(newHome(), 'copy');
    cpSync(replicas.store('a'), copy, { recursive: true });
    damage(newestIn(replicas.folder('a').replace(replicas.store('a'), copy)));
    expect(await verify(replicas, '--store', copy, '--store', replicas.store('a')), name).toEqual([
      1,
      'SNAPSHOT_DAMAGED',
    ]);
  }
  expect(await replicas.state(await replicas.start('a'))).toMatchObject({ digest, items: 12 });
});

test('a running store is moved away → exit 1; it is moved back → exit 0', async () => {
  const replicas = await Replicas.make(['--apply']);
  await replicas.submit(await replicas.start('a'), 'k');
  renameSync(replicas.store('a'), replicas.store('elsewhere'));
  expect(await verify(replicas)).toEqual([1, 'STORE_DELETED']);
  renameSync(replicas.store('elsewhere'), replicas.store('a'));
  expect(await verify(replicas)).toEqual([0]);
});
