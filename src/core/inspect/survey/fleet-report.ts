// The report that people get for a cluster whose default lane is only held by a fleet. Programs keep the report on the
// default lane, because its verdict and its fields are released. Pure.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { VERDICT_RANK } from '../../errors/verdicts.js';
import type { ClusterFinding } from '../view/planner/cluster-report.js';
import type { ClusterView, Finding } from '../view/cluster-view.js';
import { withServiceFindings } from '../view/service.js';
import type { Overview } from './overview.js';
import { reportForLane, scopeReport, type ScopedReport } from './scoped-report.js';
import { countsText } from './whole.js';

/** Whether the default lane takes no items, because it has only sequencers with `--lanes`, or is known to have none. */
export function isUnserved({ sequencers, absent, answered, quorum }: ClusterView): boolean {
  const known = [...sequencers, ...absent];
  return known.length > 0 ? known.every(({ lanes }) => lanes === 'many') : answered >= quorum;
}

/** Undefined unless the cluster is a fleet with open lanes. */
export function reportForFleet(
  defaultLane: ClusterView,
  survey: Overview | null | undefined,
): ScopedReport | undefined {
  const open = survey?.lanes.filter(({ state }) => state === 'open') ?? [];
  // If this command is cut off or locked out, only the default lane is read closely enough to show that.
  if (!survey || open.length === 0 || defaultLane.verdict === 'UNKNOWN' || !isUnserved(defaultLane)) return undefined;
  // A fleet takes the default lane only after some seconds, and announces itself there later still.
  if (defaultLane.sequencers.length + defaultLane.absent.length === 0 && !survey.hasFleet) return undefined;
  const view = withoutOwnLeadership(withServiceFindings(defaultLane), survey);
  // Without a quorum, the other lanes would only repeat the findings about the servers.
  const isOutage = view.reasonCode === 'NO_QUORUM';
  const sources = isOutage ? survey.sources.map((one) => ({ ...one, findings: [] })) : survey.sources;
  const report = reportForLane(DEFAULT_LANE, view, sources);
  // A fault of the whole fleet needs no list of lanes.
  const findings = report.findings.map((one): ClusterFinding => {
    const isOfAll = one.lane === DEFAULT_LANE && one.lanes.length > open.length;
    return isOfAll ? { ...one, lanes: [DEFAULT_LANE], harmedLanes: [] } : one;
  });
  const healthy = countsText(survey.whole.counts);
  return scopeReport({ ...report, findings }, { ownLane: DEFAULT_LANE, healthy, counts: () => true });
}

/** Who leads the default lane matters only while no other lane has as bad a fault of that kind. */
function withoutOwnLeadership(view: ClusterView, { report }: Overview): ClusterView {
  const worst = report.findings.find(isAboutLeadership);
  const isCovered = (one: Finding): boolean =>
    worst !== undefined && isAboutLeadership(one) && VERDICT_RANK[one.verdict] <= VERDICT_RANK[worst.verdict];
  const findings = view.findings.filter((one) => !isCovered(one));
  const next = findings[0] === view.findings[0] ? view.next : (findings[0]?.next ?? []);
  return { ...view, findings, next, notices: view.notices.filter(({ code }) => code !== 'LEADER_FLAPPING') };
}

function isAboutLeadership({ code }: { code: string }): boolean {
  return ['NO_LEADER', 'LEADER_SILENT', 'LEADER_STALLED', 'LEASE_CLOSING', 'NO_STANDBY'].includes(code);
}
