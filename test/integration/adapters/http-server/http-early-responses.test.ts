// Many clients, such as Python's urllib, send the whole request before they read. A reset hides the response from them.
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { makeAuthority } from '../../../support/network/certificates.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { startHttpServer } from '../../../support/network/http-server.js';
import { until } from '../../../support/patience.js';

/** Larger than a socket's buffers, so a write completes only if the server reads it. */
const BODY = 'x'.repeat(8 * 1024 * 1024);
const LENGTH = `Content-Length: ${BODY.length}`;
const CLOSE = 'Connection: close';
const SUBMIT = 'POST /v1/submit HTTP/1.1';

const head = (...lines: string[]) => [...lines, 'Host: localhost', '', ''].join('\r\n');
const chunk = (data: string) => `${data.length.toString(16)}\r\n${data}\r\n`;
const send = (socket: Socket, data: string) =>
  new Promise((resolve) => socket.write(data, (error) => resolve(error?.message ?? 'sent')));
const untilReset = (socket: Socket) =>
  until('the server closes the connection', async () => (await send(socket, '\r\n')) !== 'sent');

let tls: { cert: Buffer; key: Buffer };
beforeAll(() => {
  const directory = mkdtempSync(join(tmpdir(), 'seq-http-'));
  makeAuthority(directory, 'ca');
  tls = { cert: readFileSync(join(directory, 'ca.crt')), key: readFileSync(join(directory, 'ca.key')) };
  rmSync(directory, { recursive: true });
});

describe.each(['http', 'https'])('%s', (scheme) => {
  /** Sends the start of a request, and reads the response to the end of the stream. */
  async function begin(start: string) {
    const api = new FakeSequencer();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] });
    const server = await startHttpServer({
      api,
      maxBlockBytes: 1024,
      listen: { host: '127.0.0.1', port: 0 },
      limits: { maxBodyBytes: 4096 },
      ...(scheme === 'https' && { tls }),
    });
    const address = { host: '127.0.0.1', port: server.port, allowHalfOpen: true };
    const socket = scheme === 'https' ? connectTls({ ...address, rejectUnauthorized: false }) : connect(address);
    onTestFinished(async () => {
      vi.useRealTimers();
      socket.destroy();
      await server.close();
    });
    let response = '';
    socket.on('data', (data) => (response += String(data))).on('error', () => undefined);
    socket.write(start);
    await once(socket, 'end');
    return { api, socket, status: Number(/^HTTP\/1.1 ([2-5]\d\d)/m.exec(response)?.[1]) };
  }

  test.each([
    ['a body that is too large', 413, head(SUBMIT, CLOSE, LENGTH), BODY],
    ['HTTP/1.0', 413, head('POST /v1/submit HTTP/1.0', LENGTH), BODY],
    ['Expect without a wait', 413, head(SUBMIT, CLOSE, LENGTH, 'Expect: 100-continue'), BODY],
    [
      'too many chunks',
      413,
      head(SUBMIT, CLOSE, 'Transfer-Encoding: chunked') + chunk('x'.repeat(5000)),
      chunk(BODY) + chunk(''),
    ],
    ['a browser', 403, head(SUBMIT, CLOSE, LENGTH, 'Origin: http://localhost'), BODY],
    ['an unknown route', 404, head('POST /v1/none HTTP/1.1', CLOSE, LENGTH), BODY],
    ['a malformed path', 400, head('POST /v1/%zz HTTP/1.1', CLOSE, LENGTH), BODY],
    ['a malformed header', 400, head(SUBMIT, LENGTH, 'no colon'), BODY],
    ['a header that is too large', 431, head(SUBMIT, LENGTH, `Cookie: ${'x'.repeat(20_000)}`), BODY],
  ])('%s → %i, and the client can finish sending', async (_name, expected, start, rest) => {
    const { api, socket, status } = await begin(start);
    expect([status, await send(socket, rest), api.calls]).toEqual([expected, 'sent', []]);
    vi.advanceTimersByTime(1000);
    vi.useRealTimers();
    await untilReset(socket);
  });

  test('a rejected body stops arriving → the connection is closed after the request timeout', async () => {
    const { socket, status } = await begin(head(SUBMIT, CLOSE, LENGTH));
    expect(status).toBe(413);
    vi.advanceTimersByTime(35_000);
    vi.useRealTimers();
    await untilReset(socket);
  });
});
