// `seq stream verify` → Result. Pure. The names in `data` are a contract (schemas/stream.verify.json).
import { distinct, seq, type NextStep } from '../../../core/base/steps.js';
import { VERDICT_RANK } from '../../../core/base/verdicts.js';
import type { Verified } from '../../../core/inspect/stream/verify.js';
import { andYet, saidByAll } from '../../../core/inspect/view/standstill.js';
import type { Result, Table } from '../result.js';
import { rangeData } from '../range.js';

/** A node that answers and shows no stream of this chain is not silent. */
function whyUnread({ view }: Verified, id: string): string {
  const state = view.nodes.find((node) => node.id === id)?.state ?? 'DOWN';
  if (state === 'REFUSED') return 'refuses us';
  return ['DOWN', 'OK', 'WARN'].includes(state) ? 'did not answer' : `is ${state}`;
}

export function verifyResult(verified: Verified): Result {
  const { view, range, violations, total, nodes } = verified;
  const unread = nodes.filter((n) => !n.verified).map((n) => n.id);
  const read = nodes.length - unread.length;
  // When only some nodes were asked, every one of them counts. For the whole cluster a quorum is enough.
  const needed = verified.narrowed ? nodes.length : view.quorum;
  const conflict = violations.find((one) => one.code === 'CONFLICT');
  const first = conflict ?? violations[0];
  const where = first?.height == null ? '' : ` at height ${first.height}`;
  const unreadText = unread.map((id) => `${id} ${whyUnread(verified, id)}`);
  const proven =
    first !== undefined
      ? {
          verdict: conflict ? ('CRIT' as const) : ('WARN' as const),
          reason:
            `${total} ${total === 1 ? 'violation' : 'violations'}: ` +
            `${first.node === '' ? 'between nodes' : first.node}${where}: ${first.witness}`,
          reasonCode: conflict ? 'CONFLICT' : 'VIOLATIONS',
        }
      : read < needed
        ? {
            verdict: 'UNKNOWN' as const,
            reason: `only ${read} of ${nodes.length} nodes could be read, without a violation`,
            reasonCode: verified.narrowed ? 'NODE_DOWN' : 'NO_QUORUM',
          }
        : {
            verdict: 'OK' as const,
            reason:
              `no violation on ${read} of ${nodes.length} nodes` +
              (range === null ? ', which hold no block' : `, heights ${range.from} to ${range.to}`) +
              (unread.length === 0 ? '' : `; ${unreadText.join('; ')}`),
            reasonCode: 'OK',
          };
  // The exit code speaks of the streams. The verdict is that of all verbs: sound streams are no good news while
  // nothing can be committed.
  const said = saidByAll(view);
  const isWorse = said !== null && VERDICT_RANK[said.verdict] > VERDICT_RANK[proven.verdict];
  const verdict = isWorse
    ? { verdict: said.verdict, reason: andYet(proven.reason, said), reasonCode: said.code }
    : proven;
  const ofStreams = first !== undefined ? [stepTo(first)] : proven.verdict === 'UNKNOWN' ? [seq('status')] : [];
  const next = distinct([...(isWorse ? said.next : []), ...ofStreams]);
  return {
    data: { cluster: view.cluster, range: rangeData(range), total, violations, nodes, next },
    verdict,
    next,
    items: violations,
    warnings: [...unreadText.map((text) => `${text}: nothing of it is verified`), ...verified.untold],
    tables: verifyTables(nodes, violations),
    meta: { nodesAsked: view.configured, nodesAnswered: read, quorum: view.quorum },
  };
}

/** Where to look at a violation. For both dialects. */
export function stepTo({ height }: { height: number | null }): NextStep {
  return height === null ? seq('status') : seq('stream inspect', { height });
}

/** For both dialects. */
export function verifyTables(
  nodes: readonly { id: string; entries: number; verified: boolean; violations: number }[],
  violations: readonly { node: string; height: number | null; code: string; witness: string }[],
): Table[] {
  return [
    {
      columns: [
        { key: 'node' },
        { key: 'entries', align: 'right' },
        { key: 'verified' },
        { key: 'violations', align: 'right' },
      ],
      rows: nodes.map((n) => ({
        node: n.id,
        entries: n.entries,
        verified: n.verified ? 'yes' : 'no',
        violations: n.violations,
      })),
    },
    {
      columns: [{ key: 'node' }, { key: 'height', align: 'right' }, { key: 'code' }, { key: 'witness' }],
      rows: violations.map(({ node, height, code, witness }) => ({ node: node || 'between', height, code, witness })),
    },
  ];
}
