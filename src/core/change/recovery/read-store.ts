// Reads the newest blocks of one store for a recovery, from its sequencer or from the disk, and verifies each. A
// damaged block becomes a placeholder, which damaged-blocks.ts resolves.
import type { TombstoneReader } from '../../ports/tombstones.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { SeqError } from '../../errors/errors.js';
import type { SequencerError } from '../../net/http-answer.js';
import { denialOf, type AccessDenial } from '../../sequencer-api/access-denial.js';
import { sendToRoute } from '../../sequencer-api/call-route.js';
import type { CommittedBlock, RegistryCopy } from '../../ports/ports.js';
import type { ProgressCounter } from '../../text/progress.js';
import { BlockTrimmed } from '../../ports/trimmed.js';
import { blockHash } from '../../format/chain/block.js';
import { parseProvenance } from '../../format/node-records/roster-text.js';
import { laneAddress } from '../../format/heartbeat/process-lane.js';
import type { BlockCopy } from '../../block-source/block-source.js';
import { fetchFromPeer } from '../../sequencer-api/peer-feed.js';
import { askStoreStatus, type SequencerAccess } from '../../sequencer-api/sequencer-client.js';
import type { Provenance } from '../../protocol/provenance.js';
import type { Hash } from '../../protocol/types.js';
import { linkOf, topOf, type Link, type Retention, type StoreEvidence } from './evidence.js';

/** A store is asked for blocks down to this far below the lowest node's head. */
const STORE_DEPTH = 100;
const HTTP_MS = 2000;
/** No store is read further below its head, however far a node or another store is behind. */
const MAX_DEPTH = 10_000;

export interface StoreReading {
  /** The lane that is recovered; the default lane when absent. A sequencer of another lane does not count. */
  lane?: string;
  /** Token and certificates for the sequencers. */
  http?: SequencerAccess;
  signal: AbortSignal;
  /** Other stores, as they have answered a round. Then sequencers are asked only whether they lead. */
  reported?: readonly StoreEvidence[] | undefined;
  /** What the nodes may be given. Absent: the sequencers say. */
  retention?: Retention | undefined;
  /** Counts the blocks that are read. */
  counter?: ProgressCounter;
}

/** Where the payloads of one store's blocks are read again. Together they may be larger than the memory. */
interface StorePayloads {
  /** From this machine's disk or memory. */
  get?(height: number): CommittedBlock | undefined;
  /** From the store's sequencer, which may exit as soon as the recovery marks a node. */
  fetch?: BlockCopy['read'];
}

/** By the id of the store. */
export type StoreBlocks = Map<string, StorePayloads>;

/** A store that can be read without its sequencer. */
export interface LocalStoreChain {
  id: string;
  /** See `StoreFolder.owner`. */
  owner?: string | undefined;
  /** Where it is. */
  url: string;
  cluster: string;
  /** The configuration with the settings that its sequencer last worked by. */
  config?: string | undefined;
  /** See `StoreReader.isLossAccepted`. */
  isLossAccepted?: boolean | undefined;
  /** Its lowest block. Absent: 1. */
  first?(): number;
  /** See `ChainStore.keysWholeAt`. */
  keysWholeAt?(): number;
  provenance?(): Provenance;
  head(): { height: number; hash: Hash };
  range(from: number): Iterable<CommittedBlock>;
}

/** A store's directory that is read without its sequencer. */
export interface LocalStoreFolder {
  /** The lanes that it has a chain of; '' is the default lane. */
  lanes: readonly string[];
  chainOf(lane: string): LocalStoreChain | undefined;
  registry: RegistryCopy | undefined;
  /** The removed lanes. `registry` may include only those whose chain the store has. */
  tombstones?: TombstoneReader | undefined;
  /** Its record of the roster (format/node-records/roster-text.ts). */
  roster?: string | undefined;
  /** That record was written into another file, so the original store may have more blocks. */
  isCopy?: boolean | undefined;
  owner?: string | undefined;
  restoredAtMs?: number | undefined;
}

export function hasBlocks(store: LocalStoreFolder, lane: string): boolean {
  const chain = store.chainOf(lane);
  return chain !== undefined && headOf(chain) > 0;
}

