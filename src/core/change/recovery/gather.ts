// Gathers the evidence for a recovery (docs/PROTOCOL.md section 8): the blocks of every node and of every reachable
// sequencer's store, verified one by one. It only reads. A node that does not answer proves nothing. A stream with a
// damaged or unlinked entry is used only above that entry, or not at all.
import type { Limits } from '../../base/config.js';
import { blockHash } from '../../format/block.js';
import { sequencerErrorOf, describeForeignAnswer, parseObject } from '../../base/http-answer.js';
import { httpCall } from '../../base/http-call.js';
import type { Clock, CommittedBlock, NodePort } from '../../base/ports.js';
import { memberOf, newest } from '../../protocol/configuration.js';
import { describeReply } from '../../protocol/describe.js';
import type { Entry, Hash, NodeView } from '../../protocol/types.js';
import { bounded } from '../../nodes/ask-all.js';
import { fetchFromPeer } from '../../nodes/peer-feed.js';
import { topOf, type Chain, type Evidence, type Link, type NodeEvidence, type StoreEvidence } from './plan.js';
import { askStatus, type SequencerAccess } from '../../nodes/sequencer-client.js';

/** Entries of one read. Payloads are dropped at once, and only links are kept. */
const PAGE = 64;
/** A page may hold this many of the largest blocks. */
const PAGE_MS = 10_000;
/** A store is asked for blocks down to this far below the lowest node's head. */
const STORE_DEPTH = 100;
const HTTP_MS = 2000;
/** Most blocks of a store on disk, so that a store far ahead of another one still fits into memory. */
const MOST_AT_HAND = 10_000;

export type Retention = Pick<Limits, 'retainBlocks' | 'retainBytes'>;

export interface GatherOptions {
  nodes: readonly NodePort[];
  /** The same nodes, read in whatever generation they are. */
  readers: readonly NodePort[];
  limitMs: number;
  clock: Clock;
  /** Addresses of sequencers' HTTP servers, besides those in presence records. */
  peers: readonly string[];
  /** The lane that is recovered; the default lane when absent. A sequencer of another lane is no witness. */
  lane?: string;
  /** Token and certificates for the sequencers. */
  http?: SequencerAccess;
  signal: AbortSignal;
  /** Asks a store in another way than over HTTP. */
  askStore?: (url: string, lowest: number | null, blocks: Gathered['blocks']) => Promise<StoreEvidence>;
  /** Other stores, as they have reported their heads. Then `peers` are asked only whether they lead. */
  reported?: readonly StoreEvidence[] | undefined;
  /** What the nodes may be given for the sake of a reported store that lags. */
  retention?: Retention | undefined;
  /** Stores on this machine's disk. Their sequencers need not run. */
  stores?: readonly StoreAtHand[];
}

/** A store that can be read without its sequencer. */
export interface StoreAtHand {
  id: string;
  /** Where it is. */
  url: string;
  cluster: string;
  /** The configuration with the settings that its sequencer last worked by. */
  config?: string | undefined;
  /** Its lowest block. Absent: 1. */
  first?(): number;
  /** See `ChainStore.keysWholeAt`. */
  keysWholeAt?(): number;
  head(): { height: number; hash: Hash };
  range(from: number): Iterable<CommittedBlock>;
}

export interface Gathered extends Evidence {
  /** Blocks of the stores, by store id and height. */
  blocks: Map<string, Map<number, CommittedBlock>>;
}

export async function gather(options: GatherOptions): Promise<Gathered> {
  const shown = await Promise.all(options.nodes.map((node) => nodeEvidence(node, options)));
  const configuration = newest(...shown.map(({ view }) => view?.config ?? ''));
  const nodes = await Promise.all(
    shown.map(async (node, at) => {
      const { url = node.url } = memberOf(configuration, node.id) ?? {};
      const agreed = node.view === null || url === node.url ? undefined : options.nodes[at]!.elsewhere?.(url);
      return agreed ? { ...node, isAlsoAtAgreed: (await runIdAt(agreed, options)) === node.view?.runId } : node;
    }),
  );
  const urls = new Set(options.peers);
  const atHand = new Set(options.stores?.map((store) => store.id));
  for (const { view } of options.reported ? [] : nodes)
    for (const { id, url } of view?.sequencers ?? []) if (url !== '' && !atHand.has(id)) urls.add(url);
  const tops = nodes.flatMap((node) => (node.chain === null ? [] : [topOf(node.chain).height]));
  const lowest = tops.length === 0 ? null : Math.min(...tops);
  const blocks: Gathered['blocks'] = new Map();
  const ask =
    options.askStore ??
    ((url: string, from: number | null, into: Gathered['blocks']) => storeEvidence(url, from, into, options));
  const atHandFrom = Math.min(lowest ?? Infinity, ...(options.stores ?? []).map(headOf).filter((height) => height > 0));
  const asked = (await Promise.all([...urls].map((url) => ask(url, lowest, blocks)))).filter((store) => store !== null);
  const stores = [
    ...(options.stores ?? []).map((store) => evidenceAtHand(store, atHandFrom, blocks, options)),
    ...(options.reported ? [...options.reported, ...asked.filter(({ leads }) => leads)] : asked),
  ];
  return {
    nodes,
    stores: stores.filter((store, at) => stores.findIndex((other) => other.id === store.id) === at),
    blocks,
  };
}

