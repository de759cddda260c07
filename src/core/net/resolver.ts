// Resolves host names so that slow or failing DNS is not an outage. Every new connection starts a lookup, but waits
// only briefly for it when an earlier answer is known. A lookup blocks a thread of libuv's pool and cannot be
// cancelled, so each name has at most one running. libuv gives lookups at most half of the pool, which leaves the other
// threads to the store.
import dns, { type LookupAddress } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { settledWithin } from '../base/pause.js';
import { systemClock } from '../base/system-clock.js';

/** How long a connection waits for a fresh answer before it tries the last known addresses. */
const FRESH_ANSWER_MS = 100;
/** A lookup that takes longer is reported. */
const SLOW_MS = 1000;
/** Above the 5 s that glibc waits for a silent name server, and leaves a command time to report within its 10 s. */
const FIRST_LOOKUP_TIMEOUT_MS = 6000;
/** How long a lookup is awaited when the last known address is of no use. */
const PATIENT_ANSWER_MS = 500;
const MAX_NAMES = 1024;

export type LookUp = (host: string) => Promise<LookupAddress[]>;

interface Entry {
  /** The last answer. It is kept when later lookups fail. */
  addresses?: LookupAddress[];
  answeredAt?: number;
  /** The error code of the last lookup, if that one failed. */
  errorCode?: string | undefined;
  lastLookupMs: number;
  running?: { startedAt: number; answer: Promise<LookupAddress[]> } | undefined;
}

export class Resolver {
  /** Lookups that failed or were slow. */
  problemCount = 0;
  onProblem: ((host: string, message: string) => void) | undefined;
  /** The least recently used name comes first. */
  readonly #entries = new Map<string, Entry>();

  constructor(public lookUp: LookUp) {}

  /** For the `lookup` option of a socket. */
  readonly lookup: LookupFunction = (host, { all }, done) =>
    void this.resolve(host).then(
      (found) => process.nextTick(done, null, ...(all ? [found] : [found[0]!.address, found[0]!.family])),
      (error: unknown) => process.nextTick(done, error),
    );

  /** Rejects only for a name that has never been resolved. */
  resolve(host: string): Promise<LookupAddress[]> {
    const answer = this.refresh(host);
    const { addresses, errorCode, lastLookupMs, running } = this.#entryOf(host);
    if (addresses === undefined) return answer;
    const fresh = answer.catch(() => addresses);
    const isWaitFutile = errorCode !== undefined || lastLookupMs >= FRESH_ANSWER_MS;
    const waitMs = isWaitFutile ? 0 : running!.startedAt + FRESH_ANSWER_MS - performance.now();
    return waitMs <= 0
      ? Promise.resolve(addresses)
      : settledWithin(systemClock, waitMs, fresh).then((found) => found ?? addresses);
  }

  /** The answer of DNS, however long it takes. */
  refresh(host: string): Promise<LookupAddress[]> {
    const entry = this.#entryOf(host);
    if (entry.running) return entry.running.answer;
    const startedAt = performance.now();
    const finish = (errorCode?: string): void => {
      Object.assign(entry, { errorCode, running: undefined, lastLookupMs: performance.now() - startedAt });
      if (errorCode === undefined && entry.lastLookupMs < SLOW_MS) return;
      this.problemCount += 1;
      const what = errorCode === undefined ? `took ${Math.round(entry.lastLookupMs)} ms` : `failed (${errorCode})`;
      const fallback = entry.addresses
        ? `; new connections try its last known address, ${entry.addresses[0]!.address}`
        : '';
      this.onProblem?.(host, `the DNS lookup of ${host} ${what}${fallback}`);
    };
    const answer = this.lookUp(host).then(
      (addresses) => {
        entry.addresses = addresses;
        entry.answeredAt = performance.now();
        finish();
        return addresses;
      },
      (error: NodeJS.ErrnoException) => {
        finish(error.code ?? 'unknown error');
        throw error;
      },
    );
    entry.running = { startedAt, answer };
    return answer;
  }

  /**
   * Waits for the first answers for these names, so that their time does not count against the short timeouts of
   * requests. Once a majority has answered, the rest get about as long again: they may have been queued behind it.
   */
  async prepare(hosts: readonly string[], signal?: AbortSignal): Promise<void> {
    const names = [...new Set(hosts)].filter((host) => host !== '' && isIP(host) === 0);
    const startedAt = performance.now();
    const lookups = names.map(
      async (host) => this.#entryOf(host).addresses ?? this.refresh(host).catch(() => undefined),
    );
    let left = Math.floor(names.length / 2) + 1;
    if (names.length === 0) return;
    const majority = new Promise<void>((resolve) => {
      for (const lookup of lookups) void lookup.then(() => --left === 0 && resolve());
    });
    await settledWithin(systemClock, FIRST_LOOKUP_TIMEOUT_MS, majority, signal);
    const tookMs = performance.now() - startedAt;
    await settledWithin(
      systemClock,
      Math.min(tookMs + PATIENT_ANSWER_MS, FIRST_LOOKUP_TIMEOUT_MS - tookMs),
      Promise.all(lookups),
      signal,
    );
  }

