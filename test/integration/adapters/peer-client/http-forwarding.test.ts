// @module-tag slow
// The connections from a follower to its leader, and TLS sessions. Real servers in front of fake sequencers.
import { X509Certificate } from 'node:crypto';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { httpCall, type ClientTls } from '../../../../src/core/net/http-call.js';
import { SequencerClient } from '../../../../src/index.js';
import { makeAuthority, makeCertificates } from '../../../support/network/certificates.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { serveLanes } from '../../../support/network/http-callers.js';
import { startHttpProxy } from '../../../support/network/http-proxy.js';
import { STANDSTILL_MS, until } from '../../../support/patience.js';
import { startTcpProxy } from '../../../support/network/tcp-proxy.js';

const directory = makeCertificates(['old', 'new']);
makeAuthority(directory, 'other');
afterAll(() => rmSync(directory, { recursive: true }));
const read = (name: string) => readFileSync(join(directory, name));
const pair = (name: string) => ({ cert: read(`${name}.crt`), key: read(`${name}.key`) });
const ca = read('ca.crt').toString();

async function post(url: string, key?: string, tls?: ClientTls): Promise<number | string> {
  const limits = { limitMs: STANDSTILL_MS, connectMs: STANDSTILL_MS, maxReplyBytes: 4096 };
  const headers = key === undefined ? undefined : { 'idempotency-key': key };
  const body = Buffer.from('x');
  const answer = await httpCall({ url, path: '/v1/submit', method: 'POST', body, headers, tls, ...limits });
  return answer.outcome === 'answered' ? answer.status : answer.why;
}

/** The kind of connection on which each request to this port arrives. */
function watchConnections(port: number): string[] {
  const kinds: string[] = [];
  const seen = new Set<TLSSocket>();
  const onRequest = (message: unknown): void => {
    const socket = (message as { request: IncomingMessage }).request.socket as TLSSocket;
    if (socket.localPort !== port) return;
    kinds.push(seen.has(socket) ? 'kept' : socket.isSessionReused() ? 'resumed' : 'full');
    seen.add(socket);
  };
  subscribe('http.server.request.start', onRequest);
  onTestFinished(() => void unsubscribe('http.server.request.start', onRequest));
  return kinds;
}

async function startFollower(url: string, outgoingTls?: () => ClientTls): Promise<string> {
  const api = new FakeSequencer('b');
  api.state = { role: 'follower', leader: { id: 'a', epoch: 7, url } };
  return (await serveLanes(api, { outgoingTls })).url;
}

async function start() {
  const api = new FakeSequencer('a');
  const leader = await serveLanes(api, { tls: { ...pair('old'), clientCa: ca } });
  const link = await startTcpProxy(leader.port);
  onTestFinished(() => link.close());
  const outgoing = { ca, ...pair('old') };
  const url = await startFollower(`https://127.0.0.1:${link.port}`, () => ({ ...outgoing }));
  return { api, leader, link, outgoing, url, connections: watchConnections(leader.port) };
}

test('requests share a connection, and an empty item without a key resumes the session on its own', async () => {
  const { url, connections } = await start();
  for (const key of ['a', 'b', undefined, undefined, 'c']) expect(await post(url, key)).toBe(200);
  expect((await fetch(`${url}/v1/submit`, { method: 'POST' })).status).toBe(200);
  expect(connections).toEqual(['full', 'kept', 'kept', 'kept', 'kept', 'resumed']);
});

test('batches whose only key is in the header share a connection', async () => {
  const { url, connections } = await start();
  for (const key of 'ab') {
    const headers = { 'content-type': 'application/x-ndjson', 'idempotency-key': key };
    expect((await fetch(`${url}/v1/submit`, { method: 'POST', headers, body: '{"data":"x"}' })).status).toBe(200);
  }
  expect(connections).toEqual(['full', 'kept']);
});

test.each(['follower', 'leader'])("the %s's certificate is rotated → a full handshake", async (side) => {
  const { url, connections, outgoing, leader } = await start();
  await post(url, 'a');
  if (side === 'follower') Object.assign(outgoing, pair('new'));
  else leader.useCertificate({ ...pair('new'), clientCa: ca });
  expect([await post(url, 'b'), connections]).toEqual([200, ['full', 'full']]);
});

test("the leader drops the follower's CA during a request → that one is answered, and no later one", async () => {
  const { api, url, leader } = await start();
  api.intercept = () => void leader.useCertificate({ ...pair('old'), clientCa: read('other.crt').toString() });
  expect([await post(url, 'a'), await post(url, 'b'), await post(url), api.items.length]).toEqual([200, 503, 503, 1]);
});

test.each(['b', undefined])('a firewall has dropped the kept connection → key %s is sent on a new one', async (key) => {
  const { api, url, link } = await start();
  await post(url, 'a');
  expect([link.halfOpen(), await post(url, key), api.items.length]).toEqual([1, 200, 2]);
});

test.each([
  { key: 'b', next: 'accept', status: 200 },
  { key: 'b', next: 'refuse', status: 504 },
  { key: undefined, next: 'accept', status: 504 },
] as const)('the connection is reset after the commit %j → committed once', async ({ key, next, status }) => {
  const { api, url, link } = await start();
  await post(url, 'a');
  link.onConnect(next);
  api.intercept = () => void (api.items.length === 1 && link.cut());
  expect([await post(url, key), api.items.length]).toEqual([status, 2]);
});

test('100 requests wait for one block → none waits for a connection', async () => {
  const api = new FakeSequencer('a');
  const url = await startFollower((await serveLanes(api)).url);
  const arrived = until('all requests', () => api.calls.length >= 100);
  api.intercept = (items) => arrived.then(() => api.commit(items));
  const statuses = await Promise.all(Array.from({ length: 100 }, (_, at) => post(url, `k${at}`)));
  expect(new Set(statuses)).toEqual(new Set([200]));
});

test('a proxy in front of the leader refuses Expect → the request is sent without it', async () => {
  const proxy = await startHttpProxy((await serveLanes(new FakeSequencer('a'))).url);
  onTestFinished(() => proxy.close());
  proxy.instead = ({ headers }) => (headers.expect === undefined ? undefined : { status: 417 });
  expect(await post(await startFollower(proxy.url), 'a')).toBe(200);
});

test('the client library reconnects → it resumes its session', async () => {
  const { leader, connections } = await start();
  const client = new SequencerClient({ urls: [leader.url], ca, certificate: pair('old') });
  for (let round = 0; round < 2; round++) await client.status().finally(() => client.close());
  expect(connections).toEqual(['full', 'resumed']);
});

test("the server's certificate has expired → its session is not resumed", async () => {
  const { leader, connections } = await start();
  const tls = { ca, ...pair('old') };
  for (const key of 'ab') await post(leader.url, key, tls);
  // The client reads the clock when the call begins. The server and OpenSSL keep the real time.
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.parse(new X509Certificate(read('old.crt')).validTo));
  const late = post(leader.url, 'c', tls);
  clock.mockRestore();
  expect([await late, connections]).toEqual([200, ['full', 'resumed', 'full']]);
});

test.each([
  ['no certificate', {}],
  ['a foreign certificate', pair('other')],
])('a caller with %s resumes its session → still refused', async (_, certificate) => {
  const { leader, connections } = await start();
  const send = () => post(leader.url, 'a', { ca, ...certificate });
  expect([await send(), await send(), connections]).toEqual([403, 403, ['full', 'resumed']]);
});
