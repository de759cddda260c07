// The Result of `seq status`: the cluster report, followed by the details of one lane or the table of many. Pure.
import { DEFAULT_LANE } from '../../../core/base/default-lane.js';
import type { Status } from '../../../core/inspect/report/status.js';
import type { Overview } from '../../../core/inspect/survey/overview.js';
import { overallVerdict } from '../../../core/inspect/survey/scoped-report.js';
import { countsText } from '../../../core/inspect/survey/whole.js';
import { summarizeCallers, withCallersOf } from '../../../core/inspect/view/callers.js';
import { findDelays } from '../../../core/inspect/view/delays.js';
import { fleetLoadText, laneLoad, loadText } from '../../../core/inspect/view/lane-load.js';
import { powerCutOfAll } from '../../../core/inspect/view/power-cut.js';
import { restartSafety, unsafeRestart } from '../../../core/inspect/view/restart-safety.js';
import { asSummary } from '../best-step.js';
import type { Data } from '../../output/outputs.js';
import { allKeys } from '../all-keys.js';
import type { Result, ResultOf } from '../result.js';
import { callerFacts } from './callers.js';
import { briefDetails, isShownInDetails, laneDetails, type ClusterData, type ClusterFacts } from './cluster-view.js';
import { locksData, withLocks } from './locks.js';
import { fleetDetails, groupTable } from './overview.js';
import { findingFacts, listFindings, listUnfinished, reportData, withAge } from './report.js';

interface StatusDisplay {
  /** For a terminal, which shows only what needs attention. */
  isBrief?: boolean;
  /** The nodes of `--on`. The verdict covers all nodes. */
  on?: readonly string[] | null;
}

export function statusResult(status: Status, display: StatusDisplay = {}): ResultOf<'status'> {
  const { fleet, own } = status;
  if (fleet === undefined) return withReport(ownLaneDetails(status, clusterFacts(status), display), status, display);
  const { survey, report } = fleet;
  const shown = { ...status, others: { survey, sources: survey.sources }, report };
  const facts = clusterFacts(shown);
  const ofLane = ownLaneDetails(shown, facts, display);
  const { isBrief = false } = display;
  const ofFleet = fleetDetails(survey, facts, { isBrief, autoRecover: own.view.autoRecover });
  const tables = ofFleet.tables ?? [];
  if (!isBrief) return withReport({ ...ofLane, tables: [...tables, ...(ofLane.tables ?? [])] }, shown, display);
  const ofLaneNamed = (...names: string[]) => ofLane.facts?.filter(([name]) => names.includes(name)) ?? [];
  const allFacts = [
    ...ofLaneNamed('cluster', ...(report.findings.length > 0 ? ['lanes'] : [])),
    ...(ofFleet.facts ?? []).filter(([name]) => name !== 'power cut' && (name !== 'load' || hasLeader(survey))),
    ...ofLaneNamed('restart', 'power cut', 'format'),
  ];
  return withReport({ ...ofLane, facts: allFacts, tables }, shown, display);
}

function hasLeader({ lanes }: Overview): boolean {
  return lanes.some(({ leader }) => leader !== null);
}

/** For `--lanes`. */
export function fleetStatusResult(status: Status, { isBrief = false }: StatusDisplay = {}): ResultOf<'lane.ls'> {
  const { own, others } = status;
  const details = fleetDetails(others!.survey!, clusterFacts(status), { isBrief, autoRecover: own.view.autoRecover });
  return withReport(details, status, { isBrief });
}

