// What a failed snapshot costs (docs/EXEC.md, "A failed snapshot"). The sequencers run in virtual time.
import { expect, test } from 'vitest';
import { SnapshotBackoff } from '../../../src/core/child/snapshot-backoff.js';
import { Deployment } from '../../support/stories/deployment.js';

const features = ['query', 'snapshot'];
const epochOf = (lane: Deployment) => lane.leader?.sequencer.status().epoch;
const take = (lane: Deployment, id: string) =>
  lane.settled(
    lane.running
      .get(id)!
      .sequencer.snapshots!.take()
      .catch((error: unknown) => error),
  );

test.each([
  ['reply', 'nothing', true],
  ['exit', 'some', false],
] as const)('a snapshot fails by %s → changed: %s, and the term goes on: %s', async (fault, changed, keepsTerm) => {
  const lane = await Deployment.of('ab', { features, snapshotFault: () => fault });
  await lane.add(1);
  const epoch = epochOf(lane);
  expect(await take(lane, 'a')).toMatchObject({ code: 'SNAPSHOT_FAILED', changed });
  await lane.pass(5000);
  await lane.add(2);
  expect([epochOf(lane) === epoch, await lane.folders.get('a')!.held()]).toEqual([keepsTerm, []]);
});

test('replicas fail alike, but not equally often → one finding, which a good snapshot ends', async () => {
  let fault: 'reply' | undefined = 'reply';
  const lane = await Deployment.of('ab', { features, snapshotFault: () => fault });
  await lane.add(1);
  await lane.applied();
  for (const id of 'aaabb') await take(lane, id);
  await lane.pass(3000);
  expect(await lane.findings()).toEqual([expect.stringContaining('no ink')]);
  fault = undefined;
  await lane.snapshot();
  await lane.pass(3000);
  expect(await lane.findings()).toEqual([]);
});

test('snapshots fail in a lane that gets no further block → a finding, which ends by itself after the fix', async () => {
  let fault: 'reply' | undefined = 'reply';
  const lane = new Deployment();
  lane.snapshotEvery = { blocks: Infinity, ms: 5000 };
  lane.start('a', { features, snapshotFault: () => fault });
  await lane.until(() => lane.leader !== undefined);
  await lane.add(1);
  const { height } = lane.leader!.sequencer.status();
  await lane.pass(20_000);
  expect(await lane.findings()).toEqual([expect.stringContaining('no ink')]);
  fault = undefined;
  await lane.pass(20_000);
  expect([await lane.findings(), lane.leader!.sequencer.status().height]).toEqual([[], height]);
});

test.each([
  { blocks: 1, ms: Infinity },
  { blocks: Infinity, ms: 1000 },
])('the child exits at each snapshot of %o → three attempts in 100 s, and a request does not wait', async (every) => {
  const lane = new Deployment();
  let attempts = 0;
  lane.snapshotEvery = every;
  lane.start('a', { features, snapshotFault: () => (++attempts <= 3 ? 'exit' : undefined) });
  for (let item = 0; item < 20; item++) {
    await lane.pass(5000);
    await lane.until(() => lane.leader !== undefined);
    await lane.add(item);
  }
  expect(attempts).toBe(3);
  expect(await take(lane, 'a')).toHaveProperty('id');
  await lane.add(1);
  await lane.pass(2000);
  expect(attempts).toBe(5);
});

test.each([
  ['xxx', 'child', [240, 0]],
  ['xxxxxxxx', 'child', [14_400, 0]],
  ['xyz', 'child', [60, 60]],
  ['xyz', 'lane', [15, 0]],
] as const)('the snapshots of %s end the %s → x and a healthy lane pause for %j s', (lanes, extent, seconds) => {
  const backoff = new SnapshotBackoff({ now: () => 0 });
  for (const lane of lanes) backoff.recordFailure(lane, extent);
  expect(['x', 'healthy'].map((lane) => backoff.remainingMs(lane) / 1000)).toEqual(seconds);
});
