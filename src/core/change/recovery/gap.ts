// Finds the gap of a lane: committed blocks that the nodes have trimmed, and that no known store has (docs/PROTOCOL.md
// section 8, "Abandoning a gap"). No sequencer can lead such a lane, although a quorum votes. Pure.
import { factOf } from '../../format/heartbeat/presence.js';
import { beginningOf } from '../../protocol/provenance.js';
import type { Seat } from '../../protocol/roster.js';
import type { Height } from '../../protocol/types.js';
import { candidatesOf, type Candidate } from './choose-chain.js';
import { hashAt, topOf } from './evidence.js';
import type { RecoveryContext } from './recovery-context.js';
import { votingQuorum } from './voting-quorum.js';

export interface Gap {
  /** The highest block that a running sequencer or a store that was read has. */
  storedHeight: Height;
  /** The nodes have the blocks above `floor`, up to `head`. */
  floor: Height;
  head: Height;
  /** The ids of the lane's sequencers, as far as the nodes remember them. */
  runningIds: string[];
  stoppedIds: string[];
  /** Those that are reading old blocks from a peer or a backup. They repeat a read that ends inside the gap. */
  fetchingIds: string[];
  /** The stopped stores that are still on the roster. Undefined for a lane without automatic recovery. */
  awaitedStores: Seat[] | undefined;
  /** Nodes that did not respond. They may have stopped before they trimmed the missing blocks. */
  silentNodes: string[];
}

/** Undefined if the lane has no quorum, if a sequencer can reach the nodes' blocks, or if no store is known at all. */
export function findGap(scene: RecoveryContext): Gap | undefined {
  const views = votingQuorum(scene).map(({ view }) => view);
  const heartbeats = views.flatMap(({ sequencers }) => sequencers);
  const running = heartbeats.filter(({ role }) => role !== 'stopping');
  if (scene.stores.some(({ leads }) => leads) || running.some(({ role }) => role === 'leader')) return undefined;
  const stores = storesOnChain(scene);
  // The lane's sequencers may simply be stopped. Another group's old copy says nothing about their stores.
  if (running.length === 0 && !stores.some(({ store }) => store?.isGiven)) return undefined;
  const storedHeight = Math.max(...[...running, ...stores.map(({ chain }) => topOf(chain))].map((one) => one.height));
  // A node that lags may bridge the blocks that the others have trimmed.
  let reachable = storedHeight;
  for (const { floor, head } of views.toSorted((a, b) => a.floor - b.floor)) {
    if (floor <= reachable) {
      reachable = Math.max(reachable, head);
      continue;
    }
    const runningIds = distinctIds(running);
    const knownIds = distinctIds([...heartbeats, ...views.flatMap(({ absent = [] }) => absent)]);
    return {
      storedHeight,
      floor,
      head: Math.max(...views.map((view) => view.head)),
      runningIds,
      stoppedIds: knownIds.filter((id) => !runningIds.includes(id)),
      fetchingIds: distinctIds(running.filter((one) => factOf(one, 'catchUp') !== undefined)),
      awaitedStores: awaitedStoresOf(scene),
      silentNodes: scene.nodes.flatMap(({ id, view }) => (view === null ? id : [])),
    };
  }
  return undefined;
}

/** The stores of the lane, without those whose newest blocks an earlier recovery has left behind. */
export function storesOnChain(scene: RecoveryContext): Candidate[] {
  const { newest, configuration, stores } = scene;
  const start = beginningOf(newest, configuration?.settings.began)?.height ?? Infinity;
  const nodeChains = votingQuorum(scene).flatMap(({ chain }) => chain ?? []);
  return candidatesOf([], stores).filter(({ chain, provenance }) => {
    const { height, hash } = topOf(chain);
    return provenance.generation >= newest || height <= start || nodeChains.some((one) => hashAt(one, height) === hash);
  });
}

export function blocksText(from: Height, to: Height): string {
  return from === to ? `block ${from}` : `blocks ${from} to ${to}`;
}

function awaitedStoresOf({ roster, configuration }: RecoveryContext): Seat[] | undefined {
  if (roster === undefined || roster.isOff || !configuration?.settings.autoRecover) return undefined;
  return roster.others.flatMap(({ seat, isRunning, isReplaced }) => (isRunning || isReplaced ? [] : seat));
}

function distinctIds(records: readonly { id: string }[]): string[] {
  return [...new Set(records.map(({ id }) => id))].sort();
}
