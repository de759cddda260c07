// The checks over many lanes (`seq check … --lanes`). Each check has one answer: that of its worst lane.
import { checksOf, type CheckOptions } from '../report/check-read.js';
import { worstOf } from '../report/check.js';
import type { CheckAnswer, Metric } from '../view/check-answer.js';
import type { LaneList, LaneReader } from './reader.js';
import { judgeDrains, judgeWhole, withDrains, laneVerdict, worstFirst, type LaneVerdict, type Whole } from './whole.js';

/** The check of a stream reads blocks with their content, so fewer lanes are in memory at once. */
const AT_ONCE = 16;

/** `lanes`: those that are not OK, worst first. */
export async function checkLanes(
  reader: LaneReader,
  { entries, doubt }: LaneList,
  asked: Pick<CheckOptions, 'checks' | 'limits' | 'depth'>,
): Promise<{ answers: CheckAnswer[]; whole: Whole; lanes: LaneVerdict[] }> {
  const checked = await reader.each(
    entries,
    async ({ entry: { name }, nodes, view, probes }) => {
      const answers = await checksOf({ ...reader.options, ...asked, nodes }, view, probes);
      const worst = laneVerdict(name, worstOf(answers, view.reasonCode));
      return { worst, each: answers.map((answer) => laneVerdict(name, answer)) };
    },
    AT_ONCE,
  );
  const drains = asked.checks.includes('leader') ? judgeDrains(await reader.processes()) : null;
  const answers = asked.checks.map((check, at): CheckAnswer => {
    const whole = judgeWhole(
      checked.map(({ each }) => each[at]!),
      doubt,
    );
    const { verdict, reason, reasonCode, next, counts } = withDrains(whole, check === 'leader' ? drains : null);
    return { check, verdict, reason, reasonCode, next, metrics: Object.entries(counts).map(countMetric) };
  });
  const lanes = checked.map(({ worst }) => worst).sort(worstFirst);
  return { answers, whole: judgeWhole(lanes, doubt), lanes: lanes.filter(({ verdict }) => verdict !== 'OK') };
}

function countMetric([verdict, value]: [string, number]): Metric {
  return { name: `lanes_${verdict.toLowerCase()}`, of: '', value, unit: '', warn: null, crit: null };
}