/** Null: the sequencer at this address serves another lane. */
export async function storeEvidence(
  url: string,
  lowest: number | null,
  blocks: StoreBlocks,
  options: StoreReading,
): Promise<StoreEvidence | null> {
  const { http: access = {}, signal, lane = DEFAULT_LANE } = options;
  const answer = await askStoreStatus(url, access, HTTP_MS, signal);
  // A process of many lanes answers for each of them under a path of its own.
  if (!answer.answered && answer.code === 'LANE_NOT_FOUND' && !url.endsWith(`/lanes/${lane}`))
    return lane === DEFAULT_LANE ? null : storeEvidence(laneAddress(url, lane), lowest, blocks, options);
  if (answer.answered && answer.status.lane !== lane) {
    // A process that serves the default lane may serve named lanes too.
    const named = await askStoreStatus(url, { ...access, lane }, HTTP_MS, signal);
    return named.url === url ? null : storeEvidence(named.url, lowest, blocks, options);
  }
  if (!answer.answered) return { id: url, url, cluster: '', chain: null, why: answer.why, denial: denialOf(answer) };
  const { id, cluster, height, hash, firstHeight = 1 } = answer.status;
  const config = typeof answer.status.config === 'string' ? answer.status.config : '';
  if (answer.status.role === 'leader' && (await confirmsHead(url, access, signal)))
    return { id, url, cluster, chain: null, why: 'it leads', leads: true };
  if (options.reported) return null;
  const shown = { id, owner: id, url, cluster, config, provenance: parseProvenance(answer.status.provenance) };
  if (height === 0) return { ...shown, chain: { floor: 0, floorHash: hash, links: [] }, why: '' };
  const from = Math.max(firstHeight, height - depthFor(height - Math.min(lowest ?? height, height), options.retention));
  // A token that may only submit gets the status, but no blocks.
  let denial: AccessDenial | undefined;
  const onRefusal = (error: SequencerError): void => void (denial = denialOf(error));
  try {
    const read = new StoreLinks(from, { height, hash });
    options.counter?.expect(height - from + 1);
    for await (const block of fetchIntactBlocks(url, from, height, options, onRefusal)) {
      read.add(block);
      options.counter?.advance(1);
    }
    blocks.set(id, { fetch: (first, last) => fetchIntactBlocks(url, first, Math.min(last, height), options) });
    return { ...shown, ...read.evidence() };
  } catch (error) {
    return {
      id,
      url,
      cluster,
      chain: null,
      why: `its blocks could not be read: ${error instanceof Error ? error.message : String(error)}`,
      denial,
    };
  }
}

/** A node that lags too far is refilled with the retained range, and `withOlderHashes` checks its head. */
function depthFor(nodeLag: number, retention: Retention | undefined): number {
  const blocks = nodeLag > MAX_DEPTH ? (retention?.retainBlocks ?? MAX_DEPTH) : nodeLag;
  return Math.min(blocks, MAX_DEPTH) + STORE_DEPTH;
}

/**
 * Asks a running store for its blocks at those `heads` of nodes and stores that its chain does not reach. A head whose
 * block the store cannot supply is not compared, and the plan says so.
 */
export async function withOlderHashes(
  store: StoreEvidence,
  { heads, lowestNodeHead }: { heads: readonly number[]; lowestNodeHead: number },
  blocks: StoreBlocks,
): Promise<StoreEvidence> {
  const { chain } = store;
  const fetch = blocks.get(store.id)?.fetch;
  if (chain === null || fetch === undefined) return store;
  const olderHashes = new Map<number, Hash>();
  for (const head of new Set(heads)) {
    if (head > chain.floor || head < lowestNodeHead - STORE_DEPTH) continue;
    try {
      for await (const { height, hash, parent } of fetch(Math.max(1, head), Math.max(1, head)))
        olderHashes.set(height, hash).set(height - 1, parent);
    } catch (error) {
      if (!(error instanceof SeqError)) throw error;
    }
  }
  return olderHashes.size === 0 ? store : { ...store, chain: { ...chain, olderHashes } };
}

/** A leader answers only after a quorum of its own nodes has confirmed its term. Its disk may hang. */
async function confirmsHead(url: string, access: SequencerAccess, signal: AbortSignal): Promise<boolean> {
  const call = { url, ...access, query: { synced: false }, timeoutMs: HTTP_MS, sliding: true, signal };
  const answer = await sendToRoute('getHead', call);
  return answer.outcome === 'answered' && answer.status === 200;
}

/** A sequencer ends its feed at a damaged block, so the feed is opened again above that block. */
async function* fetchIntactBlocks(
  url: string,
  from: number,
  to: number,
  { http, signal }: StoreReading,
  reportRefusal?: (error: SequencerError) => void,
): AsyncGenerator<CommittedBlock> {
  for (let next = from; next <= to; next++) {
    let isDamaged = false;
    const onRefusal = (error: SequencerError): void => {
      isDamaged = error.code === 'STORE_DAMAGED';
      reportRefusal?.(error);
    };
    const after = { height: next - 1, hash: null };
    try {
      for await (const block of fetchFromPeer({ url, after, to, signal, onRefusal, isReplication: true, ...http })) {
        next++;
        yield block;
      }
    } catch (error) {
      if (!isDamaged) throw error;
    }
  }
}

