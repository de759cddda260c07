// `seq stream diff` → Result. Pure. The names in `data` are a contract (schemas/stream.diff.json).
import { distinct, seq } from '../../../core/errors/steps.js';
import { ok, type Assessment } from '../../../core/errors/verdicts.js';
import { straysText } from '../../../core/inspect/stream/strays.js';
import type { Diff } from '../../../core/inspect/stream/matrix-diff.js';
import type { ResultOf, Table } from '../result.js';
import { rangeData } from '../range.js';
import { streamFindings } from '../../../core/inspect/stream/stream-findings.js';
import { saidByAll, withStandstill } from '../../../core/inspect/view/standstill.js';
import { formatCount, formatHeightRange } from '../../../core/inspect/view/text/words.js';
import { strayTables } from './stream-matrix.js';

export const DIFFERENCE_COLUMNS: Table['columns'] = [
  { key: 'height', align: 'right' },
  { key: 'node' },
  { key: 'kind' },
  { key: 'has' },
  { key: 'wanted' },
];

const SENTENCES: Record<Diff['differences'][number]['kind'], string> = {
  lacks: 'lacks that block',
  hole: 'has a hole there',
  other: 'holds a different block',
  damaged: 'holds a damaged block',
  unknown: 'could not be compared',
};

function judgeDiff(
  { view, range, compared, differences, total, untold, strays }: Diff,
  on: readonly string[],
): Assessment {
  const what = `${on[0]} and ${on[1] ?? 'the committed chain'}`;
  const outside = straysText(strays.found);
  if (outside !== '' && total === untold)
    return { verdict: 'WARN', reason: outside, reasonCode: 'STRAY', next: [seq('stream verify')] };
  const [first] = differences;
  if (first === undefined)
    return ok(
      range === null
        ? `${what} have no heights to compare`
        : `${what} agree at ${formatHeightRange('height', range.from, range.to)}`,
    );
  const findings = streamFindings(view, on);
  const isDamage = differences.some(({ kind }) => kind === 'damaged' || kind === 'hole');
  const hasRival = first.kind === 'other' || first.kind === 'damaged';
  const remedies = [...findings.flatMap(({ next }) => next), ...(isDamage ? [seq('repair')] : [])];
  const next = distinct([...remedies, seq('stream inspect', { height: first.height, data: hasRival })]);
  const cause = findings.slice(0, 1).map(({ reason }) => reason);
  const notCompared = `could not be compared at ${untold} of ${formatCount(compared, 'height')}`;
  if (total === untold) {
    const reason = [`${what} ${notCompared}, first at ${first.height}`, ...cause].join('; ');
    return { verdict: 'UNKNOWN', reason, reasonCode: 'NOT_COMPARED', next };
  }
  const differing = differences.find(({ kind }) => kind !== 'unknown');
  const reason = [
    `${what} differ at ${total - untold} of ` +
      `${formatCount(compared, 'height')}${differing ? `, first at ${differing.height}` : ''}`,
    ...(cause.length > 0 || differing === undefined ? cause : [`${differing.node} ${SENTENCES[differing.kind]}`]),
    ...(untold === 0 ? [] : [`they ${notCompared}`]),
    ...(outside === '' ? [] : [outside]),
  ].join('; ');
  const isConflict = findings.some(({ code }) => code === 'CONFLICT');
  return { verdict: isConflict ? 'CRIT' : 'WARN', reason, reasonCode: 'DIFFERENT', next };
}

export function diffResult(diff: Diff, on: readonly string[]): ResultOf<'stream.diff'> {
  const { view, range, compared, differences, total, strays } = diff;
  const { next, ...verdict } = withStandstill(judgeDiff(diff, on), saidByAll(view));
  return {
    data: {
      cluster: view.cluster,
      on,
      against: on[1] ?? 'committed',
      range: rangeData(range),
      compared,
      total,
      differences,
      strays: strays.found,
      next,
    },
    verdict,
    next,
    items: differences,
    warnings: strays.untold,
    tables: [
      {
        columns: DIFFERENCE_COLUMNS,
        rows: differences.map(({ height, node, kind, has, wanted }) => ({
          height,
          node,
          kind,
          has: has?.slice(0, 16),
          wanted: wanted?.slice(0, 16),
        })),
      },
      ...strayTables(strays.found),
    ],
    meta: { nodesAsked: view.configured, nodesAnswered: view.answered, quorum: view.quorum },
  };
}
