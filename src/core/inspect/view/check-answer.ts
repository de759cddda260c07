// What the checks of our own protocol (report/check.ts) and of the fuel dialect (fuel/check.ts) share: names, limits,
// the form of an answer, and the rules that turn a number into a verdict. Pure.
import { assessmentOf, ok, type Finding, type Assessment, type Verdict } from '../../errors/verdicts.js';

export type CheckName = 'leader' | 'quorum' | 'epoch' | 'stream' | 'lag' | 'nodes';
export const CHECKS: readonly CheckName[] = ['leader', 'quorum', 'epoch', 'stream', 'lag', 'nodes'];

export interface Metric {
  name: string;
  /** The node or sequencer that it is about. '' for the whole cluster. */
  of: string;
  value: number;
  /** '' for a plain number. */
  unit: '' | 'ms';
  warn: number | null;
  crit: number | null;
}

export interface Answer extends Assessment {
  metrics: Metric[];
}

export interface CheckAnswer extends Answer {
  check: CheckName;
}

export interface Thresholds {
  /** The answer is WARN, or CRIT, when the margin is below this number. */
  marginWarn: number;
  marginCrit: number;
  /** The answer is WARN, or CRIT, when a node or sequencer is this many blocks behind, or more. */
  lagWarn: number;
  lagCrit: number;
  /** If set, these replace the limits in blocks for each sequencer whose lag is known as a time. */
  lagMs?: { warn: number; crit: number } | undefined;
  /** The answer is WARN, or CRIT, when this many nodes, or more, are not in order. */
  nodesWarn: number;
  nodesCrit: number;
}

/** What the shared rules need of a view, in either dialect. */
interface View extends Pick<Assessment, 'next'> {
  findings: readonly Finding[];
  margin: number;
  nodes: readonly { id: string; state: string; note: string; rttMs: number | null }[];
}

export function metric(name: string, value: number, more: Partial<Metric> = {}): Metric {
  return { name, value, of: '', unit: '', warn: null, crit: null, ...more };
}

/** The worst finding of the view with one of these codes, unchanged. */
export function findingOf({ findings }: Pick<View, 'findings'>, ...codes: string[]): Assessment | undefined {
  const found = findings.find(({ code }) => codes.includes(code));
  return found && assessmentOf(found);
}

export function leaderMetrics(leader: { epoch: number | bigint | null; ttlMs: number } | null): Metric[] {
  if (leader === null) return [metric('leader', 0)];
  return [metric('leader', 1), metric('epoch', Number(leader.epoch)), metric('lease', leader.ttlMs, { unit: 'ms' })];
}

export function marginAnswer({ margin, next }: View, { marginWarn, marginCrit }: Thresholds, reason: string): Answer {
  const verdict = margin < marginCrit ? 'CRIT' : margin < marginWarn ? 'WARN' : 'OK';
  const metrics = [metric('margin', margin, { warn: marginWarn, crit: marginCrit })];
  return { ...graded(verdict, { reason, reasonCode: 'MARGIN_LOW', next }), metrics };
}

/** The one who is farthest behind, and the verdict on that lag. */
export function worstLag(lags: readonly { id: string; lag: number }[], { lagWarn, lagCrit }: Thresholds) {
  const { id, lag } = lags.reduce((a, b) => (b.lag > a.lag ? b : a), { id: '', lag: 0 });
  return { id, lag, verdict: atLeast(lag, lagWarn, lagCrit) };
}

/** `allIsWell`: the reason when every node is in order. */
export function nodesAnswer(view: View, { nodesWarn, nodesCrit }: Thresholds, allIsWell: string): Answer {
  const bad = view.nodes.filter(({ state }) => state !== 'OK');
  const crit = nodesCrit === Number.MAX_SAFE_INTEGER ? null : nodesCrit;
  const metrics = [
    metric('nodes_not_ok', bad.length, { warn: nodesWarn, crit }),
    ...view.nodes.flatMap(({ id, rttMs }) => (rttMs === null ? [] : [metric('rtt', rttMs, { of: id, unit: 'ms' })])),
  ];
  if (bad.length === 0) return { ...ok(allIsWell), metrics };
  const verdict = atLeast(bad.length, nodesWarn, nodesCrit);
  const found = view.findings.find(({ nodes }) => nodes.includes(bad[0]!.id));
  const reason = bad
    .map(({ id, state, note }) => (state === 'WARN' ? `${id}: ${note}` : `${id} is ${state} (${note})`))
    .join('; ');
  const reasonCode = verdict === 'OK' ? 'OK' : (found?.code ?? 'NODE_DOWN');
  return { verdict, reason, reasonCode, next: found?.next ?? [], metrics };
}

/** An OK keeps the reason, and has neither a code nor a next step. */
export function graded(verdict: Verdict, otherwise: Omit<Assessment, 'verdict'>): Assessment {
  return verdict === 'OK' ? ok(otherwise.reason) : { verdict, ...otherwise };
}

export function atLeast(value: number, warn: number, crit: number): Verdict {
  return value >= crit ? 'CRIT' : value >= warn ? 'WARN' : 'OK';
}