  /** The addresses of the last answer, if it came at or after this time (by `performance.now()`). */
  answerSince(host: string, since: number): string[] | undefined {
    const { addresses, answeredAt = -Infinity } = this.#entries.get(host) ?? {};
    return answeredAt >= since ? addresses?.map(({ address }) => address) : undefined;
  }

  /**
   * Whether DNS vouches for the address of a connection that began at `startedAt`. An answer from just before counts,
   * because a slow name server could otherwise never confirm an address within the timeout of a connect.
   */
  isConfirmed(host: string, address: string, startedAt: number): boolean {
    const { errorCode, lastLookupMs = 0 } = this.#entries.get(host) ?? {};
    const maxAgeMs = errorCode === undefined ? SLOW_MS + lastLookupMs : 0;
    return this.answerSince(host, startedAt - maxAgeMs)?.includes(address) ?? false;
  }

  /** Waits briefly for the lookup that is running, whatever its outcome. */
  async awaitLookup(host: string): Promise<void> {
    const running = this.#entries.get(host)?.running;
    if (running === undefined) return;
    const ended = running.answer.catch(() => undefined);
    await settledWithin(systemClock, running.startedAt + PATIENT_ANSWER_MS - performance.now(), ended);
  }

  /** Whether the name has never been resolved, although `prepare` has had time to wait for it. */
  isStalled(host: string): boolean {
    const { addresses, errorCode } = this.#entries.get(host) ?? {};
    return addresses === undefined && (errorCode !== undefined || this.unanswered(PATIENT_ANSWER_MS).includes(host));
  }

  /** Says why DNS may be the cause of a failed connection to this host. Undefined: it is not. */
  problem(host: string): string | undefined {
    const { addresses, errorCode, running } = this.#entries.get(host) ?? {};
    const isWaiting = running && (addresses === undefined || performance.now() - running.startedAt >= SLOW_MS);
    if (errorCode === undefined && !isWaiting) return undefined;
    const what = errorCode === undefined ? `no DNS answer for ${host} yet` : `${errorCode} for ${host}`;
    return addresses === undefined ? what : `${what}, so its last known address ${addresses[0]!.address} was tried`;
  }

  /** The names that have waited at least this long for their first answer. */
  unanswered(minWaitMs: number): string[] {
    const isWaiting = ({ addresses, running }: Entry): boolean =>
      addresses === undefined && running !== undefined && performance.now() - running.startedAt >= minWaitMs;
    return [...this.#entries].flatMap(([host, entry]) => (isWaiting(entry) ? host : []));
  }

  #entryOf(host: string): Entry {
    const entry = this.#entries.get(host) ?? { lastLookupMs: 0 };
    this.#entries.delete(host);
    this.#entries.set(host, entry);
    if (this.#entries.size > MAX_NAMES) this.#entries.delete(this.#entries.keys().next().value!);
    return entry;
  }
}

/** The hints with which Node resolves the host of an outgoing socket. */
const SOCKET_HINTS = dns.ADDRCONFIG;
let systemLookup: typeof dns.lookup | undefined;

/** The resolver of this process. It asks the system, so /etc/hosts and search domains apply. */
export const resolver: Resolver = new Resolver(
  (host) =>
    new Promise((resolve, reject) =>
      (systemLookup ?? dns.lookup)(host, { all: true, hints: SOCKET_HINTS }, (error, found) =>
        error ? reject(error) : resolve(found),
      ),
    ),
);

/**
 * Makes every outgoing socket of this process use `resolver`. ioredis has no `lookup` option, and neither have the
 * credential providers of the AWS SDK. The client library never calls this, because the process is not its own.
 */
export function installResolver(): void {
  if (systemLookup !== undefined) return;
  const original = (systemLookup = dns.lookup) as LookupFunction;
  const lookup: LookupFunction = (host, options, done) =>
    (options?.hints === SOCKET_HINTS && !options.family ? resolver.lookup : original)(host, options, done);
  Object.assign(dns, { lookup: Object.defineProperties(lookup, Object.getOwnPropertyDescriptors(original)) });
}
