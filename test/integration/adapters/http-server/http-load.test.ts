// @module-tag slow
// What one request may cost: the event loop keeps turning, memory stays bounded, and a slow caller is not cut off.
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { paceChunks } from '../../../../src/adapters/http-server/limits/body.js';
import { TimeSlicer, EventLoopCooldown } from '../../../../src/adapters/http-server/limits/time-slicer.js';
import { withResults } from '../../../../src/adapters/http-server/submit/submit-results.js';
import { encodeItems } from '../../../../src/core/format/chain/items.js';
import { SlowLink, startTcpProxy } from '../../../../src/lab/tcp-proxy.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { laneNamed, linesOf, openFeed, pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { fetch } from '../../../support/openapi.js';
import { until } from '../../../support/patience.js';
import { SlowLine } from '../../../support/network/slow-line.js';

/** It reads nothing until the test does. */
function call(port: number, text: string): Socket {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  socket.write(text);
  return socket;
}
const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;

const DEEP = '['.repeat(400_000) + ']'.repeat(400_000);
const WIDE = `[${'{},'.repeat(200_000)}0]`;
test.each([
  ['a deep query', 'query', 'application/json', DEEP, 400],
  ['a deep query that never closes', 'query', 'application/json', DEEP.slice(0, 400_000), 400],
  ['a wide query, where no child answers', 'query', 'application/json', WIDE, 501],
  ['a wide query that ends wrongly', 'query', 'application/json', `${WIDE}]`, 400],
  ['a deep line', 'submit', 'application/x-ndjson', `{"data":${DEEP}}`, 400],
  ['a wide line', 'submit', 'application/x-ndjson', `{"data":${WIDE}}`, 400],
  ['too many lines', 'submit', 'application/x-ndjson', `{"data":"${'x'.repeat(200_000)}"}${'\n1'.repeat(20_000)}`, 413],
  ['a batch that is not declared', 'submit', 'application/json', `{"a":${DEEP}}\n{"a":${WIDE}}`, 400],
  ['one deep item', 'submit', 'application/json', `{"a":${DEEP}}`, 200],
])('load: %s → answered without being parsed', async (_, route, type, body, status) => {
  const { url } = await serveLanes(new FakeSequencer());
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  const response = await fetch(`${url}/v1/${route}`, { method: 'POST', body, headers: { 'content-type': type } });
  expect([response.status, parse.mock.calls.filter(([text]) => text.length > 100_000).length]).toEqual([status, 0]);
});

test.each([
  [1, 10],
  [4, 12],
  [12, 12],
])(
  'load: %i lanes are flooded with small items → at most %i batches wait, and others are refused unparsed',
  async (count, most) => {
    const flooded = Array.from({ length: count }, (_, at) => laneNamed(`t-${at}`));
    let fail!: () => void;
    const stalled = new Promise<never>((_, reject) => (fail = () => reject(new Error('it ends'))));
    for (const api of flooded) api.intercept = () => stalled;
    const { url } = await serveLanes([...flooded, laneNamed('idle')], { bounds: { submitMs: 600_000 } });
    const headers = { 'content-type': 'application/x-ndjson' };
    const post = async (lane: string, body: string) =>
      (await fetch(`${url}/v1/lanes/${lane}/submit`, { method: 'POST', body, headers })).status;
    let refused = 0;
    const waiting = Array.from({ length: 24 }, (_, at) =>
      post(`t-${at % count}`, '{"data":""}\n'.repeat(20_000)).then(() => (refused += 1)),
    );
    const held = () => flooded.flatMap(({ calls }) => calls).length;
    await until('the batches', () => held() + refused === 24);
    const nonsense = 'nonsense\n'.repeat(20_000);
    expect(held()).toBeLessThanOrEqual(most);
    expect([await post('t-0', nonsense), await post('idle', '{"data":""}')]).toEqual([503, 200]);
    fail();
    await Promise.all(waiting);
    expect(await post('t-0', nonsense)).toBe(400);
  },
);

