// Gathers the evidence for one lane's recovery (docs/PROTOCOL.md section 8): what every node and every known store
// holds. It only reads.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { NodePort } from '../../ports/ports.js';
import { ProgressCounter, type BeginPhase } from '../../text/progress.js';
import { memberOf, newest } from '../../protocol/configuration.js';
import type { Presence } from '../../protocol/types.js';
import { recoverySource, replaceDamagedBlocks } from './damaged-blocks.js';
import { isAt, topOf, type Evidence, type NodeEvidence, type StoreEvidence } from './evidence.js';
import { headEvidence, leastRetention, withAnnounced, type KnownStore, type ReadHere } from './known-stores.js';
import { readNodes, runIdAt, type NodeReading } from './read-node.js';
import {
  localStoreEvidence,
  headOf,
  storeEvidence,
  withOlderHashes,
  type LocalStoreChain,
  type StoreBlocks,
  type StoreReading,
} from './read-store.js';

export interface GatherOptions extends NodeReading, StoreReading {
  nodes: readonly NodePort[];
  /** Addresses of sequencers' HTTP servers, besides those in presence records. */
  peers: readonly string[];
  /** Asks a store in another way than over HTTP. */
  askStore?: (url: string, lowest: number | null, blocks: StoreBlocks) => Promise<StoreEvidence>;
  /** Stores on this machine's disk. Their sequencers need not run. */
  stores?: readonly LocalStoreChain[];
  /** Stores that were not given. */
  known?: readonly KnownStore[] | undefined;
  readHere?: ReadHere | undefined;
  beginPhase?: BeginPhase | undefined;
}

export interface Gathered extends Evidence {
  blocks: StoreBlocks;
}

export async function gather(options: GatherOptions): Promise<Gathered> {
  const { reported, stores: given = [], lane = DEFAULT_LANE } = options;
  const counterFor = (unit: string): ProgressCounter => new ProgressCounter(options.beginPhase?.('read', unit));
  const nodes = await gatherNodes({ ...options, counter: counterFor('blocks on nodes') });
  const records = reported ? [] : nodes.flatMap(({ view }) => view?.sequencers ?? []);
  const known = withAnnounced(options.known ?? [], records, options.readHere);
  const retention = options.retention ?? leastRetention(known, records);
  const tops = nodes.flatMap((node) => (node.chain === null ? [] : [topOf(node.chain).height]));
  const lowest = tops.length === 0 ? null : Math.min(...tops);
  const blocks: StoreBlocks = new Map();
  const asking = { ...options, retention, counter: counterFor('blocks in stores') };
  const asked = await askStores(urlsToAsk(options, records, known), lowest, blocks, asking);
  const isSame = ({ folder }: KnownStore, { url }: LocalStoreChain): boolean => url === folder?.chainOf(lane)?.url;
  const isGiven = (one: KnownStore): boolean => given.some((store) => isSame(one, store));
  const unasked = known.filter(
    (one) => !isGiven(one) && !asked.some((store) => store.chain !== null && isAt(store, one)),
  );
  const onDisk = [...given, ...unasked.flatMap(({ folder }) => folder?.chainOf(lane) ?? [])];
  const from = Math.min(lowest ?? Infinity, ...onDisk.map(headOf).filter((height) => height > 0));
  const read = (store: LocalStoreChain): StoreEvidence => localStoreEvidence(store, from, blocks, options);
  const taken = new Set([...given, ...asked].map(({ id }) => id));
  const shown = unasked.flatMap((store) => {
    const { name, dir } = store.seat;
    const id = taken.has(name) ? `${name} (${dir})` : name;
    const evidence = shownBy(store, { id, lane, records, read });
    if (evidence) taken.add(id);
    // This evidence replaces the sequencer's answer, which must still explain why its blocks are missing.
    const denial = evidence?.chain && !evidence.isHeadOnly ? undefined : asked.find((one) => isAt(one, store))?.denial;
    return evidence === undefined ? [] : { store, evidence: evidence && { ...evidence, denial } };
  });
  const isOpen = (store: StoreEvidence): boolean => store.leads || !shown.some((one) => isAt(store, one.store));
  const stores = [
    ...given.map((store) => ({
      ...read(store),
      isGiven: true,
      owner: known.find((one) => isSame(one, store))?.seat.name ?? store.owner,
    })),
    ...(reported ? [...reported, ...asked.filter(({ leads }) => leads)] : asked.filter(isOpen)),
    ...shown.flatMap(({ store, evidence }) => (evidence === null ? [] : { ...evidence, seat: store.seat })),
  ];
  const distinct = stores.filter((store, at) => stores.findIndex((other) => other.id === store.id) === at);
  const holding = options.readers.filter(({ id }) => nodes.some((node) => node.id === id && node.view?.length));
  const source = recoverySource(blocks, holding);
  const repaired = await Promise.all(distinct.map((store) => replaceDamagedBlocks(store, blocks, source)));
  const heads = [...tops, ...repaired.flatMap(({ chain }) => (chain ? topOf(chain).height : []))];
  const compared = { heads, lowestNodeHead: lowest ?? Infinity };
  return {
    nodes,
    stores: await Promise.all(repaired.map((store) => withOlderHashes(store, compared, blocks))),
    without: shown.flatMap(({ store, evidence }) => (evidence === null ? store.seat.name : [])),
    retention,
    blocks,
  };
}

