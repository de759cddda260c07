// Names a fault that several lines of a report could describe, so that a terminal describes it only once.

/** The word is followed by the id of a node or a sequencer. `cause` is followed by the identity of a root cause. */
type LaneFault =
  | 'hold'
  | 'quorum'
  | `${'node' | 'replacement' | 'absence' | 'child' | 'state' | 'lag' | 'backup' | 'forwarding' | 'cause'} ${string}`;

/**
 * One description serves every lane. `child`: the child that all lanes share has failed at the named lane.
 * `missing child`: the named process runs without one. `server`: the named node is down, or rejects requests.
 */
type SharedFault = `shared ${'child' | 'missing child' | 'server'} ${string}`;

export type FaultId = LaneFault | SharedFault;

export function isSharedByLanes(fault: FaultId): fault is SharedFault {
  return fault.startsWith('shared ');
}
