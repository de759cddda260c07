// The input and output of the doctor: its readings of each node, and its findings. A finding has a severity and the
// command that fixes it.
import type { NextStep } from '../../errors/steps.js';
import type { NodeCheckup } from '../../ports/ports.js';
import type { Finding, ReasonCode } from '../view/cluster-view.js';
import type { NodeReply, NodeView, Presence } from '../../protocol/types.js';
import type { Declarations } from '../view/findings/topic.js';

export type Severity = 'CRIT' | 'UNKNOWN' | 'WARN' | 'INFO';

export interface DoctorFinding {
  severity: Severity;
  /** `seq explain` knows it. */
  code: string;
  /** Its subject, such as `memory`. A finding of `seq status` has `cluster`, or `lanes` for other lanes. */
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

export type StatusFinding = Omit<Finding, 'code' | 'ageMs'> & { code: string; isOfOtherLanes?: boolean };

export interface DoctorOptions {
  nodeTimeoutMs: number;
  ttlMs: number;
  retainBytes: number;
  maxBlockBytes: number;
  /** The operator has accepted servers that ask for no credentials. */
  allowsOpenNodes?: boolean;
  /** '' or absent: the default lane. */
  lane?: string;
  /** The findings of `seq status` about the cluster. */
  judged?: readonly StatusFinding[];
  /** What was found in other lanes on the same servers. */
  ofLanes?: readonly DoctorFinding[];
}

/** What a rule reports, under a code of its own topic or of `seq status`. The declaration supplies the rest. */
export interface DoctorObservation<Code = string> extends Pick<DoctorFinding, 'what' | 'fix'> {
  code: Code | ReasonCode;
  node?: string;
  /** Overrides the declared severity. */
  severity?: Severity | undefined;
}

/** A topic of the registry whose rule takes the doctor's readings. */
export interface DoctorTopic<Declared extends Declarations> {
  findings: Declared;
  rule: (nodes: readonly CheckedNode[], options: DoctorOptions) => DoctorObservation<keyof Declared>[];
}

/** Of the nodes that have responded. */
export function viewsOf(nodes: readonly CheckedNode[]): NodeView[] {
  return nodes.flatMap(({ view }) => (view.outcome === 'accepted' ? view.value : []));
}

/** One heartbeat for each sequencer. */
export function heartbeatsOf(nodes: readonly CheckedNode[]): Presence[] {
  const all = viewsOf(nodes).flatMap(({ sequencers }) => sequencers);
  return [...new Map(all.map((one) => [one.id, one])).values()];
}
