// Makes a store from chains that come from elsewhere. It is written into a draft directory, and appears in one step
// when it is whole: a part of a chain must never pass for the chain in a recovery. The draft outlives an interruption,
// and the same restore goes on with it.
import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { syncPath } from '../../core/base/descriptor.js';
import { amended, EXIT, SeqError } from '../../core/errors/errors.js';
import { parseObject } from '../../core/net/http-answer.js';
import { exists } from '../../core/base/missing-file.js';
import type { CommittedBlock, RegistryCopy } from '../../core/ports/ports.js';
import type { Tombstone } from '../../core/ports/tombstones.js';
import { SNAPSHOTS_FOLDER } from '../../core/format/chain/snapshot.js';
import { decodeHistoryRecord } from '../../core/format/chain/state-history.js';
import { parseConfiguration } from '../../core/protocol/configuration.js';
import { workingSettings } from '../../core/protocol/open-settings.js';
import type { Hash, Height } from '../../core/protocol/types.js';
import { commitReason, type About } from './chain-file.js';
import { lanesPath } from './lmdb/environment.js';
import { chainPath, markFirstChain, openFirstChain } from './migration/first-layout.js';
import { LaneStores } from './lane-stores.js';
import type { LmdbStore } from './lmdb-store.js';
import { ResidentPages } from './lmdb/resident-pages.js';
import { findRestoreOwner, giveStoreTo } from './files/ownership.js';
import { createStoreDirectory } from './files/permissions.js';
import { notEmpty } from './store-errors.js';
import { takeWriterLock } from './files/writer-lock.js';

const BYTES_AT_ONCE = 4 * 1024 ** 2;
/** What a block takes in memory besides its payload, until it is synced. */
const BLOCK_BYTES = 1024;
const RECORDS_AT_ONCE = 4096;
const PLAN = 'plan.json';

interface RestoredChain extends Omit<About, 'format'> {
  config?: string | undefined;
  first: Height;
  height: Height;
  /** Where the blocks begin above block 1: see `ChainStore.keysWholeAt`. */
  keysWholeAt: Height;
  /** Of its history records. */
  revision: number;
}

export interface Restoring {
  /** Names the source and what was asked of it. A draft of another restore is not continued. */
  key: string;
  chains: RestoredChain[];
  registry: RegistryCopy | undefined;
  tombstones?: readonly Tombstone[];
  /** The blocks above those that the draft has. Each lane's come in order, with verified hashes. */
  blocks(heads: Map<string, { height: Height; hash: Hash }>): AsyncIterable<{ lane: string; blocks: CommittedBlock[] }>;
  /** Encoded. Of two records for one height, the later one counts. */
  history(): AsyncIterable<{ lane: string; entries: { height: Height; record: Buffer }[] }>;
  /** Writes the snapshots of the children into a store's directory. */
  snapshots(store: string): Promise<void>;
}

/**
 * Root gives the store to the user in whose directory it is. Throws STORE_NOT_EMPTY (76), what `LaneStores.open`
 * throws, and what the source throws.
 */
export async function restoreStore(dir: string, restoring: Restoring): Promise<void> {
  createStoreDirectory(dir);
  const lock = lockForRestore(dir);
  const draft = join(dir, 'restore.draft');
  const discard = (): void => rmSync(draft, { recursive: true, force: true });
  process.on('unhandledRejection', unlessFailedCommit);
  try {
    if (exists(lanesPath(dir)) || (exists(chainPath(dir)) && !(await isMarked(dir)))) {
      discard();
      throw notEmpty(dir);
    }
    if (!mayContinue(draft, restoring)) discard();
    await fillDraft(draft, restoring);
    await restoring.snapshots(draft);
    moveSnapshots(join(draft, SNAPSHOTS_FOLDER), join(dir, SNAPSHOTS_FOLDER));
    await markFirstChain(dir);
    renameSync(lanesPath(draft), lanesPath(dir));
    syncPath(dir);
    discard();
    giveStoreTo(dir, findRestoreOwner(dir));
  } catch (error) {
    // A repeat would meet the same damage, in the source or in the draft itself.
    if (error instanceof SeqError && (error.exit === EXIT.data || error.code === 'STORE_UNREADABLE')) discard();
    throw error;
  } finally {
    lock.release();
    // Node reports a rejection only at the end of its turn.
    await setImmediate();
    process.off('unhandledRejection', unlessFailedCommit);
  }
}

/** STORE_LOCKED advises stopping the writer. Where it has a store, the restore would be refused all the same. */
function lockForRestore(dir: string): ReturnType<typeof takeWriterLock> {
  try {
    return takeWriterLock(dir);
  } catch (error) {
    const hasStore = exists(lanesPath(dir)) || exists(chainPath(dir));
    if (!(error instanceof SeqError && error.code === 'STORE_LOCKED' && hasStore)) throw error;
    const { why, steps } = notEmpty(dir);
    throw amended(error, { why, next: steps });
  }
}

/** A failed commit also rejects a promise internal to lmdb. The caller of the write reports the failure. */
function unlessFailedCommit(cause: unknown): void {
  if (!(cause instanceof Error && 'commitError' in cause)) throw cause;
  void commitReason(cause);
}

