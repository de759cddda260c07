// @module-tag slow
// Drawn lives of a fleet's backup: rounds, trims, prunes, half copies, mirrors, lost files, and recoveries to an
// earlier time that keep the target. SEQ_TEST_SEEDS sets how many.
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { presentPruned, pruneQuestion } from '../../../../src/cli/present/backup-prune.js';
import { readCatalog, type Catalog } from '../../../../src/core/backup/catalog/catalog.js';
import { floorOf } from '../../../../src/core/backup/layout/chain-state.js';
import { hashOfSnapshot } from '../../../../src/core/backup/verify/prove-snapshots.js';
import { readChains } from '../../../../src/core/backup/read/read.js';
import { estimatePrune, planPrune } from '../../../../src/core/backup/prune/prune.js';
import { lanesLeftBehind } from '../../../../src/core/backup/catalog/recoveries.js';
import { lacksKeys, planRestore, type RestoreWish } from '../../../../src/core/backup/restore/restore-plan.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import { hashIn } from '../../../../src/core/backup/layout/segments.js';
import { BackedSnapshots } from '../../../../src/core/backup/layout/snapshots.js';
import type { BackupSource, SourceChain } from '../../../../src/core/backup/source.js';
import { SeqError } from '../../../../src/core/errors/errors.js';
import type { CommittedBlock } from '../../../../src/core/ports/ports.js';
import { genesisHash, makeBlock } from '../../../../src/core/format/chain/block.js';
import { encodeItems } from '../../../../src/core/format/chain/items.js';
import { encodeManifest } from '../../../../src/core/format/chain/snapshot.js';
import { configurationText } from '../../../../src/core/protocol/configuration.js';
import { beganText } from '../../../../src/core/protocol/provenance.js';
import { configurationAt, damagesIn, memoryTarget, prune, watcher } from '../../../support/states/backups.js';
import { keyed } from '../../../support/states/blocks.js';

const SEEDS = Number(process.env['SEQ_TEST_SEEDS'] ?? 20);
const STEPS = 50;
const KEYS = 3;
/** Only the first has a child. */
const LANES = ['t-1', 't-2'];

interface Lane {
  name: string;
  blocks: CommittedBlock[];
  /** Of the store. */
  first: number;
  snapshotAt: number;
  /** What the store knows. It learns of a recovery when the lane is opened. */
  opened: { generation: number; began?: string };
  agreed: Lane['opened'];
}

function refusal(error: unknown): undefined {
  if (!(error instanceof SeqError)) throw error;
}

class Fleet {
  nowMs = 1000;
  lanes = LANES.map((name): Lane => {
    return { name, blocks: [], first: 1, snapshotAt: 0, opened: { generation: 1 }, agreed: { generation: 1 } };
  });
  readonly timelines = [this.lanes];

  constructor(private readonly level: number) {}

  /** It opens the lane. */
  grow(at: number, count: number): this {
    const lane = this.lanes[at]!;
    lane.opened = lane.agreed;
    for (let added = 0; added < count; added++) {
      const timestamp = (this.nowMs += 1000);
      const parent = lane.blocks.at(-1)?.hash ?? genesisHash('c1', lane.name);
      const data = encodeItems(keyed(`k${timestamp}`));
      lane.blocks.push({ ...makeBlock({ height: lane.blocks.length + 1, parent, timestamp, data }), epoch: 1 });
    }
    return this;
  }

  recoverTo(timeMs: number): this {
    const generation = this.timelines.length + 1;
    const timeUs = BigInt((this.nowMs += 1000)) * 1000n;
    this.lanes = this.lanes.map((lane) => {
      const blocks = lane.blocks.filter(({ height, timestamp }) => height === 1 || timestamp <= timeMs);
      const agreed = { generation, began: beganText(generation, blocks.at(-1)!, timeUs) };
      return { ...lane, blocks, first: 1, snapshotAt: 0, agreed };
    });
    this.timelines.push(this.lanes);
    return this;
  }

  source(lanes = this.lanes): BackupSource {
    const entries = LANES.map((name) => ({ name, text: '1 open ab at=1 by=me' }));
    const registry = { cluster: `c1.${lanes[0]!.agreed.generation}`, entries };
    return { chains: lanes.map((lane) => this.chainOf(lane)), registry };
  }

