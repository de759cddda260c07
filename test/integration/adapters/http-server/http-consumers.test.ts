// @module-tag slow
// Many consumers on one server: they leave feeds and connections to replication, and their memory is bounded.
import { get, type IncomingMessage } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { httpPeers } from '../../../../src/adapters/peer-client/http-peers.js';
import { encodeItems } from '../../../../src/core/format/chain/items.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { linesOf, openFeed, pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { until } from '../../../support/patience.js';

/** The response is paused until somebody reads it. */
function open(url: string, headers: Record<string, string> = {}): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = get(url, { agent: false, headers }, (response) => resolve(response.on('error', () => undefined)));
    request.on('error', reject);
    onTestFinished(() => void request.destroy());
  });
}

async function metric(url: string, series: RegExp): Promise<number> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n');
  return Number(lines.find((line) => series.test(line))?.split(' ')[1]);
}

test('consumers: 1,024 each get every item once; one more is refused and counted; peers still read', async () => {
  const api = new FakeSequencer();
  pushItems(api, 'a');
  const { url } = await serveLanes(api, { bounds: { connections: 3072 } });
  const texts: string[] = [];
  for (let at = 0; at < 1024; at++) {
    const response = await open(`${url}/v1/items?from=1`);
    texts[at] = '';
    response.on('data', (chunk) => (texts[at] += chunk));
  }
  for (const path of ['items', 'blocks?from=1', 'blocks?from=1&to=9'])
    expect((await open(`${url}/v1/${path}`)).statusCode).toBe(503);
  expect(await metric(url, /^seq_feed_refusals_total.*"consumer"/)).toBe(3);
  expect(await metric(url, /^seq_feeds_limit/)).toBe(1024);
  expect(((await (await fetch(`${url}/v1/status`)).json()) as any).limits.maxFeeds).toBe(1024);
  // As a sequencer of 0.3.0 asks.
  expect((await open(`${url}/v1/blocks?from=1&to=1`)).statusCode).toBe(200);
  for (const item of ['b', 'c']) pushItems(api, item);
  await until('the last item everywhere', () => texts.every((text) => text.includes('"data":"c"')));
  expect(
    new Set(
      texts.map((text) =>
        linesOf(text)
          .map(({ data }) => data)
          .join(),
      ),
    ),
  ).toEqual(new Set(['a,b,c']));
});

/** More than the socket buffers of a reader that does not read can take. */
function largeChain(blocks: number): FakeSequencer {
  const api = new FakeSequencer();
  for (let at = 0; at < blocks; at++) api.push(encodeItems([{ data: Buffer.alloc(3_000_000) }]));
  return api;
}

test('replication: stalled readers hold every other feed → a sequencer still gets its blocks', async () => {
  const { url } = await serveLanes(largeChain(4), { limits: { maxFeeds: 1, maxRangeFeeds: 1 } });
  for (const path of ['items', 'blocks?from=1&to=4'])
    for (const status of [200, 503]) expect((await open(`${url}/v1/${path}`)).statusCode).toBe(status);
  const heights: number[] = [];
  for await (const { height } of httpPeers(() => ({})).blocks(url, 1, 2, new AbortController().signal))
    heights.push(height);
  expect(heights).toEqual([1, 2]);
});

test('memory: consumers of one large block share it; another block waits until the stalled ones are dropped', async () => {
  const limits = { maxFeedBlockBytes: 4_000_000 };
  const patient = await serveLanes(largeChain(2), { limits, bounds: { heartbeatMs: 3_600_000 } });
  const stalled = await open(`${patient.url}/v1/items?from=1`);
  const waiting = await openFeed(`${patient.url}/v1/items?from=2&to=2`);
  let hasEnded = false;
  void waiting.ended.then(() => (hasEnded = true));
  expect(linesOf(await (await openFeed(`${patient.url}/v1/items?from=1&to=1`)).ended)).toHaveLength(1);
  expect(hasEnded).toBe(false);
  stalled.destroy();
  expect(linesOf(await waiting.ended)).toHaveLength(1);

  const strict = await serveLanes(largeChain(2), { limits, bounds: { heartbeatMs: 1000, stallMs: 3_600_000 } });
  await open(`${strict.url}/v1/items?from=1`);
  expect(linesOf(await (await openFeed(`${strict.url}/v1/items?from=2&to=2`)).ended)).toHaveLength(1);
});

test.each(['application/x-ndjson', 'text/event-stream'])(
  'text: %s names its charset, and no Unicode line break is in an item',
  async (accept) => {
    const api = new FakeSequencer();
    const text = 'Müller\u0085a\u2028b\u2029';
    api.push(encodeItems([{ data: Buffer.from(text) }, { data: Buffer.from(text.repeat(10_000)) }]));
    const response = await fetch(`${(await serveLanes(api)).url}/v1/items?to=1`, { headers: { accept } });
    const body = await response.text();
    expect(response.headers.get('content-type')).toBe(`${accept}; charset=utf-8`);
    expect(body).not.toMatch(/[\u0085\u2028\u2029]/);
    expect(body.match(/\{"height".*\}/g)!.map((line) => JSON.parse(line).data)).toEqual([text, text.repeat(10_000)]);
  },
);
