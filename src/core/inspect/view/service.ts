// A view's own verdict covers availability, which is what `wait`, the single checks and every change decide by.
// Reports for people and pagers add the findings about the service that callers get. Pure.
import { judgeFindings } from '../../base/verdicts.js';
import type { ClusterView } from './cluster-view.js';

/** For `status`, `watch`, `check all`, `doctor` and the metrics. Of equally bad findings, availability comes first. */
export function withServiceFindings(view: ClusterView): ClusterView {
  if (view.serviceFindings === undefined) return view;
  const { serviceFindings, ...rest } = view;
  const merged = judgeFindings([...view.findings, ...serviceFindings], view.reason);
  return merged.verdict === view.verdict ? { ...rest, findings: merged.findings } : { ...rest, ...merged };
}
