// @module-tag slow
// GET /v1/items over real sockets: the lines, where a feed begins, how it ends, and an EventSource that is not ours.
import { EventSource } from 'eventsource';
import { expect, onTestFinished, test } from 'vitest';
import { BLOCK_FEED, blockLine } from '../../../../src/adapters/http-server/feed/feed.js';
import { AS_EVENTS, itemFeed } from '../../../../src/adapters/http-server/feed/item-feed.js';
import { cursorText } from '../../../../src/core/format/chain/cursor.js';
import { encodeExec, encodeItems, itemDigest } from '../../../../src/core/format/chain/items.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { laneNamed, linesOf, openFeed, pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { directoryOf } from '../../../support/network/http-server.js';
import { until } from '../../../support/patience.js';

const EVENTS = { accept: 'text/event-stream' };
const ARRAY = { accept: 'application/json' };

/** Block 1: a b. Block 2: nothing. Block 3: c d. */
function chain(api = new FakeSequencer()) {
  pushItems(api, 'a', 'b');
  pushItems(api);
  pushItems(api, 'c', 'd');
  const cursor = (height: number, index: number) => cursorText(api.block(height)!, index);
  return { api, cursors: { a: cursor(1, 0), b: cursor(1, 1), c: cursor(3, 0), d: cursor(3, 1) } };
}

/** The data of each item, or the code of an error. */
function saidIn(text: string): string {
  const lines = text.replace(/^(id|event|retry|):.*$/gm, '').replace(/^data: /gm, '');
  return (text.startsWith('[') ? (JSON.parse(text) as any[]) : linesOf(lines))
    .map((line) => line.data ?? line.error.code)
    .join(' ');
}

test('items: text, other bytes, and the items of a producing child → data, base64, digest', async () => {
  const api = new FakeSequencer();
  const text = '\ufeff"ü"\r\n\0';
  const first = api.push(encodeItems([{ key: 'k"1', data: Buffer.from(text) }, { data: Buffer.from([0xff]) }]));
  const digest = itemDigest(Buffer.from('x'));
  const second = api.push(encodeExec([{ key: 'k2', digest }], Buffer.from('of the child')));
  const { lane } = api.status();
  const feed = await openFeed(`${(await serveLanes(api)).url}/v1/items?from=1&to=2`);
  expect(linesOf(await feed.ended)).toEqual([
    { lane, height: 1, index: 0, key: 'k"1', timestamp: 1000, cursor: cursorText(first, 0), data: text },
    { lane, height: 1, index: 1, key: null, timestamp: 1000, cursor: cursorText(first, 1), base64: '/w==' },
    { lane, height: 2, index: 0, key: 'k2', timestamp: 1001, cursor: cursorText(second, 0), digest },
  ]);
});

test.each([
  ['zeros, which JSON makes six times as long', Buffer.alloc(500_000), 'data', 'utf8'],
  ['characters across the ends of slices', Buffer.from('\ufeffa😀"é'.repeat(50_000)), 'data', 'utf8'],
  ['no text', Buffer.alloc(500_000, 0xff), 'base64', 'base64'],
] as const)('items: a long one of %s → whole, and made in short parts', async (_, data, field, encoding) => {
  const api = new FakeSequencer();
  const block = api.push(encodeItems([{ data: Buffer.from('a') }, { data }, { data: Buffer.from('b') }]));
  const { url } = await serveLanes(api);
  const lines = linesOf(await (await openFeed(`${url}/v1/items?to=1`)).ended);
  expect(lines.map((line) => line.cursor)).toEqual([0, 1, 2].map((index) => cursorText(block, index)));
  expect(lines[1][field] === data.toString(encoding)).toBe(true);
  expect((await (await openFeed(`${url}/v1/blocks?from=1&to=1`)).ended) === `${blockLine(block)}\n`).toBe(true);
  for (const form of [BLOCK_FEED, itemFeed(AS_EVENTS, undefined)]) {
    const parts = [...form.piecesOf(block)].flatMap((piece) => [...piece]);
    expect(Math.max(...parts.map((part) => part.length))).toBeLessThan(300_000);
  }
});

