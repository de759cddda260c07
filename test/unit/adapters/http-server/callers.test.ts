// @module-tag slow
// Who calls, who is rejected and who lags: the counters alone, and two HTTP servers with fake sequencers.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { Gauge, Registry } from 'prom-client';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { CallerFacts } from '../../../../src/adapters/http-server/callers/caller-meter.js';
import { CallerRates } from '../../../../src/adapters/http-server/callers/caller-rates.js';
import { ConsumerLags } from '../../../../src/adapters/http-server/callers/consumer-lags.js';
import { PERIOD_MS, Rejections } from '../../../../src/adapters/http-server/callers/rejections.js';
import { callerMetrics } from '../../../../src/adapters/http-server/metrics/caller-metrics.js';
import { readTokenNames } from '../../../../src/adapters/http-server/auth/token-names.js';
import { TokenFile } from '../../../../src/adapters/http-server/auth/tokens.js';
import { IDLE_LOAD } from '../../../../src/core/ports/load.js';
import { RELAY_HEADER } from '../../../../src/core/routing/leader-port.js';
import { readHttpErrors, type CallerRow } from '../../../../src/core/format/heartbeat/host-reports.js';
import { summarizeCallers } from '../../../../src/core/inspect/view/sequencers/callers.js';
import type { SequencerRow } from '../../../../src/core/inspect/view/sequencers/presence.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { laneNamed, serveLanes } from '../../../support/network/http-callers.js';
import { startHttpServer } from '../../../support/network/http-server.js';
import { newHome } from '../../../support/spawn-seq.js';

const RATES = { requestsPerSecond: 1, itemsPerSecond: 2, errorsPerSecond: 0 };
const SHOP: CallerRow = { name: 'shop', address: '::1', lane: '', ...RATES, errorCode: '' };

test.each([
  ['# name: shop\ntoken-0001\ntoken-0002', { 2: 'shop' }],
  ['#Name:  web shop \r\n# rotated in May\r\ntoken-0001 submit', { 3: 'web shop' }],
  ['# name: shop\n\ntoken-0001', {}],
  ['# name: shop\n# token-0001 submit\ntoken-0002', {}],
  ['# name:\ntoken-0001', {}],
  ['# name: key=token-0001\ntoken-0001', {}],
  ['token-0001\n# name: replaces (token-0001)\ntoken-0002', {}],
  [`# name: a\u001b${'😀'.repeat(99)}\ntoken-0001`, { 2: `a ${'😀'.repeat(62)}` }],
])('the token names of %j', (text, names) => {
  expect(Object.fromEntries(readTokenNames(text))).toEqual(names);
});

test('many rejected addresses hide neither a named caller nor a busy newcomer, and are forgotten', () => {
  const rates = new CallerRates();
  const counters = new Set<object>();
  for (let at = 0; at < 50_000; at++)
    counters.add(Object.assign(rates.countersFor(`::${at}`, `::${at}`), { requests: 9, errors: 9, errorCode: 'X' }));
  expect(counters.size).toBe(1025);
  rates.countersFor('shop', '::1').requests += 1;
  rates.endPeriod(1000);
  rates.countersFor('::f', '::f').items += 100;
  expect(rates.endPeriod(1000).map(({ name }) => name)).toEqual(['::f', 'shop', '::0', '::1', '::2']);
  expect(Array.from({ length: 5 }, () => rates.endPeriod(1000).length)).toEqual([5, 5, 5, 1, 0]);
});

test.each([
  [['aa', '', 'a'], 'a'],
  [['aba'], ''],
  [['a', 'b'], ''],
  [['a', 'b', 'b', 'b', 'b', 'b'], 'b'],
])('a caller that submits to the lanes %j in successive periods has the lane %j', (periods, expected) => {
  const rates = new CallerRates();
  const rows = periods.flatMap((lanes) => {
    for (const lane of lanes) rates.addItems('shop', '::1', lane, 1);
    return rates.endPeriod(1000);
  });
  expect(rows.at(-1)!.lane).toBe(expected);
});

test('the metrics label a bounded number of addresses, and every name', async () => {
  const registry = new Registry();
  const show = callerMetrics(
    (name, help, labelNames = []) => new Gauge({ name, help, labelNames, registers: [registry] }),
  );
  for (let at = 0; at < 100; at++) show({ callers: [{ ...SHOP, name: `::${at}` }, SHOP] });
  expect((await registry.metrics()).match(/(?<=^caller_items.*caller=")[^"]+/gm)).toEqual(['(others)', 'shop']);
});

test('the feeds of one caller and lane are one row, with the lag of the slowest', () => {
  const lags = new ConsumerLags();
  const slow = { nextHeight: 10, nextTimestamp: 1000, lagBlocks: 90 };
  const current = () => ({ nextHeight: 100, nextTimestamp: undefined, lagBlocks: 0 });
  for (const name of 'abcdefg') lags.add({ name, address: '::1', lane: '', progress: current });
  const remove = lags.add({ name: 'g', address: '::2', lane: '', progress: () => slow });
  slow.nextHeight = 14;
  const [slowest, ...others] = lags.endPeriod(2000, 9000);
  expect(slowest).toMatchObject({ name: 'g', address: '::2', feeds: 2, blocksPerSecond: 2, lagMs: 8000 });
  expect(others).toHaveLength(4);
  remove();
  expect(lags.endPeriod(2000, 11_000)[0]!.lagBlocks).toBe(0);
});