function* readIntactBlocks(store: LocalStoreChain, from: number, to: number): Generator<CommittedBlock> {
  for (let next = from; next <= to; next++) {
    try {
      for (const block of store.range(next)) {
        if (block.height !== next || blockHash(block) !== block.hash) break;
        yield block;
        if (++next > to) return;
      }
    } catch (error) {
      if (!(error instanceof SeqError) || error instanceof BlockTrimmed) throw error;
    }
  }
}

/** Collects the links from `from` to a store's head. A height whose block is not added keeps a placeholder. */
class StoreLinks {
  private readonly links: Link[];
  private timeMs = 0;
  private brokenLink: string | undefined;

  constructor(
    private readonly from: number,
    head: { height: number; hash: Hash },
  ) {
    this.links = Array.from({ length: head.height - from + 1 }, (_, at): Link => {
      const height = from + at;
      return { height, hash: height === head.height ? head.hash : '', parent: '', epoch: 0, isDamaged: true };
    });
  }

  /** Takes intact blocks in ascending order. */
  add(block: CommittedBlock): void {
    const previous = this.links[block.height - this.from - 1];
    if (previous && !previous.isDamaged && previous.hash !== block.parent)
      this.brokenLink ??= `its block ${block.height} does not link to block ${previous.height}`;
    this.links[block.height - this.from] = linkOf(block);
    this.timeMs = block.timestamp;
  }

  evidence(): Pick<StoreEvidence, 'chain' | 'why' | 'timeMs'> {
    const { from, links, timeMs, brokenLink } = this;
    if (brokenLink !== undefined) return { chain: null, why: brokenLink };
    if (links.length === 0) return { chain: null, why: 'it has missing blocks' };
    return { chain: { floor: from - 1, floorHash: links[0]!.parent, links }, why: '', timeMs };
  }
}

/** Infinity if the head cannot be read, because the chain may end anywhere. `evidenceAtHand` reports the error. */
export function headOf(store: LocalStoreChain): number {
  try {
    return store.head().height;
  } catch {
    return Infinity;
  }
}

/**
 * The block after the lowest reported head that the nodes may retain; Infinity when there is none. A store that lags
 * could read these blocks from the nodes before they lost their data, and without `--http` it has no other source.
 */
function neededByLaggards(store: LocalStoreChain, head: number, { reported = [], retention }: StoreReading): number {
  if (retention === undefined) return Infinity;
  const lowest = Math.max((store.first?.() ?? 1) - 1, head - retention.retainBlocks);
  const heads = reported.flatMap(({ chain }) => (chain === null ? [] : topOf(chain).height));
  const wanted = heads.filter((height) => height >= lowest && height < head);
  let floor = head;
  let bytes = 0;
  for (const lowestWanted = Math.min(...wanted); floor > lowestWanted; floor--) {
    if ((bytes += bytesAt(store, floor)) > retention.retainBytes) break;
  }
  return Math.min(...wanted.filter((height) => height >= floor)) + 1;
}

/** Infinity for a block that cannot be read: it cannot help a laggard, and the blocks above it still count. */
function bytesAt(store: LocalStoreChain, height: number): number {
  return blockAt(store, height)?.data.byteLength ?? Infinity;
}

/** Undefined for a block that is trimmed or damaged. */
export function blockAt(store: LocalStoreChain, height: number): CommittedBlock | undefined {
  try {
    const [block] = store.range(height);
    return block?.height === height ? block : undefined;
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    return undefined;
  }
}

export function localStoreEvidence(
  store: LocalStoreChain,
  lowest: number,
  blocks: StoreBlocks,
  options: StoreReading,
): StoreEvidence {
  const { id, url, cluster, config, isLossAccepted } = store;
  const none = { id, url, cluster, config, isLossAccepted, chain: null };
  try {
    const { height, hash } = store.head();
    const provenance = store.provenance?.();
    if (height === 0) return { ...none, provenance, chain: { floor: 0, floorHash: hash, links: [] }, why: '' };
    const wanted = Math.min(Math.min(lowest, height) - STORE_DEPTH, neededByLaggards(store, height, options));
    const from = Math.max(store.first?.() ?? 1, height - MAX_DEPTH, wanted);
    const read = new StoreLinks(from, { height, hash });
    for (const block of readIntactBlocks(store, from, height)) read.add(block);
    blocks.set(id, { get: (at) => blockAt(store, at) });
    return { ...none, ...read.evidence(), provenance };
  } catch (error) {
    const detail = error instanceof SeqError ? ` (${error.why})` : '';
    return { ...none, why: `its blocks could not be read: ${(error as Error).message}${detail}` };
  }
}