/** Closes the port. Null: no answer, or that of a replica. */
async function runIdAt(port: NodePort, { limitMs, clock }: GatherOptions): Promise<string | null> {
  const reply = await bounded<NodeView>(port.call({ script: 'inspect', brief: true }, limitMs), limitMs, clock);
  await port.close();
  return (reply.outcome === 'accepted' && reply.value.runId) || null;
}

async function nodeEvidence(node: NodePort, { limitMs, clock, readers }: GatherOptions): Promise<NodeEvidence> {
  const none = { id: node.id, url: node.url, view: null, chain: null };
  const reply = await bounded<NodeView>(node.call({ script: 'inspect' }, limitMs), limitMs, clock);
  if (reply.outcome !== 'accepted') return { ...none, why: describeReply(reply) };
  const view = reply.value;
  const read = await readChain(readers.find((reader) => reader.id === node.id) as NodePort, view);
  if (typeof read === 'string') return { ...none, view, why: read };
  // Blocks that could not be read are not gone. A plan must not take the node for empty, and set them aside.
  if ('unread' in read) return { ...none, view: view.length === 0 ? view : null, why: read.unread };
  return { ...none, view, chain: read, why: '' };
}

/** The whole stream with its hashes recomputed, or why it cannot be used, or why it could not be read. */
async function readChain(node: NodePort, view: NodeView): Promise<Chain | string | { unread: string }> {
  let links: Link[] = [];
  let from = 0;
  for (;;) {
    const reply = await node.read({ from, to: Number.MAX_SAFE_INTEGER, limit: PAGE, data: true }, PAGE_MS);
    if (reply.outcome !== 'accepted') return { unread: describeReply(reply) };
    const { entries, damaged } = reply.value;
    for (const entry of entries) {
      const last = links.at(-1);
      // The entries above a hole or a foreign entry are a chain of their own. The newest such chain counts.
      if (last !== undefined && (entry.height !== last.height + 1 || entry.parent !== last.hash)) links = [];
      links.push({ height: entry.height, hash: entry.hash, parent: entry.parent, epoch: entry.epoch });
    }
    const above = Math.max(-1, ...damaged.map((one) => one.height ?? 0));
    if (above >= (links.at(-1)?.height ?? 0) && damaged.length > 0)
      return `its newest entry is damaged: ${damaged.at(-1)?.why}`;
    const seen = Math.max(above, links.at(-1)?.height ?? 0);
    if (entries.length + damaged.length < PAGE) break;
    from = seen + 1;
  }
  const first = links[0];
  if (first !== undefined) {
    return view.length === links.length
      ? { floor: first.height - 1, floorHash: first.parent, links }
      : 'its stream has holes, or entries that are not linked';
  }
  if (view.cluster === '') return 'it holds no key of ours';
  if (view.length !== 0 || view.head !== view.floor || !/^[0-9a-f]{64}$/.test(view.floorHash))
    return `its stream is gone, its record names head ${view.head}`;
  return { floor: view.floor, floorHash: view.floorHash, links: [] };
}

/** Null: the sequencer at this address serves another lane. */
async function storeEvidence(
  url: string,
  lowest: number | null,
  blocks: Gathered['blocks'],
  options: GatherOptions,
): Promise<StoreEvidence | null> {
  const { http: access = {}, signal, lane = '' } = options;
  const answer = await askStatus(url, access, HTTP_MS, signal);
  // A process of many lanes answers for each of them under a path of its own.
  if (!answer.answered && answer.code === 'LANE_NOT_FOUND' && !url.endsWith(`/lanes/${lane}`))
    return lane === '' ? null : storeEvidence(`${url.replace(/\/+$/, '')}/lanes/${lane}`, lowest, blocks, options);
  if (answer.answered && answer.status.lane !== lane) return null;
  if (!answer.answered) return { id: url, url, cluster: '', chain: null, why: answer.why };
  const { id, cluster, height, hash, firstHeight = 1 } = answer.status;
  const config = typeof answer.status.config === 'string' ? answer.status.config : '';
  if (answer.status.role === 'leader' && (await confirmsHead(url, access, signal)))
    return { id, url, cluster, chain: null, why: 'it leads', leads: true };
  if (options.reported) return null;
  if (height === 0) return { id, url, cluster, config, chain: { floor: 0, floorHash: hash, links: [] }, why: '' };
  const from = Math.max(firstHeight, Math.min(lowest ?? height, height) - STORE_DEPTH);
  try {
    const first = await oneBlock(url, from, access, signal);
    const own = new Map<number, CommittedBlock>([[first.height, first]]);
    const links: Link[] = [linkOf(first)];
    if (from < height) {
      for await (const block of fetchFromPeer({ url, after: first, to: height, signal, ...access })) {
        own.set(block.height, block);
        links.push(linkOf(block));
      }
    }
    blocks.set(id, own);
    return { id, url, cluster, config, chain: { floor: first.height - 1, floorHash: first.parent, links }, why: '' };
  } catch (error) {
    return {
      id,
      url,
      cluster,
      chain: null,
      why: `its blocks could not be read: ${error instanceof Error ? error.message : String(error)}`,
    };
  }
}

