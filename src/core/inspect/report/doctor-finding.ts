// The input and output of the doctor: its readings of each node, and its findings. A finding has a severity and the
// command that fixes it.
import type { NextStep } from '../../base/steps.js';
import type { NodeCheckup } from '../../base/ports.js';
import type { Finding } from '../view/cluster-view.js';
import type { NodeReply, NodeView } from '../../protocol/types.js';

export type Severity = 'CRIT' | 'UNKNOWN' | 'WARN' | 'INFO';

export interface DoctorFinding {
  severity: Severity;
  /**
   * One of: cluster, version, eviction, memory, persistence, fsync, disk, notify, clock, rights, latency, uptime,
   * admission, epoch, replica, reach, sequencers, lanes, recovery.
   */
  check: string;
  /** '' when it concerns the whole cluster. */
  node: string;
  what: string;
  fix: NextStep | null;
}

export interface CheckedNode {
  id: string;
  url: string;
  view: NodeReply<NodeView>;
  checkup: NodeReply<NodeCheckup>;
  /** Free space on the disk of its data, when that disk is on this machine. null otherwise. */
  diskFreeBytes?: number | null;
}

export interface DoctorOptions {
  nodeTimeoutMs: number;
  ttlMs: number;
  retainBytes: number;
  maxBlockBytes: number;
  /** '' or absent: the default lane. */
  lane?: string;
  /** The findings of `seq status` about the cluster. */
  judged?: readonly Finding[];
  /** What was found in other lanes on the same servers. */
  ofLanes?: readonly DoctorFinding[];
}