/** The source may have grown, and lost its oldest blocks, since the draft was begun. */
function mayContinue(draft: string, { key, chains }: Restoring): boolean {
  const path = join(draft, PLAN);
  const plan = (exists(path) ? parseObject(readFileSync(path)) : undefined) as Partial<Restoring> | undefined;
  if (plan?.key !== key || !Array.isArray(plan.chains)) return false;
  const now = new Map(chains.map((chain) => [chain.lane, chain]));
  return plan.chains.every(({ lane, cluster, first, height }) => {
    const chain = now.get(lane);
    return chain?.cluster === cluster && chain.first >= first && chain.height >= height;
  });
}

async function fillDraft(draft: string, restoring: Restoring): Promise<void> {
  const { key, chains, registry } = restoring;
  const stores = await LaneStores.open(draft, { journal: false });
  // One part is synced while the next is read.
  let syncing: Promise<unknown> = Promise.resolve();
  try {
    writeFileSync(join(draft, PLAN), JSON.stringify({ key, chains }), { flush: true });
    const opened = await Promise.all(chains.map(async (chain) => ({ chain, store: await openLane(stores, chain) })));
    const lanes = new Map(opened.map((one) => [one.chain.lane, one]));
    const resident = new ResidentPages();
    const heads = new Map(opened.map(({ chain, store }) => [chain.lane, store.head()]));
    for await (const some of transactionsOf(restoring.blocks(heads))) {
      await syncing;
      if (resident.isDue()) await stores.mapAgain();
      for (const [lane, blocks] of some) {
        const { chain, store } = lanes.get(lane)!;
        if (blocks[0]!.height > store.head().height + 1) await store.begin(blocks.shift()!, chain.keysWholeAt);
      }
      syncing = Promise.all([...some].map(([lane, blocks]) => lanes.get(lane)!.store.load(blocks)));
      syncing.catch(() => undefined);
    }
    await syncing;
    // A draft may begin below today's plan, and the source has no history of those blocks any more.
    await Promise.all(
      opened.flatMap(({ chain, store }) => (store.first() < chain.first ? store.trim(chain.first) : [])),
    );
    await fillHistory(lanes, restoring, () => (resident.isDue() ? stores.mapAgain() : undefined));
    if (registry) await stores.keepRegistry(registry, restoring.tombstones);
    await stores.noteRestored(Date.now());
  } finally {
    await syncing.catch(() => undefined);
    await stores.close();
  }
}

/** Snapshots that a lost store has left behind stay: a sequencer checks each against its chain. */
function moveSnapshots(from: string, to: string): void {
  if (!exists(from)) return;
  if (exists(to)) cpSync(from, to, { recursive: true });
  else renameSync(from, to);
}

async function isMarked(dir: string): Promise<boolean> {
  const first = openFirstChain(dir, {});
  if (typeof first !== 'string') await first.close();
  return first === 'marker';
}

async function openLane(stores: LaneStores, { cluster, lane, generation, config }: RestoredChain): Promise<LmdbStore> {
  const configuration = parseConfiguration(config ?? '');
  // Where the lane's window is not known, every key is kept. The sequencer narrows the window at its first block.
  const { dedupItems, dedupMs } = workingSettings(configuration?.settings ?? null, {});
  const store = await stores.lane({ cluster, lane, generation, keepItems: dedupItems, keepMs: dedupMs });
  // The key index finishes its background work now, because nothing may write while the file is mapped again.
  await store.buildKeys();
  if (configuration) store.keepSettings(configuration);
  return store;
}

async function* transactionsOf(parts: ReturnType<Restoring['blocks']>): AsyncGenerator<Map<string, CommittedBlock[]>> {
  let some = new Map<string, CommittedBlock[]>();
  let bytes = 0;
  try {
    for await (const { lane, blocks } of parts)
      for (const block of blocks) {
        // A copy, so that the file of a whole round is not kept for one block of it.
        const isSmallPart =
          block.data.length > 0 && blocks.length * block.data.length < block.data.buffer.byteLength / 8;
        some.getOrInsert(lane, []).push(isSmallPart ? { ...block, data: Buffer.from(block.data) } : block);
        bytes += block.data.length + BLOCK_BYTES;
        if (bytes < BYTES_AT_ONCE) continue;
        yield some;
        some = new Map();
        bytes = 0;
      }
  } catch (error) {
    // The draft keeps what was read before the source failed, so that a repeat does not read it again.
    yield some;
    throw error;
  }
  yield some;
}

async function fillHistory(
  lanes: ReadonlyMap<string, { chain: RestoredChain; store: LmdbStore }>,
  restoring: Restoring,
  afterFlush: () => Promise<void> | undefined,
): Promise<void> {
  const agreed = new Map<string, Height>();
  let unsynced = 0;
  for await (const { lane, entries } of restoring.history()) {
    const { store } = lanes.get(lane)!;
    for (const { height, record } of entries) {
      const header = store.header(height);
      if (header === undefined) continue;
      // A record that was withdrawn says nothing, also where an earlier one was restored.
      store.history.keep(decodeHistoryRecord(header, record) ?? { height, hash: header.hash });
      agreed.set(lane, Math.max(height, agreed.get(lane) ?? 0));
      if (++unsynced % RECORDS_AT_ONCE > 0) continue;
      await Promise.all([...agreed.keys()].map((each) => lanes.get(each)!.store.history.flush()));
      await afterFlush();
    }
  }
  for (const [lane, height] of agreed) {
    const { chain, store } = lanes.get(lane)!;
    store.history.note({ agreed: height, disputed: false, revision: chain.revision });
  }
}