/** A leader answers only after a quorum of its own nodes has confirmed its term. Its disk may hang. */
async function confirmsHead(url: string, access: SequencerAccess, signal: AbortSignal): Promise<boolean> {
  const limits = { limitMs: HTTP_MS, connectMs: HTTP_MS, sliding: true, maxReplyBytes: 65_536 };
  const answer = await httpCall({ url, path: '/v1/head?synced=false', ...access, ...limits, signal });
  return answer.outcome === 'answered' && answer.status === 200;
}

function headOf(store: StoreAtHand): number {
  try {
    return store.head().height;
  } catch {
    return 0; // The later read reports what is wrong with it.
  }
}

/**
 * The block after the lowest reported head that the nodes may retain; Infinity when there is none. A store that lags
 * could read these blocks from the nodes before they lost their memory, and without `--http` it has no other source.
 */
function neededByLaggards(store: StoreAtHand, head: number, { reported = [], retention }: GatherOptions): number {
  if (retention === undefined) return Infinity;
  const lowest = Math.max((store.first?.() ?? 1) - 1, head - retention.retainBlocks);
  const heads = reported.flatMap(({ chain }) => (chain === null ? [] : topOf(chain).height));
  const wanted = heads.filter((height) => height >= lowest && height < head);
  let [floor, bytes] = [head, 0];
  for (const lowestWanted = Math.min(...wanted); floor > lowestWanted; floor--) {
    if ((bytes += bytesAt(store, floor)) > retention.retainBytes) break;
  }
  return Math.min(...wanted.filter((height) => height >= floor)) + 1;
}

/** Infinity for a block that cannot be read: it cannot help a laggard, and the blocks above it still count. */
function bytesAt(store: StoreAtHand, height: number): number {
  try {
    const [block] = store.range(height);
    return block?.data.byteLength ?? Infinity;
  } catch {
    return Infinity;
  }
}

function evidenceAtHand(
  store: StoreAtHand,
  lowest: number,
  blocks: Gathered['blocks'],
  options: GatherOptions,
): StoreEvidence {
  const { id, url, cluster, config } = store;
  const none = { id, url, cluster, config, chain: null };
  try {
    const { height, hash } = store.head();
    if (height === 0) return { ...none, chain: { floor: 0, floorHash: hash, links: [] }, why: '' };
    const wanted = Math.min(Math.min(lowest, height) - STORE_DEPTH, neededByLaggards(store, height, options));
    const from = Math.max(store.first?.() ?? 1, height - MOST_AT_HAND, wanted);
    const own = new Map<number, CommittedBlock>();
    const links: Link[] = [];
    for (const block of store.range(from)) {
      const last = links.at(-1);
      if (
        blockHash(block) !== block.hash ||
        block.height !== from + links.length ||
        (last !== undefined && block.parent !== last.hash)
      )
        return { ...none, why: `block ${block.height} of it is damaged` };
      own.set(block.height, block);
      links.push(linkOf(block));
    }
    const first = links[0];
    if (first === undefined || links.length < height - from + 1) return { ...none, why: 'blocks are missing in it' };
    blocks.set(id, own);
    return { ...none, chain: { floor: first.height - 1, floorHash: first.parent, links }, why: '' };
  } catch (error) {
    return { ...none, why: `its blocks could not be read: ${error instanceof Error ? error.message : String(error)}` };
  }
}

async function oneBlock(
  url: string,
  height: number,
  access: SequencerAccess,
  signal: AbortSignal,
): Promise<CommittedBlock> {
  const answer = await httpCall({
    url,
    path: `/v1/blocks/${height}`,
    ...access,
    limitMs: HTTP_MS,
    connectMs: HTTP_MS,
    sliding: true,
    maxReplyBytes: 32 * 1024 * 1024,
    signal,
  });
  if (answer.outcome !== 'answered') throw new Error(answer.why);
  const said = parseObject(answer.body);
  const error = sequencerErrorOf(said);
  if (error) throw new Error(`it answered ${answer.status} for block ${height}: ${error.message}`);
  if (answer.status !== 200) throw new Error(describeForeignAnswer(answer));
  const value = said as (Omit<CommittedBlock, 'data'> & { data: string }) | undefined;
  const block = value === undefined ? undefined : { ...value, data: Buffer.from(String(value.data), 'base64') };
  if (block === undefined || block.height !== height || !isHash(block.parent) || blockHash(block) !== block.hash)
    throw new Error(`block ${height} is not what its hash says`);
  return {
    height,
    hash: block.hash,
    parent: block.parent,
    timestamp: block.timestamp,
    epoch: block.epoch,
    data: block.data,
  };
}

function isHash(text: unknown): text is Hash {
  return typeof text === 'string' && /^[0-9a-f]{64}$/.test(text);
}

function linkOf({ height, hash, parent, epoch }: Entry | CommittedBlock): Link {
  return { height, hash, parent, epoch };
}
