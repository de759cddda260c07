// @module-tag slow
// What a backup does with tombstones and purge marks (docs/LIMITS.md, "Purged data").
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { restoreBackup } from '../../../../src/cli/compose/backup-restore.js';
import { openStoreFolder } from '../../../../src/adapters/store/lmdb-reader.js';
import { requireCatalog } from '../../../../src/core/backup/catalog/catalog.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import type { BackupSource } from '../../../../src/core/backup/source.js';
import type { Tombstone } from '../../../../src/core/ports/tombstones.js';
import { configurationText } from '../../../../src/core/protocol/configuration.js';
import {
  Lanes,
  configurationAt,
  damagesIn,
  memoryTarget,
  prune,
  rangesIn,
  tombstoneOf,
  watcher,
} from '../../../support/states/backups.js';
import { fileContains } from '../../../support/search-files.js';

type Target = ReturnType<typeof memoryTarget>;

const MARK = tombstoneOf('gone', 'c1');
let nowMs = 1;
const newWriter = () => new BackupWriter({ wall: () => (nowMs += 2) }, { repeats: true });

/** A store that has these tombstones, and has deleted what they mark. */
function storeWith(lanes: Lanes, all: Tombstone[]): BackupSource {
  const get = (name: string) => all.findLast((one) => one.name === name);
  const { chains, registry } = lanes.source(
    {},
    lanes.names.filter((name) => !get(name)?.purge),
  );
  const after = (start: number) => all.slice(start).map((tombstone, at) => ({ tombstone, position: start + at + 1 }));
  return {
    chains,
    registry: { ...registry!, entries: registry!.entries.filter(({ name }) => !get(name)) },
    tombstones: { get, after, newest: (count) => all.slice(-count), namesAfter: () => [] },
  };
}

/** Both lanes have notes and segments of layout 1, and share rounds. Only `gone` has keys from `k40` on. */
async function saved() {
  const lanes = new Lanes(['gone', 'live'], 2);
  const target = memoryTarget();
  const writer = newWriter();
  await writer.save(target, lanes.grow(40, ['gone']).grow(1).source(), watcher);
  lanes.level = 4;
  for (let round = 0; round < 2; round++) await writer.save(target, lanes.grow(1).source(), watcher);
  return { lanes, target, writer };
}

const remainsIn = ({ files }: Target): string[] =>
  [...files]
    .filter(([name, bytes]) => name.includes('/gone.') || fileContains(name, bytes, 'bytes of k43'))
    .map(([name]) => name);

async function expectPurged(target: Target, lanes: Lanes): Promise<void> {
  const range = `1-${lanes.blocks.get('live')!.length}`;
  expect([remainsIn(target), await damagesIn(target), await rangesIn(target, lanes)]).toEqual([[], [], [range]]);
  expect((await requireCatalog(target)).tombstones.get('gone')).toEqual(MARK);
}

test('purge: the writer or the prune is killed at each change → no damage, and a repeat completes it', async () => {
  const { lanes, target: original, writer } = await saved();
  await writer.save(original, storeWith(lanes, [tombstoneOf('gone')]), watcher);
  const purge = async (target: Target): Promise<void> => {
    await newWriter().save(target, storeWith(lanes, [MARK]), watcher);
    await prune(target);
  };
  let changes = 0;
  for (let isKilled = true; isKilled; changes++) {
    const target = memoryTarget(new Map(original.files));
    let left = changes;
    const dying = memoryTarget(target.files, (request) => {
      if ((request === 'write' || request === 'remove') && left-- <= 0) throw new Error('killed');
    });
    await purge(dying).catch((error: Error) => expect(error.message).toBe('killed'));
    isKilled = left < 0;
    expect([await damagesIn(target), (await rangesIn(target, lanes)).at(-1)]).toEqual([[], '1-3']);
    await purge(target);
    await expectPurged(target, lanes);
  }
  expect(changes).toBeGreaterThan(15);
});

test.each(['a writer without the mark', 'another prune'])('purge: %s runs at each change of a prune', async (other) => {
  for (let step = 0, hasRun = true; hasRun; step++) {
    const { lanes, target, writer } = await saved();
    for (const one of [tombstoneOf('gone'), MARK]) await newWriter().save(target, storeWith(lanes, [one]), watcher);
    let left = step;
    const interleaved = memoryTarget(target.files, async (request) => {
      if ((request !== 'write' && request !== 'remove') || left-- !== 0) return;
      await (other === 'another prune' ? prune(target) : writer.save(target, lanes.grow(1).source(), watcher));
    });
    await prune(interleaved);
    hasRun = left < 0;
    await expectPurged(target, lanes);
  }
});

test('purge: a writer that cannot see marks adds the lane again → it stays hidden, and the next prune deletes it', async () => {
  const { lanes, target, writer } = await saved();
  await writer.save(target, storeWith(lanes, [MARK]), watcher);
  await prune(target);
  const blind = memoryTarget(new Map([...target.files].filter(([name]) => !name.includes('/removed-'))));
  await newWriter().save(blind, lanes.source(), watcher);
  for (const [name, bytes] of blind.files) target.files.set(name, bytes);
  expect([remainsIn(target).length > 0, await rangesIn(target, lanes)]).toEqual([true, ['1-3']]);
  await prune(target);
  await expectPurged(target, lanes);
});

