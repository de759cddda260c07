// Announces every certificate of a sequencer that expires or no longer verifies, in its log, metrics and heartbeat.
// Open connections survive both, so nothing else would show them before the next reconnect fails.
import { warningTimeMs, type CertificateInUse, type CertificateSource } from '../../core/net/certificates.js';
import type { HostLog } from '../../core/ports/log.js';
import type { Clock } from '../../core/ports/ports.js';
import type { HostFacts } from '../../core/format/heartbeat/presence.js';

const MIN_CHECK_MS = 1000;
const MAX_CHECK_MS = 60_000;
/** A short-lived certificate is checked several times during its warning period. */
const CHECKS_PER_LIFETIME = 20;
const REPEAT_WARNING_MS = 3_600_000;

const OWNERS: Record<CertificateInUse['use'], string> = {
  node: 'of node',
  'node-client': 'for connecting to node',
  sentinel: 'of the sentinel',
  http: 'in',
  'http-ca': 'in',
  'http-client-ca': 'in',
  backup: 'of the backup server',
};

interface Warning {
  code: 'CERTIFICATE_EXPIRED' | 'CERTIFICATE_EXPIRING' | 'CERTIFICATE_UNTRUSTED';
  message: string;
  about: Pick<CertificateSource, 'use' | 'source'>;
}

export interface CertificateWatchOptions {
  clock: Clock;
  log: Pick<HostLog, 'line'>;
  facts: HostFacts;
  read(): Promise<CertificateSource[]>;
}

export class CertificateWatch {
  /** As of the last check. */
  inUse: CertificateInUse[] = [];
  /** When each warning was last logged. */
  private loggedAt = new Map<string, number>();
  private cancelTimer = (): void => undefined;
  private round = 0;
  private isStopped = false;

  constructor(private readonly options: CertificateWatchOptions) {}

  /** Checks now, and from then on at intervals. */
  async check(): Promise<void> {
    const { clock, read } = this.options;
    this.cancelTimer();
    const round = ++this.round;
    const sources = await read().catch(() => undefined);
    if (this.isStopped || round !== this.round) return;
    // A server that does not answer keeps its last known certificates. They may be why it does not answer.
    const found = sources?.flatMap(({ use, source, chain }) =>
      chain
        ? chain.map((one) => ({ use, source, ...one }))
        : this.inUse.filter((one) => one.use === use && one.source === source),
    );
    this.inUse = (found ?? this.inUse).sort((a, b) => a.notAfterMs - b.notAfterMs);
    this.announce(clock.wall(), sources ?? []);
    const hasFailed = sources?.some(({ chain, failure }) => chain === undefined || failure !== undefined) ?? true;
    this.cancelTimer = clock.after(this.pauseMs(clock.wall(), hasFailed), () => void this.check());
  }

  stop(): void {
    this.isStopped = true;
    this.cancelTimer();
  }

  private pauseMs(nowMs: number, hasFailed: boolean): number {
    const limits = this.inUse.flatMap((one) => [
      (one.notAfterMs - one.notBeforeMs) / CHECKS_PER_LIFETIME,
      one.notAfterMs > nowMs ? one.notAfterMs - nowMs : 5 * MIN_CHECK_MS,
    ]);
    return Math.max(MIN_CHECK_MS, Math.min(hasFailed ? 10 * MIN_CHECK_MS : MAX_CHECK_MS, ...limits));
  }

  private announce(nowMs: number, sources: readonly CertificateSource[]): void {
    const { facts } = this.options;
    const expired = this.inUse.filter(({ notAfterMs }) => notAfterMs <= nowMs);
    const expiring = this.inUse.filter((one) => one.notAfterMs > nowMs && warningTimeMs(one) <= nowMs);
    // An expired certificate fails the handshake too, and has its own code.
    const untrusted = sources.filter(({ source, failure }) => failure && !expired.some((one) => one.source === source));
    facts.certificateExpired = summaryOf(expired.map((one) => describe(one, 'expired')));
    facts.certificateExpiring = summaryOf(expiring.map((one) => describe(one, 'expires')));
    facts.certificateUntrusted = summaryOf(untrusted.map(describeFailure));
    this.logWarnings(nowMs, [
      ...expired.map((about): Warning => {
        const effect = 'open connections still work, but new ones fail until it is replaced';
        return { code: 'CERTIFICATE_EXPIRED', about, message: `${describe(about, 'expired')}; ${effect}` };
      }),
      ...expiring.map((about): Warning => {
        return {
          code: 'CERTIFICATE_EXPIRING',
          about,
          message: `${describe(about, 'expires')}; replace it before then`,
        };
      }),
      ...untrusted.map((about): Warning => ({ code: 'CERTIFICATE_UNTRUSTED', about, message: describeFailure(about) })),
    ]);
  }

  private logWarnings(nowMs: number, warnings: readonly Warning[]): void {
    const { log } = this.options;
    const before = this.loggedAt;
    this.loggedAt = new Map();
    for (const { code, message, about } of warnings) {
      const lastMs = before.get(message) ?? -Infinity;
      const isDue = nowMs - lastMs >= REPEAT_WARNING_MS;
      this.loggedAt.set(message, isDue ? nowMs : lastMs);
      const fields = { event: 'certificate', code, use: about.use, source: about.source };
      if (isDue) log.line(code === 'CERTIFICATE_EXPIRING' ? 'warn' : 'error', message, fields);
    }
    if (before.size > 0 && this.loggedAt.size === 0)
      log.line('info', 'no certificate is rejected or near its expiry any more', { event: 'certificate' });
  }
}

function describeFailure({ source, failure }: CertificateSource): string {
  return `new connections to ${source} fail the certificate check; ${failure}`;
}

function describe({ use, source, subject, notAfterMs }: CertificateInUse, verb: string): string {
  const time = new Date(notAfterMs).toISOString().replace('.000', '');
  return `the certificate ${JSON.stringify(subject)} ${OWNERS[use]} ${source} ${verb} at ${time}`;
}

function summaryOf([first, ...others]: readonly string[]): string | undefined {
  return first && `${first}${others.length === 0 ? '' : ` (and ${others.length} more)`}`;
}
