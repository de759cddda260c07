// `seq stream verify` → Result. Pure. The names in `data` are a contract (schemas/stream.verify.json).
import { distinct, seq, type NextStep } from '../../../core/errors/steps.js';
import { assessmentOf, type Assessment } from '../../../core/errors/verdicts.js';
import type { Verified } from '../../../core/inspect/stream/verify.js';
import { streamFindings } from '../../../core/inspect/stream/stream-findings.js';
import { saidByAll, withStandstill } from '../../../core/inspect/view/standstill.js';
import { formatCount, formatHeightRange } from '../../../core/inspect/view/text/words.js';
import type { ResultOf, Table } from '../result.js';
import { rangeData } from '../range.js';
import { EXIT, type ExitCode } from '../../../core/errors/errors.js';
import { outcomeOfStreams } from '../../../core/verify/node-copy.js';
import { assessOutcome, EXIT_OF_OUTCOME, type Outcome } from '../../../core/verify/outcome.js';

/** A node that answers and shows no stream of this chain is not silent. */
function whyUnread({ view }: Verified, id: string): string {
  const state = view.nodes.find((node) => node.id === id)?.state ?? 'DOWN';
  if (state === 'REFUSED') return 'rejects requests';
  return ['DOWN', 'OK', 'WARN'].includes(state) ? 'is unreachable' : `is ${state}`;
}

function judgeVerified(verified: Verified, unread: readonly string[], outcome: Outcome): Assessment {
  const { view, range, violations, total, nodes, narrowed } = verified;
  const read = nodes.length - unread.length;
  const findings = streamFindings(
    view,
    nodes.map(({ id }) => id),
  );
  const remedies = findings.flatMap(({ next }) => next);
  const conflict = violations.find((one) => one.code === 'CONFLICT');
  const first = conflict ?? violations[0];
  if (first !== undefined) {
    const at = first.height === null ? '' : ` at height ${first.height}`;
    const where = `${first.node === '' ? 'between nodes' : `on ${first.node}`}${at}`;
    const reason = `${formatCount(total, 'violation')}${total === 1 ? '' : ', the first'} ${where}; ${first.witness}`;
    // `seq status` reads only the heads, so it has no finding for damage further down.
    const isExplained = findings.some((one) => one.code === 'CONFLICT' || one.nodes.includes(first.node));
    const next = distinct([
      ...remedies,
      ...(isExplained ? [] : [seq(conflict ? 'repair plan' : 'repair')]),
      stepTo(first),
    ]);
    return { verdict: conflict ? 'CRIT' : 'WARN', reason, reasonCode: conflict ? 'CONFLICT' : 'VIOLATIONS', next };
  }
  // When only some nodes were asked, every one of them counts. For the whole cluster a quorum is enough.
  if (read < (narrowed ? nodes.length : view.quorum)) {
    const reason = `only ${read} of ${nodes.length} nodes could be read; no violation was found on them`;
    const reasonCode = narrowed ? 'NODE_DOWN' : 'NO_QUORUM';
    return { verdict: 'UNKNOWN', reason, reasonCode, next: distinct([...remedies, seq('status')]) };
  }
  const heights = range === null ? ', which hold no blocks' : `, ${formatHeightRange('height', range.from, range.to)}`;
  const valid = `no violation on ${read} of ${nodes.length} nodes${heights}`;
  // A valid stream may still lag, or differ from the committed chain.
  const [fault] = findings.filter(({ code }) => code !== 'NODE_FENCED');
  if (fault !== undefined)
    return { ...assessmentOf(fault), reason: `${fault.reason}; ${valid}`, next: distinct(remedies) };
  const doubts = unread.length > 0 ? unread : verified.untold;
  if (doubts.length === 0) return assessOutcome(outcome, () => valid);
  return { verdict: 'WARN', reason: [...doubts, valid].join('; '), reasonCode: 'NODE_DOWN', next: [seq('status')] };
}

/**
 * Lag, and an unreachable minority of the nodes, leave it 0. `own` is without the findings about the whole cluster,
 * because their verdict would hide that the streams are unchecked.
 */
function exitOf({ total, range }: Verified, outcome: Outcome, own: Assessment): ExitCode {
  if (total > 0 || outcome.result === 'damaged') return EXIT.no;
  if (own.verdict === 'UNKNOWN' && own.reasonCode !== 'NOT_COMPARED') return EXIT.noQuorum;
  return range !== null && range.from > range.to ? EXIT_OF_OUTCOME.unchecked : EXIT.ok;
}

/** `seq repair verify` passes only if the verifier does, whatever the repair plan says. */
export function requireIntact(result: ResultOf<'repair.verify'>, verified: Verified): ResultOf<'repair.verify'> {
  const outcome = outcomeOfStreams(verified);
  if (result.exit !== EXIT.ok || outcome.result === 'intact') return result;
  const { next, ...verdict } = assessOutcome(outcome, () => '');
  return { ...result, data: { ...result.data, ...verdict, result: 'not-repaired' }, verdict, next, exit: EXIT.no };
}

export function verifyResult(verified: Verified): ResultOf<'stream.verify'> {
  const { view, range, violations, total, nodes } = verified;
  const unread = nodes.filter((n) => !n.verified).map(({ id }) => `${id} ${whyUnread(verified, id)}`);
  const read = nodes.length - unread.length;
  const outcome = outcomeOfStreams(verified);
  const own = judgeVerified(verified, unread, outcome);
  const { next, ...verdict } = withStandstill(own, saidByAll(view));
  return {
    data: { cluster: view.cluster, range: rangeData(range), total, violations, nodes, next },
    verdict,
    next,
    exit: exitOf(verified, outcome, own),
    items: violations,
    warnings: [...unread.map((text) => `${text}, so it was not verified`), ...verified.untold],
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
