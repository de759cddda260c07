// The findings and notices of the cluster report, as `seq status` and `seq check all` list them. Pure.
import { duration } from '../../../core/base/duration.js';
import { namesText } from '../../../core/base/names-text.js';
import { advice, isSeq, type NextStep } from '../../../core/base/steps.js';
import { overallVerdict, type ScopedReport } from '../../../core/inspect/survey/scoped-report.js';
import { isCauseOf, type ClusterFinding, type ClusterNotice } from '../../../core/inspect/view/cluster-report.js';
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

/** These may be the only sign of a second chain, so no screen is too small for them. */
const PINNED_CODES = ['STORE_FOREIGN', 'START_BLOCKED'];
/** A younger finding is simply "now". */
const MIN_SHOWN_AGE_MS = 60_000;

/** What follows the headline. A root cause is left out where the text of its effect begins with it. */
export function listFindings(
  { findings, notices, counted, headline }: ScopedReport,
  ownLane: string,
  isBrief = false,
): ListedFinding[] {
  return [...findings.filter((one) => one !== counted[0]), ...notices]
    .filter((one) => !findings.some((effect) => isCauseOf(one, effect)))
    .flatMap((one: ClusterNotice & Partial<ClusterFinding>, at, all): ListedFinding | [] => {
      const { verdict = 'NOTICE', code, lane } = one;
      const repeats = isBrief ? withSameError(one, [...counted.slice(0, 1), ...all]).slice(1) : [];
      if (repeats.includes(one)) {
        const text = `${code} also on ${namesText(repeats.map(({ subject }) => subject.id))}, for the same reason`;
        return one === repeats[0] ? { verdict, code, text, next: [] } : [];
      }
      const above = [...counted.slice(0, 1), ...all.slice(0, at)];
      const text = findingText(isBrief ? withoutRepetitions(one, above) : one, ownLane);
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

function withSameError({ code, sharedError }: ClusterNotice, all: readonly ClusterNotice[]): ClusterNotice[] {
  return sharedError ? all.filter((one) => one.code === code && one.sharedError === sharedError) : [];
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

export function withAge(text: string, found: ClusterNotice | undefined): string {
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