test.each([
  ['a failover', 'xxx....', []],
  ['a caller that keeps failing', `${'x'.repeat(500)}...`, ['warn', 'info']],
  ['a caller that tries every 6 s', 'x..x..x', ['warn']],
  [
    'a stranger that keeps coming back',
    'xxxxx...'.repeat(100),
    Array.from({ length: 6 }, () => ['warn', 'info']).flat(),
  ],
])('the log of rejections for %s', (_, periods, expected) => {
  const levels: string[] = [];
  const rejections = new Rejections({ line: (level) => void levels.push(level) });
  for (const [at, period] of [...periods].entries()) {
    if (period === 'x') rejections.record('submit', 'TOKEN_NEEDED', `::${at}`);
    expect(rejections.endPeriod()).toHaveLength(levels.length % 2);
  }
  expect(levels).toEqual(expected);
});

test('callers are added up over the running sequencers, and are unknown with release 0.5.0 alone', () => {
  const rows = [{}, { callers: [SHOP] }, { callers: [SHOP] }, { callers: [SHOP], alive: false }].map(
    (row, at) => ({ id: 'abcd'[at], alive: true, ...row }) as SequencerRow,
  );
  expect(summarizeCallers(rows).callers).toMatchObject([{ itemsPerSecond: 4, sequencers: ['b', 'c'] }]);
  expect(summarizeCallers(rows.slice(0, 1))).toEqual({ callers: null, consumers: null });
  const released = [{ route: 'submit', code: 'MALFORMED', requests: 9 }];
  expect(readHttpErrors(JSON.stringify(released))).toEqual(released);
});

test("a client finds its lane's address in a fleet → no rejection, unlike a lane that does not exist", async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const facts: CallerFacts = {};
  const { url } = await serveLanes([laneNamed('m-1')], { facts });
  for (let period = 0; period < 5; period++) {
    for (const path of ['/v1/status', '/v1/lanes/typo/status']) await (await fetch(url + path)).text();
    vi.advanceTimersByTime(PERIOD_MS);
  }
  expect(facts.httpErrors).toMatchObject([{ code: 'LANE_NOT_FOUND', requests: 5 }]);
});