test('load: requests want the results of two blocks, mixed and repeated → each looks at a block once', async () => {
  const looks: string[] = [];
  const results = async (places: { height: number; index: number }[], limitMs: number) => {
    if (limitMs === 0) looks.push(`${places.length} of ${[...new Set(places.map(({ height }) => height))].join()}`);
    return places.map(({ height, index }) => ({ json: `"${height}/${index}"` }));
  };
  const places = Array.from({ length: 4000 }, (_, at) => ({ height: 1 + (at % 2), index: at % 1000 }));
  const receipts = places.map(({ height, index }) => `{"height":${height},"index":${index},"epoch":1}\n`).join('');
  const pace = new TimeSlicer(0, new EventLoopCooldown());
  const ask = () =>
    withResults(
      receipts,
      { machine: { results } } as never,
      { has: () => false, isForwarded: () => false } as never,
      pace,
      0,
    );
  for (const answer of await Promise.all([ask(), ask()]))
    expect(linesOf(answer).map(({ result }) => result)).toEqual(places.map((one) => `${one.height}/${one.index}`));
  expect(looks.sort()).toEqual(['500 of 1', '500 of 1', '500 of 2', '500 of 2']);
});

test('pace: three workers that never wait → they take turns, and the event loop turns between them', async () => {
  const pace = new TimeSlicer(0, new EventLoopCooldown());
  const order: string[] = [];
  let isOver = false;
  const turn = (): void => {
    if (order.at(-1) !== '|') order.push('|');
    if (!isOver) setImmediate(turn);
  };
  setImmediate(turn);
  const work = async (name: string): Promise<void> => {
    for (let step = 0; step < 2; step++) {
      await pace.turn();
      order.push(name);
    }
  };
  await Promise.all(['a', 'b', 'c'].map(work));
  isOver = true;
  expect(order.join('')).toBe('a|b|c|a|b|c');
});

test('pace: work in steps → the event loop turns between them, and nobody overtakes it', async () => {
  const pace = new TimeSlicer(0, new EventLoopCooldown());
  const order: string[] = [];
  function* steps() {
    for (const step of ['a', 'b']) {
      order.push(step);
      setImmediate(() => order.push('|'));
      yield;
    }
    order.push('c');
  }
  expect(pace.turn()).toBeUndefined();
  await Promise.all([pace.inSteps(steps()), pace.turn()!.then(() => order.push('later'))]);
  expect(order.join('')).toBe('a|b|clater');
});

test('load: a large batch → it is parsed in steps, and taken whole', async () => {
  const api = new FakeSequencer();
  const { url } = await serveLanes(api);
  const inSteps = vi.spyOn(TimeSlicer.prototype, 'inSteps');
  onTestFinished(() => inSteps.mockRestore());
  const texts = Array.from({ length: 2500 }, (_, at) => String(at));
  const body = texts.map((data) => JSON.stringify({ data })).join('\n');
  const headers = { 'content-type': 'application/x-ndjson', 'idempotency-key': 'k' };
  expect((await fetch(`${url}/v1/submit`, { method: 'POST', headers, body })).status).toBe(200);
  expect(inSteps).toHaveBeenCalledOnce();
  expect(api.calls.map((items) => items.map(({ data }) => Buffer.from(data).toString()))).toEqual([texts]);
});

test('pace: a turn of the event loop was long → work of any kind rests half as long', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const rest = new EventLoopCooldown();
  expect(new TimeSlicer(5, rest).turn()).toBeUndefined();
  vi.advanceTimersByTime(600);
  await new Promise(setImmediate);
  const worked = vi.fn();
  const next = new TimeSlicer(5, rest).turn()!.then(worked);
  await vi.advanceTimersByTimeAsync(280);
  for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
  expect(worked).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(20);
  await next;
});

test('pace: a turn of the event loop was long → the next work waits until the loop is free', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const pace = new TimeSlicer(5, new EventLoopCooldown());
  const worked = vi.fn();
  expect(pace.turn()).toBeUndefined();
  vi.advanceTimersByTime(300);
  const next = pace.turn()!.then(worked);
  for (const busyMs of [0, 100, 100]) {
    vi.advanceTimersByTime(busyMs);
    for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
    expect(worked).not.toHaveBeenCalled();
  }
  await vi.runAllTimersAsync();
  await next;
});

