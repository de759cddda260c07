// A bundle is handed to other people. The heartbeats in it lose what may hold a child's arguments or an item.
import { readChildReport } from '../../core/format/heartbeat/child-report.js';
import type { NodeProbe } from '../../core/nodes/node-probe.js';
import type { Presence } from '../../core/protocol/types.js';

export function withoutChildSecrets(reply: NodeProbe['reply']): NodeProbe['reply'] {
  if (reply.outcome !== 'accepted') return reply;
  return { ...reply, value: { ...reply.value, sequencers: reply.value.sequencers.map(cleanHeartbeat) } };
}

/** `readChildReport` leaves out a stored command line. The tail of stderr may repeat that line, or quote an item. */
function cleanHeartbeat(record: Presence): Presence {
  const { child, ...extra } = record.extra;
  if (child === undefined) return record;
  const report = readChildReport(child);
  if (report === undefined) return { ...record, extra };
  const failure = report.failure && { ...report.failure, lastWords: undefined };
  return { ...record, extra: { ...extra, child: JSON.stringify({ ...report, failure }) } };
}
