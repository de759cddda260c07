// The state of a cluster: one word, one sentence, one stable code, and the next command. Pure. CRIT: the cluster does
// not write, or an invariant is broken. WARN: it writes, but it needs an operator. UNKNOWN: too few nodes answered.
// Findings are in the order in which they must be repaired. docs/PROTOCOL.md sections 8 and 9.
import { distinct, isSeq, orExplain, type NextStep } from '../../base/steps.js';
import { judgeFindings } from '../../base/verdicts.js';
import type { ClusterView, SummarizeOptions } from './cluster-view.js';
import { LOCKS_ONLY, type Facts } from './findings/facts.js';
import { clusterFindings } from './findings/cluster.js';
import { epochDriftFindings, nodeFindings } from './findings/nodes.js';
import { withFork } from './findings/fork.js';
import { rosterFindings, withLostHosts, withRecovery } from './findings/roster.js';
import { softFindings } from './findings/warnings.js';

export function judge(
  facts: Facts,
  options: SummarizeOptions,
): Pick<ClusterView, 'verdict' | 'reason' | 'reasonCode' | 'next' | 'findings' | 'untoldFailures'> {
  const whole = clusterFindings(facts, options).map((finding) => withRecovery(finding, facts, options));
  // When the cluster itself is missing, a line for each node would only repeat that.
  const explained = whole.some(
    ({ code, nodes }) =>
      (code === 'NO_QUORUM' && nodes.length === facts.configured && facts.nodes.every((n) => n.state === 'EMPTY')) ||
      code === 'NOT_INITIALISED' ||
      code === 'WRONG_CLUSTER' ||
      code === 'CLUSTER_MIXED' ||
      code === 'LANE_REMOVED',
  );
  const found = explained
    ? whole
    : [
        ...whole,
        ...nodeFindings(facts, whole[0], options),
        ...epochDriftFindings(facts, whole[0]),
        ...softFindings(facts, whole[0], options),
        ...rosterFindings(facts, options),
      ];
  const told = new Set(found.flatMap(({ toldAbsent = [] }) => toldAbsent.map(({ id }) => id)));
  const untoldFailures = facts.absent.filter(({ id, lastWord }) => lastWord !== undefined && !told.has(id));
  const advised = found.map((one) => withLostHosts(one, facts, options));
  const findings = withFork(advised, facts, options).map(({ toldAbsent: _told, ...one }) => ({
    ...one,
    next: orExplain(one.code, distinct(one.next)),
  }));
  const judgement = judgeFindings(findings, healthyText(facts));
  // Without a leader nothing heals the nodes, so their remedies are listed too. They come first, because
  // they would be pointless after the steps that start a sequencer.
  const remedies = judgement.reasonCode === 'NO_LEADER' ? findings.flatMap(({ next }) => next.filter(isRemedy)) : [];
  return { untoldFailures, ...judgement, next: distinct([...remedies, ...judgement.next]) };
}

function isRemedy(step: NextStep): boolean {
  return isSeq(step, 'repair') || isSeq(step, 'repair plan') || isSeq(step, 'epoch heal');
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
