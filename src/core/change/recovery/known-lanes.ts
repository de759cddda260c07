// Finds the lanes that a recovery must cover: every lane that is known to the nodes (their keys, and what is left of
// the lane registry), the stores that are given (their chains, and their copy of the registry), and the running
// processes. A lane that is overlooked here could be added again, as a second chain of the same name.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { SeqError } from '../../errors/errors.js';
import { isLaneName } from '../../text/lane-name.js';
import { completeRegistry } from '../../ports/tombstones.js';
import { isOrder } from '../../format/heartbeat/presence.js';
import { PROCESS_LANE } from '../../format/heartbeat/process-lane.js';
import { entriesOf, hasEnded, judgeLanes, mergeLanes, type Lanes } from '../../fleet/entries.js';
import type { LaneAccess, NodeAt } from '../../nodes/discovery/find-lane.js';
import { scanNodes } from '../../fleet/lanes-held.js';
import { runsElsewhere } from '../../fleet/old-copies.js';
import { liveProcesses } from '../../fleet/processes.js';
import type { RegistryNodes } from '../../fleet/registry.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import { parseStoredHeads } from '../../format/node-records/roster-text.js';
import type { Head } from '../../protocol/roster.js';
import type { NodeView } from '../../protocol/types.js';
import { callRoute } from '../../sequencer-api/call-route.js';
import { bounded } from '../../nodes/ask-all.js';
import type { SequencerAccess } from '../../sequencer-api/sequencer-client.js';
import { withoutStore, type Retention, type StoreEvidence } from './evidence.js';
import type { KnownStore, ReadHere } from './known-stores.js';
import { hasBlocks, type LocalStoreFolder } from './read-store.js';

export interface LaneSearch {
  stores: readonly LocalStoreFolder[];
  /** Stores that were not given. */
  known?: readonly KnownStore[] | undefined;
  readHere?: ReadHere | undefined;
  /** Sequencers to ask, besides those in presence records. */
  peers: readonly string[];
  http: SequencerAccess;
  signal: AbortSignal;
  /** Every store of the roster has given up the generation of these lanes. No other lane is planned. */
  vouched?: {
    lanes: readonly string[];
    /** Eight hex digits, for the id of a lane that no node and no store has. */
    birth: string;
    reported(lane: string): StoreEvidence[];
    retention: Retention;
  };
}

export interface KnownLanes {
  /** Without the default lane, sorted. */
  names: string[];
  /** Those that a store of the roster or a process of the fleet names. None is of `cluster init --lane`. */
  claimed: ReadonlySet<string>;
  /** Those that a store, or a quorum of the nodes, lists as closed or removed. */
  ended: ReadonlySet<string>;
  /** The newest entry of each lane that a node or a store of this cluster has. */
  registry(cluster: string): Lanes;
  /** The lanes that each running process names, by its address. */
  processes: ReadonlyMap<string, ReadonlySet<string>>;
  /** By the same address: the heads of the lanes that the process has in its store, and does not run. */
  stored: ReadonlyMap<string, ReadonlyMap<string, Head>>;
  /** Ids of the nodes on which a process of the fleet announces itself. */
  announcedOn: string[];
  /** Ids of the nodes on which a sequencer of the default lane announces itself. */
  homeRunsOn: string[];
  /** Ids of the fleet's processes that the nodes remember, and that do not run; sorted. */
  away: string[];
  warnings: string[];
}

const NO_KNOWN_LANES: KnownLanes = {
  names: [],
  claimed: new Set(),
  ended: new Set(),
  registry: () => new Map(),
  processes: new Map(),
  stored: new Map(),
  announcedOn: [],
  homeRunsOn: [],
  away: [],
  warnings: [],
};

const HTTP_MS = 2000;

/** Reads only. `cluster`: of the default lane; '' when nobody has named it yet. */
export async function findKnownLanes(
  at: LaneAccess & RegistryNodes,
  cluster: string,
  options: LaneSearch,
): Promise<KnownLanes> {
  const [scanned, fleet] = await Promise.all([scanOrWarn(at), findProcesses(at, options)]);
  const { known = [] } = options;
  const folders = [...options.stores, ...known.flatMap(({ folder }) => folder ?? [])];
  // Only the recovery of the default lane writes the registry, and so needs every removed name.
  const relists = options.vouched?.lanes.includes(DEFAULT_LANE) ?? true;
  const copies = folders.flatMap((folder) => (relists ? completeRegistry(folder) : folder.registry) ?? []);
  const merged = new Map<string, Lanes>();
  const registry = (named: string): Lanes => {
    const id = clusterIdOf(named);
    const own = copies.filter((copy) => id === '' || clusterIdOf(copy.cluster) === id);
    if (!merged.has(id))
      merged.set(id, mergeLanes([...scanned.lists, ...own.map(({ entries }) => entriesOf(entries))]));
    return merged.get(id)!;
  };
  const claimed = new Set([
    ...known.flatMap(({ posted }) => posted?.lanes ?? []),
    ...[...fleet.processes.values(), ...fleet.stored.values()].flatMap((lanes) => [...lanes.keys()]),
  ]);
  const trusted = mergeLanes([
    judgeLanes(scanned.lists, at.nodes.length).lanes,
    ...copies.map(({ entries }) => entriesOf(entries)),
  ]);
  const names = new Set([
    ...scanned.names,
    ...[...registry(cluster).values()].flatMap(({ name, state }) => (state === 'removed' ? [] : name)),
    ...folders.flatMap(({ lanes }) => lanes),
    ...claimed,
  ]);
  return {
    ...fleet,
    names: [...(options.vouched?.lanes ?? names)].filter(isLaneName).sort(),
    claimed,
    ended: new Set([...trusted.values()].filter(hasEnded).map(({ name }) => name)),
    registry,
    warnings: scanned.warnings,
  };
}

