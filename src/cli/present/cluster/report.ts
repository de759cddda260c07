// The findings and notices of the cluster report, as `seq status` and `seq check all` list them. Pure.
import { duration } from '../../../core/text/duration.js';
import { advice, isSeq, type NextStep } from '../../../core/errors/steps.js';
import { overallVerdict, type ScopedReport } from '../../../core/inspect/survey/scoped-report.js';
import {
  isCauseOf,
  type ClusterFinding,
  type ClusterNotice,
} from '../../../core/inspect/view/planner/cluster-report.js';
import type { SummaryEntry } from '../../../core/inspect/view/planner/consequences.js';
import { addedClauses, findingClauses, findingText } from '../../../core/inspect/view/text/report-text.js';
import {
  describeWork,
  isNoticeOfWork,
  isTimed,
  WORK_CODES,
  workSteps,
  type UnfinishedWork,
} from '../../../core/inspect/view/unfinished.js';
import { formatCount } from '../../../core/inspect/view/text/words.js';
import type { Data } from '../../output/outputs.js';
import { allKeys } from '../all-keys.js';
import type { ListedFinding } from '../result.js';

type Found = ClusterNotice & Partial<ClusterFinding>;

/** These may be the only sign of a second chain, so no screen is too small for them. */
const PINNED_CODES = ['STORE_FOREIGN', 'START_BLOCKED'];
/** A younger finding is simply "now". */
const MIN_SHOWN_AGE_MS = 60_000;

/** The findings that are listed, with that of the headline first. */
export function selectFindings(
  { findings, notices, counted }: ScopedReport,
  first: Found | undefined = counted[0],
): Found[] {
  // A root cause is left out where the text of its effect begins with it.
  const others = [...findings, ...notices].filter(
    (one) => one !== first && !findings.some((effect) => isCauseOf(one, effect)),
  );
  return first ? [first, ...others] : others;
}

export function entryClauses(entry: SummaryEntry, ownLane: string): string[] {
  const { found } = entry;
  const own = findingClauses(found, ownLane);
  const dated = found.verdict ? own.with(-1, withAge(own.at(-1)!, found)) : own;
  return [...dated, ...addedClauses(entry, ownLane)];
}

/** The steps that an entry has besides those of its finding. The advice for the same error would only be a repeat. */
export function causeSteps({ causes, alike }: SummaryEntry): (readonly NextStep[])[] {
  const commands = alike.map(({ next }) => next.slice(0, 1).filter(({ kind }) => kind !== 'advice'));
  return [...causes.map(({ next }) => next), ...commands];
}

/** What follows the headline. Without the `entries` of a terminal below it, every finding has its own. */
export function listFindings(
  report: ScopedReport,
  ownLane: string,
  entries?: readonly SummaryEntry[],
): ListedFinding[] {
  const all =
    entries ??
    selectFindings(report)
      .slice(report.counted.length > 0 ? 1 : 0)
      .map((found) => ({ found, causes: [], alike: [], results: [] }));
  return all.map((entry): ListedFinding => {
    const { found, causes } = entry;
    const { verdict = 'NOTICE', code, lane, next } = found;
    const text = findingText(found, ownLane);
    return {
      verdict,
      code,
      text: entryClauses(entry, ownLane).join('; '),
      ...(verdict !== 'NOTICE' && { warning: lane === null || lane === ownLane ? text : `${code} in ${text}` }),
      // Until the operator has chosen a chain, any other step could extend the wrong one.
      next: report.headline.reasonCode === 'FORKED' ? [] : verdict === 'NOTICE' ? next.map(withCondition) : next,
      nextOfCauses: causeSteps(entry),
      isPinned: [found, ...causes].some((one) => PINNED_CODES.includes(one.code)),
      ...(verdict === 'NOTICE' && isNoticeOfWork(found) && { audience: 'programs' as const }),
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
    // No notice tells programs of a rollout.
    ...(work.kind !== 'rollout' && { audience: 'people' as const }),
  }));
}

/** An operator had a reason for a cordon or a freeze, which another finding may still show. */
function withCondition(step: NextStep): NextStep {
  return isSeq(step) && step.flags['undo'] ? advice('when it is no longer needed', step) : step;
}

function withAge(text: string, found: ClusterNotice): string {
  const ageMs = found.ageMs ?? 0;
  return ageMs < MIN_SHOWN_AGE_MS ? text : `${text} (${beganText(ageMs, found.isMinAge)})`;
}

function beganText(ageMs: number, isMin = false): string {
  return `began ${isMin ? 'at least ' : ''}${duration(ageMs)} ago`;
}

/** For `-o wide`. */
export function findingFacts({ findings }: ScopedReport): [string, string][] {
  return findings.map(({ code, subject, lanes, impact, ageMs, isMinAge }) => {
    const parts = [
      subject.kind === 'lane' ? code : `${code} of ${subject.kind} ${subject.id}`,
      ...(lanes.length > 1 ? [formatCount(lanes.length, 'lane')] : []),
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