test.each([
  ['is taken whole', '/v1/submit', 200],
  ['is read behind its refusal', '/v1/nowhere', 404],
])('load: a body of one chunk for each byte → it %s', async (_, path, status) => {
  const api = new FakeSequencer();
  const { port } = await serveLanes(api);
  const text = '0123456789'.repeat(5000);
  const head = `POST ${path} HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n`;
  const socket = call(port, `${head}${text.replace(/./g, '1\r\n$&\r\n')}0\r\n\r\n${get('/livez')}`);
  let said = '';
  socket.on('data', (chunk: Buffer) => (said += chunk.toString()));
  await until('the next answer', () => said.includes('"live"'));
  expect(said.slice(0, 12)).toBe(`HTTP/1.1 ${status}`);
  expect(api.calls.flat().map(({ data }) => Buffer.from(data).toString())).toEqual(status === 200 ? [text] : []);
});

// No socket is used, because the parser of Node.js may join small chunks.
test('pace: a body arrives in 50,000 chunks → it takes a turn after every 1,024', async () => {
  const pace = new TimeSlicer(5, new EventLoopCooldown());
  const turns = vi.spyOn(pace, 'turn');
  const request = Object.assign(Readable.from('x'.repeat(50_000).split('')), {
    headers: { 'transfer-encoding': 'chunked' },
  });
  paceChunks(request as IncomingMessage, pace);
  await finished(request);
  expect(turns).toHaveBeenCalledTimes(48);
});

test('load: a feed passes over blocks without items, which never end → other requests are answered', async () => {
  const api = new FakeSequencer();
  pushItems(api);
  api.block = (height) => ({ ...api.blocks[0]!, height });
  const { url } = await serveLanes(api);
  await openFeed(`${url}/v1/items`);
  expect((await fetch(`${url}/livez`)).status).toBe(200);
});

test('load: a reader of items stalls → few blocks are read for it, and then it is dropped', async () => {
  const api = new FakeSequencer();
  const block = api.push(encodeItems(Array.from({ length: 200_000 }, () => ({ data: Buffer.from('x') }))));
  let highest = 0;
  api.block = (height) => ({ ...block, height: (highest = height) });
  const server = await serveLanes(api, { bounds: { stallMs: 200 } });
  call(server.port, get('/v1/items'));
  await until('the end of the feed', () => highest > 0 && server.callers().readers === 0);
  expect(highest).toBe(1);
});

test('load: feeds that wait behind another on their connection, which closes → their places are free again', async () => {
  const server = await serveLanes(new FakeSequencer());
  const socket = call(server.port, get('/v1/items').repeat(3));
  await until('three feeds', () => server.callers().readers === 3);
  socket.destroy();
  await until('no feed', () => server.callers().readers === 0);
});

test('load: 1,000 large blocks are asked for and never read → the connection is cut before most are made', async () => {
  const api = new FakeSequencer();
  api.push(Buffer.alloc(1024 * 1024));
  const reads = vi.spyOn(api, 'block');
  const { url, port } = await serveLanes(api);
  call(port, get('/v1/blocks/1').repeat(1000));
  await until('the first block', () => reads.mock.calls.length > 0);
  // It waits its turn behind them.
  expect((await fetch(`${url}/v1/terms`)).status).toBe(200);
  expect(reads.mock.calls.length).toBeLessThan(150);
});

test('load: requests are pipelined without end behind one that waits → only a bounded number is begun', async () => {
  const api = new FakeSequencer();
  const begun = vi.fn(() => new Promise<never>(() => undefined));
  api.head = begun;
  const { port } = await serveLanes(api, { bounds: { headMs: 600_000 } });
  call(port, get('/v1/head').repeat(5000));
  await until('the bound', () => begun.mock.calls.length > 4096);
  const other = call(port, get('/v1/status') + get('/v1/head'));
  let said = '';
  other.on('data', (chunk: Buffer) => (said += chunk.toString()));
  await until('the refusal of another pipelined request', () => said.includes('BUSY'));
  expect([said.slice(0, 12), begun.mock.calls.length]).toEqual(['HTTP/1.1 200', 4097]);
});

