// Runs the checks over a set of lanes. They read every node, and the newest heights when the streams are checked. Each
// check has one answer: that of its worst lane.
import { readChunks, settledRange } from '../stream/chunks.js';
import { rowsOf, type MatrixRow } from '../stream/matrix.js';
import { readStrays } from '../stream/strays.js';
import type { Coverage, LaneSet, InspectedLane, Survey } from '../survey/survey.js';
import { countsText, judgeWhole, laneVerdict, worstFirst, type LaneVerdict, type Whole } from '../survey/whole.js';
import { metric, type CheckAnswer, type CheckName, type Thresholds } from '../view/check-answer.js';
import { saidByAll } from '../view/standstill.js';
import { isReportedBy, judgeCheck, withFinding, worstOf } from './check.js';
import { withServiceFindings } from '../view/service.js';
import type { ClusterView } from '../view/cluster-view.js';
import { isWorse, assessmentOf } from '../../errors/verdicts.js';
import { reportForLane, reportForPattern, type ScopedReport } from '../survey/scoped-report.js';
import { laneFindings, type LaneFindings } from '../view/planner/cluster-report.js';
import { findingText } from '../view/text/report-text.js';
import { formatCount } from '../view/text/words.js';

export interface CheckRequest {
  checks: readonly CheckName[];
  limits: Thresholds;
  /** How many of the newest heights to read in the streams. */
  depth: number;
}

export interface Checked extends Pick<Survey<unknown>, 'only' | 'silent'> {
  answers: CheckAnswer[];
  report: ScopedReport;
  whole: Whole;
  /** The lanes that are not OK, worst first. Like `whole`, it covers only the other lanes if there are any. */
  troubled: LaneVerdict[];
  /** Why the named lane cannot commit, if none of the checks that were run reports it. */
  unreported: string[];
}

/** The check of a stream reads blocks with their content, so fewer lanes are in memory at once. */
const AT_ONCE = 16;

/** `others`: the lanes that count besides the single lane of `set`. Its metrics remain those of that lane. */
export async function runChecks(set: LaneSet, request: CheckRequest, others?: LaneSet): Promise<Checked> {
  const { checks } = request;
  const [own, rest] = await Promise.all([checkLanes(set, request), others && checkLanes(others, request)]);
  const { only, silent } = own;
  const { lanes, doubt } = rest ?? own;
  const verdicts = lanes.map(({ worst }) => worst).sort(worstFirst);
  const troubled = verdicts.filter(({ verdict }) => verdict !== 'OK');
  const coverage = checks.length > 1 ? 'all' : 'availability';
  const isMany = only === null || rest !== undefined;
  const outside = isMany && checks.includes('leader') ? await (others ?? set).outside('OK', coverage) : null;
  const whole = judgeWhole(verdicts, doubt);
  const sources = isMany ? [...lanes.map(({ source }) => source), ...(outside?.sources ?? [])] : [];
  const report = only ? reportForLane(only.name, only.view, sources) : reportForPattern(sources, whole.counts);
  const answers = checks.map((check, at): CheckAnswer => {
    if (!isMany) return own.lanes[0]!.answers[at]!;
    const each = lanes.map(({ worst, answers: ofLane }) => laneVerdict(worst.name, ofLane[at]!));
    const ofLanes = answerForLanes(check, judgeWhole(each, doubt), report, coverage);
    return only === null ? ofLanes : withOtherLanes(own.lanes[0]!.answers[at]!, ofLanes);
  });
  const checked = [...own.lanes, ...(rest?.lanes ?? [])];
  const leaderless = checks.includes('leader') ? 0 : checked.filter((lane) => lane.isLeaderless).length;
  const where = isMany ? ` in ${formatCount(leaderless, 'lane')}` : '';
  // The verdict of a single check covers only its subject, but a bare OK would hide an outage from a person.
  if (leaderless > 0)
    for (const answer of answers) answer.reason += `; there is no leader${where}, which this check does not cover`;
  const standing = only && saidByAll(only.view);
  const isReported = answers.some(({ reasonCode }) => reasonCode === standing?.code);
  const unreported = standing === null || isReported ? [] : [standing.reason];
  const reported = only && checks.length > 1 ? { ...only, view: withServiceFindings(only.view) } : only;
  return { only: reported, silent, answers, report, whole, troubled, unreported };
}

interface CheckedLane {
  answers: CheckAnswer[];
  source: LaneFindings;
  isLeaderless: boolean;
  worst: LaneVerdict;
}

async function checkLanes(set: LaneSet, request: CheckRequest): Promise<Survey<CheckedLane>> {
  if (request.checks.length > 1) await set.readHosts?.();
  return set.survey(
    async (lane) => {
      const answers = await checkLane(set, lane, request);
      const view = withServiceFindings(lane.view);
      return {
        answers,
        source: laneFindings(lane.name, lane.view),
        isLeaderless: isLeaderless(lane.view),
        worst: laneVerdict(lane.name, worstOf(answers, view.reasonCode)),
      };
    },
    request.checks.includes('stream') ? AT_ONCE : undefined,
  );
}

function withOtherLanes(own: CheckAnswer, others: CheckAnswer): CheckAnswer {
  const { verdict, reason, reasonCode, next } = others;
  return isWorse(others, own) ? { ...own, verdict, reason, reasonCode, next } : own;
}

function answerForLanes(check: CheckName, whole: Whole, { counted }: ScopedReport, coverage: Coverage): CheckAnswer {
  const { verdict, reason, reasonCode, next, counts } = whole;
  const metrics = Object.entries(counts).map(([word, lanes]) => metric(`lanes_${word.toLowerCase()}`, lanes));
  const found = counted.find(({ lane, code }) =>
    lane === null ? check === 'leader' : coverage === 'all' && isReportedBy(check, code),
  );
  if (found === undefined || isWorse(whole, found)) return { check, verdict, reason, reasonCode, next, metrics };
  return { check, ...assessmentOf(found), reason: `${countsText(counts)}; ${findingText(found)}`, metrics };
}

/** Without a quorum, every check fails and says why. */
function isLeaderless({ leader, findings }: ClusterView): boolean {
  return leader === null && findings.some(({ code }) => code === 'NO_LEADER' || code === 'LOCK_STUCK');
}

async function checkLane(set: LaneSet, lane: InspectedLane, request: CheckRequest): Promise<CheckAnswer[]> {
  const { nodes, view, probes } = lane;
  const { checks, depth, limits } = request;
  const reading = { ...set.options, nodes, probes };
  const rows: MatrixRow[] = [];
  const held = settledRange(view, probes);
  if (checks.includes('stream') && held !== null) {
    const from = Math.max(held.from, held.to - depth + 1);
    for await (const chunk of readChunks({ ...reading, from, to: held.to, newestFirst: false }))
      rows.push(...rowsOf(chunk, nodes, view.configured));
    reading.signal?.throwIfAborted();
  }
  const strays = checks.includes('stream') ? (await readStrays(reading)).found : [];
  const answers = checks.map((check) => judgeCheck(check, { view, probes, rows, strays }, limits));
  if (checks.length === 1) return answers;
  const { findings } = withServiceFindings(view);
  return answers.map((answer) =>
    withFinding(
      answer,
      findings.find(({ code }) => isReportedBy(answer.check, code)),
    ),
  );
}
