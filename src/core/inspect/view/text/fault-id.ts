// Names a fault that several lines of a report could describe, so that a terminal describes it only once.

/**
 * The word is followed by the id of a node or a sequencer. `cause` is followed by the identity of a root cause, and
 * `text` by words that are shown only once. `child failure`: a child process has failed at a message of this lane.
 * `outage`: the callers of a lane get no receipts, with or without a leader.
 */
export type FaultId =
  | 'hold'
  | 'freeze'
  | 'quorum'
  | 'outage'
  | 'child failure'
  | `${'node' | 'replacement' | 'absence' | 'child' | 'missing child' | 'state' | 'lag' | 'backup'} ${string}`
  | `${'forwarding' | 'link' | 'cause' | 'text'} ${string}`;
