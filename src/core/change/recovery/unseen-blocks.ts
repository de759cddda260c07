// Doubts about blocks that no node and no store shows, although the nodes agree with each other (docs/PROTOCOL.md
// section 8). Pure.
import { namesText } from '../../base/names-text.js';
import { advice, type NextStep } from '../../base/steps.js';
import { runsManyLanes } from '../../format/presence.js';
import { beginningOf } from '../../protocol/provenance.js';
import type { Height } from '../../protocol/types.js';
import { ASK_STORES, doubt, type Doubt } from './doubts.js';
import { topOf, withoutStore, type AnsweringNode, type StoreEvidence } from './evidence.js';
import type { Scene } from './scene.js';

/** What the plan doubts of each node and store. */
interface Judged {
  nodes: readonly { plan: { id: string }; doubt?: Doubt | undefined }[];
  stores: readonly { doubt?: Doubt | undefined }[];
}

/** `top`: the head of the chosen chain. The stores of a whole roster hold all that was acknowledged. */
export function unseenBlocks(scene: Scene, top: Height, judged: Judged): Doubt[] {
  if (scene.roster?.isVouched) return [];
  return [interrupted(scene, top) ?? afterDumps(scene, top) ?? afterGaps(scene, top, judged) ?? []].flat();
}

/**
 * The sequencers whose stores were not read, and that can be started on these nodes. A power cut takes the same last
 * blocks from every append-only file, so nodes that agree prove nothing. That is no doubt, because with `appendfsync
 * always` nothing is missing.
 */
export function unreadAfterRestart(scene: Scene, top: Height): string[] {
  const { ours, roster, without = [], unreadProcesses = [] } = scene;
  // A roster names each missing store itself.
  if (roster?.isVouched || roster?.others.length || ours.every(({ view }) => view.cluster === '')) return [];
  // The record of a killed sequencer lives on for some seconds, so only an answer shows that it runs.
  const answered = [...without, ...storeHeads(scene).map(({ owner }) => owner)];
  const runs = (id: string): boolean => answered.includes(id) && announcing(scene).includes(id);
  const ids = new Set([...(unreadSequencers(scene, top)?.ids ?? []), ...unreadProcesses]);
  return [...ids].filter((id) => !runs(id)).sort();
}

function announcing({ ours }: Scene): string[] {
  return ours.flatMap(({ view }) => view.sequencers.map(({ id }) => id));
}

/** Nothing but dumps was read. They may be older than a recovery, whose sequencers may still run. */
export function hasOnlyDumps(scene: Scene): boolean {
  const { stores, roster } = scene;
  if (dumpedNodes(scene).length === 0) return false;
  const hasNoChain = stores.every(({ chain }) => chain === null);
  if (roster === undefined) return hasNoChain;
  // The members that answer may never have run this lane.
  return roster.isEveryMemberAway === true || (hasNoChain && roster.others.some(({ isRunning }) => !isRunning));
}

/** Where the dumps are of several generations, the nodes of all but one are foreign. */
function isFromDump({ view }: AnsweringNode): boolean {
  return (view.admission === 'restarted' || view.admission === 'foreign') && view.info?.['aof_enabled'] === '0';
}

/** A recovery marks the nodes with the head of its chain, and empties them before it fills them. */
function interrupted({ newest, configuration }: Scene, top: Height): Doubt | undefined {
  const height = beginningOf(newest, configuration?.settings.began)?.height ?? 0;
  if (height <= top) return undefined;
  const text = `an earlier recovery had a chain up to block ${height}, which no node and no store that was read has`;
  return doubt('outdone', text, ASK_STORES);
}

/** Dumps of one moment agree with each other, however old they are. Only the stores have the blocks since. */
function afterDumps(scene: Scene, top: Height): Doubt | undefined {
  const dumped = dumpedNodes(scene);
  const unread = dumped.length === 0 ? undefined : whatWasNotRead(scene, top);
  if (unread === undefined) return undefined;
  const text = `${namesText(dumped)} came back from dumps, which lack later blocks, and ${unread}`;
  const hasStores = top > 0 || sequencersKnown(scene).size > 0;
  // With a roster, `seq status` and the plan name each store that is missing, with its host and path.
  const isUnread = hasReadNoStore(scene) || !scene.roster?.others.length;
  return doubt(hasStores && isUnread ? 'unread' : 'unknown', text, afterEmptyStores(scene, top) ?? ASK_STORES);
}

/** Every sequencer that the nodes know runs, so there is none to start. */
function afterEmptyStores(scene: Scene, top: Height): NextStep | undefined {
  const ids = unreadSequencers(scene, top)?.ids;
  if (!ids || hasReadNoStore(scene) || scene.roster?.others.length) return undefined;
  if (unreadAfterRestart(scene, top).length > 0) return undefined;
  return advice(`if ${namesText(ids)} had another store before the outage, give that by --store DIR`);
}

