// A balancer without health checks gives a dead sequencer its turn. A call asks for a status and then sends its
// request, so that request may meet the dead one every time. After a lost request, the call therefore spends some turns
// on further probes. Their number changes until a request gets through: with one less than the balancer has sequencers,
// the request goes to the one that gave the status.
import type { HttpAnswer } from '../net/http-call.js';
import { hostOf } from '../sequencer-api/sequencer-probes.js';

/** The most sequencers behind one address that are provided for. */
export const MAX_BALANCED_SEQUENCERS = 8;

export class BalancerRotation {
  /** The hosts that have lost a request since the last one got through. */
  readonly #lost = new Set<string>();
  #skipped = 1;

  /** How many turns to spend between a status of this address and the request. */
  extraProbeCount(url: string): number {
    return this.#lost.has(hostOf(url)) ? this.#skipped : 0;
  }

  /** No sequencer has answered a request to this address. */
  recordLost(url: string): void {
    const host = hostOf(url);
    if (this.#lost.has(host)) this.#skipped = (this.#skipped + 1) % MAX_BALANCED_SEQUENCERS;
    this.#lost.add(host);
  }

  recordDelivered(): void {
    this.#lost.clear();
  }
}

/** A sequencer signs its answers. A balancer that reaches none answers with a status of 500 or more. */
export function isRequestLost(answer: HttpAnswer): boolean {
  return answer.outcome !== 'answered' || (answer.status >= 500 && answer.headers['seq-id'] === undefined);
}
