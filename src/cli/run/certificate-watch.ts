// Announces the expiry of every certificate that a sequencer uses: in its log, its metrics and its presence record.
// Open connections survive an expiry, so nothing else would show it before the next reconnect fails.
import { warningTimeMs, type CertificateInUse, type CertificateSource } from '../../core/base/certificates.js';
import type { HostLog } from '../../core/base/log.js';
import type { Clock } from '../../core/base/ports.js';
import type { HostFacts } from '../../core/format/presence.js';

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
    this.announce(clock.wall());
    const isIncomplete = sources?.some(({ chain }) => chain === undefined) ?? true;
    this.cancelTimer = clock.after(this.pauseMs(clock.wall(), isIncomplete), () => void this.check());
  }

  stop(): void {
    this.isStopped = true;
    this.cancelTimer();
  }

  private pauseMs(nowMs: number, isIncomplete: boolean): number {
    const limits = this.inUse.flatMap((one) => [
      (one.notAfterMs - one.notBeforeMs) / CHECKS_PER_LIFETIME,
      one.notAfterMs > nowMs ? one.notAfterMs - nowMs : 5 * MIN_CHECK_MS,
    ]);
    return Math.max(MIN_CHECK_MS, Math.min(isIncomplete ? 10 * MIN_CHECK_MS : MAX_CHECK_MS, ...limits));
  }

  private announce(nowMs: number): void {
    const { facts, log } = this.options;
    const expired = this.inUse.filter(({ notAfterMs }) => notAfterMs <= nowMs);
    const expiring = this.inUse.filter((one) => one.notAfterMs > nowMs && warningTimeMs(one) <= nowMs);
    facts.certificateExpired = summaryOf(expired, 'expired');
    facts.certificateExpiring = summaryOf(expiring, 'expires');
    const before = this.loggedAt;
    this.loggedAt = new Map();
    for (const one of [...expired, ...expiring]) {
      const hasExpired = one.notAfterMs <= nowMs;
      const text = hasExpired
        ? `${describe(one, 'expired')}; open connections still work, but new ones fail until it is replaced`
        : `${describe(one, 'expires')}; replace it before then`;
      const lastMs = before.get(text) ?? -Infinity;
      const isDue = nowMs - lastMs >= REPEAT_WARNING_MS;
      this.loggedAt.set(text, isDue ? nowMs : lastMs);
      const code = hasExpired ? 'CERTIFICATE_EXPIRED' : 'CERTIFICATE_EXPIRING';
      if (isDue)
        log.line(hasExpired ? 'error' : 'warn', text, { event: 'certificate', code, use: one.use, source: one.source });
    }
    if (before.size > 0 && this.loggedAt.size === 0)
      log.line('info', 'no certificate is near its expiry any more', { event: 'certificate' });
  }
}

function describe({ use, source, subject, notAfterMs }: CertificateInUse, verb: string): string {
  const time = new Date(notAfterMs).toISOString().replace('.000', '');
  return `the certificate ${JSON.stringify(subject)} ${OWNERS[use]} ${source} ${verb} at ${time}`;
}

function summaryOf([first, ...others]: readonly CertificateInUse[], verb: string): string | undefined {
  return first && `${describe(first, verb)}${others.length === 0 ? '' : ` (and ${others.length} more)`}`;
}
