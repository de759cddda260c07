// Blocks that may exist although no node or store in the plan shows them (docs/PROTOCOL.md section 8). These rules
// apply where the roster does not prove that every store was read. Pure.
import { namesText } from '../../text/names-text.js';
import { manual, type NextStep } from '../../errors/steps.js';
import { runsManyLanes } from '../../format/heartbeat/presence.js';
import { beginningOf } from '../../protocol/provenance.js';
import type { Height } from '../../protocol/types.js';
import { stepsToGainAccess } from '../../sequencer-api/access-denial.js';
import { doubt, READ_STORES, type Doubt } from './doubts.js';
import { hashAt, isAt, topOf, withoutStore, type AnsweringNode } from './evidence.js';
import type { ReferenceChain } from './compare-chains.js';
import type { RecoveryContext } from './recovery-context.js';

/**
 * The height above which an unread store or node may differ from the chosen chain. That is the chain's head, unless a
 * later recovery may have abandoned its end. `began` is the agreed setting of the latest known configuration.
 */
export function riskFloorOf({ roster }: RecoveryContext, yardstick: ReferenceChain, began: string | undefined): Height {
  const { chain, provenances, lastGeneration } = yardstick;
  const rosterGeneration = roster?.least?.generation ?? 0;
  const chainGeneration = Math.max(1, ...provenances.map(({ generation }) => generation));
  const lastLossyGeneration = Math.max(rosterGeneration, yardstick.losslessSince(lastGeneration));
  if (chainGeneration >= lastLossyGeneration) return topOf(chain).height;
  const start = beginningOf(Math.max(rosterGeneration, lastGeneration), began);
  return start && hashAt(chain, start.height)?.startsWith(start.hash) ? start.height : 0;
}

/** Every recovery marks a quorum, so one of the nodes that have run since their admission would show it. */
export function knowsEveryRecovery({ nodes, ours, quorum }: RecoveryContext): boolean {
  return ours.filter(({ view }) => view.admission === 'admitted').length > nodes.length - quorum;
}

/** A recovery marks the nodes with the head of its chain, and empties them before it fills them. */
export function interruptedRecovery(scene: RecoveryContext, top: Height): Doubt[] {
  const { newest, configuration } = scene;
  const height = beginningOf(newest, configuration?.settings.began)?.height ?? 0;
  if (height <= top) return [];
  const text = `an earlier recovery reached block ${height}, which is on none of the nodes and stores that were read`;
  const holder = { name: 'a store that an earlier recovery used' };
  return [doubt('unread', text, { holder, remedy: stepToReadStores(scene) })];
}

/** Dumps that were taken together agree with each other, however old they are. Only the stores have later blocks. */
export function afterDumps(scene: RecoveryContext, top: Height): Doubt[] {
  const dumped = dumpedNodes(scene);
  const unread = dumped.length === 0 ? undefined : describeUnread(scene, top);
  if (unread === undefined) return [];
  const text = `${namesText(dumped)} restarted from Redis dumps, which may lack later blocks, and ${unread}`;
  return [doubt('unread', text, { remedy: stepToReadStores(scene) })];
}

/**
 * The sequencers that the nodes remember, and whose stores were not read. A power cut takes the same last blocks from
 * every append-only file, so nodes that agree prove nothing about these stores.
 */
export function unreadSequencers(scene: RecoveryContext, top: Height): Doubt[] {
  const { ours, without = [], unreadProcesses = [] } = scene;
  // The record of a killed sequencer outlives it by some seconds, so only an answer shows that it runs.
  const answered = [...without, ...storeHeads(scene).map(({ owner }) => owner)];
  const announced = ours.flatMap(({ view }) => view.sequencers.map(({ id }) => id));
  const ids = [...new Set([...withoutReadStore(scene, top), ...unreadProcesses])]
    .filter((id) => !answered.includes(id) || !announced.includes(id))
    .sort();
  const silent = ids.filter((id) => stepToAccess(scene, id) === undefined);
  // Without a roster, a sequencer refuses to start on empty nodes.
  const remedy = areNodesEmpty(scene)
    ? manual(
        { type: 'pass-stores' },
        `pass every store of ${namesText(silent)} with --store DIR; copy remote stores to this host first`,
      )
    : manual(
        { type: 'read-stores', ids: silent },
        `start ${namesText(silent)}, or pass each store with --store DIR; then plan again`,
      );
  return ids.map((id) =>
    doubt('unread', `the store of ${id} was not read`, {
      holder: { name: `the store of ${id}` },
      remedy: stepToAccess(scene, id) ?? remedy,
    }),
  );
}

