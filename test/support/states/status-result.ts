// What `seq status` makes of one lane's view.
import { statusResult } from '../../../src/cli/present/cluster/status.js';
import type { ResultOf } from '../../../src/cli/present/result.js';
import { reportForLane } from '../../../src/core/inspect/survey/scoped-report.js';
import type { ClusterView } from '../../../src/core/inspect/view/cluster-view.js';

export function statusResultOf(view: ClusterView, isBrief = false): ResultOf<'status'> {
  const own = { name: '', nodes: [], probes: [], view };
  return statusResult(
    { own, others: null, isPattern: false, locks: null, report: reportForLane('', view) },
    { isBrief },
  );
}
