// The state of a cluster: one word, one sentence, one stable code, and the next command. Pure. CRIT: the cluster does
// not write, or an invariant is broken. WARN: it writes, but it needs an operator. UNKNOWN: too few nodes answered.
// Findings are listed worst first, and planner/ decides their steps. docs/PROTOCOL.md sections 8 and 9.
import { assessFindings } from '../../errors/verdicts.js';
import type { ClusterView, Diagnosis, Finding, Notice, SummarizeOptions } from './cluster-view.js';
import { clusterFindings, isClusterMissing } from './findings/cluster.js';
import { LOCKS_ONLY, type Facts } from './findings/facts.js';
import { forkFindings } from './findings/fork.js';
import { withOutageCause } from './findings/outage.js';
import { declarationOf, TOPICS } from './findings/registry.js';
import { startFindings } from './findings/start-reports.js';
import { isFault, type LaneContext, type Observation } from './findings/topic.js';
import { planFinding } from './planner/lane-plan.js';
import { planSteps, stageOf } from './planner/stages.js';

export function judge(facts: Facts, options: SummarizeOptions): Diagnosis {
  const observations = runRules(facts, options);
  const told = new Set(observations.flatMap(({ toldAbsent = [] }) => toldAbsent.map(({ id }) => id)));
  const untoldFailures = facts.absent.filter(({ id, lastWord }) => lastWord !== undefined && !told.has(id));
  const { availability, service, notices } = planByKind(observations, { facts, options });
  const judgement = assessFindings(availability, healthyClauses(facts).join('; '));
  // Without a leader nothing repairs the nodes, so the plan has those steps too.
  const repairs = availability.map(({ next }) => next.filter((step) => stageOf(step) === 'repair'));
  const next = planSteps(judgement.next, judgement.reasonCode === 'NO_LEADER' ? repairs : []);
  const serviceFindings = service.length === 0 ? undefined : assessFindings(service, '').findings;
  return { untoldFailures, serviceFindings, notices, ...judgement, next };
}

function runRules(facts: Facts, options: SummarizeOptions): Observation[] {
  const ofCluster = clusterFindings(facts, options);
  const context = { facts, options, blocker: ofCluster[0] };
  const others = isClusterMissing(ofCluster, facts) ? [] : TOPICS.flatMap(({ rule }) => rule?.(context) ?? []);
  return [...forkFindings(facts, options), ...ofCluster, ...withOutageCause(others), ...startFindings(facts)];
}

function planByKind(observations: readonly Observation[], lane: LaneContext) {
  const groups = { availability: [] as Finding[], service: [] as Finding[], notices: [] as Notice[] };
  for (const one of observations) {
    const declared = declarationOf(one.code)!;
    const { impact = isFault(declared) ? declared.impact : undefined } = one;
    const planned = { ...planFinding(one, observations, lane), ...(impact && { impact }) };
    if (isFault(declared)) groups[declared.kind].push({ verdict: one.verdict ?? declared.severity, ...planned });
    else if (declared.kind === 'notice') groups.notices.push(planned);
  }
  return groups;
}

export function healthyClauses(view: Omit<ClusterView, keyof Diagnosis>, { isBrief = false } = {}): string[] {
  const { leader, committed, margin, locksOnly, configured, sequencers } = view;
  const state = locksOnly ? LOCKS_ONLY : `${leader?.id} leads in epoch ${leader?.epoch}`;
  const height = locksOnly ? '' : `, height ${committed?.height ?? 0} is committed`;
  return [
    isBrief ? state : `${state}${height}, ${configured} of ${configured} nodes agree`,
    ...(margin < 1 ? ['any node failure would stop the cluster'] : []),
    ...(sequencers.length === 1 ? ['there is no standby sequencer'] : []),
  ];
}