function withReport<Details, Row>(
  details: Result<Details, Row>,
  status: Status,
  { isBrief = false }: StatusDisplay,
): Result<Details & ClusterData, Row> {
  const { own, others, isPattern, report } = status;
  const findings = report.findings.filter((one) => !isBrief || isPattern || !isShownInDetails(one, own.view));
  const notices = isBrief ? briefNotices(report) : report.notices;
  const listed = listFindings({ ...report, findings, notices }, own.name);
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
  const clusterData: ClusterData = {
    ...callers,
    groups: groups.length > 0 ? groups : undefined,
    report: reportData(report),
    ...locksData(status.locks),
  };
  const result: Result<Details & ClusterData, Row> = {
    ...details,
    data: { ...details.data, ...clusterData },
    verdict: {
      ...headline,
      ...(isBrief && { reason: withAge(headline.reason, report.counted[0]) }),
    },
    terminalVerdict: overallVerdict(report),
    next: details.next ?? next,
    findings: [
      ...listed.filter(({ verdict }) => verdict !== 'NOTICE'),
      ...listUnfinished(report.unfinished, isBrief),
      ...listed.filter(({ verdict }) => verdict === 'NOTICE'),
    ],
    warnings: [...listed.flatMap(({ warning }) => warning ?? []), ...(details.warnings ?? [])],
    facts: [
      ...(details.facts ?? []),
      ...listed.filter(({ verdict }) => verdict === 'NOTICE').map(({ text }): [string, string] => ['notice', text]),
    ],
    terminalFacts: { ...details.terminalFacts, notice: null },
    wideFacts: [...(details.wideFacts ?? []), ...findingFacts(report), ...callerFacts(callers)],
    tables,
  };
  return withLocks(isBrief ? asSummary(result) : result, status.locks);
}

/** Past failovers get no step beside a present fault, and say nothing about a missing quorum. */
function briefNotices({ notices, headline }: Status['report']): Status['report']['notices'] {
  return notices.flatMap((one) => {
    if (one.code !== 'LEADER_FLAPPING' || headline.verdict === 'OK') return one;
    return headline.reasonCode === 'NO_QUORUM' ? [] : { ...one, next: [] };
  });
}

function clusterFacts({ own: { name, view }, others, isPattern }: Status): ClusterFacts {
  const load = laneLoad(view);
  if (others === null) {
    // Without a quorum, nothing shows whether the cluster has other lanes.
    const mayHaveOthers = name === DEFAULT_LANE && view.verdict !== 'OK' && view.verdict !== 'WARN';
    const powerCut = mayHaveOthers ? powerCutOfAll(view.powerCut, undefined) : view.powerCut;
    return { restart: restartSafety(view), powerCut, load: loadText(load), delays: findDelays(view) };
  }
  const { survey } = others;
  const unsafe = survey?.restartUnsafe ?? 'the other lanes were not read';
  const open = survey?.lanes.filter(({ state }) => state === 'open');
  return {
    restart: unsafe === '' ? restartSafety(view) : unsafeRestart(unsafe),
    powerCut: powerCutOfAll(view.powerCut, survey?.manual),
    load: open ? fleetLoadText(isPattern ? open : [{ name, load }, ...open]) : 'unknown',
    delays: [...findDelays(view), ...(survey?.delays ?? [])],
  };
}

const UNREAD = { verdict: 'UNKNOWN', reason: 'reading the lanes timed out', counts: null } as const;

function ownLaneDetails(
  { own, others, report }: Status,
  facts: ClusterFacts,
  display: StatusDisplay,
): Result<Omit<Data<'status'>, keyof ClusterData>> {
  const full = laneDetails(own.view, facts, display.on ?? null);
  const details = display.isBrief ? briefDetails(full, own.view, facts) : full;
  const data = { findings: allKeys(report.counted), ...details.data, lanes: undefined };
  if (others === null) return { ...details, data };
  const { verdict, reason, counts } = others.survey?.whole ?? UNREAD;
  return {
    ...details,
    data: { ...data, lanes: { verdict, reason, counts } },
    facts: [...(details.facts ?? []), ['lanes', reason]],
    terminalFacts: { ...details.terminalFacts, ...(counts && { lanes: ['lanes', countsText(counts)] }) },
  };
}
