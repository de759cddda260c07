// Names a fault that several lines of a report could describe, so that a terminal describes it only once.

/** The word is followed by the id of a node or a sequencer. `cause` is followed by the identity of a root cause. */
type LaneFault =
  | 'hold'
  | 'quorum'
  | `${'node' | 'replacement' | 'absence' | 'child' | 'lag' | 'backup' | 'forwarding' | 'cause'} ${string}`;

/** One description serves every lane, whereas a `LaneFault` may differ from lane to lane. */
type ProcessFault = `process ${'access' | 'child'} ${string}`;

export type FaultId = LaneFault | ProcessFault;

export function isProcessFault(fault: FaultId): fault is ProcessFault {
  return fault.startsWith('process ');
}
