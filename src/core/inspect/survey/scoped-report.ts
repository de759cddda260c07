// The cluster report as a command presents it: which findings decide the verdict for the lanes that were asked about.
// Pure.
import { distinct, seq } from '../../errors/steps.js';
import { findingsOf, assessmentOf, ok, type Assessment, type Verdict } from '../../errors/verdicts.js';
import type { FleetMember } from '../../fleet/processes.js';
import type { StartFacts } from '../../format/node-records/start-report.js';
import { buildReport, laneFindings } from '../view/planner/cluster-report.js';
import type { ClusterFinding, ClusterReport, LaneFindings } from '../view/planner/cluster-report.js';
import type { ClusterView } from '../view/cluster-view.js';
import { observeReports } from '../view/findings/start-reports.js';
import { findingClauses } from '../view/text/report-text.js';
import { laneList, mergeWork, type UnfinishedWork } from '../view/unfinished.js';
import { healthyClauses } from '../view/verdict.js';
import { verb } from '../view/text/words.js';
import { countsText, judgeDrains, type Whole } from './whole.js';
import { reasonText } from '../view/text/statements.js';

export interface ScopedReport extends Omit<ClusterReport, 'verdict'> {
  /** The findings that count for the verdict and the exit code. The others are shown too. */
  counted: ClusterFinding[];
  headline: Assessment;
  /** What the reason of the headline is joined from. */
  clauses: string[];
  /** What precedes the worst finding in the headline. */
  summary?: string | undefined;
  /** What the headline says if no finding counts, apart from a freeze. */
  healthy: string[];
}

/** The only ways in which the reports on one lane, on a pattern and on a fleet differ. */
interface ReportScope {
  /** The lane that the reader is looking at. Without it, every lane is named. */
  ownLane?: string;
  counts: (one: ClusterFinding) => boolean;
  /** The headline if no finding counts. */
  healthy: string | string[];
  /** What precedes the worst finding in the headline. */
  summary?: string;
}

export function scopeReport(report: Omit<ClusterReport, 'verdict'>, scope: ReportScope): ScopedReport {
  const { findings, notices, unfinished } = report;
  const { ownLane, healthy, summary } = scope;
  const counted = findings.filter(scope.counts);
  const [first] = counted;
  const clauses = first
    ? [...(summary ? [summary] : []), ...findingClauses(first, ownLane ?? '')]
    : [describeFrozen(unfinished), healthy].flat();
  const isElsewhere = ownLane !== undefined && findings.length > 0 && first?.lane !== ownLane;
  const next = distinct([...(first?.next ?? []), ...(isElsewhere ? [seq('status', { lanes: '*' })] : [])]);
  const headline = { ...(first ? assessmentOf(first) : ok('')), reason: clauses.join('; '), next };
  return { findings, notices, unfinished, counted, headline, clauses, summary, healthy: [healthy].flat() };
}

/** For a command without `--lanes`. `others` are the other lanes, which only the default lane reports on. */
export function reportForLane(ownLane: string, view: ClusterView, others: readonly LaneFindings[] = []): ScopedReport {
  const own = laneFindings(ownLane, view);
  const report = buildReport([own, ...others.map((one) => withoutRepeats(one, own))]);
  return scopeReport(report, { ownLane, healthy: healthyClauses(view), counts: () => true });
}

/** For `--lanes`. The processes report on their hosts and callers only in the default lane, so that is shown too. */
export function reportForPattern(
  sources: readonly LaneFindings[],
  counts: Whole['counts'],
  defaultLane?: ClusterView,
): ScopedReport {
  const { findings: counted, notices, unfinished } = buildReport(sources);
  const ofHosts = buildReport(defaultLane ? [laneFindings('', defaultLane)] : []);
  const known = new Set([...counted, ...notices].flatMap(({ key, lane, code }) => (lane === null ? [key, code] : key)));
  const isNew = ({ key, code }: { key: string; code: string }): boolean => !known.has(key) && !known.has(code);
  const summary = countsText(counts);
  const ofProcesses = ofHosts.findings.filter((one) => isNew(one) && isAboutProcess(one));
  const healthy = ofProcesses.length === 0 ? summary : `${summary}, but the sequencers have warnings`;
  const report = {
    findings: [...counted, ...ofProcesses],
    notices: [...notices, ...ofHosts.notices.filter((one) => isNew(one) && one.code !== 'LEADER_FLAPPING')],
    unfinished: mergeWork([...ofHosts.unfinished.filter(({ kind }) => kind === 'cordon'), ...unfinished]),
  };
  return scopeReport(report, { healthy, summary, counts: (one) => !ofProcesses.includes(one) });
}

/** A freeze is planned, and scripts rely on its verdict being OK. So the words say that callers are refused. */
export function describeFrozen(unfinished: readonly UnfinishedWork[]): string[] {
  const frozen = unfinished.flatMap(({ kind, lanes }) => (kind === 'freeze' ? lanes : []));
  if (frozen.length === 0) return [];
  return [`${laneList(frozen)} ${verb(frozen, 'is', 'are')} frozen, so new items are refused`];
}

/** Also covers the findings that the verdict of `--lanes` leaves out, such as the warnings of a sequencer. */
export function overallVerdict({ headline, findings }: ScopedReport): Verdict {
  return headline.verdict === 'OK' ? (findings[0]?.verdict ?? 'OK') : headline.verdict;
}

/** The findings about a fleet's processes: those that drain, and those that cannot start. */
export function processFindings(processes: readonly FleetMember[], start: StartFacts | undefined): LaneFindings {
  const reports = (start ? observeReports(start) : []).map((one) => ({ ...one, reason: reasonText(one.statements) }));
  const foreign = reports.filter(({ code }) => code === 'STORE_FOREIGN');
  return {
    lane: null,
    findings: [...findingsOf(judgeDrains(processes)), ...foreign.map((one) => ({ ...one, verdict: 'WARN' as const }))],
    notices: reports.filter((one) => !foreign.includes(one)),
  };
}

function isAboutProcess({ subject }: ClusterFinding): boolean {
  return ['sequencer', 'backup', 'caller', 'store'].includes(subject.kind);
}

/** The default lane has the start reports too. */
function withoutRepeats(source: LaneFindings, own: LaneFindings): LaneFindings {
  if (source.lane !== null) return source;
  const codes = [...own.findings, ...(own.notices ?? [])].map(({ code }) => code);
  const isNew = ({ code }: { code: string }): boolean => !codes.includes(code);
  return { ...source, findings: source.findings.filter(isNew), notices: source.notices?.filter(isNew) ?? [] };
}
