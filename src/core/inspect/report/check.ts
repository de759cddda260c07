// One question about the cluster, one of four answers, with the numbers behind it (docs/PROTOCOL.md sections 8 and 9).
// Pure. A silent node counts as lost. It is no reason for UNKNOWN. UNKNOWN is only for a question that the answers of
// the other nodes do not settle. Each check evaluates only its own subject: a missing leader fails `leader` alone.
import { distinct, seq } from '../../errors/steps.js';
import {
  VERDICT_RANK,
  isWorse,
  assessmentOf,
  ok,
  type Finding,
  type Impact,
  type Assessment,
  type Verdict,
} from '../../errors/verdicts.js';
import { marginText, restartSafety } from '../view/nodes/restart-safety.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { NodeProbe } from '../../nodes/node-probe.js';
import {
  type CheckAnswer,
  type CheckName,
  type Thresholds,
  findingOf,
  graded,
  leaderMetrics,
  marginAnswer,
  metric,
  nodesAnswer,
  atLeast,
  type Metric,
  type Answer,
} from '../view/check-answer.js';
import { latencyText } from '../view/sequencers/lane-load.js';
import { epochsOf } from '../view/nodes/epochs.js';
import { isDamageFinding } from '../view/findings/damage.js';
import { LOCKS_ONLY } from '../view/findings/facts.js';
import { noQuorumText } from '../view/findings/quorum.js';
import { formatCount, verb } from '../view/text/words.js';
import type { Stray } from '../stream/strays.js';
import { streamFindings } from '../stream/stream-findings.js';
import { MatrixSummary, type MatrixRow } from '../stream/matrix.js';
import { canVote, voterCount, whyFewerVoters } from '../view/nodes/write-refusal.js';
import { declarationOf } from '../view/findings/registry.js';

export interface Seen {
  view: ClusterView;
  probes: readonly NodeProbe[];
  /** The newest heights. Empty unless the stream is checked. */
  rows: readonly MatrixRow[];
  /** Entries outside the nodes' records. Empty unless the stream is checked. */
  strays: readonly Stray[];
}

/** Every finding declares its check, so that `check all` never says less than `seq status`. */
export function isReportedBy(check: CheckName, code: string): boolean {
  const declared = declarationOf(code);
  return declared !== undefined && 'check' in declared && declared.check === check;
}

/** In `check all`, a check gives way to a finding that is worse, or that is as bad and harms callers. */
export function withFinding(answer: CheckAnswer, found: (Finding & { impact?: Impact }) | undefined): CheckAnswer {
  if (found === undefined) return answer;
  const isMoreUrgent = isWorse(found, answer) || (answer.verdict === 'WARN' && found.impact === 'callers');
  return isMoreUrgent ? { ...answer, ...assessmentOf(found) } : answer;
}

export function judgeCheck(check: CheckName, seen: Seen, limits: Thresholds): CheckAnswer {
  const answer = { leader, quorum, epoch, stream, lag, nodes }[check](seen, limits);
  const { findings } = seen.view;
  const spoken = findings.find(({ code }) => isReportedBy(check, code));
  if (spoken === undefined || isWorse(answer, spoken)) return { check, ...answer };
  // Of two answers that say "unknown", the one from `seq status` names the next step.
  if (spoken.verdict === answer.verdict && answer.verdict !== 'UNKNOWN') return { check, ...answer };
  return { check, ...answer, ...assessmentOf(spoken) };
}

function votersOf(view: ClusterView): number {
  return view.nodes.filter(canVote).length;
}

/** Undefined while a quorum can vote. Without a quorum no height and no epoch is proven, so every check fails. */
function noQuorum(view: ClusterView): Assessment | undefined {
  if (votersOf(view) >= view.quorum) return undefined;
  const codes = ['LANE_REMOVED', 'WRONG_CLUSTER', 'CLUSTER_MIXED', 'NOT_INITIALISED', 'NO_QUORUM', 'NODE_DENIED'];
  const reason = noQuorumText(view);
  return (
    findingOf(view, ...codes, 'NODES_UNREACHED') ?? {
      verdict: 'CRIT',
      reason,
      reasonCode: 'NO_QUORUM',
      next: view.next,
    }
  );
}

