// Reads the nodes' streams for a recovery, and verifies them entry by entry. A node that does not answer proves
// nothing. A damaged stream is never kept, but its intact blocks count as far down as their hashes link.
import type { Clock, NodePort } from '../../ports/ports.js';
import type { ProgressCounter } from '../../text/progress.js';
import { bounded } from '../../nodes/ask-all.js';
import { describeReply } from '../../protocol/describe.js';
import type { Hash, NodeView } from '../../protocol/types.js';
import { linkOf, type Chain, type Link, type NodeEvidence } from './evidence.js';
import { RECOVERY_NONCE, RECOVERY_OWNER } from './stand-ins.js';

/** Entries of one read. Payloads are dropped at once, and only links are kept. */
const PAGE = { first: 8, max: 64, targetBytes: 2 * 1024 * 1024 };
/** A page may consist of the largest blocks. */
const PAGE_MS = 10_000;

export interface NodeReading {
  /** The nodes, read in whatever generation they are. */
  readers: readonly NodePort[];
  limitMs: number;
  clock: Clock;
  /** Counts the blocks that are read. */
  counter?: ProgressCounter;
}

/** Closes the port. Null: no answer, or that of a replica. */
export async function runIdAt(port: NodePort, { limitMs, clock }: NodeReading): Promise<string | null> {
  const reply = await bounded<NodeView>(port.call({ script: 'inspect', brief: true }, limitMs), limitMs, clock);
  await port.close();
  return (reply.outcome === 'accepted' && reply.value.runId) || null;
}

/** The entries of a stream that match their own hashes. */
interface IntactEntries {
  links: Link[];
  /** Describes the first entry that does not. */
  firstDamaged: string | undefined;
  /** The writer of the newest one. */
  lastOwner: string;
}

type ReadNode = Omit<NodeEvidence, 'chain'> & { entries?: IntactEntries };

export async function readNodes(nodes: readonly NodePort[], reading: NodeReading): Promise<NodeEvidence[]> {
  const read = await Promise.all(nodes.map((node) => readNode(node, reading)));
  let linksByHash: Map<Hash, Link> | undefined;
  const findLink = (hash: Hash): Link | undefined =>
    (linksByHash ??= indexByHash(read.flatMap(({ entries }) => entries?.links ?? []))).get(hash);
  return read.map(({ entries, ...node }) => {
    const { view } = node;
    if (view === null || entries === undefined) return { ...node, chain: null };
    if (view.length === 0) return { ...node, ...emptyStream(view) };
    const damage = findDamage(entries, view);
    const chain = chainOf(damage === undefined ? entries.links : salvage(entries.links, view, findLink));
    const mayRefuseBlocks = view.pending.startsWith(RECOVERY_NONCE) && !entries.lastOwner.startsWith(RECOVERY_OWNER);
    return { ...node, chain, damage, mayRefuseBlocks, why: chain ? '' : (damage ?? '') };
  });
}

async function readNode(node: NodePort, { limitMs, clock, readers, counter }: NodeReading): Promise<ReadNode> {
  const none = { id: node.id, url: node.url, view: null };
  const reply = await bounded<NodeView>(node.call({ script: 'inspect' }, limitMs), limitMs, clock);
  if (reply.outcome !== 'accepted') return { ...none, why: describeReply(reply) };
  const view = reply.value;
  const entries = await readEntries(readers.find((reader) => reader.id === node.id) as NodePort, view, counter);
  // Blocks that could not be read are not gone. A plan must not take the node for empty, and set them aside.
  if ('unread' in entries) return { ...none, view: view.length === 0 ? view : null, why: entries.unread };
  return { ...none, view, entries, why: '' };
}

async function readEntries(
  node: NodePort,
  view: NodeView,
  counter: ProgressCounter | undefined,
): Promise<IntactEntries | { unread: string }> {
  const intact: IntactEntries = { links: [], firstDamaged: undefined, lastOwner: '' };
  let from = 0;
  let maxBytes = 1;
  counter?.expect(view.length);
  for (let limit = PAGE.first; ;) {
    const reply = await node.read({ from, to: Number.MAX_SAFE_INTEGER, limit, data: true }, PAGE_MS);
    if (reply.outcome !== 'accepted') return { unread: describeReply(reply) };
    const { entries, damaged } = reply.value;
    for (const entry of entries) {
      intact.links.push(linkOf(entry));
      intact.lastOwner = entry.owner;
      maxBytes = Math.max(maxBytes, entry.data?.byteLength ?? 0);
    }
    if (damaged[0]) intact.firstDamaged ??= `entry ${damaged[0].id} is damaged: ${damaged[0].why}`;
    counter?.advance(entries.length);
    if (entries.length + damaged.length < limit) return intact;
    limit = Math.min(PAGE.max, Math.max(2, Math.floor(PAGE.targetBytes / maxBytes)));
    from = Math.max(from, entries.at(-1)?.height ?? 0, ...damaged.map(({ height }) => height ?? 0)) + 1;
  }
}

function emptyStream(view: NodeView): Pick<NodeEvidence, 'chain' | 'why' | 'mayRefuseBlocks'> {
  if (view.cluster === '') return { chain: null, why: 'it is empty' };
  if (view.head !== view.floor || !/^[0-9a-f]{64}$/.test(view.floorHash))
    return {
      chain: null,
      why: `its stream is missing, although the node has recorded blocks up to height ${view.head}`,
    };
  const chain = { floor: view.floor, floorHash: view.floorHash, links: [] };
  return { chain, why: '', mayRefuseBlocks: view.pending.startsWith(RECOVERY_NONCE) };
}

/** A stream that has only lost its oldest entries is valid from a higher floor. */
function findDamage({ links, firstDamaged }: IntactEntries, view: NodeView): string | undefined {
  if (firstDamaged !== undefined) return firstDamaged;
  const isLinked = (link: Link, at: number): boolean =>
    at === 0 || (link.height === links[at - 1]!.height + 1 && link.parent === links[at - 1]!.hash);
  if (links.length !== view.length || !links.every(isLinked))
    return 'it has holes, or entries whose hashes do not link';
  if (view.headHash !== '' && !links.some(({ hash }) => hash === view.headHash))
    return `block ${view.head}, which the node has recorded as its newest, is missing`;
  return undefined;
}

/**
 * The chain that ends in the newest intact block of a damaged stream, in ascending order. A well-formed entry that
 * neither the record nor another entry vouches for is no such block, because it would outrank every real chain.
 */
function salvage(links: readonly Link[], view: NodeView, findLink: (hash: Hash) => Link | undefined): Link[] {
  const own = indexByHash(links);
  const recordedHead = view.headHash === '' ? Infinity : view.head;
  const isVouchedFor = ({ height, hash, parent }: Link): boolean =>
    hash === view.headHash || (height < recordedHead && (own.has(parent) || parent === view.floorHash));
  const descending: Link[] = [];
  let link = links.findLast(isVouchedFor);
  while (link !== undefined && link.height > view.floor) {
    descending.push(link);
    link = own.get(link.parent) ?? findLink(link.parent);
  }
  return descending.reverse();
}

function indexByHash(links: readonly Link[]): Map<Hash, Link> {
  return new Map(links.map((link) => [link.hash, link]));
}

function chainOf(links: readonly Link[]): Chain | null {
  const [first] = links;
  return first ? { floor: first.height - 1, floorHash: first.parent, links } : null;
}
