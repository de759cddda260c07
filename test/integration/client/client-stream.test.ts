// @module-tag slow
// The client's submission stream, and its way back to POST (docs/CLIENT.md, "Connections").
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import http from 'node:http';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { resolver } from '../../../src/core/net/resolver.js';
import { Sequencers } from '../../../src/core/submit/sequencers.js';
import { Session } from '../../../src/core/submit/session.js';
import { SequencerClient, type ClientOptions } from '../../../src/index.js';
import { FakeSequencer } from '../../support/memory/fake-sequencer.js';
import { EC_KEY, makeAuthority, makeCertificate } from '../../support/network/certificates.js';
import { laneNamed, serveLanes } from '../../support/network/http-callers.js';
import { awaitStream, countStreams, recordPosts } from '../../support/network/streams.js';
import { startTcpProxy } from '../../support/network/tcp-proxy.js';
import { until } from '../../support/patience.js';
import { newHome, root, runSeq } from '../../support/spawn-seq.js';

const item = (key: string, data = key) => ({ key, data });
const keysOf = (api: FakeSequencer) => api.items.map(({ key }) => key).filter((key) => key !== 'warm-up');
const NEVER = new Promise<never>(() => {});

function clientOf(urls: string[], options: Partial<ClientOptions> = {}): SequencerClient {
  const client = new SequencerClient({ urls, ...options });
  onTestFinished(() => client.close());
  return client;
}

async function proxyTo({ port }: { port: number }) {
  const proxy = await startTcpProxy(port);
  onTestFinished(() => proxy.close());
  return { proxy, url: `http://127.0.0.1:${proxy.port}` };
}

