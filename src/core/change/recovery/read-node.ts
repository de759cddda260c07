// Reads one node's stream for a recovery, and verifies it entry by entry. A node that does not answer proves nothing. A
// stream with a damaged or unlinked entry is used only above that entry, or not at all.
import type { Clock, NodePort } from '../../ports/ports.js';
import type { ProgressCounter } from '../../text/progress.js';
import { bounded } from '../../nodes/ask-all.js';
import { describeReply } from '../../protocol/describe.js';
import type { NodeView } from '../../protocol/types.js';
import { linkOf, type Chain, type Link, type NodeEvidence } from './evidence.js';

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

export async function nodeEvidence(
  node: NodePort,
  { limitMs, clock, readers, counter }: NodeReading,
): Promise<NodeEvidence> {
  const none = { id: node.id, url: node.url, view: null, chain: null };
  const reply = await bounded<NodeView>(node.call({ script: 'inspect' }, limitMs), limitMs, clock);
  if (reply.outcome !== 'accepted') return { ...none, why: describeReply(reply) };
  const view = reply.value;
  const read = await readChain(readers.find((reader) => reader.id === node.id) as NodePort, view, counter);
  if (typeof read === 'string') return { ...none, view, why: read };
  // Blocks that could not be read are not gone. A plan must not take the node for empty, and set them aside.
  if ('unread' in read) return { ...none, view: view.length === 0 ? view : null, why: read.unread };
  return { ...none, view, chain: read, why: '' };
}

/** The whole stream with its hashes recomputed, or why it cannot be used, or why it could not be read. */
async function readChain(
  node: NodePort,
  view: NodeView,
  counter: ProgressCounter | undefined,
): Promise<Chain | string | { unread: string }> {
  let links: Link[] = [];
  let from = 0;
  let maxBytes = 1;
  counter?.expect(view.length);
  for (let limit = PAGE.first; ;) {
    const reply = await node.read({ from, to: Number.MAX_SAFE_INTEGER, limit, data: true }, PAGE_MS);
    if (reply.outcome !== 'accepted') return { unread: describeReply(reply) };
    const { entries, damaged } = reply.value;
    for (const entry of entries) {
      const last = links.at(-1);
      // The entries above a hole or a foreign entry are a chain of their own. The newest such chain counts.
      if (last !== undefined && (entry.height !== last.height + 1 || entry.parent !== last.hash)) links = [];
      links.push(linkOf(entry));
      maxBytes = Math.max(maxBytes, entry.data?.byteLength ?? 0);
    }
    counter?.advance(entries.length);
    const above = Math.max(-1, ...damaged.map((one) => one.height ?? 0));
    if (above >= (links.at(-1)?.height ?? 0) && damaged.length > 0)
      return `its newest entry is damaged: ${damaged.at(-1)?.why}`;
    const seen = Math.max(above, links.at(-1)?.height ?? 0);
    if (entries.length + damaged.length < limit) break;
    limit = Math.min(PAGE.max, Math.max(2, Math.floor(PAGE.targetBytes / maxBytes)));
    from = seen + 1;
  }
  const first = links[0];
  if (first !== undefined) {
    return view.length === links.length
      ? { floor: first.height - 1, floorHash: first.parent, links }
      : 'its stream has holes, or entries whose hashes do not link';
  }
  if (view.cluster === '') return 'it is empty';
  if (view.length !== 0 || view.head !== view.floor || !/^[0-9a-f]{64}$/.test(view.floorHash))
    return `its stream is missing, although the node has recorded blocks up to height ${view.head}`;
  return { floor: view.floor, floorHash: view.floorHash, links: [] };
}
