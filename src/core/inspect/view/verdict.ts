// The state of a cluster: one word, one sentence, one stable code, and the next command. Pure. CRIT: the cluster does
// not write, or an invariant is broken. WARN: it writes, but it needs an operator. UNKNOWN: too few nodes answered.
// Findings are in the order in which they must be repaired. docs/PROTOCOL.md sections 8 and 9.
import { distinct, isSeq, orExplain } from '../../base/steps.js';
import { judgeFindings } from '../../base/verdicts.js';
import type { ClusterView, Finding, SummarizeOptions } from './cluster-view.js';
import { LOCKS_ONLY, type Facts } from './findings/facts.js';
import { clusterFindings } from './findings/cluster.js';
import { nodeFindings } from './findings/nodes.js';
import { rosterFindings, withRecovery } from './findings/roster.js';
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
        ...leaderFirst(facts, whole, nodeFindings(facts, options)),
        ...softFindings(facts, options),
        ...rosterFindings(facts, options),
      ];
  const told = new Set(found.flatMap(({ toldAbsent = [] }) => toldAbsent.map(({ id }) => id)));
  const untoldFailures = facts.absent.filter(({ id, lastWord }) => lastWord !== undefined && !told.has(id));
  const findings = found.map(({ toldAbsent: _told, ...one }) => ({
    ...one,
    next: orExplain(one.code, distinct(one.next)),
  }));
  const { leader, committed, margin } = facts;
  const leads =
    `${leader?.id ?? 'nobody'} leads under epoch ${leader?.epoch ?? 0}, ` +
    `height ${committed?.height ?? 0} is committed`;
  const reason = [
    `${facts.locksOnly ? LOCKS_ONLY : leads}, ${facts.configured} of ${facts.configured} nodes agree`,
    ...(margin < 1 ? ['no node may be lost'] : []),
    ...(facts.sequencers.length === 1 ? ['no other sequencer is known'] : []),
  ];
  return { ...judgeFindings(findings, reason.join('; ')), untoldFailures };
}

/** Only a leader admits. While nobody leads, what stands in the way of a leader comes first. */
function leaderFirst({ leader }: Facts, [first]: readonly Finding[], found: Finding[]): Finding[] {
  if (leader !== null || first === undefined) return found;
  return found.map((one) =>
    one.code === 'NODE_NOT_ADMITTED' && isSeq(one.next[0]) ? { ...one, next: [...first.next] } : one,
  );
}