describe('a leader and a follower', () => {
  const file = join(newHome(), 'tokens');

  async function startOne(id: string, tokenPath = file) {
    const load = { summary: () => IDLE_LOAD, recordFailure: vi.fn(), beginSubmission: vi.fn(), recordWait() {} };
    const api = Object.assign(new FakeSequencer(id), { load });
    const tokens = new TokenFile(tokenPath);
    const facts: CallerFacts = {};
    const listen = { host: '127.0.0.1', port: 0 };
    const server = await startHttpServer({
      api,
      listen,
      facts,
      maxBlockBytes: 1 << 20,
      tokens: () => tokens.current(),
    });
    onTestFinished(() => server.close());
    const get = (path: string, token: string) =>
      fetch(server.url + path, { headers: { authorization: `Bearer ${token}` } });
    const submit = async (body: string, more: Record<string, string> = {}) => {
      const headers = { authorization: 'Bearer secret-shop', 'content-type': 'application/x-ndjson', ...more };
      const response = await fetch(`${server.url}/v1/submit`, { method: 'POST', headers, body });
      await response.text();
      return response.status;
    };
    return { api, load, facts, url: server.url, get, submit };
  }

  async function start() {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
    onTestFinished(() => void vi.useRealTimers());
    writeFileSync(file, 'secret-peers\n# name: 商店\nsecret-shop submit\n# name: indexer\nsecret-reader read\n');
    const leader = await startOne('a');
    const follower = await startOne('b');
    follower.api.state = { role: 'follower', leader: { id: 'a', epoch: 7, url: leader.url } };
    return { leader, follower };
  }

  const lines = (...items: [key: string, text: string][]): string =>
    items.map(([key, text]) => `${JSON.stringify({ key, data: btoa(text) })}\n`).join('');

  test("a forwarded request counts once, for its real caller and with the leader's error", async () => {
    const { leader, follower } = await start();
    expect(await follower.submit(lines(['k', 'x'], ['l', 'x']))).toBe(200);
    expect(await follower.submit(lines(['m', 'x'], ['k', 'y']), { 'seq-caller': 'indexer' })).toBe(207);
    await (await leader.get('/v1/status', 'secret-peers')).text();
    vi.advanceTimersByTime(PERIOD_MS);
    expect([leader.facts.callers, follower.facts.callers]).toMatchObject([
      [],
      [{ name: '商店', ...RATES, errorsPerSecond: 0.5, errorCode: 'KEY_CONFLICT' }],
    ]);
    expect(leader.load.beginSubmission).toHaveBeenLastCalledWith(2, '商店');
    const metrics = await (await follower.get('/metrics', 'secret-peers')).text();
    expect(metrics).toContain('seq_caller_items_per_second{caller="商店",cluster="test.1"} 2');
    expect(metrics + JSON.stringify(follower.facts)).not.toContain('secret');
    for (const path of ['/metrics', '/v1/status', '/v1/lanes', '/v1/trace?key=k'])
      expect(await (await follower.get(path, 'secret-reader')).text()).not.toContain('商店');
  });

  test('a removed token keeps its name, a stranger has an address, and the lane is not idle', async () => {
    const { leader } = await start();
    expect(await leader.submit(lines(['k', 'x']))).toBe(200);
    writeFileSync(file, 'secret-peers\n');
    for (let period = 0; period < 5; period++) {
      expect([await leader.submit('x'), await leader.submit('x', { authorization: 'Bearer typo' })]).toEqual([
        401, 401,
      ]);
      vi.advanceTimersByTime(PERIOD_MS);
    }
    expect(leader.facts.httpErrors).toEqual(
      ['商店', '127.0.0.1'].map((caller) => ({
        route: 'submit',
        code: 'TOKEN_NEEDED',
        requests: 5,
        caller,
        callers: caller,
      })),
    );
    expect(leader.load.recordFailure.mock.calls).toEqual(Array.from({ length: 10 }, () => ['TOKEN_NEEDED', 1]));
    vi.advanceTimersByTime(5 * PERIOD_MS);
    expect(leader.facts).toEqual({ callers: [], consumers: [] });
  });

  test('a former leader does not count the refusal of a forwarded request, which the follower retries', async () => {
    const { follower } = await start();
    const forwarded = { authorization: 'Bearer secret-peers', 'seq-hop': '1', 'seq-caller': 'shop' };
    expect(await follower.submit(lines(['k', 'x']), forwarded)).toBe(503);
    expect(follower.load.recordFailure).not.toHaveBeenCalled();
  });

  test("the leader rejects the follower's token → one refusal, with the code that the caller got", async () => {
    const { follower } = await start();
    writeFileSync(`${file}-new`, 'secret-rotated\n');
    const leader = await startOne('a', `${file}-new`);
    follower.api.state = { role: 'follower', leader: { id: 'a', epoch: 7, url: leader.url } };
    expect(await follower.submit(lines(['k', 'x'], ['l', 'x']))).toBe(503);
    expect(await leader.submit(lines(['k', 'x']), { [RELAY_HEADER]: 'test' })).toBe(401);
    expect([leader, follower].map(({ load }) => load.recordFailure.mock.calls)).toEqual([[], [['FORWARD_DENIED', 2]]]);
  });

  // prettier-ignore
  test.each<[string, string, Record<string, string>, number]>([
    ['a batch with keys', lines(['k', 'x'], ['l', 'x']), { 'seq-hop': '1' }, 0],
    ['an item with a key', 'x', { 'seq-hop': '1', 'content-type': 'text/plain', 'idempotency-key': 'k' }, 0],
    ['an item without a key', 'x', { 'seq-hop': '1', 'content-type': 'text/plain' }, 1],
    ['a batch that was not forwarded', lines(['k', 'x'], ['l', 'x']), {}, 2],
  ])('the outcome of %s is unknown → the leader counts it unless a follower retries it', async (_, body, headers, items) => {
    const { leader } = await start();
    leader.api.intercept = (sent) => sent.map(() => ({ outcome: 'unknown', why: '' }));
    expect(await leader.submit(body, headers)).toBe(504);
    expect(leader.load.recordFailure.mock.calls).toEqual([['OUTCOME_UNKNOWN', items]]);
  });

  test('a token is removed while the body arrives → one refusal', async () => {
    const { leader } = await start();
    const headers = { authorization: 'Bearer secret-shop', expect: '100-continue', 'content-length': 1 };
    const sending = request(`${leader.url}/v1/submit`, { method: 'POST', headers, agent: false });
    await once(sending, 'continue');
    writeFileSync(file, 'secret-peers\n');
    vi.advanceTimersByTime(PERIOD_MS);
    const [response] = (await once(sending.end('x'), 'response')) as [IncomingMessage];
    expect(response.resume().statusCode).toBe(401);
    expect(leader.load.recordFailure.mock.calls).toEqual([['TOKEN_NEEDED', 1]]);
  });

  test('a consumer that does not read is listed with its lag', async () => {
    const { leader } = await start();
    const data = Buffer.alloc(1 << 19);
    for (let block = 0; block < 100; block++) leader.api.push(data);
    const feed = await leader.get('/v1/blocks?from=1', 'secret-reader');
    vi.advanceTimersByTime(PERIOD_MS);
    expect(leader.facts.consumers).toMatchObject([{ name: 'indexer', feeds: 1 }]);
    expect(leader.facts.consumers![0]!.lagBlocks).toBeGreaterThan(0);
    await feed.body!.cancel();
  });
});
