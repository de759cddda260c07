// Reads the operators' changes from the nodes' audit streams (docs/PROTOCOL.md section 2).
import type { Clock, NodePort } from '../../ports/ports.js';
import { askAll } from '../../nodes/ask-all.js';
import { isWithin, type TimeWindow } from './timeline.js';

export type AuditRecord = Record<string, string>;

interface Changes {
  /** Newest first, each once. They may lie outside the window. */
  records: AuditRecord[];
  /** Present when a node may have older records that were not read. */
  completeSince?: number;
}

/** A stream is read from its end, so an old window needs all newer records too. A node keeps 10,000. */
const READ_COUNTS = [200, 2000, 10_000];

/** Reads further back until it has covered the window, or has more than `limit` records in it. */
export async function readChanges(
  nodes: readonly NodePort[],
  { window, limit, limitMs, clock }: { window: TimeWindow; limit: number; limitMs: number; clock: Clock },
): Promise<Changes> {
  const readable = nodes.filter((node) => node.readAudit !== undefined);
  const byText = new Map<string, AuditRecord>();
  let changes: Changes = { records: [] };
  for (const count of READ_COUNTS) {
    const replies = await askAll(readable, (node) => node.readAudit!(count, limitMs), { limitMs, clock });
    const streams = replies.flatMap((reply) => (reply.outcome === 'accepted' ? [reply.value] : []));
    for (const record of streams.flat()) byText.set(JSON.stringify(Object.entries(record).sort()), record);
    const records = [...byText.values()].sort(newestFirst);
    const cutAt = streams.flatMap((stream) => (stream.length < count ? [] : timeOf(stream.at(-1)!)));
    // The node that did not respond may be the one with the older records.
    if (cutAt.length === 0) return streams.length < readable.length ? { ...changes, records } : { records };
    const completeSince = Math.max(...cutAt);
    changes = { records, completeSince };
    if (completeSince < window.since || records.filter((one) => isWithin(window, timeOf(one))).length > limit) break;
  }
  return changes;
}

export function newestFirst(a: AuditRecord, b: AuditRecord): number {
  return timeOf(b) - timeOf(a);
}

function timeOf(record: AuditRecord): number {
  return Number(record['at']) || 0;
}
