// The result of a command without `--lane` or `--lanes` in a cluster with several lanes. Pure.
import { EXIT } from '../../../core/errors/errors.js';
import { isWorse, ok } from '../../../core/errors/verdicts.js';
import { countsText } from '../../../core/inspect/survey/whole.js';
import { DEFAULT_LANE_NAME } from '../../../core/text/default-lane.js';
import type { AnyResult, ResultOf } from '../result.js';
import type { LaneAnswer, LaneListStyle } from './each-lane.js';

/**
 * Keeps the fields of the default lane's result, and lists the other lanes in `lanes`. The verdict, the steps, the
 * digest and the exit code are those of `all`, unless the other lanes add nothing to the default lane's own.
 */
export function withOtherLanes<Own extends AnyResult>(
  own: Own,
  all: ResultOf<'lanes'>,
  answers: readonly LaneAnswer[],
  { hasOnlyRows }: LaneListStyle,
): Own {
  const lanes = all.data.lanes.filter(({ name }) => name !== DEFAULT_LANE_NAME);
  const ownVerdict = own.verdict ?? ok('');
  const isAllRoutine = answers.every(({ name, isRoutine }) => isRoutine === true || name === DEFAULT_LANE_NAME);
  const isOwnEnough = isAllRoutine && all.exit === (own.exit ?? EXIT.ok) && !isWorse(all.verdict!, ownVerdict);
  const [rows, ...more] = all.tables ?? [];
  const others = { ...rows!, rows: rows!.rows.filter(({ lane }) => lane !== DEFAULT_LANE_NAME) };
  const tables = [...(own.tables ?? []), { title: 'lanes', ...others }, ...more];
  const warnings = [...(own.warnings ?? []), ...(all.warnings ?? [])];
  const data = { ...(own.data as object), lanes };
  if (isOwnEnough) {
    const counted = `${countsText(all.data.counts)}; the default lane: ${ownVerdict.reason}`;
    const verdict = own.verdict && ownVerdict.verdict === 'OK' ? { ...own.verdict, reason: counted } : own.verdict;
    return { ...own, verdict, data: { ...data, ...verdict }, tables, warnings };
  }
  const { verdict, next, exit, facts } = all;
  const { digest } = all.data;
  return {
    ...own,
    data: { ...data, ...verdict, next, ...(digest !== undefined && { digest }) },
    verdict,
    reasonClauses: undefined,
    // The default lane's facts would show a digest that confirms nothing.
    facts: facts ?? own.facts,
    text: undefined,
    next,
    exit,
    tables,
    warnings: hasOnlyRows && verdict!.verdict !== 'OK' ? [...warnings, verdict!.reason] : warnings,
  };
}
