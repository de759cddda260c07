// Makes a store from chains that come from elsewhere. It is written into a draft directory, and appears in one step
// when it is whole: a part of a chain must never pass for the chain in a recovery.
import { cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeFolder } from '../../base/home.js';
import type { CommittedBlock, RegistryCopy } from '../../base/ports.js';
import { keyNamesOf } from '../../format/items.js';
import { SNAPSHOTS_FOLDER } from '../../format/snapshot.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { workingSettings } from '../../protocol/open-settings.js';
import type { Height } from '../../protocol/types.js';
import { syncDirectory, type About } from './chain-file.js';
import { lanesPath } from './environment.js';
import { chainPath, markFirstChain, openFirstChain } from './first-layout.js';
import { LaneStores } from './lane-stores.js';
import { ResidentPages } from './resident-pages.js';
import { cannotBeMade, notEmpty } from './store-errors.js';
import { takeWriterLock } from './writer-lock.js';

/** Each key that a transaction adds or removes may touch a page of its own, and the kernel maps its neighbours, too. */
const KEYS_AT_ONCE = 128;

export interface RestoredChain extends Omit<About, 'format'> {
  config?: string | undefined;
  blocks: AsyncIterable<CommittedBlock[]>;
  /** Where the blocks begin above block 1: see `ChainStore.keysWholeAt`. */
  keysWholeAt?: Height;
  /** Writes the snapshot of its child into a store's directory. */
  snapshot?: { install(store: string): Promise<void> } | undefined;
}

/** Throws STORE_NOT_EMPTY (76), what `LaneStores.open` throws, and what a chain's blocks throw. */
export async function restoreStore(dir: string, chains: RestoredChain[], registry?: RegistryCopy): Promise<void> {
  try {
    makeFolder(dir);
  } catch (error) {
    throw cannotBeMade(dir, error);
  }
  const lock = takeWriterLock(dir);
  const draft = join(dir, 'restore.draft');
  try {
    if (existsSync(lanesPath(dir)) || (existsSync(chainPath(dir)) && !(await isMarked(dir)))) throw notEmpty(dir);
    rmSync(draft, { recursive: true, force: true });
    const stores = await LaneStores.open(draft);
    try {
      const resident = new ResidentPages();
      for (const chain of chains) await fill(stores, chain, resident);
      if (registry) await stores.keepRegistry(registry);
      await stores.noteRestored(Date.now());
    } finally {
      await stores.close();
    }
    for (const { snapshot } of chains) await snapshot?.install(draft);
    moveSnapshots(join(draft, SNAPSHOTS_FOLDER), join(dir, SNAPSHOTS_FOLDER));
    await markFirstChain(dir);
    renameSync(lanesPath(draft), lanesPath(dir));
    syncDirectory(dir);
  } finally {
    rmSync(draft, { recursive: true, force: true });
    lock.release();
  }
}

/** Snapshots that a lost store has left behind stay: a sequencer checks each against its chain. */
function moveSnapshots(from: string, to: string): void {
  if (!existsSync(from)) return;
  if (existsSync(to)) cpSync(from, to, { recursive: true });
  else renameSync(from, to);
}

async function isMarked(dir: string): Promise<boolean> {
  const first = openFirstChain(dir, {});
  if (typeof first !== 'string') await first.close();
  return first === 'marker';
}

async function fill(stores: LaneStores, chain: RestoredChain, resident: ResidentPages): Promise<void> {
  const { cluster, lane, generation, config, blocks, keysWholeAt } = chain;
  const configuration = parseConfiguration(config ?? '');
  // Where the lane's window is not known, every key is kept. The sequencer narrows the window at its first block.
  const { dedupItems, dedupMs } = workingSettings(configuration?.settings ?? null, {});
  const store = await stores.lane({ cluster, lane, generation, keepItems: dedupItems, keepMs: dedupMs });
  if (configuration) store.keepSettings(configuration);
  // One part is synced while the next is read.
  let syncing: Promise<unknown> = Promise.resolve();
  for await (const some of transactionsOf(blocks)) {
    await syncing;
    if (resident.isDue()) await stores.mapAgain();
    const begins = some[0]!.height > store.head().height + 1;
    if (begins) await store.begin(some[0]!, keysWholeAt);
    syncing = Promise.all(some.slice(Number(begins)).map((block) => store.append(block)));
    syncing.catch(() => undefined);
  }
  await syncing;
  await store.close();
}

async function* transactionsOf(parts: AsyncIterable<CommittedBlock[]>): AsyncGenerator<CommittedBlock[]> {
  for await (const part of parts) {
    let [from, keys] = [0, 0];
    for (const [at, { data }] of part.entries()) {
      keys += keyNamesOf(data).length;
      if (keys < KEYS_AT_ONCE && at < part.length - 1) continue;
      yield part.slice(from, at + 1);
      [from, keys] = [at + 1, 0];
    }
  }
}
