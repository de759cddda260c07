// Names a fault that several lines of a report could describe, so that a terminal describes it only once.

/** The word is followed by the id of a node or a sequencer. `cause` is followed by the identity of a root cause. */
export type FaultId =
  | 'hold'
  | 'quorum'
  | `${'node' | 'replacement' | 'absence' | 'child' | 'lag' | 'backup' | 'forwarding' | 'cause'} ${string}`;
