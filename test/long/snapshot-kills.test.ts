// `kill -9` at random moments while a sequencer takes snapshots, and while another fetches one.
import { readdirSync, rmSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { endAllAfterEach } from '../support/live-sequencers.js';
import { until } from '../support/patience.js';
import { Replicas } from '../support/children/replicas.js';
import { scaled } from '../support/scale.js';

endAllAfterEach();

const ROUNDS = scaled(25, 12);
const BALLAST = ['--ballast-bytes', String(8 * 1024 ** 2)];

test(`${ROUNDS} kills during snapshots → every item is in the state, and no snapshot is damaged`, async () => {
  const replicas = await Replicas.make(['--apply', '--snapshot-every', '1']);
  let items = 0;
  let drafts = 0;
  let openedAt = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const a = await replicas.start('a', [], BALLAST);
    const state = await replicas.state(a);
    expect(state.items).toBe(items);
    expect(state.openedAt).toBeGreaterThanOrEqual(openedAt);
    openedAt = state.openedAt;
    for (const end = items + 1 + (round % 4); items < end;) await replicas.submit(a, `item ${items++}`);
    await delay(Math.random() * 100);
    await replicas.kill(a);
    expect(a.log.join('\n')).not.toContain('ALARM SNAPSHOT');
    drafts += Number(readdirSync(replicas.folder('a')).some((name) => name.startsWith('.draft')));
  }
  console.log(`${drafts} of ${ROUNDS} kills left a draft`);
  expect(drafts).toBeGreaterThan(0);
  expect(openedAt).toBeGreaterThan(0);
}, 3_600_000);

test(`${ROUNDS} kills while an empty store is filled from a snapshot → the next start has the state`, async () => {
  const replicas = await Replicas.make(
    ['--apply', '--retain-uncopied=0', '--retain-blocks', '4'],
    ['--dedup-items', '20'],
  );
  const a = await replicas.start('a', ['--snapshot-every', '40'], BALLAST);
  for (let item = 0; item < 60; item++) await replicas.submit(a, `item ${item}`);
  await until('a snapshot', async () => a.log.find((line) => line.includes('"taken"')));
  const { digest } = await replicas.state(a);
  for (let round = 0; round < ROUNDS; round++) {
    rmSync(replicas.store('b'), { recursive: true, force: true });
    const killed = await replicas.start('b');
    await until('the download', async () => killed.log.find((line) => line.includes('"fetching"')));
    await delay(Math.random() * 150);
    await replicas.kill(killed);
    const b = await replicas.start('b');
    expect(await replicas.state(b)).toMatchObject({ digest, items: 60 });
    expect(b.log.join('\n')).not.toContain('SNAPSHOT_DAMAGED');
    await replicas.kill(b);
  }
}, 3_600_000);
