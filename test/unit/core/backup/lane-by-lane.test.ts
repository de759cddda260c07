// Reading the lanes of a backup one after another, as `seq replay --lanes` does.
import { expect, test } from 'vitest';
import { backupChain, type BackupChain } from '../../../../src/cli/compose/backups.js';
import { LaneByLane, type LaneByLaneOptions } from '../../../../src/core/backup/read/lane-by-lane.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import type { HistoryReader } from '../../../../src/core/ports/state-history.js';
import { Lanes, memoryTarget, prune, watcher } from '../../../support/states/backups.js';

const ROUNDS = 6;
const ROUND = /^seq-backup-2\/.*\d-[1-9]\d*-\w+\.gz$/;

/** Each round has two blocks of each lane, and their records. */
async function saved(count: number, options: Partial<LaneByLaneOptions> = {}) {
  const lanes = new Lanes(Array.from({ length: count }, (_, at) => `t-${at}`).sort());
  const target = memoryTarget();
  let wallMs = 1;
  const writer = new BackupWriter({ wall: () => (wallMs += 2) }, { repeats: true });
  const historyOf = (lane: string): HistoryReader => ({
    mark: () => ({ agreed: lanes.blocks.get(lane)!.length, revision: 0, disputed: false }),
    get: (height) => ({ height, hash: lanes.blocks.get(lane)![height - 1]!.hash, digest: `${lane}:${height}` }),
  });
  const save = async (): Promise<void> => {
    const source = lanes.grow(2).source();
    const chains = source.chains.map((chain) => ({ ...chain, history: historyOf(chain.note.lane) }));
    await writer.save(target, { ...source, chains }, watcher);
  };
  for (let round = 0; round < ROUNDS; round++) await save();
  target.requests.length = 0;
  const clock = { nowMs: 0, now: () => clock.nowMs };
  const reader = new LaneByLane(target, { isSelected: () => true, clock, ...options });
  const open = (lane: string): Promise<BackupChain> => backupChain(target, lane, reader);
  const expectComplete = async (lane: string): Promise<void> =>
    expect(await contentOf(await open(lane))).toEqual(
      lanes.blocks.get(lane)!.map(({ hash, height }) => [hash, `${lane}:${height}`]),
    );
  return { lanes, target, clock, save, open, expectComplete };
}

async function contentOf({ read, history, head }: BackupChain): Promise<unknown[]> {
  const content: unknown[] = [];
  for await (const block of read(1, head)) content.push([block.hash, (await history(block))?.digest]);
  return content;
}

test.each([3, 30])('%d lanes → each round is read once, and the newest once more for the survey', async (count) => {
  const { lanes, target, expectComplete } = await saved(count);
  for (const lane of lanes.names) await expectComplete(lane);
  expect(target.requests.filter((request) => request === 'read')).toHaveLength(
    target.names(/^seq-backup-2\//).length + 1,
  );
});

test.each([
  ['some lanes', 30_000],
  ['no lane', 1],
])('the memory limit holds %s → every lane is complete', async (_, maxBatchBytes) => {
  const { lanes, target, expectComplete } = await saved(10, { maxBatchBytes });
  for (const lane of lanes.names) await expectComplete(lane);
  expect(target.requests.filter((request) => request === 'read').length).toBeGreaterThan(2 * ROUNDS);
});

test('a prune between two lanes, and later rounds → every lane is complete, and an old survey is renewed', async () => {
  const { target, clock, save, expectComplete } = await saved(3);
  await expectComplete('t-0');
  await prune(target);
  await expectComplete('t-1');
  await save();
  clock.nowMs += 31_000;
  await expectComplete('t-2');
});

test('a damaged round → BACKUP_DAMAGED names it for each lane', async () => {
  const { lanes, target, open } = await saved(3);
  const name = target.names(ROUND)[2]!;
  target.files.set(name, Buffer.from('damaged'));
  for (const lane of lanes.names)
    await expect(open(lane).then(contentOf)).rejects.toMatchObject({
      code: 'BACKUP_DAMAGED',
      why: expect.stringContaining(name),
    });
});