/** For the recovery of one named lane: only what the processes of a fleet hold. */
export async function findStoredHeads(at: LaneAccess, options: LaneSearch): Promise<KnownLanes> {
  return { ...NO_KNOWN_LANES, ...(await findProcesses(at, options)), announcedOn: [] };
}

/** A user without the right to scan can still recover the lanes that stores and processes know. */
async function scanOrWarn(at: RegistryNodes): Promise<{ names: string[]; lists: Lanes[]; warnings: string[] }> {
  try {
    return { ...(await scanNodes(at)), warnings: [] };
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    return {
      names: [],
      lists: [],
      warnings: [
        'the nodes could not be scanned, so the plan omits lanes that are recorded only on the nodes: ' +
          `${error.message}`,
      ],
    };
  }
}

async function findProcesses(
  at: LaneAccess,
  options: LaneSearch,
): Promise<Pick<KnownLanes, 'processes' | 'stored' | 'announcedOn' | 'homeRunsOn' | 'away'>> {
  if (options.vouched) return NO_KNOWN_LANES;
  const shown = await Promise.all(
    at.nodes.map(async (node) => {
      const [fleet, home] = await Promise.all([viewOf(at, node, PROCESS_LANE), viewOf(at, node, DEFAULT_LANE)]);
      const ended = fleet?.absent?.filter((one) => !isOrder(one)) ?? [];
      // A process that empty nodes have refused leaves its id only in the default lane.
      const refused = home?.absent?.filter(({ lanes }) => lanes === 'many') ?? [];
      return { id: node.id, home, live: fleet ? liveProcesses([fleet]) : [], absent: [...ended, ...refused] };
    }),
  );
  const running = new Set(shown.flatMap(({ live }) => live.map(({ id }) => id)));
  const remembered = new Set(shown.flatMap(({ absent }) => absent.map(({ id }) => id)));
  const announced = shown.flatMap(({ live }) => live.map(({ record }) => record.url));
  const urls = new Set([...options.peers, ...announced].map((url) => url.replace(/\/+$/, '')).filter(Boolean));
  const asked = await Promise.all([...urls].map(async (url) => [url, await lanesOf(url, options)] as const));
  return {
    processes: new Map(asked.flatMap(([url, said]) => (said === null ? [] : [[url, said.running]]))),
    stored: new Map(asked.flatMap(([url, said]) => (said?.stored === undefined ? [] : [[url, said.stored]]))),
    announcedOn: shown.flatMap(({ id, live }) => (live.length > 0 ? id : [])),
    homeRunsOn: shown.flatMap(({ id, home }) => (home?.sequencers.length ? id : [])),
    away: [...remembered].filter((id) => !running.has(id)).sort(),
  };
}

async function viewOf(at: LaneAccess, node: NodeAt, lane: string): Promise<NodeView | undefined> {
  const { limitMs, clock } = at;
  const port = await at.openLaneNode({ cluster: '', lane }, node);
  const reply = await bounded(port.call({ script: 'inspect', brief: true }, limitMs), limitMs, clock);
  await port.close();
  return reply.outcome === 'accepted' ? reply.value : undefined;
}

/** The processes that are away and may have run this lane, and whose stores were not given. */
export function unreadProcesses(
  lane: string,
  { away, processes, stored }: Pick<KnownLanes, 'away' | 'processes' | 'stored'>,
  { stores, known = [] }: Pick<LaneSearch, 'stores' | 'known'>,
): string[] {
  if (away.length === 0) return [];
  const running = known.flatMap(({ folder }) => folder ?? []);
  // An empty store may stand where the true one is not mounted.
  const given = stores.filter((store) => !running.includes(store) && store.lanes.some((one) => hasBlocks(store, one)));
  // No fleet runs a lane of `cluster init --lane`.
  const isOfFleet =
    lane === DEFAULT_LANE ||
    [...processes.values(), ...stored.values()].some((names) => names.has(lane)) ||
    [...stores, ...running].some(({ registry }) => registry?.entries.some(({ name }) => name === lane));
  return isOfFleet ? withoutStore(away, given) : [];
}

interface ProcessLanes {
  running: Set<string>;
  /** Undefined: it does not say. */
  stored: Map<string, Head> | undefined;
}

/** Null: no process of many lanes answers at this address. */
async function lanesOf(url: string, { http, signal }: LaneSearch): Promise<ProcessLanes | null> {
  const reply = await callRoute('listLanes', { url, ...http, timeoutMs: HTTP_MS, sliding: true, signal });
  if (reply.outcome !== 'accepted') return null;
  return { running: new Set(reply.value.running), stored: parseStoredHeads(reply.value.stored) };
}

/** Gives each store of a fleet the heads that its process has shown, unless it has posted them. */
export function withStoredHeads(known: readonly KnownStore[] = [], lanes: KnownLanes, home: string): KnownStore[] {
  return known.map((found) => {
    const runs = (lane: string): boolean =>
      found.fits!(lane) && !runsElsewhere(lanes.registry('').get(lane), found.group);
    const store = found.group === undefined ? found : { ...found, fits: runs };
    const url = store.url.replace(/\/+$/, '');
    const heads = lanes.stored.get(url);
    if (store.posted !== undefined || heads === undefined) return store;
    const idle = (home === DEFAULT_LANE ? lanes.names : [home]).filter((lane) => !lanes.processes.get(url)?.has(lane));
    return { ...store, posted: { lanes: heads.has('') ? ['', ...idle] : idle, heads } };
  });
}
