// @module-tag slow
// A TLS connection that waiting cannot fix: the cause names the setting. Real handshakes.
import { exec } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { createServer as createPlain, type AddressInfo, type Server, type Socket } from 'node:net';
import { createServer, type TlsOptions } from 'node:tls';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { TlsSettings } from '../../../../src/adapters/redis/client-options.js';
import { Connection } from '../../../../src/adapters/redis/connection.js';
import { parseNodeUrl } from '../../../../src/adapters/redis/url.js';
import { makeAuthority, makeCertificate, makeCertificates } from '../../../support/network/certificates.js';
import { launchServer, onFreePort } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

let dir: string;
const pem = (name: string) => readFileSync(join(dir, name), 'utf8');

beforeAll(() => {
  dir = makeCertificates(['good']);
  makeAuthority(dir, 'other');
  makeCertificate(dir, 'elsewhere', { authority: 'ca', names: 'DNS:db.example' });
  makeCertificate(dir, 'stranger', { authority: 'other' });
  makeCertificate(dir, 'expired', { authority: 'ca', valid: '-days -1' });
});
afterAll(() => rmSync(dir, { recursive: true }));

interface Scene {
  /** The certificate of the server. '' for one that speaks no TLS. */
  server: string;
  serves?: TlsOptions;
  authority?: string;
}

test.each<[string, Scene, RegExp]>([
  ['another authority', { server: 'good', authority: 'other' }, /not signed by a trusted CA.* tls\.ca \(SEQ_TLS_CA\)/],
  ['an expired certificate', { server: 'expired' }, /has expired; renew it on that server/],
  ['the certificate of another name', { server: 'elsewhere' }, /is for another name; .*tls\.serverName/],
  [
    'a server that wants a client certificate',
    { server: 'good', serves: { requestCert: true, rejectUnauthorized: true } },
    /requires a client certificate.*tls\.cert and tls\.key/,
  ],
  [
    'the same with TLS 1.2',
    { server: 'good', serves: { requestCert: true, rejectUnauthorized: true, maxVersion: 'TLSv1.2' } },
    /requires a client certificate.*SSLV3_ALERT_HANDSHAKE_FAILURE/,
  ],
  ['a port without TLS', { server: '' }, /does not speak TLS on this port/],
])('tls: %s → the setting that fixes it', async (_name, { server, serves, authority = 'ca' }, told) => {
  const listening: Server =
    server === ''
      ? createPlain((socket) =>
          socket.on('error', () => undefined).once('data', () => socket.write('-ERR unknown\r\n')),
        )
      : createServer(
          { cert: pem(`${server}.crt`), key: pem(`${server}.key`), ca: pem('ca.crt'), ...serves },
          (socket) => socket.on('error', () => undefined),
        );
  listening.listen(0, '127.0.0.1');
  await once(listening, 'listening');
  const { port } = listening.address() as AddressInfo;
  const tls: TlsSettings = { ca: pem(`${authority}.crt`) };
  const connection = new Connection({ address: parseNodeUrl(`rediss://127.0.0.1:${port}`), tls });
  try {
    const answer = await connection.run(20_000, (client) => client.send('ping', []));
    expect(answer).toMatchObject({
      answered: false,
      reply: { outcome: 'unknown', cause: expect.stringMatching(told) },
    });
  } finally {
    connection.close();
    listening.close();
  }
});

test.each([
  ['TLSv1.2', 'expired', 'CERTIFICATE_EXPIRED'],
  ['TLSv1.3', 'expired', 'CERTIFICATE_EXPIRED'],
  ['TLSv1.2', 'stranger', 'UNKNOWN_CA'],
  ['TLSv1.3', 'stranger', 'UNKNOWN_CA'],
])('tls: Redis with %s rejects the %s client certificate → %s, and the setting', async (protocol, client, alert) => {
  const port = await onFreePort(async (free) => {
    const files = { 'cert-file': 'good.crt', 'key-file': 'good.key', 'ca-cert-file': 'ca.crt' };
    const args = Object.entries(files).flatMap(([name, file]) => [`--tls-${name}`, join(dir, file)]);
    const server = await launchServer(
      ['--port', '0', '--tls-port', String(free), '--tls-protocols', protocol, '--save', '', '--dir', dir, ...args],
      /ready to accept connections/i,
    );
    onTestFinished(() => void server.kill('SIGKILL'));
    return free;
  });
  const tls = { ca: pem('ca.crt'), cert: pem(`${client}.crt`), key: pem(`${client}.key`) };
  const connection = new Connection({ address: parseNodeUrl(`rediss://127.0.0.1:${port}`), tls });
  onTestFinished(() => connection.close());
  // With TLS 1.3, the reset of the connection may overtake the alert.
  await expect
    .poll(() => connection.run(20_000, (wire) => wire.send('ping', [])))
    .toMatchObject({ reply: { cause: expect.stringMatching(new RegExp(`SEQ_TLS_CERT.*${alert}`)) } });
});

// A second error without a listener is an uncaught exception.
test.each(['a node', 'a sentinel'])('tls: %s sends a broken record, then a reset → unknown, no crash', async (peer) => {
  const broken = Buffer.concat([Buffer.from([23, 3, 3, 0, 32]), Buffer.alloc(32)]);
  let raw: Socket;
  const server = createServer({ cert: pem('good.crt'), key: pem('good.key') }, (socket) => {
    // The client answers the broken record with an alert.
    socket.on('error', () => raw.destroyed || raw.resetAndDestroy());
    socket.once('data', () => (peer === 'a node' ? socket.write('+PONG\r\n') : raw.write(broken)));
  });
  server.on('connection', (socket: Socket) => (raw = socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const uncaught: Error[] = [];
  const note = (error: Error) => uncaught.push(error);
  process.on('uncaughtExceptionMonitor', note);
  const connection = new Connection({
    address: parseNodeUrl(`rediss://${address}`),
    tls: { ca: pem('ca.crt') },
    ...(peer === 'a sentinel' && { sentinel: { name: 'main', nodes: [address] } }),
  });
  const answer = await connection.run(20_000, async (client) => {
    raw.write(broken); // while no call waits
    await new Promise<void>((lost) => connection.onLost(lost));
    return client.send('ping', []);
  });
  connection.close();
  await new Promise((closed) => server.close(closed));
  process.off('uncaughtExceptionMonitor', note);
  expect([answer, uncaught]).toMatchObject([{ answered: false, reply: { outcome: 'unknown' } }, []]);
});

test('tls: `seq check all` with another authority → UNKNOWN, and a command that shows who signed', async () => {
  const server = createServer({ cert: pem('good.crt'), key: pem('good.key') }, (socket) =>
    socket.on('error', () => undefined).resume(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const url = `rediss://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { code, stdout } = await runSeq(
      newHome(),
      ['check', 'all', '--node', url, '--node-timeout', '10s', '--timeout', '1m', '--json'],
      { env: { SEQ_TLS_CA: join(dir, 'other.crt') } },
    );
    const { data } = JSON.parse(stdout) as { data: { next: string[] } };
    expect([code, data]).toMatchObject([
      3,
      { reasonCode: 'NODE_DENIED', reason: expect.stringContaining('SEQ_TLS_CA') },
    ]);
    expect((await promisify(exec)(data.next[0]!)).stdout).toMatch(/^issuer=/m);
  } finally {
    server.close();
  }
});