  private chainOf({ name: lane, blocks, first, snapshotAt, opened: { generation, ...began } }: Lane): SourceChain {
    const config = configurationText(configurationAt(this.level, { dedupItems: KEYS, ...began }));
    const { height = 0, hash = '' } = blocks[snapshotAt - 1] ?? {};
    const { id, bytes } = encodeManifest({ cluster: 'c1', lane, height, hash, by: 'a', folders: [], files: [] });
    return {
      note: { cluster: 'c1', lane, generation, config },
      first,
      head: blocks.length,
      keysWholeAt: () => blocks.length,
      hasChild: lane === LANES[0],
      read: (from, to) => blocks.slice(from - 1, to),
      snapshots: {
        name: 'the store',
        list: async () => (height === 0 ? [] : [id]),
        manifest: async () => bytes,
        content: () => Readable.from([]),
      },
    };
  }
}

/** The hash of the lane's last block in a restored store. Undefined: the restore is refused. */
async function restored(catalog: Catalog, lane: string, wish: Partial<RestoreWish> = {}) {
  const plan = await planRestore(catalog, { isWanted: (one) => one === lane, ...wish }).catch(refusal);
  const planned = plan?.lanes[0];
  if (planned === undefined || plan!.damages.length > 0) return undefined;
  const { chain, first, height, snapshot } = planned;
  const blocks: CommittedBlock[] = [];
  for await (const piece of readChains(catalog, [{ chain, from: first, to: height }])) {
    if ('damage' in piece) return undefined;
    blocks.push(...piece.blocks);
  }
  const backed = new BackedSnapshots(catalog.target, chain.folder);
  if (snapshot && (await hashOfSnapshot(backed, snapshot.id)) !== hashIn(blocks, snapshot.height)) return undefined;
  if (!lacksKeys(planned)) expect(blocks.length).toBeGreaterThanOrEqual(Math.min(height, KEYS));
  const canLead = !lacksKeys(planned) && (lane !== LANES[0] || first === 1 || snapshot !== undefined);
  return { height, hash: blocks.at(-1)?.hash, canLead };
}

class Life {
  readonly steps: string[] = [];
  private readonly fleet: Fleet;
  private target = memoryTarget();
  private writer = this.newWriter();
  /** Every file that a mirror has seen since the last recovery. */
  private mirror = new Map<string, Buffer>();
  private draws = 0;

  constructor(
    level: number,
    private readonly seed: number,
  ) {
    this.fleet = new Fleet(level).grow(0, 2).grow(1, 2);
  }

  async step(): Promise<void> {
    const moves = [
      'save',
      'save',
      'save',
      'save',
      'grow',
      'grow',
      'prune',
      'prune',
      'overlay',
      'harm',
      'recover',
    ] as const;
    const move = moves[this.below(moves.length)]!;
    this.steps.push(move);
    await this[move]();
    if (this.below(3) > 0) for (const [name, bytes] of this.target.files) this.mirror.set(name, bytes);
    await this.check();
  }

  private below(limit: number): number {
    return createHash('sha256').update(`${this.seed} ${this.draws++}`).digest().readUInt32BE() % limit;
  }

  private newWriter(repeats = true): BackupWriter {
    return new BackupWriter({ wall: () => (this.fleet.nowMs += 2) }, { repeats });
  }

  private grow(): void {
    const [withChild] = this.fleet.grow(this.below(2), this.below(6)).lanes;
    if (this.below(2) === 0) withChild!.snapshotAt = withChild!.blocks.length;
  }

  /** A store is trimmed on the word of a round, so the backup must have those very blocks. */
  private async save(): Promise<void> {
    this.grow();
    const round = await this.writer.save(this.target, this.fleet.source(), watcher).catch((error: SeqError) => {
      this.steps.push(error.code);
      if (error.code === 'BACKUP_FOREIGN') expect(this.fleet.timelines.length).toBeGreaterThan(1);
      return refusal(error);
    });
    if (round?.failures.length !== 0 && this.below(3) === 0) {
      this.steps.push('new target');
      this.target = memoryTarget();
      this.writer = this.newWriter();
      return this.mirror.clear();
    }
    const catalog = await readCatalog(this.target);
    for (const { lane: name, height } of round?.lanes ?? []) {
      const lane = this.fleet.lanes[LANES.indexOf(name)]!;
      const chain = catalog.chains.find((one) => one.lane === name)!;
      const from = Math.max(lane.first, floorOf(chain));
      const read: unknown[] = [];
      for await (const piece of readChains(catalog, [{ chain, from, to: height }]))
        read.push(...('blocks' in piece ? piece.blocks.map(({ hash }) => hash) : [piece.damage]));
      expect(read, `saved of ${name}`).toEqual(lane.blocks.slice(from - 1, height).map(({ hash }) => hash));
      const needed = Math.min(height, lane.blocks.length - KEYS, name === LANES[0] ? lane.snapshotAt : Infinity) + 1;
      if (this.below(3) === 0) lane.first = Math.max(lane.first, needed);
    }
  }

