// A bundle is handed to other people. Its heartbeats lose what may hold a child's arguments. A bundle without payloads
// also loses every other text of a child, because that may quote an item.
import { sha256 } from '../../core/format/chain/sha256.js';
import { readChildReport } from '../../core/format/heartbeat/child-report.js';
import { parseChecked, stringifyChecked } from '../../core/format/json/checked-json.js';
import { parseObject } from '../../core/net/http-answer.js';
import type { NodeProbe } from '../../core/nodes/node-probe.js';
import type { NodeReply, NodeView, Presence } from '../../core/protocol/types.js';
import { withoutChildText } from '../../core/text/child-text.js';
import type { BundleFacts } from './format.js';

type NodeFacts = BundleFacts['facts']['nodes'][number];

const HASHED_DIGEST_LENGTH = 16;

export function withoutChildSecrets(reply: NodeProbe['reply']): NodeProbe['reply'] {
  return mapAccepted(reply, (view) => ({ ...view, sequencers: view.sequencers.map(cleanHeartbeat) }));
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

/** Cleans every text that a sequencer has written, so that a new field cannot leak by default. */
export function withoutLaneData(node: NodeFacts): NodeFacts {
  const cleanLog = (log: NodeFacts['termLog']): NodeFacts['termLog'] =>
    log && mapAccepted(log, ({ digest, records }) => ({ digest, records: records.map(cleanLogRecord) }));
  return {
    ...node,
    probes: node.probes.map((probe) => ({ ...probe, reply: mapAccepted(probe.reply, cleanView) })),
    termLog: cleanLog(node.termLog),
    eventLog: cleanLog(node.eventLog),
  };
}

/** The carried history has only the child's digests, and no command reads it from a bundle. */
function cleanView({ history: _history, ...view }: NodeView): NodeView {
  const { sequencers, absent, startReports } = view;
  return {
    ...view,
    sequencers: sequencers.map((record) => ({
      ...record,
      extra: Object.fromEntries(Object.entries(record.extra).map(([name, text]) => [name, cleanFact(name, text)])),
    })),
    ...(absent && {
      absent: absent.map((one) => (one.lastWord ? { ...one, lastWord: withoutChildText(one.lastWord) } : one)),
    }),
    ...(startReports && { startReports: startReports.map((one) => ({ ...one, text: cleanText(one.text) })) }),
  };
}

function cleanFact(name: string, text: string): string {
  if (name !== 'states') return cleanText(text);
  const { checksum: _checksum, format, digests, ...record } = parseChecked(text) ?? {};
  if (!Array.isArray(digests) || typeof format !== 'number') return '';
  const hashed = digests.filter(Array.isArray).map(([height, digest]: unknown[]) => ({ height, digest }));
  const pairs = cleanValue(hashed).map(({ height, digest }) => [height, digest]);
  return stringifyChecked({ format, ...cleanValue(record), digests: pairs });
}

/** A record of the term log or the event log is a key, a space and JSON. */
function cleanLogRecord(record: string): string {
  const start = record.indexOf(' ') + 1;
  return record.slice(0, start) + cleanText(record.slice(start));
}

/** The text is a sentence, or a JSON object or list with sentences in it. */
function cleanText(text: string): string {
  const value = /^[[{]/.test(text) ? parseObject(`{"value":${text}}`)?.['value'] : undefined;
  if (value === undefined) return withoutChildText(text);
  const cleaned = JSON.stringify(cleanValue(value));
  // A text that needs no change keeps its spelling, which a checksum may cover.
  return cleaned === JSON.stringify(value) ? text : cleaned;
}

/** A child may report its state itself as its digest. The hashes of digests can still be compared. */
function cleanValue<T>(value: T): T {
  return JSON.parse(JSON.stringify(value), (key, one: unknown) => {
    if (typeof one !== 'string') return one;
    return key === 'digest' ? sha256(one, 'hex').slice(0, HASHED_DIGEST_LENGTH) : withoutChildText(one);
  }) as T;
}

function mapAccepted<T>(reply: NodeReply<T>, change: (value: T) => T): NodeReply<T> {
  return reply.outcome === 'accepted' ? { ...reply, value: change(reply.value) } : reply;
}
