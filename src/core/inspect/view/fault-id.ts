// Names a fault that several lines of a report could describe, so that a terminal describes it only once.

/** The word is followed by the id of a node or a sequencer. `cause` is followed by the identity of a root cause. */
type LaneFault =
  | 'hold'
  | 'quorum'
  | `${'node' | 'replacement' | 'absence' | 'child' | 'lag' | 'backup' | 'forwarding' | 'cause'} ${string}`;

/** The child that all lanes share has failed at the named lane. One description of that serves every lane. */
type SharedFault = `shared child ${string}`;

export type FaultId = LaneFault | SharedFault;

export function isSharedByLanes(fault: FaultId): fault is SharedFault {
  return fault.startsWith('shared child ');
}
