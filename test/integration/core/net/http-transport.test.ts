// The HTTP client against servers that send exact bytes: framing, the reuse of connections, and back-pressure.
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { httpCall, type HttpCall } from '../../../../src/core/net/http-call.js';
import { MalformedResponse, ResponseParser } from '../../../../src/core/net/http-parser.js';
import { ConnectionPool } from '../../../../src/core/net/http-pool.js';
import { HttpStream } from '../../../../src/core/net/http-stream.js';
import { until } from '../../../support/patience.js';

const OK = 'HTTP/1.1 200 OK\r\n';
const SIZED = `${OK}Content-Length: 2\r\n\r\nab`;
const CHUNKED = `${OK}Transfer-Encoding: chunked\r\n\r\n`;
const MIB = 1024 * 1024;

function parse(parts: string[]): string {
  let body = '';
  const parser = new ResponseParser({ onContinue() {}, onHead() {}, onBody: (chunk) => (body += chunk.toString()) });
  try {
    for (const part of parts) parser.push(Buffer.from(part));
  } catch (error) {
    if (error instanceof MalformedResponse) return 'malformed';
    throw error;
  }
  parser.end();
  return parser.isComplete ? `"${body}" ${parser.keepAlive ? 'kept' : 'closed'}` : 'incomplete';
}

async function serve(respond: (socket: Socket, count: number) => unknown) {
  const sockets: Socket[] = [];
  const requests: string[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => undefined));
    socket.on('data', (bytes) => bytes.includes('HTTP/1.1') && respond(socket, requests.push(bytes.toString())));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const agents = new ConnectionPool({}, 1);
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const call = async (options: Partial<HttpCall> & { signal?: AbortSignal } = {}): Promise<string> => {
    const limits = { limitMs: 60_000, connectMs: 60_000, maxReplyBytes: 100 };
    const answer = await httpCall({ url, path: '/', agents, ...limits, ...options });
    return answer.outcome === 'answered' ? answer.body.toString() : answer.outcome;
  };
  return { url, sockets, requests, call };
}

test.each([
  [SIZED, '"ab" kept'],
  [`HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </>\r\n\r\n${SIZED}`, '"ab" kept'],
  [`${CHUNKED}1;x=y\r\na\r\n1\r\nb\r\n0\r\nTrailer: 1\r\n\r\n`, '"ab" kept'],
  ['HTTP/1.1 304 Not Modified\r\nContent-Length: 2\r\n\r\n', '"" kept'],
  [`${OK}\r\nab`, '"ab" closed'],
  [`${OK}Connection: close\r\nContent-Length: 0\r\n\r\n`, '"" closed'],
  [SIZED.replace('1.1', '1.0'), '"ab" closed'],
  [SIZED.slice(0, -1), 'incomplete'],
  [`${CHUNKED}2\r\nab\r\n`, 'incomplete'],
  [`${CHUNKED}-6\r\nab\r\n`, 'malformed'],
  [`${CHUNKED}xyz\r\n\r\n`, 'malformed'],
  [`${CHUNKED}1\r\nab\r\n`, 'malformed'],
  [`${OK}Content-Length: -1\r\n\r\nab`, 'malformed'],
  [`${OK}Content-Length: 1\r\nContent-Length: 2\r\n\r\nab`, 'malformed'],
  [`${OK}Content-Length: 9\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n`, '"ab" closed'],
  [`${OK}Transfer-Encoding: gzip, chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n`, 'malformed'],
  ['HTTP/1.1 204 No Content\r\nContent-Length: 2\r\n\r\n', '"" kept'],
  ['HTTP/1.1 304 Not Modified\r\nTransfer-Encoding: chunked\r\n\r\n', '"" kept'],
  [`HTTP/1.1 102 Processing\r\nContent-Length: 7\r\nConnection: close\r\n\r\n${SIZED}`, '"ab" kept'],
  ['-ERR unknown command\r\n', 'malformed'],
])('parser: %j, split anywhere → %s', (text, expected) => {
  expect(parse([...text])).toBe(expected);
  for (let at = 0; at < text.length; at++) expect(parse([text.slice(0, at), text.slice(at)])).toBe(expected);
});

