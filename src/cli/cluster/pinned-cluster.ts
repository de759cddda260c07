// SEQ_CLUSTER_ID pins the nodes of SEQ_NODE to one cluster. Unlike the `cluster` of a context, the pin accepts every
// generation, so that a service starts again after a manual recovery without being printed again.
import { SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import { clusterIdOf } from '../../core/format/chain/generation.js';
import type { ClusterSettings } from './settings.js';
import { formerChains, reportsIn } from '../../core/format/node-records/start-report.js';
import { describeStores } from '../../core/nodes/records/start-reports.js';
import type { NodeView } from '../../core/protocol/types.js';

/** Throws WRONG_CLUSTER. `found` is '' while the nodes are empty or do not respond. */
export function requirePinnedCluster({ pinned }: ClusterSettings, found: string, views: readonly NodeView[]): void {
  if (pinned === undefined || found === '' || clusterIdOf(found) === clusterIdOf(pinned)) return;
  const reports = formerChains(reportsIn(views), found);
  const stores = reports.length === 0 ? '' : `; ${describeStores(reports)}`;
  throw new SeqError({
    code: 'WRONG_CLUSTER',
    message: `SEQ_CLUSTER_ID is ${JSON.stringify(pinned)}, but cluster ${found} was found${stores}`,
    why: 'the nodes or the store belong to another cluster, or the nodes were initialised again',
    changed: 'nothing',
    next: [
      advice('check SEQ_NODE and the store; to inspect these nodes, run seq status with an empty SEQ_CLUSTER_ID'),
      advice(`if ${found} is the right cluster, set SEQ_CLUSTER_ID to it`),
    ],
  });
}
