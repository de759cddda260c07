// Newest heights × nodes: the same letter is the same block. Uses the same ledger as `seq stream diff`. Pure.
// docs/PROTOCOL.md section 9.
import { foldRuns, RUN_CLASSES } from '../../core/inspect/stream/runs.js';
import { shownBy } from '../../core/protocol/copies.js';
import { readLedger, type HeightVerdict, type NodeLedger } from '../../core/protocol/ledger.js';
import type { Height } from '../../core/protocol/types.js';
import { membershipOf } from '../../core/nodes/discovery/membership.js';
import { checked } from './entries.js';
import { memberTracks, type LaneData, type NodeTrack } from './lane-state.js';

export interface AgreementRow {
  verdict: HeightVerdict;
  /** One per member, in order: a letter per block, `.` absent, `?` no answer, `!` damaged, `_` hole, `-` trimmed. */
  marks: string[];
  /** The block's own time, ms since the Unix epoch. Null when no copy was read. */
  timestamp: number | null;
  /** Present if the row also stands for the heights from this one up to its own. */
  heightFrom?: Height;
}

export function highestHead(data: LaneData): Height {
  const heads = memberTracks(data).flatMap((node) =>
    node.probe?.reply.outcome === 'accepted' ? [node.probe.reply.value.head] : [],
  );
  return Math.max(0, ...heads);
}

export function newestAgreement(data: LaneData, count: number): AgreementRow[] {
  const top = highestHead(data);
  if (top === 0 || count <= 0) return [];
  return agreementOf(data, { from: Math.max(1, top - count + 1), to: top }).reverse();
}

/** Of each run of rows that differ only in height, age and hash, the first remains. `rows` are newest first. */
export function foldAgreement(rows: readonly AgreementRow[]): AgreementRow[] {
  const shapeOf = ({ verdict, marks }: AgreementRow): string => [verdict.verdict, verdict.epoch, ...marks].join();
  const continues = (one: AgreementRow, next: AgreementRow): boolean =>
    RUN_CLASSES.has(one.verdict.verdict) && one.verdict.orphans.length === 0 && shapeOf(one) === shapeOf(next);
  return foldRuns(rows, continues).map((run) =>
    run.length === 1 ? run[0]! : { ...run[0]!, heightFrom: run.at(-1)!.verdict.height },
  );
}

function agreementOf(data: LaneData, range: { from: Height; to: Height }): AgreementRow[] {
  const { configuration } = membershipOf(data.nodes.flatMap(({ probe }) => probe ?? []));
  const nodes = memberTracks(data);
  const ledgers = nodes.map((node) => ({
    ...ledgerOf(node, data),
    ...(configuration !== null && node.probe?.reply.outcome === 'accepted'
      ? { shown: shownBy(node.probe.reply.value) }
      : {}),
  }));
  const configured = Math.max(nodes.length, data.view?.configured ?? 0);
  return readLedger(ledgers, configured, range).map((verdict) => ({
    verdict,
    marks: nodes.map((node) => mark(node, verdict)),
    timestamp: timestampAt(data, verdict),
  }));
}

function ledgerOf(node: NodeTrack, data: LaneData): NodeLedger {
  const reply = node.probe?.reply;
  const row = data.view?.nodes.find((one) => one.id === node.id);
  if (reply?.outcome !== 'accepted' || row?.state === 'FOREIGN') return { id: node.id, answered: false };
  const known = checked(node.entries, reply.value);
  return {
    id: node.id,
    answered: true,
    admitted: reply.value.admission === 'admitted',
    facts: reply.value,
    epoch: reply.value.epoch,
    entries: known.entries,
    damaged: known.damaged,
    covers: { from: known.from, to: known.to >= reply.value.head ? Number.MAX_SAFE_INTEGER : known.to },
  };
}

/** The entry that the node was seen to hold at that height, whether or not it counts. */
function entryAt(node: NodeTrack, height: Height) {
  return node.entries.entries.find((entry) => entry.height === height);
}

function mark(node: NodeTrack, verdict: HeightVerdict): string {
  const { id } = node;
  if (node.probe?.reply.outcome !== 'accepted') return '?';
  if (verdict.damaged.some((one) => one.node === id)) return '!';
  if (verdict.missing.includes(id)) return '_';
  if (verdict.trimmed.includes(id)) return '-';
  const hashes = [
    ...new Set([...(verdict.hash === null ? [] : [verdict.hash]), ...verdict.candidates.map((one) => one.hash)]),
  ];
  const own =
    verdict.candidates.find((one) => one.nodes.includes(id))?.hash ??
    (verdict.leftOut.includes(id) ? entryAt(node, verdict.height)?.hash : undefined);
  if (own !== undefined) {
    const at = hashes.indexOf(own);
    return at < 0 ? 'z' : String.fromCharCode(65 + Math.min(at, 24));
  }
  return verdict.unknown.includes(id) ? '?' : '.';
}

function timestampAt(data: LaneData, verdict: HeightVerdict): number | null {
  for (const node of memberTracks(data)) {
    const entry = entryAt(node, verdict.height);
    if (entry !== undefined && (verdict.hash === null || entry.hash === verdict.hash)) return entry.timestamp;
  }
  return null;
}
