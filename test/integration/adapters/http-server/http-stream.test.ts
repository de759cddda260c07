// @module-tag slow
// The sequencer's end of a submission stream (docs/HTTP.md, "The submission stream").
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import type { HttpToken } from '../../../../src/adapters/http-server/auth/tokens.js';
import { CLOSED_CLEANLY, MAX_MESSAGE_BYTES } from '../../../../src/core/format/http/frames.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { laneNamed, linesOf, serveLanes } from '../../../support/network/http-callers.js';
import { directoryOf } from '../../../support/network/http-server.js';
import { startRelay } from '../../../support/network/relay.js';
import { lineOf, openRawStream } from '../../../support/network/streams.js';
import { eventually, until } from '../../../support/patience.js';

const bearer = (token: string) => ({ headers: { authorization: `Bearer ${token}` } });
const codeOf = ({ status, lines }: { status: number; lines: any[] }) => [status, lines[0].error?.code];
const ALL: HttpToken = { token: 'all', scopes: ['submit', 'read', 'metrics'] };
const TENANT: HttpToken = {
  token: 'tenant',
  scopes: [],
  laneScopes: [{ scope: 'submit', pattern: 't-*', fits: (lane) => lane.startsWith('t-') }],
};

/** The lane's batches wait until the returned function is called. */
function hold(api: FakeSequencer): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  api.intercept = (items) => promise.then(() => api.commit(items));
  return resolve;
}