  /** What could be restored to a time within the age still can. */
  private async prune(): Promise<void> {
    const { nowMs } = this.fleet;
    const sinceMs = this.below(3) === 0 ? undefined : Math.max(0, nowMs - this.below(20_000));
    const timesMs = [sinceMs ?? this.below(nowMs), nowMs - this.below(nowMs - (sinceMs ?? 0) + 1), undefined];
    const restoreAll = async () => {
      const catalog = await readCatalog(this.target);
      return Promise.all(LANES.flatMap((lane) => timesMs.map((toTimeMs) => restored(catalog, lane, { toTimeMs }))));
    };
    const before = await restoreAll();
    await prune(this.target, sinceMs).catch(refusal);
    for (const [at, after] of (await restoreAll()).entries())
      if (before[at]?.canLead) expect(after, `restore ${at} after a prune since ${sinceMs}`).toEqual(before[at]);
  }

  private overlay(): void {
    for (const [name, bytes] of this.mirror) this.target.files.set(name, bytes);
    this.writer = this.newWriter(this.below(3) > 0);
  }

  /** A half copy lacks the newest rounds, and a loss any file. */
  private harm(): void {
    const isHalf = this.below(2) === 0;
    const names = this.target.names(isHalf ? /^seq-backup-2/ : /./);
    const from = this.below(names.length + 1);
    for (const name of names.slice(from, isHalf ? undefined : from + 1)) {
      this.steps.push(`-${name.slice(13, -30)}`);
      this.target.files.delete(name);
      this.mirror.delete(name);
    }
    this.writer = this.newWriter();
  }

  private recover(): void {
    this.fleet.recoverTo(this.fleet.nowMs - this.below(12_000)).grow(this.below(2), 0);
    this.mirror.clear();
    if (this.below(2) === 0) this.writer = this.newWriter();
  }

  /** Where verify finds nothing, a restore gives all lanes as one timeline had them, except those that it warns of. */
  private async check(): Promise<void> {
    if ((await damagesIn(this.target).catch(refusal))?.length !== 0) return;
    const catalog = await readCatalog(this.target);
    let { timelines } = this.fleet;
    for (const { lane } of catalog.chains.filter(({ blocks }) => blocks.last > 0)) {
      const end = await restored(catalog, lane);
      expect(end, `restore of ${lane}`).toBeDefined();
      if (lanesLeftBehind(catalog).includes(lane)) continue;
      timelines = timelines.filter((lanes) => lanes[LANES.indexOf(lane)]!.blocks[end!.height - 1]?.hash === end!.hash);
    }
    expect(timelines.length, 'timelines that fit').toBeGreaterThan(0);
  }
}

