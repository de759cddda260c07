// Finds the steps of a plan that the leader cannot carry out, so that `seq repair` fails at once instead of waiting for
// its timeout. The leader publishes what it cannot do in its presence record. Pure.
import { fitRestart } from '../../errors/service-steps.js';
import type { NextStep } from '../../errors/steps.js';
import type { ClusterView } from '../../inspect/view/cluster-view.js';
import { cutOffFromLeader, noReadmitRemedy } from '../../inspect/view/findings/remedies.js';
import { activeLeader } from '../../inspect/view/nodes/leader-view.js';

export interface RepairObstacle {
  node: string;
  kind: 'cut-off' | 'no-readmit';
  reason: string;
  next: readonly NextStep[];
}

export function findObstacles(view: ClusterView, steps: readonly { node: string; kind: string }[]): RepairObstacle[] {
  return steps.flatMap(({ node, kind }): RepairObstacle[] => {
    const row = view.nodes.find(({ id }) => id === node);
    const cutOff = row && cutOffFromLeader(view, row);
    if (cutOff !== undefined) return [{ node, kind: 'cut-off', ...cutOff }];
    const refusal = kind === 'readmit' || kind === 'replace' ? noReadmitRemedy(view) : undefined;
    if (refusal === undefined) return [];
    const next = refusal.next.map((step) => fitRestart(step, activeLeader(view)?.launch));
    return [{ node, kind: 'no-readmit', reason: `${node} needs a re-admission; ${refusal.reason}`, next }];
  });
}