/** A proxy that passes everything on, until a connection asks for an upgrade. `pass` lets that request through. */
async function onUpgrade(port: number, react: (near: Socket, pass: () => void) => unknown) {
  const upgrades: string[] = [];
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1');
    let isUpgraded = false;
    onTestFinished(() => void near.destroy());
    near.on('error', () => undefined).on('close', () => far.destroy());
    far.on('error', () => near.destroy()).pipe(near);
    near.on('data', (chunk: Buffer) => {
      if (isUpgraded) return;
      if (!(isUpgraded = chunk.includes('Upgrade: websocket'))) return void far.write(chunk);
      upgrades.push(String(chunk));
      react(near, () => far.write(chunk));
    });
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { upgrades, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test('calls to 20 lanes in one turn → one stream, and one message in each direction', async () => {
  const apis = Array.from({ length: 20 }, (_, at) => laneNamed(`t-${at}`));
  const { url } = await serveLanes(apis);
  const client = clientOf([url]);
  const lanes = apis.map((_, at) => client.lane(`t-${at}`));
  for (const lane of lanes) await awaitStream(lane);
  const posts = recordPosts();
  const { promise: together, resolve } = Promise.withResolvers<void>();
  let arrived = 0;
  for (const api of apis)
    api.intercept = (items) => (++arrived === 20 && resolve(), together.then(() => api.commit(items)));
  const send = vi.spyOn(WebSocket.prototype, 'send');
  onTestFinished(() => send.mockRestore());
  await Promise.all(lanes.map((lane) => lane.submit(item(lane.name))));
  const messages = send.mock.calls.filter(([message]) => (message as Buffer).length > 0);
  expect([messages.length, posts.length, await countStreams(url)]).toEqual([2, 0, 1]);
  expect(apis.flatMap(keysOf)).toEqual(lanes.map(({ name }) => name));
});

test('seq submit → opens a stream with no setting', async () => {
  const api = new FakeSequencer();
  const { url } = await serveLanes(api);
  const { code } = await runSeq(newHome(), ['submit', '--http', url], { input: 'a\nb\n' });
  expect([code, api.items.length, await countStreams(url)]).toEqual([0, 2, 1]);
});

test.each<[string, Parameters<typeof onUpgrade>[1]]>([
  ['refused', (near) => near.end('HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n')],
  ['redirected', (near) => near.end('HTTP/1.1 302 Found\r\nLocation: /login\r\nContent-Length: 0\r\n\r\n')],
  ['reset', (near) => near.resetAndDestroy()],
  ['never answered', () => undefined],
  ['accepted, and all batches are swallowed', (_near, pass) => pass()],
])('the upgrade is %s → the calls succeed by POST, and few of them try again', async (_, react) => {
  const api = new FakeSequencer();
  const { url, upgrades } = await onUpgrade((await serveLanes(api)).port, react);
  const client = clientOf([url]);
  const keys = Array.from({ length: 50 }, (_, at) => `k${at}`);
  for (const key of keys) await client.submit(item(key));
  expect([keysOf(api), upgrades.length > 0, upgrades.length < 10]).toEqual([keys, true, true]);
});

test.each([
  ['a sequencer with --http-anonymous', { allowsAnonymous: true }, {}],
  ['a function for the headers', {}, { headers: () => ({}) }],
])('%s → no upgrade is tried', async (_, server, options) => {
  const { url, upgrades } = await onUpgrade((await serveLanes(new FakeSequencer(), server)).port, () => undefined);
  expect([await clientOf([url], options).submit(item('a')), upgrades]).toMatchObject([[{ height: 1 }], []]);
});

test('node:http is mocked, and lets the status through → the mock sees every submission', async () => {
  const { url, port } = await serveLanes(new FakeSequencer());
  const { request } = http;
  const methods: unknown[] = [];
  const mock = vi.spyOn(http, 'request').mockImplementation(((options: http.RequestOptions) => {
    methods.push(options.method);
    return request({ ...options, agent: undefined, createConnection: () => connect(port, '127.0.0.1') });
  }) as never);
  onTestFinished(() => mock.mockRestore());
  const client = clientOf([url]);
  for (const key of 'abc') await client.submit(item(key));
  expect(methods.filter((method) => method === 'POST')).toHaveLength(3);
});

test('fixed headers, a prefix and the resolver → the upgrade has them as a POST does', async () => {
  const { port } = await serveLanes([laneNamed('t-1')], { token: 'a-secret-token' });
  const { url, upgrades } = await onUpgrade(port, (near) => near.destroy());
  const lookUp = vi.spyOn(resolver, 'lookUp').mockResolvedValue([{ address: '127.0.0.1', family: 4 }]);
  onTestFinished(() => lookUp.mockRestore());
  const named = url.replace('127.0.0.1', 'sequencer.test');
  await clientOf([`${named}/lanes/t-1`], { token: 'a-secret-token', headers: { 'x-api-key': 'k' } }).submit(item('a'));
  const lines = (await until('the upgrade', () => upgrades[0])).split('\r\n');
  const headers = ['x-api-key: k', 'authorization: Bearer a-secret-token', `host: ${new URL(named).host}`];
  expect(lines).toEqual(expect.arrayContaining(['GET /v1/submissions HTTP/1.1', ...headers]));
});

test('a token is rotated → the call succeeds, and a new stream has the new token; revoked → TOKEN_NEEDED', async () => {
  const api = new FakeSequencer();
  let accepted = 'the-first-token';
  let token = 'the-first-token';
  const { url } = await serveLanes(api, { tokens: () => [{ token: accepted, scopes: ['submit'] }] });
  const client = clientOf([url], { credentials: () => ({ token }) });
  await awaitStream(client);
  accepted = token = 'the-second-token';
  await client.submit(item('a'));
  await awaitStream(client);
  accepted = 'the-third-token';
  await expect(client.submit(item('b'))).rejects.toMatchObject({ code: 'TOKEN_NEEDED', changed: 'nothing' });
  expect(keysOf(api)).toEqual(['a']);
});

test('a certificate expires on an open stream → its waiting batch is answered, and only a renewed one works', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'seq-tls-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const read = (name: string) => readFileSync(join(directory, name), 'utf8');
  const pairOf = (name: string, valid?: string) => {
    makeCertificate(directory, name, { authority: 'ca', valid, newKey: EC_KEY });
    return { cert: read(`${name}.crt`), key: read(`${name}.key`) };
  };
  makeAuthority(directory, 'ca', EC_KEY);
  const ca = read('ca.crt');
  const slow = laneNamed('t-1');
  const api = laneNamed('t-2');
  const { url } = await serveLanes([slow, api], { tls: { ...pairOf('server'), clientCa: ca } });
  let certificate = pairOf('short', '-days 1');
  const stale = clientOf([url], { ca, certificate, giveUpMs: 0 });
  const rotating = clientOf([url], { credentials: () => ({ ca, certificate }) });
  for (const lane of [stale.lane('t-1'), stale.lane('t-2'), rotating.lane('t-2')]) await awaitStream(lane);
  const { promise, resolve } = Promise.withResolvers<void>();
  slow.intercept = (items) => promise.then(() => slow.commit(items));
  const waiting = stale.lane('t-1').submit(item('waiting'));
  await until('the batch', () => slow.calls.at(-1)?.[0]?.key === 'waiting');
  certificate = pairOf('renewed');
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 36 * 3_600_000);
  onTestFinished(() => now.mockRestore());
  await expect(stale.lane('t-2').submit(item('stale'))).rejects.toMatchObject({ changed: 'nothing' });
  resolve();
  expect(await waiting).toHaveLength(1);
  await rotating.lane('t-2').submit(item('renewed'));
  await awaitStream(rotating.lane('t-2'));
  expect(keysOf(api)).toEqual(['renewed']);
});

