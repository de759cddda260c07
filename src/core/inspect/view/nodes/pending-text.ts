// Describes a block above the committed head. Its receipt may already have been sent, so it is called uncommitted only
// when too many admitted nodes lack it for a quorum to have accepted it. Pure.
import type { ClusterView } from '../cluster-view.js';
import { list } from '../findings/facts.js';
import type { Pending } from './proof.js';
import { verb } from '../text/words.js';

type Nodes = Pick<ClusterView, 'nodes' | 'quorum' | 'configured'>;

export function pendingText(pending: Pending, view: Nodes): string {
  return pendingStatements(pending, view).join('; ');
}

export function pendingStatements(pending: Pending, view: Nodes): string[] {
  const { height, hash, nodes, epoch, mayBeCommitted } = pending;
  if (nodes.length >= view.quorum)
    return [
      `block ${height} is not confirmed yet`,
      `it was written in epoch ${epoch}, before the last change of the cluster's configuration, so the next leader ` +
        'writes it again',
    ];
  const quorum = `quorum is ${view.quorum} of ${view.configured}`;
  if (!mayBeCommitted) return [`block ${height} is uncommitted`, `it is only on ${list(nodes)} (${quorum})`];
  const others = view.nodes.filter(({ id, state }) => state !== 'STRANGER' && !nodes.includes(id));
  const older = others.filter((row) => row.admitted && row.headHash === hash).map(({ id }) => id);
  const unknown = others.filter((row) => !row.admitted).map(({ id }) => id);
  const clauses = [
    `it is on ${list(nodes)}`,
    ...(older.length > 0 ? [`${list(older)} ${verb(older, 'has', 'have')} it from an earlier epoch`] : []),
    ...(unknown.length > 0 ? [`${list(unknown)} may have accepted it too`] : []),
  ];
  return [`it is unknown whether block ${height} is committed`, clauses.join(', and ')];
}
