// Tells writes and handovers that are in flight from faults (docs/PROTOCOL.md section 9). The nodes are written and
// read at different moments, so one probe of a healthy cluster can show a lagging node, differing epochs or no leader.
// Pure.
import type { Height } from '../../../protocol/types.js';
import type { ClusterView, ReasonCode } from '../cluster-view.js';
import { activeLeader } from './leader-view.js';
import { standstill } from '../standstill.js';

const WRITE_GRACE_MS = 250;
const HANDOVER_GRACE_MS = 1000;

/** The findings that a write or a handover causes until it has reached every node. */
const TRANSIENT_CODES: readonly ReasonCode[] = [
  'PENDING_BLOCK',
  'NODE_LAGGING',
  'NODE_ORPHAN',
  'NODE_UNLEASED',
  'NODE_FENCED',
  'EPOCH_BEHIND',
  'NO_LEADER',
  'LEADER_UNKNOWN',
];

/** Whether the view has a finding that a running sequencer may be about to end. */
export function mayBeInFlight(view: ClusterView): boolean {
  if (!view.findings.some(({ code }) => TRANSIENT_CODES.includes(code))) return false;
  if (view.leader !== null) return activeLeader(view) !== undefined;
  return standstill(view) === null && view.sequencers.some(({ alive }) => alive);
}

/** How long after the `first` view such a finding counts as a fault. */
export function gracePeriodMs(first: ClusterView, latest: ClusterView): number {
  const isHandover = latest.leader === null || latest.handover !== null || latest.leader.epoch !== first.leader?.epoch;
  return isHandover ? HANDOVER_GRACE_MS : WRITE_GRACE_MS;
}

/** The height above which blocks were still on their way to healthy nodes. Infinity if no block was. */
export function settledHeight({ nodes, committed, pending, conflicts }: ClusterView): Height {
  if (committed === null || pending !== null || conflicts.length > 0) return Infinity;
  const heads = nodes.flatMap(({ lag, head }) => (lag === 0 && head !== null ? head : []));
  return heads.every((head) => head === committed.height) ? Infinity : Math.min(committed.height, ...heads);
}