test.each(['cut', 'halfOpen'] as const)(
  'a stream is %s with several batches in flight → each item once and in order, and the retry states its age',
  async (fault) => {
    const api = new FakeSequencer();
    const { proxy, url } = await proxyTo(await serveLanes(api));
    const client = clientOf([url]);
    await awaitStream(client);
    const posts = recordPosts();
    // The first and the second batch are committed, and the third is lost. None is answered.
    let arrived = 0;
    api.submitInOrder = async (items) => {
      if (arrived === 3) return api.commit(items);
      if (++arrived < 3) api.commit(items);
      return NEVER;
    };
    const calls = [];
    for (const [at, key] of [...'abc'].entries()) {
      calls.push(client.submit(item(key)));
      await until(`batch ${key}`, () => arrived > at);
    }
    proxy[fault]();
    expect((await Promise.all(calls)).flat().map(({ height }) => height)).toEqual([2, 3, 4]);
    expect([keysOf(api), Number(posts[0]!.headers['seq-retry-age']) > 0]).toEqual([[...'abc'], true]);
    await awaitStream(client);
  },
);

test('a call is aborted on a dead stream → the next one does not use it, and a new one is opened', async () => {
  const api = new FakeSequencer();
  const { proxy, url } = await proxyTo(await serveLanes(api));
  const client = clientOf([url]);
  await awaitStream(client);
  const call = new AbortController();
  api.intercept = () => ((api.intercept = () => undefined), proxy.halfOpen(), call.abort(), NEVER);
  await expect(client.submit(item('a'), { signal: call.signal })).rejects.toMatchObject({ changed: 'unknown' });
  using send = vi.spyOn(WebSocket.prototype, 'send');
  await client.submit(item('b'));
  expect(send.mock.calls.filter(([message]) => (message as Buffer).includes('"key":"b"'))).toEqual([]);
  await awaitStream(client);
});

test('a stream breaks under a batch, and nobody answers again → its outcome is unknown', async () => {
  const api = new FakeSequencer();
  const { proxy, url } = await proxyTo(await serveLanes(api));
  const client = clientOf([url], { giveUpMs: 0 });
  await awaitStream(client);
  api.intercept = () => (proxy.close(), NEVER);
  await expect(client.submit(item('a'))).rejects.toMatchObject({ changed: 'unknown' });
});

test('a sequencer stops while a batch is on its way → the call knows that nothing was accepted', async () => {
  const api = new FakeSequencer();
  const server = await serveLanes(api);
  const client = clientOf([server.url], { giveUpMs: 0 });
  await awaitStream(client);
  const { send } = WebSocket.prototype;
  const spy = vi.spyOn(WebSocket.prototype, 'send').mockImplementation(function (this: WebSocket, message) {
    if ((message as Buffer).includes('"key":"a"')) void server.close();
    else send.call(this, message, {});
  });
  onTestFinished(() => spy.mockRestore());
  await expect(client.submit(item('a'))).rejects.toMatchObject({ changed: 'nothing' });
});

test('a leader hangs under a batch → it is left after as many probes as for a POST', async () => {
  const probesUntilLeft = async (options: Partial<ClientOptions>) => {
    const old = new FakeSequencer();
    const next = new FakeSequencer('seq-b');
    next.become({ role: 'follower', leader: null });
    const { proxy, url } = await proxyTo(await serveLanes(old));
    const client = clientOf([url, (await serveLanes(next)).url], options);
    await (options.headers ? client.submit(item('warm-up')) : awaitStream(client));
    old.intercept = () => (proxy.blackHole(), next.become({}), NEVER);
    using check = vi.spyOn(Sequencers.prototype, 'check');
    await client.submit(item('a'));
    return [check.mock.calls.length, keysOf(next)];
  };
  expect([await probesUntilLeft({}), await probesUntilLeft({ headers: () => ({}) })]).toEqual([
    [2, ['a']],
    [2, ['a']],
  ]);
});

