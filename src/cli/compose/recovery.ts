// Joins a recovery (core/change/recovery) to the nodes, the stores on disk and the operator, for `seq cluster recover`
// and `seq lab up`. Invariant: nothing is written before the plan, with its risk of data loss, was confirmed.
import { resolve } from 'node:path';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { countText } from '../../core/text/names-text.js';
import { SeqError } from '../../core/errors/errors.js';
import type { StoreFolder } from '../../adapters/store/lmdb-reader.js';
import { knownStores, type ReadHere } from '../../core/change/recovery/known-stores.js';
import { heartbeatsForRecovery, rosterForRecovery } from '../../core/change/roster/edit-roster.js';
import type { Recovery, RecoveryRequest } from '../../core/change/recovery/recovery.js';
import type { LocalStoreFolder } from '../../core/change/recovery/read-store.js';
import { recoveryLines } from '../present/cluster/recover.js';
import { confirmChange, type Asking } from '../support/terminal/confirm.js';
import { laneAccess } from '../../core/fleet/lane-access.js';
import { storeMarksFor, withForgottenMark } from './forgotten-stores.js';
import { checkNode, type Cluster } from './open-cluster.js';

/** A checkup makes some dozens of round trips. */
const CHECKUP_MS = 10_000;

interface Reader {
  /** The name of this machine. */
  host: string;
  warn(text: string): void;
  onClose(close: () => Promise<void>): void;
}

/** The part of a request that says where the nodes and the stores are. */
export async function recoveryOf(
  cluster: Cluster,
  dirs: readonly { id: string; dir: string }[],
  { host, warn, onClose }: Reader,
): Promise<
  Pick<
    RecoveryRequest,
    | 'access'
    | 'home'
    | 'cluster'
    | 'listed'
    | 'stores'
    | 'known'
    | 'readHere'
    | 'random'
    | 'roster'
    | 'marks'
    | 'durableUrls'
  >
> {
  const { lane } = cluster.identity;
  const stores: LocalStoreFolder[] = [];
  for (const { id, dir } of dirs) {
    const folder = (await cluster.machine.storeReader())(dir);
    onClose(() => folder.close());
    if (lane !== DEFAULT_LANE && !folder.lanes.includes(lane))
      throw (await import('../../adapters/store/store-errors.js')).foreign(dir, 'lane', folder.lanes[0] ?? '', lane);
    stores.push(withForgottenMark(atHand(folder, { id, dir }), dir, warn));
  }
  const access = await laneAccess(cluster);
  // A lane of `cluster init --lane` is a cluster of its own, so the roster on its servers is another cluster's.
  const named = cluster.identity.cluster || (lane === DEFAULT_LANE ? '' : (stores[0]?.chainOf(lane)?.cluster ?? ''));
  const seen = await heartbeatsForRecovery(access, named, stores);
  const roster = rosterForRecovery(seen, named, stores);
  const given = new Map(dirs.map(({ dir }, at) => [resolve(dir), stores[at]]));
  const readHere = storesOf({ host, warn, onClose }, await cluster.machine.storeReader(), given);
  const known = await knownStores(access, seen, readHere);
  return {
    access,
    roster,
    marks: storeMarksFor(access.nodes),
    known,
    readHere,
    home: lane,
    cluster: cluster.identity.cluster,
    listed: cluster.readdressed.map(({ id, from }) => ({ id, url: from })),
    stores,
    random: cluster.machine.random,
    durableUrls: () => durableUrls(cluster),
  };
}

/** Opens each store of this machine once. One that cannot be read is a store that was not asked. */
function storesOf(
  { host, warn, onClose }: Reader,
  open: (dir: string) => StoreFolder,
  opened: Map<string, LocalStoreFolder | undefined>,
): ReadHere {
  const read = (dir: string): LocalStoreFolder | undefined => {
    try {
      const folder = open(dir);
      onClose(() => folder.close());
      return withForgottenMark(atHand(folder, { id: dir, dir }), dir, warn);
    } catch (error) {
      if (!(error instanceof SeqError)) throw error;
      if (error.code !== 'STORE_NOT_FOUND') warn(`${error.message}: ${error.why}`);
      return undefined;
    }
  };
  return (seat) => {
    if (seat.host !== host) return undefined;
    if (!opened.has(seat.dir)) opened.set(seat.dir, read(seat.dir));
    return opened.get(seat.dir);
  };
}

export function atHand(
  folder: Omit<StoreFolder, 'close' | 'roster'> & Partial<Pick<StoreFolder, 'roster'>>,
  { id, dir }: { id: string; dir: string },
): LocalStoreFolder {
  const { lanes, registry, tombstones, roster, isCopy, owner, restoredAtMs } = folder;
  const chainOf: LocalStoreFolder['chainOf'] = (name) => {
    const chain = folder.chainOf(name);
    return chain && { ...chain, id, owner, url: dir, cluster: `${chain.cluster}.${chain.generation}` };
  };
  return { lanes, registry, tombstones, roster, isCopy, owner, restoredAtMs, chainOf };
}

/** The nodes with `appendfsync always`. One that does not show its settings may not have it. */
async function durableUrls({ nodes }: Cluster): Promise<string[]> {
  const replies = await Promise.all(nodes.map((node) => checkNode(node, CHECKUP_MS)));
  const settings = replies.map((reply) => (reply.outcome === 'accepted' ? reply.value.config : null));
  return nodes.filter((_, at) => syncsEachWrite(settings[at] ?? {})).map(({ url }) => url);
}

/** With `no-appendfsync-on-rewrite`, Redis syncs nothing while it saves a dump or rewrites its append-only file. */
function syncsEachWrite(config: Record<string, string>): boolean {
  const skipsSyncs = config['no-appendfsync-on-rewrite'] === 'yes';
  return config['appendonly'] === 'yes' && config['appendfsync'] === 'always' && !skipsSyncs;
}

/** Shows the plan and waits for its confirmation. `yes` confirms only a plan that needs no acceptance of a loss. */
export async function confirmRecovery(plan: Recovery, asking: Asking & { acceptLoss: boolean }): Promise<void> {
  const { recovers, needsAcceptance, dataLoss, digest } = plan;
  if (recovers.length === 0) return;
  if (asking.confirm === undefined) for (const line of recoveryLines(plan)) asking.say(line);
  if (asking.yes && !needsAcceptance) return;
  const only = plan.lanes.length === 1 ? recovers[0]!.result : undefined;
  const what = only?.outcome === 'plan' ? `the cluster as ${only.plan.cluster}` : countText(recovers.length, 'lane');
  // Without --confirm, the plan above has the statement already.
  const details = asking.confirm === undefined ? '' : `. ${dataLoss.statement}`;
  const risk = dataLoss.risk === 'possible' ? 'possible' : 'not ruled out';
  const rule = `data loss is ${dataLoss.gaps?.some(({ isAbandoned }) => isAbandoned) ? 'certain' : risk}${details}`;
  const against = { rule, flag: 'accept-possible-loss', given: asking.acceptLoss };
  await confirmChange(
    { level: 'decides-data', what: `recover ${what}`, effect: [], digest, ...(needsAcceptance && { against }) },
    asking,
  );
}