function leader({ view }: Seen): Answer {
  // The nodes may have a quorum in a generation that the sequencers have stopped for a recovery. Nobody leads it.
  const found = view.findings.find(
    ({ code }) =>
      code === 'SAME_SERVER' || (code === 'NO_QUORUM' && view.leader === null) || isReportedBy('leader', code),
  );
  const { id = '', epoch: at = 0 } = view.leader ?? {};
  const judged =
    noQuorum(view) ?? (found ? assessmentOf(found) : ok(view.locksOnly ? LOCKS_ONLY : `${id} leads in epoch ${at}`));
  return { ...judged, metrics: leaderMetrics(view.leader) };
}

function quorum({ view }: Seen, limits: Thresholds): Answer {
  // A node with a stuck lock votes for nobody.
  const stuck = view.nodes.filter((n) => canVote(n) && n.lockStuck !== '').map((n) => n.id);
  const missing =
    stuck.length > 0 ? `the lock is stuck on ${stuck.join(', ')}` : 'the other nodes are behind or unavailable';
  const reason =
    `${voterCount(view)} of ${view.configured} nodes can vote${view.margin < 0 ? '' : whyFewerVoters(view)}; ` +
    (view.margin < 0 ? missing : marginText(view.margin, view.quorum));
  const ofNodes = view.findings.filter(({ nodes }) => nodes.length > 0).flatMap(({ next }) => next);
  const answer = marginAnswer({ ...view, next: ofNodes.length > 0 ? distinct(ofNodes) : view.next }, limits, reason);
  answer.metrics.push(
    metric('voters', votersOf(view)),
    metric('answered', view.answered),
    metric('configured', view.configured),
  );
  return { ...answer, ...noQuorum(view) };
}

function epoch({ view, probes }: Seen): Answer {
  const { rows, reference } = epochsOf(view, probes);
  const idsOf = (wanted: string): string[] => rows.filter(({ standing }) => standing === wanted).map(({ id }) => id);
  const above = idsOf('above');
  const below = idsOf('below');
  const same = idsOf('same');
  const metrics = [metric('epoch', reference), metric('above', above.length), metric('below', below.length)];
  const lost = noQuorum(view);
  if (lost !== undefined) return { ...lost, metrics };
  if (view.leader !== null && above.length > 0) {
    const isRefused = above.length > view.configured - view.quorum;
    const reason = isRefused
      ? `${view.leader.id} is fenced by a quorum; ${above.join(', ')} are above its epoch ${reference}`
      : `${above.join(', ')} ${verb(above, 'is', 'are')} above the leader's epoch ${reference}`;
    const verdict = isRefused ? 'CRIT' : 'WARN';
    return { verdict, reason, reasonCode: 'NODE_FENCED', next: [seq('epoch show')], metrics };
  }
  if (below.length === 0)
    return { ...ok(`${same.length} of ${view.configured} nodes are at epoch ${reference}`), metrics };
  const reason = `${below.join(', ')} ${verb(below, 'is', 'are')} below epoch ${reference}`;
  // Whatever fixes the stream of a node also raises its epoch.
  const [cause] = streamFindings(view, below);
  return { verdict: 'WARN', reason, reasonCode: 'EPOCH_BEHIND', next: cause?.next ?? [seq('epoch heal')], metrics };
}

function stream({ view, rows, strays }: Seen): Answer {
  const summary = new MatrixSummary();
  for (const row of rows) summary.add(row);
  const height = view.committed?.height ?? 0;
  const metrics = [
    metric('height', height),
    metric('heights_checked', rows.length),
    metric('conflicts', Math.max(view.conflicts.length, summary.classes['conflict'] ?? 0)),
    metric('pending', view.pending === null ? 0 : 1),
    metric('strays', strays.length),
  ];
  const found =
    findingOf(view, 'FORKED', 'CONFLICT') ??
    noQuorum(view) ??
    findingOf(view, 'DIVERGED', 'PENDING_BLOCK', 'NODE_ORPHAN');
  if (found?.verdict === 'CRIT') return { ...found, metrics };
  const told = summary.verdict(view, strays);
  // A head between two writes is no fault of the stream. Nor is a node that is one block behind, or silent.
  const harmless =
    told.verdict === 'WARN' && ['PENDING', 'UNDER_REPLICATED', 'NODE_DOWN', 'ORPHAN'].includes(told.reasonCode);
  if (told.verdict !== 'OK' && !harmless) return { ...told, metrics };
  const damage = view.serviceFindings?.find(isDamageFinding);
  if (found === undefined && damage !== undefined) return { ...assessmentOf(damage), metrics };
  return {
    ...(found ?? ok(`height ${height} is committed; no fault in the newest ${formatCount(rows.length, 'height')}`)),
    metrics,
  };
}

