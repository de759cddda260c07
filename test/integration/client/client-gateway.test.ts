// @module-tag slow
// The client behind an API gateway: its headers, and rate limits.
import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Gateway } from '../../../src/core/net/gateway.js';
import { SequencerClient, type ClientOptions } from '../../../src/index.js';
import { FakeSequencer } from '../../support/memory/fake-sequencer.js';
import { pushItems, serveLanes } from '../../support/network/http-callers.js';
import { startHttpProxy, type OwnAnswer } from '../../support/network/http-proxy.js';
import { until } from '../../support/patience.js';

const item = (key: string) => ({ key, data: key });
const tooMany = (seconds: number): OwnAnswer => ({ status: 429, headers: { 'retry-after': String(seconds) } });
const CALLS = Object.entries<(client: SequencerClient) => Promise<unknown>>({
  submit: (client) => client.submit(item('a')),
  submitEach: (client) => client.submitEach([item('a')]),
  head: (client) => client.head(),
  follow: (client) => client.follow({ to: 1 }).next(),
  query: (client) => client.query(null),
  addLane: (client) => client.addLane('new'),
});

/** The fake sequencer has neither a child nor a registry. */
function answerForFake({ path }: { path: string }): OwnAnswer | undefined {
  if (path.startsWith('/v1/query')) return { status: 200, body: '{"height":1,"answer":1}' };
  return path.startsWith('/v1/lanes/')
    ? { status: 201, body: '{"lane":"new","created":true,"warnings":[]}' }
    : undefined;
}

async function start(options: Partial<ClientOptions> = {}) {
  const api = new FakeSequencer();
  pushItems(api, 'first');
  const proxy = await startHttpProxy((await serveLanes(api)).url);
  const client = new SequencerClient({ ...options, urls: [proxy.url, ...(options.urls ?? [])] });
  onTestFinished(() => (client.close(), proxy.close()));
  return { api, proxy, client };
}

test.each(CALLS)('%s → every request has a User-Agent and its own headers', async (_, call) => {
  let count = 0;
  const { proxy, client } = await start({ headers: () => ({ 'X-Request': String(count++), absent: undefined }) });
  const instead = (proxy.instead = vi.fn<typeof proxy.instead>(answerForFake));
  await call(client);
  const sent = instead.mock.calls.map(([{ headers }]) => [headers['user-agent'], headers['x-request']]);
  expect(sent).toEqual(sent.map((_, at) => [`seqctl node/${process.versions.node}`, String(at)]));
});

test.each([
  [undefined, 'Key 1'],
  ['own', 'Bearer own'],
])('fixed headers and the token %s → Authorization: %s', async (token, authorization) => {
  const { proxy, client } = await start({ token, headers: { 'User-Agent': 'shop/2', Authorization: 'Key 1' } });
  await client.status();
  expect(proxy.passed[0]!.headers).toMatchObject({ 'user-agent': 'shop/2', authorization });
});

test('a call is made while another is in flight → each request has the trace context of its call', async () => {
  const trace = new AsyncLocalStorage<string>();
  const { api, proxy, client } = await start({ headers: () => ({ traceparent: trace.getStore() }) });
  let second: Promise<unknown> | undefined;
  api.intercept = () => void (second ??= trace.run('b', () => client.submit(item('b'))));
  await trace.run('a', () => client.submit(item('a')));
  await second;
  const posts = proxy.passed.filter(({ method }) => method === 'POST');
  // The fake sequencer refuses a batch that follows one in flight, so b may be sent twice.
  const traces = posts.map(({ body, headers }) => [JSON.parse(String(body)).key, headers['traceparent']].join());
  expect(new Set(traces)).toEqual(new Set(['a,a', 'b,b']));
});

test.each<unknown>([
  'secret',
  new Map([['x', 'secret']]),
  Promise.resolve({}),
  { 'x: secret': '' },
  { x: 'secret\r\ny: 1' },
  { x: 1 },
  { 'Content-Length': '0' },
  { 'seq-hop': '1' },
])('invalid headers %j → USAGE without the value, and nothing is sent', async (headers) => {
  const refusal = { code: 'USAGE', changed: 'nothing', message: expect.not.stringContaining('secret') };
  const { proxy, client } = await start({ headers: () => headers as never });
  const construct = () => new SequencerClient({ urls: [proxy.url], headers: headers as never });
  expect(construct).toThrow(expect.objectContaining(refusal));
  for (const [, call] of CALLS) await expect(call(client)).rejects.toMatchObject(refusal);
  expect(proxy.passed).toEqual([]);
});

test.each(CALLS)('%s, and a gateway allows one request after each Retry-After → it succeeds', async (_, call) => {
  const { proxy, client } = await start();
  let requests = 0;
  proxy.instead = (request) => (requests++ % 2 === 0 ? tooMany(0.05) : answerForFake(request));
  await expect(call(client)).resolves.toBeDefined();
});

test.each(CALLS)('%s, and Retry-After exceeds giveUpMs → it gives up without another request', async (_, call) => {
  const { proxy, client } = await start({ giveUpMs: 100 });
  let refused = 0;
  proxy.instead = ({ path }) => (path === '/v1/status' && refused === 0 ? undefined : (refused++, tooMany(300)));
  const error = { retryable: true, changed: 'nothing', why: expect.stringContaining('429') };
  await expect(call(client)).rejects.toMatchObject(error);
  expect(refused).toBe(1);
});

test('one address is throttled → another one is used', async () => {
  const other = new FakeSequencer('b');
  other.state = { role: 'follower', leader: null };
  const { proxy, client } = await start({ urls: [(await serveLanes(other)).url] });
  proxy.instead = ({ method }) => (method === 'POST' ? ((other.state = {}), tooMany(300)) : undefined);
  await client.submit(item('a'));
  expect(other.items.map(({ key }) => key)).toEqual(['a']);
});

test('only the probes beside a request are throttled → the request is not abandoned', async () => {
  const { api, proxy, client } = await start();
  let refused = 0;
  api.intercept = (items) => {
    proxy.instead = () => (refused++, { status: 429 });
    return until('three probes', () => refused >= 3).then(() => api.commit(items));
  };
  expect(await client.submitEach([item('a')])).toEqual({ items: 1, retries: 0 });
});

test.each([
  [429, '2', 2000],
  [429, 'Thu, 01 Jan 2015 00:00:05 GMT', 5000],
  [429, 'Thursday, 01-Jan-15 00:00:05 GMT', 5000],
  [429, 'Thu Jan  1 00:00:05 2015', 5000],
  [429, '86400', 600_000],
  [429, 'soon', 0],
  [429, undefined, 0],
  [503, '2', 0],
])('%i with Retry-After %s → no request for %i ms', (status, value, waitMs) => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(1000);
  onTestFinished(() => now.mockRestore());
  const gateway = new Gateway(undefined);
  gateway.recordResponse('a', { status, headers: { 'retry-after': value, date: 'Thu, 01 Jan 2015 00:00:00 GMT' } });
  gateway.recordResponse('a', { status: 200, headers: {} });
  const isRefusedAfter = (ms: number) => (now.mockReturnValue(1000 + ms), gateway.findRefusal('a') !== undefined);
  expect([isRefusedAfter(waitMs - 1), isRefusedAfter(waitMs)]).toEqual([waitMs > 0, false]);
});