const { cursors } = chain();
const otherHash = (cursor: string) => cursor.replace(/\w{64}$/, '0'.repeat(64));
test.each([
  ['no start', '', undefined, 200, 'a b c d'],
  ['a height', 'from=2', undefined, 200, 'c d'],
  ['a cursor inside a block', `after=${cursors.a}`, undefined, 200, 'b c d'],
  ['a cursor at the end of a block', `after=${cursors.b}`, undefined, 200, 'c d'],
  ['Last-Event-ID and a height', 'from=1', cursors.c, 200, 'd'],
  ['Last-Event-ID and a cursor', `after=${cursors.a}`, cursors.b, 200, 'c d'],
  ['an empty Last-Event-ID', 'from=3', '', 200, 'c d'],
  ['a cursor of another block', `after=${otherHash(cursors.a)}`, undefined, 409, 'CURSOR_LOST'],
  ['a cursor above the head', `after=${cursors.d.replace('-3-', '-9-')}`, undefined, 409, 'CURSOR_LOST'],
  ['a lost Last-Event-ID', 'from=1', otherHash(cursors.c), 409, 'CURSOR_LOST'],
  ['both starts', `from=1&after=${cursors.a}`, undefined, 400, 'MALFORMED'],
  ['a cursor under another name', `cursor=${cursors.a}`, undefined, 400, 'MALFORMED'],
  ['a start and an unknown parameter', 'from=3&_=1', undefined, 200, 'c d'],
  ['an empty cursor', 'after=', undefined, 400, 'MALFORMED'],
  ['a height as a cursor', 'after=3', undefined, 400, 'MALFORMED'],
  ['a start above the end', 'from=4', undefined, 400, 'MALFORMED'],
  ['another chain', 'chain=other.1/', undefined, 421, 'WRONG_CLUSTER'],
])('items: %s → the same in every form, alone and in a fleet', async (_, query, resumed, status, said) => {
  const bounds = { headMs: 50 };
  const alone = await serveLanes(chain().api, { bounds });
  const fleet = await serveLanes([chain(laneNamed('t-1')).api], { bounds });
  for (const path of [`${alone.url}/v1`, `${fleet.url}/v1/lanes/t-1`, `${fleet.url}/lanes/t-1/v1`])
    for (const form of [{}, EVENTS, ARRAY]) {
      const headers = resumed === undefined ? form : { ...form, 'last-event-id': resumed };
      const feed = await openFeed(`${path}/items?to=3&${query}`, headers);
      expect([feed.status, saidIn(await feed.ended)]).toEqual([status, said]);
    }
});

test('items: a block that is trimmed, and one of an unknown format → each by its name', async () => {
  const { api } = chain();
  api.blocks.shift();
  api.floor = 1;
  api.push(Buffer.from('seq/later/9'));
  const { url } = await serveLanes(api);
  for (const start of ['from=1', `after=${cursors.a}`]) {
    const feed = await openFeed(`${url}/v1/items?${start}`);
    expect([feed.status, linesOf(await feed.ended)]).toMatchObject([
      404,
      [{ error: { code: 'BLOCK_TRIMMED', firstHeight: 2 } }],
    ]);
  }
  for (const form of [{}, ARRAY])
    expect(saidIn(await (await openFeed(`${url}/v1/items?from=2`, form)).ended)).toBe('c d BLOCK_UNREADABLE');
});

test.each([
  ['', 'a b c d'],
  [`after=${cursors.c}`, 'd'],
  [`after=${cursors.d}`, ''],
  ['from=4', ''],
])('items: an array without a last height, and "%s" → it ends at the head', async (query, said) => {
  const feed = await openFeed(`${(await serveLanes(chain().api)).url}/v1/items?${query}`, ARRAY);
  expect([feed.headers.get('content-type'), saidIn(await feed.ended)]).toEqual(['application/json', said]);
});

test('items: a start far above the head → NO_BLOCK, but only when that head is confirmed', async () => {
  const { api } = chain();
  const { url } = await serveLanes(api, { bounds: { headMs: 50 } });
  const statusOf = async (path: string, headers = {}) => (await openFeed(`${url}/v1/${path}`, headers)).status;
  for (const form of [{}, EVENTS, ARRAY]) {
    const feed = await openFeed(`${url}/v1/items?from=10005`, form);
    expect([feed.status, saidIn(await feed.ended)]).toEqual([404, 'NO_BLOCK']);
  }
  expect([await statusOf('items?from=10004'), await statusOf('blocks?from=10005')]).toEqual([200, 200]);
  api.head = async () => ({ confirmed: false, why: 'no quorum' });
  expect(await statusOf('items?from=10005')).toBe(503);
});

test('items: a cursor above a store that lags, or whose head is not confirmed → never CURSOR_LOST', async () => {
  const ahead = chain().api;
  const behind = new FakeSequencer();
  pushItems(behind, 'a', 'b');
  const { url } = await serveLanes(behind, { bounds: { headMs: 50 } });
  const asked = async (headers = {}) => {
    const feed = await openFeed(`${url}/v1/items?after=${cursors.c}&to=3`, headers);
    return [feed.status, saidIn(await feed.ended)];
  };
  behind.head = ahead.head;
  expect(await asked()).toEqual([503, 'STATE_NOT_READY']);
  behind.head = async () => ({ confirmed: false, why: 'no quorum' });
  expect(await asked()).toEqual([503, 'NOT_CONFIRMED']);
  // An EventSource would give up at a 503.
  expect(await asked(EVENTS)).toEqual([200, 'NOT_CONFIRMED']);
  for (const { data } of ahead.blocks.slice(1)) behind.push(data);
  expect(await asked()).toEqual([200, 'd']);
});

