// The state of a cluster: one word, one sentence, one stable code, and the next command. Pure. CRIT: the cluster does
// not write, or an invariant is broken. WARN: it writes, but it needs an operator. UNKNOWN: too few nodes answered.
// Findings are listed worst first, and plan.ts orders their steps. docs/PROTOCOL.md sections 8 and 9.
import { distinct, orExplain } from '../../base/steps.js';
import { judgeFindings } from '../../base/verdicts.js';
import type { Diagnosis, Finding, Notice, SummarizeOptions } from './cluster-view.js';
import { LOCKS_ONLY, type Facts } from './findings/facts.js';
import { clusterFindings } from './findings/cluster.js';
import { withoutCordonedHosts } from './findings/cordon.js';
import { withFork } from './findings/fork.js';
import { withGroup, withLanesFlag } from './findings/groups.js';
import { obstaclesTo } from './findings/hand-over.js';
import { declarationOf, TOPICS } from './findings/registry.js';
import { withRevivals } from './findings/revive.js';
import { withLostHosts, withRecovery } from './findings/roster.js';
import { isFault, type Observation } from './findings/topic.js';
import { withRetiredLast, withStoreDirectories } from './findings/known-stores.js';
import { withLockedStores, withStartReports } from './findings/start-reports.js';
import { planSteps, stageOf, withPreconditions } from './plan.js';

export function judge(facts: Facts, options: SummarizeOptions): Diagnosis {
  const observations = runRules(facts, options);
  const told = new Set(observations.flatMap(({ toldAbsent = [] }) => toldAbsent.map(({ id }) => id)));
  const untoldFailures = facts.absent.filter(({ id, lastWord }) => lastWord !== undefined && !told.has(id));
  const { availability, service, notices } = groupByKind(observations);
  const judgement = judgeFindings(availability, healthyText(facts));
  // Without a leader nothing repairs the nodes, so the plan has those steps too.
  const repairs = availability.map(({ next }) => next.filter((step) => stageOf(step) === 'repair'));
  const next = planSteps(judgement.next, judgement.reasonCode === 'NO_LEADER' ? repairs : []);
  const serviceFindings = service.length === 0 ? undefined : judgeFindings(service, '').findings;
  return { untoldFailures, serviceFindings, notices, ...judgement, next };
}

function runRules(facts: Facts, options: SummarizeOptions): Observation[] {
  // These are about the lane, even where they name a single node.
  const subject = { kind: 'lane', id: facts.lane } as const;
  const ofCluster = clusterFindings(facts, options)
    .map((one) => withRecovery(one, facts, options))
    .map((one) => ({ subject, ...withRevivals(one, facts, options) }));
  // When the cluster itself is missing, a line for each node would only repeat that.
  const isMissing = ofCluster.some(
    ({ code, nodes }) =>
      (code === 'NO_QUORUM' && nodes.length === facts.configured && facts.nodes.every((n) => n.state === 'EMPTY')) ||
      code === 'NOT_INITIALISED' ||
      code === 'WRONG_CLUSTER' ||
      code === 'CLUSTER_MIXED' ||
      code === 'LANE_REMOVED',
  );
  const context = { facts, options, blocker: ofCluster[0] };
  const others = isMissing ? [] : TOPICS.flatMap(({ rule }) => rule?.(context) ?? []);
  const advised = [...ofCluster, ...others]
    .map((one) => withLostHosts(one, facts, options))
    .map((one) => withoutCordonedHosts(one, facts, options))
    .map((one) => withStoreDirectories(one, facts, options))
    .map((one) => withRetiredLast(one, facts, options))
    .map((one) => withGroup(one, facts, options))
    .map((one) => withLanesFlag(one, facts))
    .map((one) => withLockedStores(one, facts, options))
    .map((one) => ({ ...one, next: withPreconditions(one.next, obstaclesTo(one, facts)) }));
  return withStartReports(withFork(advised, facts, options), facts);
}

function groupByKind(observations: readonly Observation[]) {
  const groups = { availability: [] as Finding[], service: [] as Finding[], notices: [] as Notice[] };
  for (const one of observations) {
    const declared = declarationOf(one.code)!;
    const { subject, ageMs, impact = isFault(declared) ? declared.impact : undefined } = one;
    const details = { ...(subject && { subject }), ...(impact && { impact }), ...(ageMs !== undefined && { ageMs }) };
    const described = { ...withRootCause(one, observations), ...details };
    if (isFault(declared)) groups[declared.kind].push({ verdict: one.verdict ?? declared.severity, ...described });
    else if (declared.kind === 'notice') groups.notices.push(described);
  }
  return groups;
}

function withRootCause({ code, reason, nodes, next }: Observation, all: readonly Observation[]): Notice {
  const sharesNodes = (other: Observation): boolean =>
    nodes.length === 0 || other.nodes.length === 0 || other.nodes.some((id) => nodes.includes(id));
  const cause = all.find((other) => other.explains?.includes(code) && sharesNodes(other));
  if (cause === undefined) return { code, reason, nodes, next: orExplain(code, distinct(next)) };
  return {
    code,
    reason: `${cause.reason}; ${reason}`,
    nodes,
    next: orExplain(cause.code, distinct([...cause.next, ...next])),
    cause: { code: cause.code, reason: cause.reason },
  };
}

function healthyText({ leader, committed, margin, locksOnly, configured, sequencers }: Facts): string {
  const agree = `${configured} of ${configured} nodes agree`;
  return [
    locksOnly
      ? `${LOCKS_ONLY}, ${agree}`
      : `${leader?.id} leads in epoch ${leader?.epoch}, height ${committed?.height ?? 0} is committed, ${agree}`,
    ...(margin < 1 ? ['any node failure would stop the cluster'] : []),
    ...(sequencers.length === 1 ? ['there is no standby sequencer'] : []),
  ].join('; ');
}
