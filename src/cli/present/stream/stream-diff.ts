// `seq stream diff` → Result. Pure. The names in `data` are a contract (schemas/stream.diff.json).
import { seq } from '../../../core/base/steps.js';
import { straysText } from '../../../core/inspect/stream/strays.js';
import type { Diff } from '../../../core/inspect/stream/matrix-diff.js';
import type { Result, Table } from '../result.js';
import { rangeData } from '../range.js';
import { strayTables, unlessStandstill } from './stream-matrix.js';

export const DIFFERENCE_COLUMNS: Table['columns'] = [
  { key: 'height', align: 'right' },
  { key: 'node' },
  { key: 'kind' },
  { key: 'has' },
  { key: 'wanted' },
];

const SENTENCES: Record<Diff['differences'][number]['kind'], string> = {
  lacks: 'lacks it',
  hole: 'has a hole there',
  other: 'holds another block',
  damaged: 'is damaged there',
  unknown: 'cannot be told',
};

export function diffResult(diff: Diff, on: readonly string[]): Result {
  const { view, range, compared, differences, total, strays } = diff;
  const what = on.length === 1 ? `${on[0]} and the committed chain` : `${on[0]} and ${on[1]}`;
  const first = differences[0];
  const differ = differences.find((one) => one.kind !== 'unknown');
  const untold =
    diff.untold === 0
      ? ''
      : `${diff.untold} of ${compared} heights could not be compared, the first is ` +
        `${differences.find((one) => one.kind === 'unknown')?.height ?? first?.height}`;
  const outside = straysText(strays.found);
  const found =
    outside !== '' && total === diff.untold
      ? { verdict: 'WARN' as const, reason: outside, reasonCode: 'STRAY' }
      : total === 0
        ? {
            verdict: 'OK' as const,
            reason:
              range === null
                ? `${what}: nothing to compare`
                : `${what} are the same at ${compared} heights (${range.from} to ${range.to})`,
            reasonCode: 'OK',
          }
        : total === diff.untold
          ? {
              verdict: 'UNKNOWN' as const,
              reason: `${what}: ${untold}: ${first?.node} ${SENTENCES.unknown}`,
              reasonCode: 'NOT_COMPARED',
            }
          : {
              verdict: 'WARN' as const,
              reason:
                `${what} differ at ${total - diff.untold} of ${compared} heights` +
                (differ === undefined ? '' : `, first at ${differ.height}: ${differ.node} ${SENTENCES[differ.kind]}`) +
                (untold === '' ? '' : `; ${untold}`) +
                (outside === '' ? '' : `; ${outside}`),
              reasonCode: 'DIFFERENT',
            };
  const steps =
    first === undefined
      ? outside === ''
        ? []
        : [seq('stream verify')]
      : [
          seq('stream inspect', { height: first.height }),
          ...(view.leader === null ? [seq('status')] : [seq('status', { watch: true })]),
        ];
  const { next, ...verdict } = unlessStandstill(view, { ...found, next: steps });
  return {
    data: {
      cluster: view.cluster,
      on,
      against: on.length === 1 ? 'committed' : on[1],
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
