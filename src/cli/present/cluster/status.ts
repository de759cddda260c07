// The Result of `seq status`: the cluster report, followed by the details of one lane or the table of many. Pure.
import type { Status } from '../../../core/inspect/report/status.js';
import { overallVerdict } from '../../../core/inspect/survey/scoped-report.js';
import type { ClusterNotice } from '../../../core/inspect/view/planner/cluster-report.js';
import { FindingSummary } from '../../../core/inspect/view/planner/consequences.js';
import { freezeNotice } from '../../../core/inspect/view/planner/freeze-notice.js';
import { summarizeCallers, withCallersOf } from '../../../core/inspect/view/sequencers/callers.js';
import { asSummary } from '../best-step.js';
import { allKeys } from '../all-keys.js';
import type { Fact, Result, ResultOf } from '../result.js';
import { callerFacts } from './callers.js';
import { laneDetails, type ClusterData } from './cluster-view.js';
import { windowFact } from './dedup-window.js';
import { locksData, withLocks } from './locks.js';
import { fleetDetails, groupTable } from './overview.js';
import {
  causeSteps,
  entryClauses,
  findingFacts,
  listFindings,
  listUnfinished,
  reportData,
  selectFindings,
} from './report.js';
import {
  autoRecoveryOutlookOf,
  backgroundLines,
  restartSafetyOf,
  routineLineNames,
  statusLines,
  UNREAD_LANES,
} from './status-lines.js';

interface StatusDisplay {
  /** For a terminal, which shows only what needs attention. */
  isBrief?: boolean;
  /** The nodes of `--on`. The verdict covers all nodes. */
  on?: readonly string[] | null;
}

export function statusResult(read: Status, { isBrief = false, on = null }: StatusDisplay = {}): ResultOf<'status'> {
  const { fleet, own } = read;
  const status = fleet ? { ...read, others: { survey: fleet.survey, sources: [] }, report: fleet.report } : read;
  const powerCut = autoRecoveryOutlookOf(status);
  const summary = isBrief ? summarize(status) : undefined;
  const details = laneDetails(own.view, { restart: restartSafetyOf(status), powerCut }, on, summary);
  const { verdict, reason, counts } = status.others?.survey?.whole ?? UNREAD_LANES;
  const lanes = status.others ? { verdict, reason, counts } : undefined;
  const data = { findings: allKeys(status.report.counted), ...details.data, lanes };
  const ofFleet = fleet ? fleetDetails(fleet.survey, powerCut, summary).tables! : [];
  const tables = fleet && isBrief ? ofFleet : [...ofFleet, ...details.tables!];
  const wideFacts = [...details.wideFacts!, windowFact([own.view, ...(status.others?.survey?.lanes ?? [])])];
  return withReport({ ...details, data, tables, wideFacts }, status, summary);
}

/** For `--lanes`. */
export function fleetStatusResult(status: Status, { isBrief = false }: StatusDisplay = {}): ResultOf<'lane.ls'> {
  const summary = isBrief ? summarize(status) : undefined;
  return withReport(fleetDetails(status.others!.survey!, autoRecoveryOutlookOf(status), summary), status, summary);
}

function withReport<Details, Row>(
  details: Result<Details, Row>,
  status: Status,
  summary: FindingSummary | undefined,
): Result<Details & ClusterData, Row> {
  const { own, others, report } = status;
  const isBrief = summary !== undefined;
  const first = leadingFinding(report) && summary?.entries[0];
  const listed = listFindings(report, own.name, summary?.entries.slice(first ? 1 : 0));
  const unfinished = report.unfinished.filter(({ fault, lanes }) => !(fault && summary?.describes(fault, lanes)));
  const processes = status.processes?.map((one) => withCallersOf(own.name, one)) ?? [];
  const callers = summarizeCallers([...own.view.sequencers, ...processes]);
  const groups = others?.survey?.groups ?? [];
  const tables = [...(details.tables ?? [])];
  // Only the list of lanes says which lanes a group has.
  const areLanesUnknown = Boolean(others?.survey?.silent.length) && groups.every(({ lanes }) => lanes === 0);
  // A full screen loses its last tables first, and the groups name their sequencers.
  if (groups.length > 0 && !(isBrief && areLanesUnknown))
    tables.splice(isBrief ? 1 : tables.length, 0, groupTable(groups, isBrief));
  const { next, ...headline } = report.headline;
  const [counted] = report.counted;
  const counts = counted && report.summary ? [report.summary] : [];
  const clauses = first ? [...counts, ...entryClauses(first, own.name)] : report.clauses;
  const clusterData: ClusterData = {
    ...callers,
    groups: groups.length > 0 ? groups : undefined,
    report: reportData(report),
    recent: status.recent ?? null,
    ...locksData(status.locks),
  };
  const result: Result<Details & ClusterData, Row> = {
    ...details,
    data: { ...details.data, ...clusterData },
    verdict: { ...headline, reason: clauses.join('; ') },
    reasonClauses: clauses,
    terminalVerdict: overallVerdict(report),
    next: details.next ?? (first && counted && first.found.key !== counted.key ? first.found.next : next),
    nextOfCauses: first ? [counted ? [] : first.found.next, ...causeSteps(first)] : [],
    findings: [
      ...listed.filter(({ verdict }) => verdict !== 'NOTICE'),
      ...listUnfinished(unfinished, isBrief),
      ...listed.filter(({ verdict }) => verdict === 'NOTICE'),
    ],
    warnings: [...listed.flatMap(({ warning }) => warning ?? []), ...(details.warnings ?? [])],
    facts: [
      ...statusLines(status, summary),
      ...listed.filter(({ verdict }) => verdict === 'NOTICE').map(({ text }): Fact => ['notice', text, null]),
    ],
    routineFacts: routineLineNames(status),
    wideFacts: [
      ...(details.wideFacts ?? []),
      ...backgroundLines(status),
      ...findingFacts(report),
      ...callerFacts(callers),
    ],
    tables,
  };
  return withLocks(isBrief ? asSummary(result) : result, status.locks);
}

/** What a terminal begins with, unless the cluster simply works. */
function leadingFinding({ counted, unfinished, healthy }: Status['report']): ClusterNotice | undefined {
  return counted[0] ?? freezeNotice(unfinished, healthy);
}

function summarize({ report }: Status): FindingSummary {
  return new FindingSummary(selectFindings({ ...report, notices: briefNotices(report) }, leadingFinding(report)));
}

/** Past failovers get no step beside a present fault, and say nothing about a missing quorum. */
function briefNotices({ notices, headline }: Status['report']): Status['report']['notices'] {
  return notices.flatMap((one) => {
    if (one.code !== 'LEADER_FLAPPING' || headline.verdict === 'OK') return one;
    return headline.reasonCode === 'NO_QUORUM' ? [] : { ...one, next: [] };
  });
}