/** Without a quorum nothing ends a second process of one id. Its store must not hide that of the first. */
async function askStores(
  urls: readonly string[],
  lowest: number | null,
  blocks: StoreBlocks,
  options: GatherOptions,
): Promise<StoreEvidence[]> {
  const ask = options.askStore ?? ((url, from, into) => storeEvidence(url, from, into, options));
  const read = urls.map((): StoreBlocks => new Map());
  const answers = await Promise.all(urls.map((url, at) => ask(url, lowest, read[at]!)));
  const hashOf = ({ chain }: StoreEvidence): string | null => chain && topOf(chain).hash;
  return answers.flatMap((store, at) => {
    if (store === null) return [];
    const first = answers.find((other) => other?.id === store.id)!;
    const id = hashOf(first) === hashOf(store) ? store.id : `${store.id} (${store.url})`;
    const own = read[at]!.get(store.id);
    if (own !== undefined && !blocks.has(id)) blocks.set(id, own);
    return { ...store, id };
  });
}

async function gatherNodes(options: GatherOptions): Promise<NodeEvidence[]> {
  const shown = await readNodes(options.nodes, options);
  const configuration = newest(...shown.map(({ view }) => view?.config ?? ''));
  return Promise.all(
    shown.map(async (node, at) => {
      const { url = node.url } = memberOf(configuration, node.id) ?? {};
      const agreed = node.view === null || url === node.url ? undefined : options.nodes[at]!.elsewhere?.(url);
      return agreed ? { ...node, isAlsoAtAgreed: (await runIdAt(agreed, options)) === node.view?.runId } : node;
    }),
  );
}

function urlsToAsk(
  { peers, stores = [], lane = DEFAULT_LANE }: GatherOptions,
  records: readonly Presence[],
  known: readonly KnownStore[],
): string[] {
  const announced = records.filter(({ id }) => !stores.some((store) => store.id === id));
  // A sequencer that has given its lanes up announces itself no more.
  const posting = known.filter(({ seat, folder, posted }) => seat.isRunning && !folder && posted?.heads.has(lane));
  return [...new Set([...peers, ...[...announced, ...posting].map(({ url }) => url)])].filter((url) => url !== '');
}

/** What is known of a store that has not answered over HTTP. Null: it has no chain of the lane. */
function shownBy(
  { seat, folder, posted, fits }: KnownStore,
  sought: { id: string; lane: string; records: readonly Presence[]; read(store: LocalStoreChain): StoreEvidence },
): StoreEvidence | null | undefined {
  const { id, lane, records, read } = sought;
  const announced = records.filter((record) => record.id === seat.name).map(({ height }) => height);
  const chain = folder?.chainOf(lane);
  // Two containers may have one host name and one path. Then this is not the store that has announced itself.
  if (folder && (chain ? headOf(chain) : 0) >= Math.max(0, ...announced)) return chain ? read({ ...chain, id }) : null;
  if (posted?.lanes.includes(lane)) {
    const head = posted.heads.get(lane);
    if (head === undefined) return seat.isRunning ? null : undefined;
    // A store that may be lost for good must not rule out the chains that are left.
    return headEvidence(id, seat.isRunning ? head : { ...head, provenance: undefined });
  }
  if (lane === DEFAULT_LANE || !fits?.(lane) || announced.length > 0) return undefined;
  return { id, url: '', cluster: '', chain: null, why: 'the sequencer is running, but has not opened this lane' };
}
