// The addresses at which a proxy refuses `Expect: 100-continue` or never confirms it, so that no body can be withheld.
import { originOf } from '../../core/net/http-request.js';

/** The proxy may be replaced, and a leader that stalls twice looks like such a proxy. */
const RETRY_EVERY_MS = 600_000;

export class UnconfirmingAddresses {
  /** By origin: when one request may try again. */
  private readonly retryAt = new Map<string, number>();

  add(url: string): void {
    this.retryAt.set(originOf(url), performance.now() + RETRY_EVERY_MS);
  }

  remove(url: string): void {
    this.retryAt.delete(originOf(url));
  }

  /** Whether this request may withhold its body. At a listed address, it admits one request in each interval. */
  admit(url: string): boolean {
    const retryAt = this.retryAt.get(originOf(url));
    if (retryAt === undefined) return true;
    if (performance.now() < retryAt) return false;
    this.add(url);
    return true;
  }
}
