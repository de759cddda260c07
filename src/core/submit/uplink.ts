// What the POSTs of one caller have learned of its network. They all share it, whichever sequencer they go to.
export class Uplink {
  /** The bodies of the requests that have no answer yet. */
  bytes = 0;
  /** The factor on the limits. It doubles when one is missed. */
  timeoutFactor = 1;
  /**
   * A live connection confirms a request at once with `100 Continue`, long before its answer. `doubtful`: one did not,
   * which may also be the habit of a proxy. `refused`: a proxy takes no request that asks for it.
   */
  confirmations: 'expected' | 'doubtful' | 'refused' = 'expected';
}