test.each([OK, CHUNKED, `${CHUNKED}0\r\n`])('parser: an endless line after %j → malformed', (start) => {
  expect(parse([start, ...Array<string>(100).fill('0'.repeat(1000))])).toBe('malformed');
});

test.each<[string, (socket: Socket) => unknown, string, number]>([
  ['responds', (socket) => socket.write(SIZED), 'ab', 1],
  ['responds twice', (socket) => socket.write(SIZED + SIZED), 'ab', 2],
  ['ends the body by closing', (socket) => socket.end(`${OK}\r\nab`), 'ab', 2],
  ['closes without a response', (socket) => socket.end(), 'unknown', 2],
  ['resets the connection', (socket) => socket.resetAndDestroy(), 'unknown', 2],
  ['cuts the response short', (socket) => socket.end(SIZED.slice(0, -1)), 'unknown', 2],
  ['exceeds the size limit', (socket) => socket.write(`${OK}\r\n${'x'.repeat(101)}`), 'unknown', 2],
])('pool: the server %s → nothing is resent, and the next call gets its own reply', async (_, act, first, opened) => {
  const server = await serve((socket, count) => (count === 1 ? act(socket) : socket.write(SIZED.replace('ab', 'cd'))));
  expect(await Promise.all([server.call(), server.call()])).toEqual([first, 'cd']);
  expect([server.requests.length, server.sockets.length]).toEqual([2, opened]);
});

test('pool: bytes on an idle connection, an early response, or new certificates → a new connection', async () => {
  const { call, sockets } = await serve((socket) => socket.write(SIZED));
  await call();
  sockets[0]!.write('HTTP/1.1 408 Request Timeout\r\n\r\n');
  await once(sockets[0]!, 'close');
  expect([await call({ method: 'POST', body: Buffer.alloc(64 * MIB) }), sockets.length]).toEqual(['ab', 2]);
  expect([await call(), sockets.length]).toEqual(['ab', 3]);
  for (const ca of ['new', 'new']) expect([await call({ tls: { ca } }), sockets.length]).toEqual(['ab', 4]);
});

test('pool: a signal ends a request and a call that waits behind it → unknown and not sent', async () => {
  const cancel = new AbortController();
  const { call } = await serve(() => cancel.abort());
  const { signal } = cancel;
  expect(await Promise.all([call({ signal }), call({ signal })])).toEqual(['unknown', 'not-sent']);
});

test('request: a base path and credentials are sent, a path is escaped, and an invalid header is refused', async () => {
  const { url, call, requests } = await serve((socket) => socket.write(SIZED));
  expect(await call({ token: 'two\r\nlines' })).toBe('not-sent');
  await call({ url: `${url.replace('//', '//me:p%40ss@')}/base/`, path: '/a ü\n' });
  const authorization = `authorization: Basic ${btoa('me:p@ss')}`;
  const userAgent = `accept-encoding: identity\r\nuser-agent: seqctl node/${process.versions.node}`;
  expect(requests).toEqual([
    `GET /base/a%20%C3%BC%0A HTTP/1.1\r\nhost: ${new URL(url).host}\r\n${userAgent}\r\n${authorization}\r\n\r\n`,
  ]);
});

test('stream: the reader stops → the socket is paused, and later all of the body arrives', async () => {
  const { url, sockets } = await serve((socket) => socket.write(`${OK}\r\n`));
  const stream = new HttpStream({ url, path: '/', idleMs: 60_000, signal: new AbortController().signal });
  await stream.open();
  const pause = vi.spyOn(Object.getPrototypeOf(sockets[0]) as Socket, 'pause');
  onTestFinished(() => pause.mockRestore());
  sockets[0]!.end(Buffer.alloc(8 * MIB));
  await until('the pause', () => pause.mock.calls.length > 0);
  const sizes: number[] = [];
  for (let chunk = await stream.read(); chunk; chunk = await stream.read()) sizes.push(chunk.length);
  expect(sizes[0]).toBeLessThan(MIB);
  expect(sizes.reduce((sum, size) => sum + size)).toBe(8 * MIB);
});