test.each([
  ['the newest state', undefined, ['gone', 'live']],
  ['a time before the removals', 2000, ['gone']],
])('restore: %s → no purged lane, and its name stays taken', async (_name, toTimeMs, removed) => {
  const { lanes, target, writer } = await saved();
  await writer.save(target, storeWith(lanes, [MARK, tombstoneOf('live')]), watcher);
  const dir = mkdtempSync(join(tmpdir(), 'seq-purge-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  await expect(restoreBackup({ target, dir, lane: 'gone', ...watcher })).rejects.toMatchObject({
    code: 'BACKUP_NOT_FOUND',
  });
  await restoreBackup({ target, dir, toTimeMs, ...watcher });
  const folder = openStoreFolder(dir);
  onTestFinished(() => folder.close());
  expect([folder.lanes, folder.tombstones!.get('gone')]).toEqual([['live'], MARK]);
  expect(folder.tombstones!.newest(9).map(({ name }) => name)).toEqual(removed);
  expect(folder.registry!.entries.map(({ name }) => name)).toEqual(removed.slice(1));
});

/** `configured`: the generation of the settings that the store has. Production's node has port 1. */
type Site = { generation: number; port: number; configured?: number };

function at(source: BackupSource, { generation, port, configured = generation }: Site): BackupSource {
  const members = [{ id: 'r1', url: `redis://127.0.0.1:${port}`, incarnation: 'n' }];
  const config = configurationText({ ...configurationAt(4, { began: `${configured}@99:${'0'.repeat(16)}` }), members });
  const chains = source.chains.map((chain) => ({ ...chain, note: { ...chain.note, generation, config } }));
  return { ...source, chains, registry: { ...source.registry!, cluster: `c1.${generation}` } };
}

const DRILL = { generation: 200_000_000, port: 2 };

test.each<[string, Site[], Site, boolean]>([
  ['production, recovered on its nodes', [], { generation: 2, port: 1 }, true],
  ['production, moved and then recovered', [{ generation: 1, port: 3 }], { generation: 2, port: 3 }, true],
  ['a drill', [], DRILL, false],
  ['a drill that has written here before', [DRILL, DRILL], DRILL, false],
  ["a drill that still has production's settings", [], { ...DRILL, port: 1, configured: 1 }, false],
  ["a copy with production's generation", [{ generation: 2, port: 1 }], { generation: 2, port: 2 }, false],
])('origin: the mark of %s', async (_name, earlier, site, isAccepted) => {
  const { lanes, target } = await saved();
  for (const one of earlier) await newWriter().save(target, at(lanes.grow(1).source(), one), watcher);
  const source = at(storeWith(lanes, [MARK]), site);
  source.registry!.entries.push(MARK);
  const { warnings } = await newWriter().save(target, source, watcher);
  await prune(target);
  const hasMark = [...target.files].some(([name, bytes]) => fileContains(name, bytes, 'purge='));
  const found = [hasMark, (await rangesIn(target, lanes)).length, warnings.length];
  expect(found).toEqual(isAccepted ? [true, 1, 0] : [false, 2, 1]);
});

test.each([
  [5, 0],
  [90, 1],
])('purge: a store still holds the lane %d s later → it is not saved, with %d warnings', async (seconds, count) => {
  const { lanes, target, writer } = await saved();
  await writer.save(target, storeWith(lanes, [MARK]), watcher);
  const round = await newWriter().save(target, lanes.source(), watcher, (100 + seconds) * 1000);
  expect([round.lanes.map(({ lane }) => lane), round.warnings.length]).toEqual([['live'], count]);
});

test('tombstones: their file is lost → verify reports it, and the running writer puts it back', async () => {
  const { lanes, target, writer } = await saved();
  await writer.save(target, storeWith(lanes, [MARK]), watcher);
  await prune(target);
  target.files.delete(target.names(/removed-/)[0]!);
  expect(await damagesIn(target)).toContainEqual(expect.objectContaining({ of: 'round', file: null }));
  await writer.save(target, storeWith(lanes, [MARK]), watcher);
  await expectPurged(target, lanes);
});

test('tombstones: 12,000 → a round with one more reads none of them, and writes less than 2 KB', async () => {
  const { lanes, target, writer } = await saved();
  const all = Array.from({ length: 12_000 }, (_, index) => tombstoneOf(`match-${index}`, 'c1'));
  await writer.save(target, storeWith(lanes, all), watcher);
  const before = new Set(target.files.keys());
  target.requests.length = 0;
  await writer.save(target, storeWith(lanes.grow(1), [...all, MARK]), watcher);
  const added = [...target.files].flatMap(([name, bytes]) => (before.has(name) ? [] : [bytes]));
  expect(Buffer.concat(added).length).toBeLessThan(2000);
  expect(target.requests).not.toContain('read');
  await prune(target);
  expect([target.names(/removed-/).length, (await requireCatalog(target)).tombstones.all().length]).toEqual([
    2, 12_001,
  ]);
});

test.each(['the running writer', 'a new writer'])(
  'purge: %s finds the data until a prune has deleted it',
  async (who) => {
    const { lanes, target, writer } = await saved();
    const hasPurgedData = async (tombstones: Tombstone[]): Promise<boolean> => {
      const source = storeWith(lanes.grow(1, ['live']), tombstones);
      return (
        (await (who === 'a new writer' ? newWriter() : writer).save(target, source, watcher)).hasPurgedData ?? false
      );
    };
    const before = [await hasPurgedData([]), await hasPurgedData([MARK]), await hasPurgedData([MARK])];
    await prune(target);
    expect([...before, await hasPurgedData([MARK]), await hasPurgedData([MARK])]).toEqual([
      false,
      true,
      true,
      false,
      false,
    ]);
    await expectPurged(target, lanes);
  },
);
