/**
 * Thrown by `produce` when it cannot build any block now, as during an outage of its signer. The lease moves to another
 * sequencer, no item is blamed, and the state is kept. `seq status` shows the message.
 */
export class Unavailable extends Error {
  override name = 'Unavailable';
}