describe.each([
  ['layout 1', 2],
  ['layout 2', 3],
])('%s', (_name, level) => {
  test.each(Array.from({ length: SEEDS }, (_, at) => at + 1))(
    'a drawn life (seed %d) → a sound backup restores one timeline, and nothing needed is removed',
    async (seed) => {
      const life = new Life(level, seed);
      for (let step = 0; step < STEPS; step++)
        await life.step().catch((error: Error) => {
          error.message += `\nafter ${life.steps.join(', ')}`;
          throw error;
        });
    },
  );

  test('a trimmed store writes its lost rounds again → the backup begins where that store does', async () => {
    const fleet = new Fleet(level).grow(0, 1).grow(1, 10);
    fleet.lanes[1]!.first = 5;
    const target = memoryTarget();
    for (const _ of [1, 2]) {
      for (const name of target.names(/^seq-backup-2/)) target.files.delete(name);
      await new BackupWriter({ wall: Date.now }, { repeats: true }).save(target, fleet.source(), watcher);
    }
    expect(await restored(await readCatalog(target), 't-2')).toMatchObject({ height: 10, canLead: true });
  });

  /** The recovery loses blocks 6 to 10 of t-2, and none of t-1. */
  async function recovered() {
    const fleet = new Fleet(level).grow(0, 5).grow(1, 10);
    const target = memoryTarget();
    const save = (lanes?: Lane[]) => new BackupWriter({ wall: Date.now }).save(target, fleet.source(lanes), watcher);
    await save();
    return { fleet: fleet.recoverTo(11_000).grow(0, 1), target, save };
  }

  test.each([
    ['is not opened yet', undefined, 1],
    ['has no new block', 0, 1],
    ['has a new block', 1, 1],
    ['is trimmed above the backup', 20, 15],
  ])(
    'recovery: the lane that has lost blocks %s → the other is saved, and readers are told',
    async (_, blocks, first) => {
      const { fleet, target, save } = await recovered();
      if (blocks !== undefined) fleet.grow(1, blocks).lanes[1]!.first = first;
      const { lanes, failures } = await save();
      expect(lanes[0]).toMatchObject({ lane: 't-1', addedBlocks: 1 });
      expect(failures.map(({ error }) => error.code)).toEqual(blocks === undefined ? [] : ['BACKUP_FOREIGN']);
      expect(lanesLeftBehind(await readCatalog(target))).toEqual(['t-2']);
    },
  );

  test('recovery: a writer has only the lane that has lost nothing → readers are told of the other', async () => {
    const { fleet, target, save } = await recovered();
    await save(fleet.lanes.slice(0, 1));
    expect(lanesLeftBehind(await readCatalog(target))).toEqual(['t-2']);
  });

  test.each([
    ['no list of lanes', false, 't-1', 'c1', ['t-2']],
    ['no list of lanes, and the recovered lane was made anew', false, 't-1', 'c1_anew_00000000', ['t-2']],
    ['no list of lanes, and the recovery is of another cluster', false, 't-1', 'c2', []],
    ['an old list, and the default lane was recovered', true, '', 'c1', ['t-2']],
    ['an old list, and a lane was recovered alone', true, 't-1', 'c1', []],
  ])('recovery: the backup has %s → readers are told what it shows', async (_, isListed, lane, cluster, behind) => {
    const fleet = new Fleet(level);
    fleet.lanes[0]!.name = lane;
    const { chains, registry } = fleet.grow(0, 5).grow(1, 10).source();
    const target = memoryTarget();
    const save = (source: BackupSource) => new BackupWriter({ wall: Date.now }).save(target, source, watcher);
    await save({ chains, registry: isListed ? registry : undefined });
    await save({ ...fleet.recoverTo(11_000).grow(0, 1).grow(1, 1).source(), registry: undefined });
    const catalog = await readCatalog(target);
    catalog.chains.find((chain) => chain.lane === lane)!.note!.cluster = cluster;
    expect(lanesLeftBehind(catalog)).toEqual(behind);
  });

  test.each([
    ['t-1', 3, false],
    ['t-2', 0, false],
    ['t-2', 3, true],
  ])('recovery: a prune of %s gives up %i blocks → warning: %s', async (lane, expiredBlocks, warns) => {
    const { target, save } = await recovered();
    await save();
    const plan = await planPrune(await readCatalog(target), undefined);
    plan.lanes = plan.lanes.map((one) => (one.lane === lane ? { ...one, expiredBlocks } : one));
    const warnings = warns
      ? [expect.stringContaining('the backup of lane t-2 has not been updated since a cluster recovery')]
      : [];
    expect(presentPruned(plan, await estimatePrune(plan)).warnings).toEqual(warnings);
    expect(pruneQuestion(plan).effect.slice(1)).toEqual(warnings);
  });

  test('recovery: a store from before it meets the new backup → its lost blocks are not added', async () => {
    const { fleet, target, save } = await recovered();
    target.files.clear();
    await save(fleet.grow(1, 0).lanes);
    expect((await save(fleet.timelines[0])).failures).toMatchObject([
      { lane: 't-2', error: { code: 'BACKUP_FOREIGN' } },
    ]);
  });
});