/** The nodes that kept their data may have missed the newest blocks. A sequencer that is gone may have them. */
function afterGaps(scene: Scene, top: Height, judged: Judged): Doubt | undefined {
  // A roster names each missing store itself.
  if (scene.roster?.others.length || !mayLackBlocks(scene, judged)) return undefined;
  const running = announcing(scene);
  if (scene.ours.every(({ view }) => view.cluster === '')) return turnedAway(scene, running) ?? awayFromFleet(scene);
  const unread = unreadSequencers(scene, top);
  if (unread === undefined || unread.ids.every((id) => running.includes(id))) return undefined;
  return doubt('unread', `the nodes may lack acknowledged blocks, and ${unread.text}`, ASK_STORES);
}

/** Empty nodes name the sequencers that came to them with a chain. Those cannot be started before the recovery. */
function turnedAway(scene: Scene, running: readonly string[]): Doubt | undefined {
  const ended = [...sequencersKnown(scene)].filter((id) => !running.includes(id));
  const read = storeHeads(scene).filter(({ height }) => height > 0);
  const unread = withoutStore(ended, [...read, ...(scene.fleetStoresWithout ?? [])]);
  if (unread.length === 0) return undefined;
  const names = namesText(unread);
  return doubt('unread', `the nodes are empty, and not every store of ${names} was read`, giveStoresOf(names));
}

/** Nodes that have lost a lane have forgotten who ran it, but may still know the processes of its fleet. */
function awayFromFleet({ unreadProcesses = [] }: Scene): Doubt | undefined {
  if (unreadProcesses.length === 0) return undefined;
  const names = namesText(unreadProcesses);
  return doubt('unread', `${names} may have run this lane, and not every store was read`, giveStoresOf(names));
}

function giveStoresOf(names: string): NextStep {
  return advice(`give every store of ${names} by --store DIR; copy one of another host to this one first`);
}

/** An acknowledged block was on a quorum. It is unseen only if that many nodes are silent or have lost blocks. */
function mayLackBlocks({ ours, quorum }: Scene, { nodes, stores }: Judged): boolean {
  const dumped = ours.filter(isFromDump).map(({ id }) => id);
  const doubted = nodes.filter((node) => node.doubt !== undefined || dumped.includes(node.plan.id));
  return doubted.length >= quorum || stores.some((store) => store.doubt?.kind === 'gap');
}

/** An empty store does not count: it may stand where the true one is not mounted. */
export function hasReadNoStore({ stores }: { stores: readonly Pick<StoreEvidence, 'chain'>[] }): boolean {
  return stores.every(({ chain }) => chain === null || topOf(chain).height === 0);
}

function sequencersKnown({ ours }: Scene): Set<string> {
  return new Set(ours.flatMap(({ view }) => [...view.sequencers, ...(view.absent ?? [])].map(({ id }) => id)));
}

/** Their ids, if they are a quorum. */
export function dumpedNodes({ ours, quorum }: Scene): string[] {
  const dumped = ours.filter(isFromDump).map(({ id }) => id);
  return dumped.length < quorum ? [] : dumped;
}

function storeHeads({ stores }: Scene): { owner: string | undefined; height: Height }[] {
  return stores.flatMap(({ seat, owner, chain }) => (chain ? { owner: seat?.name ?? owner, ...topOf(chain) } : []));
}

function whatWasNotRead(scene: Scene, top: Height): string | undefined {
  const { without = [] } = scene;
  const heads = storeHeads(scene);
  if (heads.length + without.length === 0) return 'no store was read';
  // A leader syncs each block, and only the last one may have been under way.
  if (Math.max(0, ...heads.map(({ height }) => height)) < top - 1) return `no store that was read reaches block ${top}`;
  return unreadSequencers(scene, top)?.text;
}

/** The sequencers that the nodes name, unless a store of each was read. */
function unreadSequencers(scene: Scene, top: Height): { ids: string[]; text: string } | undefined {
  const { without = [] } = scene;
  // An empty store may stand where the true one is not mounted.
  const read = [
    ...storeHeads(scene).filter(({ height }) => height > 0 || top === 0),
    ...(top === 0 ? without.map((owner) => ({ owner })) : []),
    ...(scene.fleetStoresWithout ?? []).filter(({ owner }) => isOfFleet(scene, owner)),
  ];
  const ids = withoutStore([...sequencersKnown(scene)], read);
  if (ids.length === 0) return undefined;
  const areNamed = read.every(({ owner }) => owner !== undefined);
  return { ids, text: `${areNamed ? 'no store with blocks' : 'not every store'} of ${namesText(ids)} was read` };
}

/** A sequencer of one lane may have the id of a fleet's process, and another store. */
function isOfFleet({ ours }: Scene, owner: string | undefined): boolean {
  return ours.some(
    ({ view }) =>
      view.sequencers.some((one) => one.id === owner && runsManyLanes(one)) ||
      view.absent?.some(({ id, lanes }) => id === owner && lanes === 'many'),
  );
}
