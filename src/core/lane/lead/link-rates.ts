// Gives a large call the time limit that the link to its node needs (docs/PROTOCOL.md section 6.1). Every link is
// assumed to be fast at first. A timeout of a large call halves the estimated rate, and an answer raises it again. So a
// slow link costs a few retries once, and a silent node is still noticed soon.
import type { NodePort } from '../../ports/ports.js';
import type { NodeReply } from '../../protocol/types.js';

/** The bounds of the estimated rate, in bytes per ms. The upper one is 50 MB/s. */
const FASTEST = 50_000;
const SLOWEST = 100;
/** Smaller calls say nothing of the rate. */
const MIN_SAMPLE_BYTES = 32 * 1024;

export class LinkRates {
  private readonly rates = new Map<NodePort, number>();

  constructor(private readonly mostMs: number) {}

  /** What a call of this size may take beyond the time of a small one. */
  extraMs(node: NodePort, bytes: number): number {
    return Math.min(this.mostMs, bytes / (this.rates.get(node) ?? FASTEST));
  }

  learn(node: NodePort, bytes: number, reply: NodeReply<unknown>, tookMs: number): void {
    if (bytes < MIN_SAMPLE_BYTES) return;
    const rate = this.rates.get(node) ?? FASTEST;
    if (reply.outcome === 'unknown') {
      if (reply.step === 'call') this.rates.set(node, Math.max(SLOWEST, rate / 2));
      return;
    }
    this.rates.set(node, Math.max(rate, Math.min(FASTEST, bytes / Math.max(1, tookMs) / 2)));
  }
}
