// What the requests of one caller have learned of its network. They all share it, whichever sequencer they go to.
import { setImmediate } from 'node:timers';
import { WatchTimer } from './watch-timer.js';

export class Uplink {
  readonly watches = new WatchTimer();
  /** The bodies of the requests that have no answer yet. */
  bytes = 0;
  /** The factor on the limits. It doubles when one is missed. */
  timeoutFactor = 1;
  /**
   * A live connection confirms a request at once with `100 Continue`, long before its answer. `doubtful`: one did not,
   * which may also be the habit of a proxy. `refused`: a proxy takes no request that asks for it.
   */
  confirmations: 'expected' | 'doubtful' | 'refused' = 'expected';
  #endOfTurn: Promise<void> | undefined;

  /** All lanes that wait for it resume together, so their batches share a message. */
  endOfTurn(): Promise<void> {
    return (this.#endOfTurn ??= new Promise((resolve) =>
      setImmediate(() => {
        this.#endOfTurn = undefined;
        resolve();
      }),
    ));
  }
}