test.each([
  ['lines', {}, /^\n\n/],
  ['events', EVENTS, /^retry: 1000\n\n:\n\n:\n\n/],
])('items as %s: a resting lane → heartbeats, then the next item; a stop → STOPPING', async (_, form, beats) => {
  const { api } = chain();
  const server = await serveLanes(api, { bounds: { heartbeatMs: 10, closeMs: 60_000 } });
  const feed = await openFeed(`${server.url}/v1/items?after=${cursors.d}`, form);
  expect(feed.headers.get('x-accel-buffering')).toBe('no');
  await until('two heartbeats', () => beats.test(feed.text()));
  pushItems(api, 'e');
  await until('the item', () => feed.text().includes('"e"'));
  void server.close();
  expect(saidIn(await feed.ended)).toBe('e STOPPING');
});

test.each([
  ['no node answers it', { nodes: [{ id: 'r1', state: 'unknown' as const, why: 'no answer' }] }],
  ['its store does not follow', { seenHeight: 9 }],
])('items: %s → the feed ends, so that the reader asks another sequencer', async (_, state) => {
  const { api } = chain();
  api.state = state;
  const { url } = await serveLanes(api, { bounds: { heartbeatMs: 10 } });
  expect(saidIn(await (await openFeed(`${url}/v1/items`)).ended)).toBe('a b c d STATE_NOT_READY');
});

test('items: the lane is drained → the last line, and then a 503, name where to go on', async () => {
  const { api } = chain(laneNamed('t-1'));
  const drain = new AbortController();
  const { url } = await serveLanes([api], { lanes: { ...directoryOf([api]), draining: drain.signal } });
  const feed = await openFeed(`${url}/lanes/t-1/v1/items`);
  await until('the items', () => feed.text().includes('"d"'));
  const there = 'http://127.0.0.1:1/lanes/t-1';
  api.become({ lane: 't-1', role: 'follower', leader: { id: 'seq-b', epoch: 8, url: there } });
  drain.abort();
  const { error } = linesOf(await feed.ended).at(-1);
  expect([error.code, error.next]).toEqual([
    'LANE_MOVED',
    [`send the same request to ${there}/v1/items?after=${cursors.d}`],
  ]);
  const refused = await fetch(`${url}/lanes/t-1/v1/items?from=2`);
  expect([refused.status, await refused.json()]).toMatchObject([
    503,
    { error: { url: there, next: [`send the same request to ${there}/v1/items?from=2`] } },
  ]);
});

test.each([
  ['items?from=5&to=9&chain=test.1/t-1&unknown=1', 'items?from=5&to=9&chain=test.1%2Ft-1'],
  ['blocks?from=5&since=8h&to=9&removed=true', 'blocks?from=5&to=9&removed=true'],
  ['blocks?since=4000000000&removed=true', 'blocks?since=4000000000000&removed=true'],
])('the lane of the feed %s is drained → it continues with its declared parameters', async (target, resumed) => {
  const { api } = chain(laneNamed('t-1'));
  const drain = new AbortController();
  const { url } = await serveLanes([api], { lanes: { ...directoryOf([api]), draining: drain.signal } });
  const feed = await openFeed(`${url}/lanes/t-1/v1/${target}`);
  api.become({ lane: 't-1', role: 'follower', leader: { id: 'seq-b', epoch: 8, url: 'http://127.0.0.1:1' } });
  drain.abort();
  expect(linesOf(await feed.ended).at(-1).error.next).toEqual([
    `send the same request to http://127.0.0.1:1/v1/${resumed}`,
  ]);
});

test('items: an EventSource meets a full server, a stop and the last height → each item once, and it ends', async () => {
  const { api } = chain();
  const first = await serveLanes(api, { limits: { maxFeeds: 1 } });
  await openFeed(`${first.url}/v1/blocks?from=1`);
  const source = new EventSource(`${first.url}/v1/items?from=1&to=4`);
  onTestFinished(() => source.close());
  const got: string[] = [];
  const errors: string[] = [];
  source.addEventListener('message', ({ data }) => got.push(JSON.parse(data).data));
  source.addEventListener('error', (event) => errors.push(String((event as { data?: string }).data)));
  await until('the refusal', () => errors.join().includes('TOO_MANY_FEEDS'));
  await first.close();
  const listen = { host: '127.0.0.1', port: first.port };
  const second = await serveLanes(api, { listen });
  await until('the first items', () => got.length === 4);
  await second.close();
  pushItems(api, 'e');
  await serveLanes(api, { listen });
  await until('its end', () => source.readyState === source.CLOSED);
  expect(got.join(' ')).toBe('a b c d e');
});