function lag({ view }: Seen, limits: Thresholds): Answer {
  const lags = [
    ...view.nodes.flatMap(({ id, lag }) => (lag === null ? [] : gradeLag('node', { id, lag }, limits))),
    ...view.sequencers.flatMap(({ id, lag, lagMs }) =>
      lag === null ? [] : gradeLag('sequencer', { id, lag, lagMs }, limits),
    ),
  ];
  const [worst] = lags.toSorted((a, b) => VERDICT_RANK[b.verdict] - VERDICT_RANK[a.verdict] || b.lag - a.lag);
  const verdict = worst?.verdict ?? 'OK';
  const closing = verdict === 'CRIT' ? undefined : findingOf(view, 'RETENTION_LOST', 'RETENTION_CLOSING');
  const behind = lags.filter((one) => one.verdict !== 'OK').map(({ text }) => text);
  const unknown = view.sequencers.flatMap(({ id, lag }) => (lag === null && view.committed !== null ? id : []));
  const slight = worst?.lag
    ? `${worst.text} (the warning threshold is ${worst.threshold})`
    : `no node or sequencer is ${unknown.length > 0 ? 'known to be ' : ''}behind`;
  const caveat = unknown.length > 0 ? `; the lag of ${unknown.join(', ')} is unknown` : '';
  const reason = (behind.join(', ') || slight) + caveat;
  const next = streamFindings(view, [worst?.id ?? ''])[0]?.next ?? [seq('status', { o: 'wide' })];
  const own = graded(verdict, { reason, reasonCode: 'NODE_LAGGING', next });
  return { ...(noQuorum(view) ?? closing ?? own), metrics: lags.flatMap(({ metrics }) => metrics) };
}

function gradeLag(
  what: 'node' | 'sequencer',
  { id, lag, lagMs }: { id: string; lag: number; lagMs?: number | undefined },
  { lagWarn: warn, lagCrit: crit, lagMs: limitsMs }: Thresholds,
): { id: string; lag: number; verdict: Verdict; text: string; threshold: string; metrics: Metric[] } {
  const isByTime = lagMs !== undefined && limitsMs !== undefined;
  return {
    id,
    lag,
    verdict: isByTime ? atLeast(lagMs, limitsMs.warn, limitsMs.crit) : atLeast(lag, warn, crit),
    text: `${id} is ${formatCount(lag, 'block')}${isByTime && lagMs > 0 ? ` (${latencyText(lagMs)})` : ''} behind`,
    threshold: isByTime ? latencyText(limitsMs.warn) : String(warn),
    metrics: [
      metric(`${what}_lag`, lag, { of: id, ...(!isByTime && { warn, crit }) }),
      ...(lagMs === undefined ? [] : [metric(`${what}_lag_time`, lagMs, { of: id, unit: 'ms', ...limitsMs })]),
    ],
  };
}

function nodes({ view }: Seen, limits: Thresholds): Answer {
  const allIsWell = `all ${view.configured} nodes are healthy; ${restartSafety(view).why}`;
  const narrowed = view.nodes.every(({ state }) => state === 'OK') ? findingOf(view, 'RETENTION_NARROWED') : undefined;
  return { ...nodesAnswer(view, limits, allIsWell), ...(noQuorum(view) ?? narrowed) };
}

/** The answer that a pager should report first. Of equally bad ones it is the one that `seq status` reports. */
export function worstOf(answers: readonly CheckAnswer[], status = ''): CheckAnswer {
  const rank = ({ verdict, reasonCode }: CheckAnswer) => 2 * VERDICT_RANK[verdict] + Number(reasonCode === status);
  return answers.reduce((a, b) => (rank(b) > rank(a) ? b : a));
}