test('a live stream never answers a batch → the attempt ends at its limit, and the limit doubles', async () => {
  const api = new FakeSequencer();
  const { url } = await serveLanes(api);
  const sequencers = new Sequencers({ urls: async () => [url] });
  onTestFinished(() => sequencers.close());
  const session = new Session(sequencers, { giveUpMs: Infinity, timing: { attemptMs: 1000, watchMs: 50 } });
  const submit = (key: string, onSetback?: (why: string) => void) =>
    session.submit([{ number: 1, key, data: '', bytes: 0 }], { onSetback });
  await awaitStream({ submit: () => submit('warm-up').then(() => []) });
  api.intercept = () => ((api.intercept = () => undefined), NEVER);
  const factors: number[] = [];
  await submit('a', () => factors.push(sequencers.uplink.timeoutFactor));
  expect(factors[0]).toBe(2);
});

test('lanes are stalled, frozen and without a leader → another lane keeps the stream, and the slow batch too', async () => {
  const apis = ['stalled', 'frozen', 'leaderless', 'well'].map((name) => laneNamed(name));
  const [stalled, frozen, leaderless, well] = apis as [FakeSequencer, FakeSequencer, FakeSequencer, FakeSequencer];
  const { url } = await serveLanes(apis);
  const client = clientOf([url]);
  for (const api of apis) await awaitStream(client.lane(api.status().lane));
  const { promise, resolve } = Promise.withResolvers<void>();
  stalled.intercept = (items) => promise.then(() => stalled.commit(items));
  frozen.intercept = () => [{ outcome: 'refused', reason: 'frozen', why: 'for a test' }];
  leaderless.become({ lane: 'leaderless', role: 'follower', leader: null });
  const posts = recordPosts();
  const waiting = ['stalled', 'frozen', 'leaderless'].map((name) => client.lane(name).submit(item(name)));
  // Without heartbeats, the stalled batch would have been given up by the fourth probe.
  using check = vi.spyOn(Sequencers.prototype, 'check');
  await until('five probes', () => check.mock.calls.filter(([address]) => address.endsWith('stalled')).length >= 5);
  await client.lane('well').submit(item('well'));
  expect([keysOf(well), posts.filter(({ url }) => /well|stalled/.test(url!))]).toEqual([['well'], []]);
  resolve();
  frozen.intercept = () => undefined;
  leaderless.become({ lane: 'leaderless' });
  expect([(await Promise.all(waiting)).length, await countStreams(url)]).toEqual([3, 1]);
});

test('a large batch → it goes by POST, so that no other lane waits behind it', async () => {
  const client = clientOf([(await serveLanes(new FakeSequencer())).url]);
  await awaitStream(client);
  const posts = recordPosts();
  await client.submit(item('medium', 'x'.repeat(500_000)));
  expect(posts).toHaveLength(0);
  await client.submit(item('large', 'x'.repeat(600_000)));
  expect(posts).toHaveLength(1);
});

test('a balancer has bound the stream to a sequencer that is cut off → the client opens another', async () => {
  const cutOff = new FakeSequencer();
  const leader = new FakeSequencer('seq-b');
  const { proxy, url } = await proxyTo(await serveLanes(cutOff));
  const client = clientOf([url]);
  await awaitStream(client);
  cutOff.become({ role: 'follower', leader: null, ready: false });
  const server = await serveLanes(leader);
  proxy.redirect(server.port);
  await client.submit(item('a'));
  await awaitStream(client);
  expect([keysOf(leader), await countStreams(server.url)]).toEqual([['a'], 1]);
});

test.each([
  ['is open', false],
  ['is still being opened', true],
])(
  'a program does not close its client, and the stream %s → it waits for its call, and exits',
  async (_, isSwallowed) => {
    const api = new FakeSequencer();
    api.intercept = (items) => new Promise((resolve) => setTimeout(() => resolve(api.commit(items)), 50));
    const server = await serveLanes(api, { bounds: { idleMs: 3_600_000 } });
    const { url } = isSwallowed ? await onUpgrade(server.port, () => undefined) : server;
    const program = `
    import { SequencerClient } from ${JSON.stringify(join(root, 'dist/index.js'))};
    const client = new SequencerClient({ urls: ['${url}'] });
    for (const key of 'abc') await client.submit({ key, data: key });
    setImmediate(() => setImmediate(() => console.log(process.getActiveResourcesInfo().filter((one) => /TCP|Timeout/.test(one)))));`;
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
    expect([stdout, keysOf(api), await countStreams(server.url)]).toEqual(['[]\n', [...'abc'], isSwallowed ? 0 : 1]);
  },
);
