// Compares the versions of one height on nodes of the fuel dialect, whose payloads have no items (docs/FUEL.md).
import type { FuelRow } from '../fuel/matrix.js';
import type { FuelOptions } from '../fuel/probe.js';
import { bounded } from '../nodes/ask-all.js';
import { describeReply } from '../protocol/describe.js';
import type { Height } from '../protocol/types.js';
import { opaquePayload } from './payload.js';
import type { HeightComparison, UnreadSource } from './types.js';
import { compareVersions, type FoundCopy } from './versions.js';

/** The time to move a large payload, on top of the node timeout. */
const TRANSFER_MS = 1000;

/** `row` is undefined if no node has the height. */
export async function compareFuelHeight(
  { nodes, limitMs, clock }: FuelOptions,
  height: Height,
  row: FuelRow | undefined,
): Promise<HeightComparison> {
  const copies: FoundCopy[] = [];
  const unread: UnreadSource[] = [];
  const timeoutMs = limitMs + TRANSFER_MS;
  for (const { node, mark, entries } of row?.cells ?? []) {
    if (mark.startsWith('?')) unread.push({ source: node, why: 'its stream could not be read' });
    const port = nodes.find(({ id }) => id === node)!;
    for (const [at, { id, digest, epoch, size }] of entries.entries()) {
      const isRead = copies.some(({ hash, data }) => hash === digest && data !== undefined);
      const reply = isRead ? undefined : await bounded(port.payload(id, timeoutMs), timeoutMs, clock);
      if (reply && reply.outcome !== 'accepted') unread.push({ source: node, why: describeReply(reply) });
      copies.push({
        height,
        hash: digest,
        parent: '',
        // Each server stamps its own copy, so the time is no part of a block.
        timestamp: null,
        writer: '',
        size,
        data: reply?.outcome === 'accepted' ? reply.value : undefined,
        isIntact: true,
        letter: mark[at],
        holder: { name: node, place: 'stream', epoch, note: '' },
      });
    }
  }
  const committedHash = row?.committed ? row.digest : null;
  const decoded = compareVersions(copies, { committedHash, decode: opaquePayload, withData: true, clock });
  const versions = decoded.map(({ version }) => version);
  return { height, committed: versions.find(({ state }) => state === 'committed')?.name ?? null, versions, unread };
}
