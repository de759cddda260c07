// What a sequencer does by itself, in virtual time: it warns of expiry, and waits for transient start-up failures.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CertificateWatch } from '../../../../src/cli/run/certificate-watch.js';
import { retryStart, type Starter } from '../../../../src/cli/run/retry-start.js';
import { listenError } from '../../../../src/adapters/http-server/listener/listen.js';
import type { Validity } from '../../../../src/core/net/certificates.js';
import type { ErrorCode } from '../../../../src/core/errors/error-codes.js';
import { SeqError } from '../../../../src/core/errors/errors.js';
import type { HostFacts } from '../../../../src/core/format/heartbeat/presence.js';
import { systemClock as clock } from '../../../../src/core/base/system-clock.js';

const MINUTE = 60_000;
const DAY = 1440 * MINUTE;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([
  ['a year', 365 * DAY, 30 * DAY],
  ['90 days', 90 * DAY, 18 * DAY],
  ['an hour', 60 * MINUTE, 12 * MINUTE],
])(
  'expiry: a certificate of %s → a warning, the finding, and neither after its renewal',
  async (_, lifeMs, warningMs) => {
    const notAfterMs = Date.now() + warningMs + MINUTE;
    let chain: Validity[] | undefined = [{ subject: 'r1', notBeforeMs: notAfterMs - lifeMs, notAfterMs }];
    const facts: HostFacts = {};
    const codes: unknown[] = [];
    const log = {
      line: (_level: string, _text: string, fields?: Record<string, unknown>) => void codes.push(fields?.['code']),
    };
    const watch = new CertificateWatch({ clock, log, facts, read: async () => [{ use: 'node', source: 'r1', chain }] });
    const stateAfter = async (ms: number) => {
      await vi.advanceTimersByTimeAsync(ms);
      return [facts.certificateExpiring !== undefined, facts.certificateExpired !== undefined];
    };
    await watch.check();
    expect(await stateAfter(MINUTE - 1)).toEqual([false, false]);
    expect(await stateAfter(3 * MINUTE)).toEqual([true, false]);
    // The server stops answering, so its last known certificate counts.
    chain = undefined;
    vi.setSystemTime(notAfterMs);
    expect(await stateAfter(MINUTE)).toEqual([false, true]);
    chain = [{ subject: 'r1', notBeforeMs: Date.now(), notAfterMs: Date.now() + lifeMs }];
    expect(await stateAfter(MINUTE)).toEqual([false, false]);
    watch.stop();
    expect(codes).toEqual(['CERTIFICATE_EXPIRING', 'CERTIFICATE_EXPIRED', undefined]);
  },
);

test('certificates: a handshake fails → one log line and a fact, until it works again', async () => {
  let failure: string | undefined = 'no intermediate';
  const facts: HostFacts = {};
  const line = vi.fn();
  const read = async () => [{ use: 'node' as const, source: 'r1', chain: [], failure }];
  const watch = new CertificateWatch({ clock, log: { line }, facts, read });
  await watch.check();
  await vi.advanceTimersByTimeAsync(MINUTE);
  expect(facts.certificateUntrusted).toContain(failure);
  failure = undefined;
  await vi.advanceTimersByTimeAsync(10_000);
  watch.stop();
  expect(facts.certificateUntrusted).toBeUndefined();
  expect(line.mock.calls.map(([, , { code }]) => code)).toEqual(['CERTIFICATE_UNTRUSTED', undefined]);
});

const errorOf = (code: ErrorCode) =>
  new SeqError({ code, exit: 78, message: code, why: '', changed: 'nothing', next: [] });
const ofListen = (code: string) => listenError({ host: '192.0.2.11', port: 7070 }, { code, message: code });

/** Whether it starts when the cause passes after this time. */
async function starts(error: Error, starter: Starter, causeMs: number, isReadyFirst = false): Promise<boolean> {
  const passesAt = Date.now() + causeMs;
  const run = async (onReady: () => void) => {
    if (isReadyFirst) onReady();
    if (Date.now() < passesAt) throw error;
  };
  const options = { starter, clock, log: { line: () => undefined }, signal: new AbortController().signal };
  const outcome = retryStart(run, options).then(
    () => true,
    (thrown) => (expect(thrown).toBe(error), false),
  );
  await vi.runAllTimersAsync();
  return outcome;
}

test.each<[string, Error, waitedMs: number | 'never']>([
  ['the address is not assigned yet', ofListen('EADDRNOTAVAIL'), MINUTE],
  ['its name does not resolve yet', ofListen('EAI_AGAIN'), MINUTE],
  ['the port is in use', ofListen('EADDRINUSE'), 10_000],
  ['the store is locked', errorOf('STORE_LOCKED'), 10_000],
  ['the password command fails', errorOf('SECRET_UNREADABLE'), 10_000],
  ['the nodes are replicas', errorOf('REPLICA'), 0],
  ['an older sequencer has just been killed', errorOf('OLDER_SEQUENCER'), 5000],
  ['a stale presence record differs', errorOf('CONFIG_DRIFT'), 0],
  ['descriptors are short', Object.assign(new Error('EMFILE'), { code: 'EMFILE' }), 0],
  ['the port is privileged', ofListen('EACCES'), 'never'],
  ['the store has another chain', errorOf('CHAIN_MISMATCH'), 'never'],
])('start: %s', async (_, error, waitedMs) => {
  expect(await starts(error, 'service-manager', 60 * MINUTE)).toBe(waitedMs !== 'never');
  expect(await starts(error, 'service-manager', 1, true)).toBe(false);
  expect(await starts(error, 'terminal', 1)).toBe(false);
  const ms = waitedMs === 'never' ? 0 : waitedMs;
  expect([await starts(error, 'other', ms), await starts(error, 'other', ms + 5000)]).toEqual([true, false]);
});
