// Recognises a copied or restored store that has not joined a cluster yet (nodes/discovery/address-scope.ts). A store
// records its node list when it has joined, and a copy of that record shows that it was written into another file.
import { SeqError } from '../../errors/errors.js';
import type { Clock } from '../../ports/ports.js';
import type { NodeListRecord, StoreFolder } from '../../ports/store-folder.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import { parseMembership } from '../../format/node-records/roster-text.js';
import type { AddressScope, StoreAddresses } from '../../nodes/discovery/address-scope.js';
import { lineageOf } from '../../nodes/records/lineage.js';
import { pause } from '../../base/pause.js';
import type { RosterStore } from '../ports.js';
import { readOwnStore, storeDirFor } from './own-store.js';
import type { StartPorts, StartSettings } from './ports.js';

const JOIN_POLL_MS = 100;

/** Without `--store`, the directory depends on what the nodes say, so every candidate counts. */
export async function readStoreAddresses(
  identity: { cluster: string; lane: string },
  settings: StartSettings,
  ports: Pick<StartPorts, 'readStore'>,
): Promise<StoreAddresses> {
  const read = (dir: string, ifUnreadable?: StoreAddresses): Promise<StoreAddresses | undefined> =>
    readOwnStore(ports, dir, (folder) => addressesIn(folder, identity.lane)).catch((error: unknown) => {
      if (!(error instanceof SeqError)) throw error;
      return ifUnreadable;
    });
  // An unreadable store may be a copy. A later check refuses it, and can report that on the nodes.
  const named = await read(storeDirFor(settings, identity), { isConfined: true, urls: [] });
  if (named !== undefined) return named;
  const candidates = await Promise.all(settings.formerStores().map((dir) => read(dir)));
  return { isConfined: candidates.some((one) => one?.isConfined), urls: candidates.flatMap((one) => one?.urls ?? []) };
}

function addressesIn(folder: StoreFolder, lane: string): StoreAddresses {
  const record = parseMembership(folder.roster);
  const chain = folder.chainOf(lane);
  const cluster = chain?.cluster ?? record?.cluster ?? folder.registry?.cluster;
  const configs = [record?.post.roster.home.config, chain?.config];
  return {
    isConfined: isUnjoinedCopy(folder),
    cluster: cluster && clusterIdOf(cluster),
    urls: configs.flatMap((config = '') => lineageOf({ config })?.urls ?? []),
  };
}

function isUnjoinedCopy({ roster, isCopy, nodeList, restoredAtMs, owner }: StoreFolder): boolean {
  if (hasJoinedRoster({ text: roster, isCopy })) return false;
  // A store need not have a node list.
  return nodeList?.isCopy ?? (isCopy === true || (restoredAtMs !== undefined && owner === undefined));
}

function hasJoinedRoster(record: { text: string | undefined; isCopy: boolean | undefined } | undefined): boolean {
  return record?.isCopy === false && parseMembership(record.text)?.post.joined === true;
}

interface Joining {
  scope: AddressScope;
  /** Undefined in a cluster without automatic recovery, which a store joins by running beside an admitted node. */
  roster: RosterStore | undefined;
  keepNodeList(record: NodeListRecord): Promise<void>;
  clock: Clock;
}

/** Call it when the start can no longer be refused. Resolves when the list is synced, or when `signal` aborts. */
export async function keepNodeListOnceJoined(
  { scope, roster, keepNodeList, clock }: Joining,
  signal: AbortSignal,
): Promise<void> {
  // An original does not wait for the roster, because it may be copied while it is still catching up.
  const awaitsRoster = roster !== undefined && scope.store.isConfined;
  for (; !signal.aborted; await pause(clock, JOIN_POLL_MS, signal))
    if (scope.hasAdmittedNode && (!awaitsRoster || hasJoinedRoster(roster.read())))
      return keepNodeList({ urls: scope.listed, isCopy: false });
}
