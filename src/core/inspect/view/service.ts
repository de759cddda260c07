// A view's own verdict covers availability, which is what `wait`, the single checks and every change decide by.
// Reports for people and pagers add the findings about the service that callers get. Pure.
import { assessmentOf, VERDICT_RANK, type Impact } from '../../errors/verdicts.js';
import type { ClusterView, Finding } from './cluster-view.js';

type Ranked = Pick<Finding, 'verdict' | 'impact'>;

export function impactOf({ verdict, impact }: Ranked): Impact {
  return impact ?? (verdict === 'CRIT' ? 'callers' : 'margin');
}

/** Sorts by severity, and then present harm before lost margin. */
export function byUrgency(a: Ranked, b: Ranked): number {
  const urgency = (one: Ranked): number => 2 * VERDICT_RANK[one.verdict] + Number(impactOf(one) === 'callers');
  return urgency(b) - urgency(a);
}

/** One lane's view with all its findings, in the order of the cluster report. */
export function withServiceFindings(view: ClusterView): ClusterView {
  if (view.serviceFindings === undefined && view.findings.length < 2) return view;
  const { serviceFindings = [], ...rest } = view;
  const findings = [...view.findings, ...serviceFindings].sort(byUrgency);
  return { ...rest, findings, ...(findings[0] !== view.findings[0] && assessmentOf(findings[0]!)) };
}
