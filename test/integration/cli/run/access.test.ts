// @module-tag slow
// Whom a sequencer lets in beyond loopback, and what it does with secrets that are replaced by unusable ones.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { httpCall, type ClientTls } from '../../../../src/core/net/http-call.js';
import { endAllAfterEach, redis } from '../../../support/live-sequencers.js';
import { eventually, STANDSTILL_MS } from '../../../support/patience.js';
import { Authority } from '../../../support/rotating/pki.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

const home = newHome();
const ours = new Authority(home);
const theirs = new Authority(home);
const own = ours.issue('seq', 'IP:127.0.0.1');
const ANONYMOUS: ClientTls = { ca: ours.pem };
const OUR_CALLER: ClientTls = { ...ANONYMOUS, ...ours.issue('caller', 'DNS:caller.test') };
const THEIR_CALLER: ClientTls = { ...ANONYMOUS, ...theirs.issue('caller', 'DNS:caller.test') };

function write(name: string, text: string): string {
  writeFileSync(join(home, name), text);
  return join(home, name);
}

async function statusOf(url: string, path: string, tls: ClientTls): Promise<number | string> {
  const bounds = { limitMs: STANDSTILL_MS, connectMs: STANDSTILL_MS, maxReplyBytes: 1 << 20 };
  const answer = await httpCall({ url: url.replace('0.0.0.0', '127.0.0.1'), path, tls, ...bounds });
  return answer.outcome === 'answered' ? answer.status : answer.why;
}

async function start(...flags: string[]) {
  const server = await redis(['--requirepass', 'right']);
  const env = { SEQ_NODE: server.url, SEQ_NODE_TIMEOUT: '2s', SEQ_PASSWORD: 'right' };
  expect((await runSeq(home, ['cluster', 'init'], { env })).code).toBe(0);
  const tls = ['--http-cert', write('cert', own.cert), '--http-key', write('key', own.key)];
  const sequencer = startSequencer(
    home,
    ['--id', 'a', '--store', newHome(), '--ttl', '8s', '--http', '0.0.0.0:0', '--admin', '0.0.0.0:0', ...tls, ...flags],
    { env: { ...env, SEQ_PASSWORD: '', SEQ_PASSWORD_FILE: write('password', 'right') } },
  );
  onTestFinished(async () => {
    sequencer.child.kill('SIGKILL');
    await sequencer.ended;
  });
  const url = await sequencer.url();
  const adminUrl = (): unknown => sequencer.lines().find(({ admin }) => admin)?.['admin'];
  await eventually(() => expect(adminUrl()).toBeDefined());
  const hasSecretFinding = async (): Promise<boolean> =>
    (await runSeq(home, ['status', '-o', 'json'], { env })).stdout.includes('"SECRET_INVALID"');
  return { url, admin: String(adminUrl()), hasSecretFinding };
}

test('--http-anonymous → callers need no credentials on either port', async () => {
  const { url, admin } = await start('--http-anonymous');
  expect([await statusOf(url, '/v1/status', ANONYMOUS), await statusOf(admin, '/metrics', ANONYMOUS)]).toEqual([
    200, 200,
  ]);
});

test('a client CA guards the metrics of --admin, and its removal counts although other files are invalid', async () => {
  const { url, admin } = await start('--http-client-ca', write('callers', ours.pem + theirs.pem));
  expect(await statusOf(admin, '/livez', ANONYMOUS)).toBe(200);
  expect([await statusOf(admin, '/metrics', ANONYMOUS), await statusOf(admin, '/metrics', OUR_CALLER)]).toEqual([
    403, 200,
  ]);
  const expectStatuses = (expected: number[]): Promise<void> =>
    eventually(async () =>
      expect([await statusOf(url, '/v1/status', OUR_CALLER), await statusOf(url, '/v1/status', THEIR_CALLER)]).toEqual(
        expected,
      ),
    );
  await expectStatuses([200, 200]);
  write('key', 'no key');
  write('callers', `${ours.pem}-----BEGIN CERTIFICATE-----\n`);
  await expectStatuses([200, 403]);
  write('callers', '');
  await expectStatuses([403, 403]);
  write('callers', theirs.pem);
  await expectStatuses([403, 200]);
}, 120_000);

test('a secret with which the next start would fail → a finding, until it is corrected', async () => {
  const { hasSecretFinding } = await start('--http-anonymous');
  for (const [name, bad, good] of [
    ['cert', String(OUR_CALLER.cert), own.cert],
    ['password', '', 'right'],
    ['password', 'wrong', 'right'],
  ] as const) {
    write(name, bad);
    await eventually(async () => expect([name, bad, await hasSecretFinding()]).toEqual([name, bad, true]));
    write(name, good);
    await eventually(async () => expect([name, bad, await hasSecretFinding()]).toEqual([name, bad, false]));
  }
}, 180_000);