test.each([
  ['moves for three times the limit', 1000, 'HTTP/1.1 200'],
  ['trickles', 1, 'HTTP/1.1 408'],
])('slow: a body that %s', async (_, bytes, answer) => {
  // The limit also applies to the headers, in real time, so a short one would fail on a busy machine.
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const { port } = await serveLanes(new FakeSequencer(), { bounds: { requestMs: 30_000 } });
  const socket = call(port, 'POST /v1/submit HTTP/1.1\r\nHost: localhost\r\nContent-Length: 60000\r\n\r\n');
  const answered = once(socket, 'data');
  for (let sent = 0; sent < 60_000 && socket.bytesRead === 0; sent += bytes) {
    socket.write('x'.repeat(bytes));
    // The server runs in this process, and reads the bytes during the pause.
    await sleep(20);
    vi.advanceTimersByTime(1500);
  }
  expect(String((await answered)[0]).slice(0, 12)).toBe(answer);
});

test('slow: forwarding takes longer than a submission may wait, and bytes move → the receipts', async () => {
  const api = new FakeSequencer();
  const follower = new FakeSequencer('seq-b');
  const line = await startTcpProxy((await serveLanes(api)).port);
  onTestFinished(() => line.close());
  line.set('up', { link: new SlowLink(100_000) });
  follower.state = { role: 'follower', leader: { id: api.id, epoch: 7, url: `http://127.0.0.1:${line.port}` } };
  const { url } = await serveLanes(follower, { bounds: { submitMs: 100 } });
  const response = await fetch(`${url}/v1/submit`, { method: 'POST', body: Buffer.alloc(100_000, 'x') });
  expect([response.status, api.calls.length]).toEqual([200, 1]);
});

test('slow: the handshake with the leader never ends, and another one leads → it gets the item at once', async () => {
  const follower = new FakeSequencer('seq-b');
  const silent = createServer((socket) => {
    onTestFinished(() => void socket.destroy());
    follower.become({});
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void silent.close());
  await once(silent, 'listening');
  const there = `https://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  follower.state = { role: 'follower', leader: { id: 'seq-a', epoch: 6, url: there } };
  const { url } = await serveLanes(follower, { bounds: { connectMs: 600_000, submitMs: 600_000 } });
  expect([(await fetch(`${url}/v1/submit`, { method: 'POST', body: 'x' })).status, follower.items.length]).toEqual([
    200, 1,
  ]);
});

test('slow: the handshake with the leader misses its limit → the limit doubles', async () => {
  const silent = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
  onTestFinished(() => void silent.close());
  await once(silent, 'listening');
  const follower = new FakeSequencer('seq-b');
  const there = `https://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  follower.state = { role: 'follower', leader: { id: 'seq-a', epoch: 6, url: there } };
  const { url } = await serveLanes(follower, { bounds: { connectMs: 25, holdMs: 0 } });
  const refusal = async () => (await fetch(`${url}/v1/submit`, { method: 'POST', body: 'x' })).text();
  for (const limitMs of [25, 50, 100, 100]) expect(await refusal()).toContain(`longer than ${limitMs} ms`);
});

test('slow: the leader is further away than the limit of a read → a later read is answered', async () => {
  const api = new FakeSequencer();
  const follower = new FakeSequencer('seq-b');
  const line = new SlowLine({ roundTripMs: 250 });
  onTestFinished(() => line.close());
  const there = await line.to((await serveLanes(api)).url);
  follower.state = { role: 'follower', leader: { id: api.id, epoch: 7, url: there } };
  const { url } = await serveLanes(follower, { bounds: { connectMs: 200, headMs: 0, holdMs: 0 } });
  const sync = async () => (await fetch(`${url}/v1/sync`)).status;
  expect(await sync()).toBe(503);
  await until('the answer', async () => (await sync()) === 200);
});

test("slow: a firewall has forgotten a follower's connection to the leader → the next read is answered", async () => {
  const api = new FakeSequencer();
  const follower = new FakeSequencer('seq-b');
  const line = new SlowLine();
  onTestFinished(() => line.close());
  const there = await line.to((await serveLanes(api)).url);
  follower.state = { role: 'follower', leader: { id: api.id, epoch: 7, url: there } };
  const { url } = await serveLanes(follower, { bounds: { holdMs: 20_000 } });
  expect((await fetch(`${url}/v1/sync`)).status).toBe(200);
  line.forget();
  expect((await fetch(`${url}/v1/sync`)).status).toBe(200);
});
