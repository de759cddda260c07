// The findings and notices of the cluster report, as `seq status` and `seq check all` list them. Pure.
import { duration } from '../../../core/base/duration.js';
import { advice, isSeq, type NextStep } from '../../../core/base/steps.js';
import { overallVerdict, type ScopedReport } from '../../../core/inspect/survey/scoped-report.js';
import { isCauseOf, type ClusterFinding, type ClusterNotice } from '../../../core/inspect/view/cluster-report.js';
import { foldConsequences } from '../../../core/inspect/view/planner/consequences.js';
import { findingText, withoutRepetitions } from '../../../core/inspect/view/report-text.js';
import {
  describeWork,
  isNoticeOfWork,
  isTimed,
  WORK_CODES,
  workSteps,
  type UnfinishedWork,
} from '../../../core/inspect/view/unfinished.js';
import { count } from '../../../core/inspect/view/words.js';
import type { Data } from '../../output/outputs.js';
import { allKeys } from '../all-keys.js';
import type { ListedFinding } from '../result.js';

type Found = ClusterNotice & Partial<ClusterFinding>;

/** These may be the only sign of a second chain, so no screen is too small for them. */
const PINNED_CODES = ['STORE_FOREIGN', 'START_BLOCKED'];
/** A younger finding is simply "now". */
const MIN_SHOWN_AGE_MS = 60_000;

/** A root cause is left out where the text of its effect begins with it. Each finding comes with its added clauses. */
function selectFindings({ findings, notices, counted: [first] }: ScopedReport, isBrief: boolean): Map<Found, string[]> {
  const others = [...findings, ...notices].filter(
    (one) => one !== first && !findings.some((effect) => isCauseOf(one, effect)),
  );
  const all = first ? [first, ...others] : others;
  return isBrief ? foldConsequences(all, first) : new Map(all.map((one) => [one, []]));
}

/** The clauses of a terminal's first line. */
export function briefHeadline(report: ScopedReport): string[] {
  const {
    briefClauses,
    counted: [first],
  } = report;
  const folded = first ? selectFindings(report, true).get(first)! : [];
  return [...briefClauses.with(-1, withAge(briefClauses.at(-1)!, first)), ...folded];
}

/** What follows the headline. */
export function listFindings(report: ScopedReport, ownLane: string, isBrief = false): ListedFinding[] {
  const { counted, headline } = report;
  const selected = selectFindings(report, isBrief);
  return [...selected.keys()].flatMap((one, at, all): ListedFinding | [] => {
    if (one === counted[0]) return [];
    const { verdict = 'NOTICE', code, lane } = one;
    const own = findingText(isBrief ? withoutRepetitions(one, all.slice(0, at)) : one, ownLane);
    const text = [own, ...selected.get(one)!].join('; ');
    const warning = lane === null || lane === ownLane ? text : `${code} in ${text}`;
    return {
      verdict,
      code,
      text: verdict === 'NOTICE' ? text : withAge(text, one),
      ...(verdict !== 'NOTICE' && { warning }),
      // Until the operator has chosen a chain, any other step could extend the wrong one.
      next: headline.reasonCode === 'FORKED' ? [] : verdict === 'NOTICE' ? one.next.map(withCondition) : one.next,
      isPinned: PINNED_CODES.includes(code),
      ...(verdict === 'NOTICE' && isNoticeOfWork(one) && { audience: 'programs' as const }),
    };
  });
}

/** A brief list leaves out how to extend a freeze or a hold, which needs a value from the operator. */
export function listUnfinished(all: readonly UnfinishedWork[], isBrief: boolean): ListedFinding[] {
  return all.map((work) => ({
    verdict: 'NOTICE',
    code: WORK_CODES[work.kind],
    text: describeWork(work),
    next: workSteps(isBrief && isTimed(work.kind) ? { ...work, continueWith: undefined } : work),
    isWork: true,
    audience: 'people',
  }));
}

/** An operator had a reason for a cordon or a freeze, which another finding may still show. */
function withCondition(step: NextStep): NextStep {
  return isSeq(step) && step.flags['undo'] ? advice('when it is no longer needed', step) : step;
}

function withAge(text: string, found: ClusterNotice | undefined): string {
  const ageMs = found?.ageMs ?? 0;
  return ageMs < MIN_SHOWN_AGE_MS ? text : `${text} (${beganText(ageMs, found?.isMinAge)})`;
}

function beganText(ageMs: number, isMin = false): string {
  return `began ${isMin ? 'at least ' : ''}${duration(ageMs)} ago`;
}

/** For `-o wide`. */
export function findingFacts({ findings }: ScopedReport): [string, string][] {
  return findings.map(({ code, subject, lanes, impact, ageMs, isMinAge }) => {
    const parts = [
      subject.kind === 'lane' ? code : `${code} of ${subject.kind} ${subject.id}`,
      ...(lanes.length > 1 ? [count(lanes.length, 'lane')] : []),
      ...(impact === 'callers' ? ['harms callers'] : []),
      ageMs === null ? 'start unknown' : beganText(ageMs, isMinAge),
    ];
    return ['finding', parts.join(', ')];
  });
}

/** The field `report` of a JSON document. */
export function reportData(report: ScopedReport): Data<'status'>['report'] {
  return {
    verdict: overallVerdict(report),
    findings: allKeys(report.findings),
    notices: allKeys(report.notices),
    unfinished: report.unfinished.map((work) => ({ ...work, next: workSteps(work) })),
  };
}