test.each<[string, string, Record<string, string>, string, number]>([
  ['two items', 't-1', {}, lineOf('a') + lineOf('b'), 200],
  ['a duplicate and a conflict', 't-1', {}, lineOf('a') + lineOf('a') + lineOf('a', 'other'), 207],
  ['a malformed line', 't-1', {}, 'nonsense', 400],
  ['an invalid parameter', 't-1', { wait: 'long' }, lineOf('a'), 400],
  ['results without a child', 't-1', { wait: 'result' }, lineOf('a'), 200],
  ['a batch behind an unknown one', 't-1', { batch: 'b2', after: 'b1' }, lineOf('a'), 503],
  ['another chain', 't-1', { chain: 'other.1/t-1' }, lineOf('a'), 421],
  ['a lane that does not run here', 't-9', {}, lineOf('a'), 404],
  ['a lane beyond the scope of the token', 'secret', {}, lineOf('a'), 403],
  ['too many items', 't-1', {}, lineOf('a').repeat(4), 413],
  ["a child's text for a token that may not read", 't-2', {}, lineOf('a'), 503],
])('%s → the answer and the counts of a POST', async (_, lane, query, body, status) => {
  const start = () => {
    const failing = laneNamed('t-2');
    failing.intercept = () => [{ outcome: 'refused', reason: 'busy', why: 'the child said "private"' }];
    const lanes = [laneNamed('t-1'), laneNamed('secret'), failing];
    return serveLanes(lanes, { tokens: () => [ALL, TENANT], limits: { maxBatchItems: 3 } });
  };
  const posted = await start();
  const streamed = await start();
  const path = `/v1/lanes/${lane}/submit${query['after'] ? '/after' : ''}?${new URLSearchParams(query).toString()}`;
  const headers = { ...bearer('tenant').headers, 'content-type': 'application/x-ndjson' };
  // fetch would repeat a request after 421.
  const sent = request(posted.url + path, { method: 'POST', headers, agent: false }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const answer = await (await openRawStream(streamed.url, bearer('tenant'))).send(body, { lane, query });
  expect([answer.status, response.statusCode]).toEqual([status, status]);
  expect(answer.lines).toEqual(linesOf(await text(response)));
  expect(JSON.stringify(answer.lines)).not.toContain('private');
  for (const name of ['seq-id', 'seq-duplicates', 'retry-after'])
    expect(answer.headers[name], name).toBe(response.headers[name]);
  const countsOf = async ({ url }: { url: string }) =>
    (await (await fetch(`${url}/metrics`, bearer('all'))).text()).match(/^seq_\w+_total\{.*(POST|outcome).*$/gm);
  const counts = await countsOf(posted);
  expect([counts?.length, await countsOf(streamed)]).toEqual([expect.any(Number), counts]);
});

test('a follower and a relay → pass a batch on, with its age, and trace it', async () => {
  const leader = laneNamed('m-1');
  const ages: unknown[] = [];
  leader.submitInOrder = (items, { retryAgeMs }) => (ages.push(retryAgeMs), leader.submit(items));
  const { url } = await serveLanes([leader]);
  const follower = laneNamed('m-1', 'seq-b');
  follower.become({ lane: 'm-1', role: 'follower', leader: { id: 'seq-a', epoch: 7, url: `${url}/lanes/m-1` } });
  const between = [await serveLanes([follower]), await startRelay({ 'seq-a': url })];
  for (const [at, server] of between.entries()) {
    const answer = await (await openRawStream(server.url)).send(lineOf(`k${at}`), { lane: 'm-1', retryAgeMs: 5000 });
    expect(answer).toMatchObject({ status: 200, headers: { 'seq-leader': 'seq-a' }, lines: [{ height: at + 1 }] });
  }
  expect(ages.map((ms) => Number(ms) >= 5000)).toEqual([true, true]);
  const trace = await (await fetch(`${between[0]!.url}/v1/lanes/m-1/trace?key=k0`)).json();
  expect(trace).toMatchObject({ submissions: [{ from: 'client', forwardedTo: 'seq-a' }] });
});

test('a drained process → names the new address of the lane', async () => {
  const api = laneNamed('t-1');
  api.become({ lane: 't-1', role: 'follower', leader: { id: 'seq-b', epoch: 8, url: 'http://127.0.0.1:1' } });
  const { url } = await serveLanes([api], { lanes: { ...directoryOf([api]), draining: AbortSignal.abort() } });
  const { lines } = await (await openRawStream(url)).send(lineOf('a'), { lane: 't-1' });
  expect(lines).toMatchObject([{ error: { code: 'LANE_MOVED', url: 'http://127.0.0.1:1' } }]);
});

test.each([
  ['a web page', {}, { origin: 'https://example.com' }, 403],
  ['a web page with a token', { token: 'all' }, { ...bearer('all'), origin: 'https://example.com' }, 403],
  ['a foreign host name', {}, { headers: { host: 'example.com' } }, 403],
  ['no token', { token: 'all' }, {}, 401],
  ['a token that may only read', { tokens: () => [{ token: 'r', scopes: ['read' as const] }] }, bearer('r'), 403],
  ['--http-anonymous', { allowsAnonymous: true }, {}, 404],
])('%s → no stream', async (_, server, client, status) => {
  const { url } = await serveLanes(new FakeSequencer(), server);
  await expect(openRawStream(url, client)).rejects.toThrow(`Unexpected server response: ${status}`);
});

test('a token is revoked → the next batch on its open stream is refused', async () => {
  const api = new FakeSequencer();
  let tokens = [ALL];
  const { url } = await serveLanes(api, { tokens: () => tokens });
  const { send } = await openRawStream(url, bearer('all'));
  expect((await send(lineOf('a'))).status).toBe(200);
  tokens = [TENANT];
  expect([codeOf(await send(lineOf('b'))), api.items.length]).toEqual([[401, 'TOKEN_NEEDED'], 1]);
});

test('the token file is being read → batches wait for it, and keep their order', async () => {
  const api = new FakeSequencer();
  let pending: Promise<void> | undefined;
  let asked = 0;
  const { url } = await serveLanes(api, { token: 'all', pendingTokens: () => ((asked += 1), pending) });
  const { send } = await openRawStream(url, bearer('all'));
  const { promise, resolve } = Promise.withResolvers<void>();
  pending = promise;
  asked = 0;
  const first = send(lineOf('a'));
  await until('the wait', () => asked > 0);
  pending = undefined;
  const second = send(lineOf('b'));
  expect(api.items).toEqual([]);
  resolve();
  await Promise.all([first, second]);
  expect(api.items.map(({ key }) => key)).toEqual(['a', 'b']);
});

test('a POST offers an upgrade to HTTP/2 → it is served as before', async () => {
  const { url } = await serveLanes(new FakeSequencer());
  const headers = { connection: 'Upgrade', upgrade: 'h2c' };
  const sent = request(`${url}/v1/submit`, { method: 'POST', headers, agent: false }).end('x');
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  expect(response.resume().statusCode).toBe(200);
});

test('an upgrade is pipelined behind a waiting POST → only that connection ends', async () => {
  const api = new FakeSequencer();
  const release = hold(api);
  const { url, port } = await serveLanes(api);
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  socket.write(
    'POST /v1/submit HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nx' +
      'GET /v1/submissions HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n',
  );
  await new Promise((resolve) => socket.resume().on('close', resolve));
  release();
  expect((await (await openRawStream(url)).send(lineOf('a'))).status).toBe(200);
});

test.each([
  ['no JSON', 'nonsense\n'],
  ['a body that ends early', '{"id":1,"bytes":5}\nx'],
  ['a negative length', '{"id":1,"bytes":-20}\n'],
  ['a lane that is no text', '{"id":1,"bytes":0,"lane":7}\n'],
  ['a query with an object', '{"id":1,"bytes":0,"query":{"wait":{}}}\n'],
  ['an id that is in use', '{"id":1,"bytes":0}\n'.repeat(2)],
  ['too many frames', '{"id":1,"bytes":0,"cancel":true}\n'.repeat(257)],
  ['too many bytes', 'x'.repeat(MAX_MESSAGE_BYTES + 1)],
])('a message with %s → its stream ends, and another one works', async (_, message) => {
  const { url } = await serveLanes(new FakeSequencer());
  const bad = await openRawStream(url);
  const good = await openRawStream(url);
  bad.socket.send(Buffer.from(message));
  expect(await bad.closed).not.toBe(CLOSED_CLEANLY);
  expect((await good.send(lineOf('a'))).lines).toMatchObject([{ height: 1 }]);
});

test.each([
  ['a fleet', true],
  ['one lane', false],
])('%s is flooded → the waiting batches are bounded, and the others get BUSY', async (_, isFleet) => {
  const flooded = laneNamed('t-1');
  const other = laneNamed('t-2');
  const release = hold(flooded);
  const server = await serveLanes(isFleet ? [flooded, other] : flooded);
  const { send } = await openRawStream(server.url);
  const answers = Array.from({ length: 5000 }, (_, at) => send(lineOf(`k${at}`), { lane: 't-1' }));
  expect(codeOf(await answers.at(-1)!)).toEqual([503, 'BUSY']);
  expect(server.callers().submissions).toBeLessThanOrEqual(4096);
  if (isFleet) expect((await send(lineOf('a'), { lane: 't-2' })).status).toBe(200);
  release();
  const committed = (await Promise.all(answers)).filter(({ status }) => status === 200);
  expect([committed.length, server.callers().submissions]).toEqual([flooded.items.length, 0]);
});

test('a client does not read → the sequencer stops reading from it, and goes on when it does', async () => {
  const api = new FakeSequencer();
  const why = 'x'.repeat(100_000);
  api.intercept = () => [{ outcome: 'refused', reason: 'by-producer', why }];
  const { url } = await serveLanes(api);
  const deaf = await openRawStream(url);
  const other = await openRawStream(url);
  deaf.socket.pause();
  const answers = [];
  // The other stream's answer shows that the sequencer has had the chance to read.
  for (let round = 0; round < 400; round++) {
    answers.push(deaf.send(lineOf('deaf')));
    await other.send('nonsense');
  }
  expect(api.calls.length).toBeLessThan(200);
  deaf.socket.resume();
  expect(new Set((await Promise.all(answers)).map(({ status }) => status))).toEqual(new Set([422]));
});

test('a batch that waits for a leader is cancelled, or its stream ends → it is not submitted later', async () => {
  const api = new FakeSequencer();
  api.become({ role: 'follower', leader: null });
  const { url } = await serveLanes(api, { bounds: { holdMs: 3_600_000, submitMs: 3_600_000 } });
  const cancelled = await openRawStream(url);
  const ended = await openRawStream(url);
  void cancelled.send(lineOf('cancelled'));
  void ended.send(lineOf('ended'));
  const kept = cancelled.send(lineOf('kept'));
  await until('the batches', () => api.successorWaiters === 3);
  cancelled.socket.send(Buffer.from('{"id":1,"bytes":0,"cancel":true}\n'));
  ended.socket.terminate();
  await until('their end', () => api.successorWaiters === 1);
  api.become({});
  expect([(await kept).status, api.items.map(({ key }) => key)]).toEqual([200, ['kept']]);
});

test('a stop → waiting batches are answered, later ones are refused, and no client is waited for', async () => {
  const api = new FakeSequencer();
  const release = hold(api);
  const server = await serveLanes(api, { bounds: { closeMs: 3_600_000 } });
  const [busy, idle, hung] = await Promise.all([1, 2, 3].map(() => openRawStream(server.url)));
  hung!.socket.pause();
  const waiting = busy!.send(lineOf('a'));
  await until('the batch', () => api.calls.length === 1);
  const closing = server.close();
  expect(await idle!.closed).toBe(CLOSED_CLEANLY);
  const late = await busy!.send(lineOf('b'));
  expect([codeOf(late), late.headers.connection]).toEqual([[503, 'STOPPING'], 'close']);
  release();
  await closing;
  expect([(await waiting).status, await busy!.closed, api.items.length]).toEqual([200, CLOSED_CLEANLY, 1]);
});

test('a stop while a batch never ends → its stream is cut, and does not claim a clean close', async () => {
  const api = new FakeSequencer();
  hold(api);
  const server = await serveLanes(api);
  const { send, closed } = await openRawStream(server.url);
  void send(lineOf('a'));
  await until('the batch', () => api.calls.length === 1);
  await server.close();
  expect(await closed).not.toBe(CLOSED_CLEANLY);
});

test('an idle stream is closed, by its timeout or to make room → a busy one is not', async () => {
  for (const bounds of [{ idleMs: 1000 }, { connections: 2 }]) {
    const api = new FakeSequencer();
    const release = hold(api);
    const { url } = await serveLanes(api, { bounds });
    const busy = await openRawStream(url);
    const waiting = busy.send(lineOf('a'));
    await until('the batch', () => api.calls.length === 1);
    const idle = await openRawStream(url);
    await eventually(() => openRawStream(url));
    await idle.closed;
    release();
    expect((await waiting).status).toBe(200);
  }
});