/** Undefined unless this sequencer has denied access, at the address that it announces. */
function stepToAccess({ ours, stores }: RecoveryContext, id: string): NextStep | undefined {
  const records = ours.flatMap(({ view }) => view.sequencers).filter((record) => record.id === id);
  const own = stores.filter((store) => store.id === id || records.some((record) => isAt(store, record)));
  return stepsToGainAccess(own)[0];
}

function stepToReadStores({ stores }: RecoveryContext): NextStep {
  return stepsToGainAccess(stores)[0] ?? READ_STORES;
}

/** Nothing but dumps was read. They may be older than a recovery, whose sequencers may still run. */
export function hasOnlyDumps(scene: RecoveryContext): boolean {
  const { stores, roster } = scene;
  if (dumpedNodes(scene).length === 0) return false;
  const hasNoChain = stores.every(({ chain }) => chain === null);
  if (roster === undefined) return hasNoChain;
  // The members that answer may never have run this lane.
  return roster.isEveryMemberAway === true || (hasNoChain && roster.others.some(({ isRunning }) => !isRunning));
}

/** The ids of the nodes that restarted from dumps, if they are a quorum. */
export function dumpedNodes({ ours, quorum }: RecoveryContext): string[] {
  const dumped = ours.filter(isFromDump).map(({ id }) => id);
  return dumped.length < quorum ? [] : dumped;
}

/** Where the dumps are of several generations, the nodes of all but one are foreign. */
function isFromDump({ view }: AnsweringNode): boolean {
  return (view.admission === 'restarted' || view.admission === 'foreign') && view.info?.['aof_enabled'] === '0';
}

function areNodesEmpty({ ours }: RecoveryContext): boolean {
  return ours.every(({ view }) => view.cluster === '');
}

function storeHeads({ stores }: RecoveryContext): { owner: string | undefined; height: Height }[] {
  return stores.flatMap(({ seat, owner, chain }) => (chain ? { owner: seat?.name ?? owner, ...topOf(chain) } : []));
}

function describeUnread(scene: RecoveryContext, top: Height): string | undefined {
  const { without = [] } = scene;
  const heads = storeHeads(scene);
  if (heads.length + without.length === 0) return 'no store was read';
  // A leader syncs each block, and only the last one may have been in flight.
  if (Math.max(0, ...heads.map(({ height }) => height)) < top - 1)
    return `no store that was read has blocks up to height ${top}`;
  const ids = withoutReadStore(scene, top);
  return ids.length === 0 ? undefined : `not every store of ${namesText(ids)} was read`;
}

function withoutReadStore(scene: RecoveryContext, top: Height): string[] {
  const { ours, without = [], fleetStoresWithout = [] } = scene;
  const known = ours.flatMap(({ view }) => [...view.sequencers, ...(view.absent ?? [])].map(({ id }) => id));
  return withoutStore(
    [...new Set(known)],
    [
      // An empty store does not count, because it may be a mount point whose disk is missing.
      ...storeHeads(scene).filter(({ height }) => height > 0 || top === 0),
      ...(top === 0 ? without.map((owner) => ({ owner })) : []),
      ...fleetStoresWithout.filter(({ owner }) => areNodesEmpty(scene) || isOfFleet(scene, owner)),
    ],
  );
}

/** A sequencer of one lane may have the id of a fleet's process, and another store. */
function isOfFleet({ ours }: RecoveryContext, owner: string | undefined): boolean {
  return ours.some(
    ({ view }) =>
      view.sequencers.some((one) => one.id === owner && runsManyLanes(one)) ||
      view.absent?.some(({ id, lanes }) => id === owner && lanes === 'many'),
  );
}
