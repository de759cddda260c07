// @module-tag slow
// The client on slow lines, behind firewalls and behind balancers (docs/CLIENT.md, "Slow and broken networks").
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import http from 'node:http';
import { connect, createServer, type Socket, type AddressInfo } from 'node:net';
import { Duplex } from 'node:stream';
import { afterEach, expect, test, vi } from 'vitest';
import { sequencersOf } from '../../../src/cli/submit/addresses.js';
import type { NodePort } from '../../../src/core/ports/ports.js';
import { httpCall } from '../../../src/core/net/http-call.js';
import { SequencerProbes } from '../../../src/core/sequencer-api/sequencer-probes.js';
import { Batcher } from '../../../src/core/submit/batch.js';
import { Sequencers } from '../../../src/core/submit/sequencers.js';
import { Session } from '../../../src/core/submit/session.js';
import { SequencerClient, type ClientOptions } from '../../../src/index.js';
import { FakeSequencer } from '../../support/memory/fake-sequencer.js';
import { laneNamed, pushItems, serveLanes } from '../../support/network/http-callers.js';
import { startHttpProxy } from '../../support/network/http-proxy.js';
import { startHttpServer } from '../../support/network/http-server.js';
import { until } from '../../support/patience.js';
import { SlowLine, type LineShape } from '../../support/network/slow-line.js';

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function serve(api: FakeSequencer): Promise<string> {
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await startHttpServer({ api, listen, maxBlockBytes: 1 << 20, bounds: { closeMs: 50 } });
  closers.push(() => server.close());
  return server.url;
}
function lineOf(shape?: LineShape): SlowLine {
  const line = new SlowLine(shape);
  closers.push(() => line.close());
  return line;
}
function clientOf(urls: string[], options: Partial<ClientOptions> = {}): SequencerClient {
  const client = new SequencerClient({ urls, ...options });
  closers.push(() => client.close());
  return client;
}
function followerOf(id: string, url = ''): FakeSequencer {
  const api = new FakeSequencer(id);
  api.state = { role: 'follower', leaseMs: 0, epoch: 0, leader: { id: 'seq-a', epoch: 7, url } };
  api.head = async () => ({ confirmed: false, why: 'it follows' });
  return api;
}
const items = (count: number, bytes = 1) =>
  Array.from({ length: count }, (_, at) => ({ key: `k${at}`, data: 'x'.repeat(bytes) }));

/** A client with a function for its headers uses no stream. */
const TRANSPORTS = [
  ['stream', {}],
  ['POST', { headers: () => ({}) }],
] as const;

test.each(TRANSPORTS)(
  'network, %s: the probes wait behind the upload for longer than a dead leader gets → it is sent once',
  async (_, options) => {
    const api = new FakeSequencer();
    const line = lineOf({ bytesPerSecond: 50_000, queueMs: 10_000 });
    const urls = [await line.to(await serve(api)), await line.to(await serve(followerOf('seq-b')))];
    expect(await clientOf(urls, options).submit(items(25, 10_000))).toHaveLength(25);
    expect(line.bytesUp).toBeLessThan(2 * 250_000);
  },
);

test('network: a round trip above the first limit → submit, head and follow get through', async () => {
  const url = await lineOf({ roundTripMs: 1100 }).to(await serve(new FakeSequencer()));
  const submitted = clientOf([url]).submit(items(1));
  const blocks = clientOf([url]).follow({ to: 1 });
  const [receipts, head, block] = await Promise.all([submitted, clientOf([url]).head(), blocks.next()]);
  expect([receipts.length, head.epoch, block.value?.height]).toEqual([1, 7, 1]);
});

test('probes: an answer comes late → the limit grows; none comes → it stays; a quick one → it is back', async () => {
  const server = await serve(new FakeSequencer());
  const slow = await lineOf({ roundTripMs: 100 }).to(server);
  const dead = await lineOf({ roundTripMs: 3_600_000 }).to(server);
  const probes = new SequencerProbes();
  await until('a late answer', async () => (await probes.ask(slow, {}, 50)).answered);
  for (let round = 0; round < 5; round++) expect(await probes.ask(dead, {}, 50)).toMatchObject({ timedOut: true });
  expect([probes.timeoutMsFor(slow, 50) > 200, probes.timeoutMsFor(dead, 50)]).toEqual([true, 50]);
  probes.noteRoundTrip(slow, 1);
  expect(probes.timeoutMsFor(slow, 50)).toBe(50);
});

test('status: no address answers in time → the next call waits twice as long, until a quick answer', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  const probe = vi.spyOn(Sequencers.prototype, 'probe');
  closers.push(
    () => vi.useRealTimers(),
    () => probe.mockRestore(),
  );
  const client = clientOf(['http://127.0.0.1:1']);
  const secondsOf = async (timedOut?: true): Promise<number> => {
    probe.mockClear().mockImplementation(async (url) => {
      vi.advanceTimersByTime(1000);
      return { url, answered: false, why: 'no status', timedOut };
    });
    await client.status();
    return probe.mock.calls.length;
  };
  const seconds: number[] = [];
  for (const timedOut of [true, true, true, true, undefined, true] as const) seconds.push(await secondsOf(timedOut));
  expect(seconds).toEqual([5, 10, 20, 20, 1, 5]);
});

test('network: a POST stands still beyond its limit → the limit doubles until the answer fits', async () => {
  const url = await lineOf({ roundTripMs: 200 }).to(await serve(new FakeSequencer()));
  const sequencers = new Sequencers({ urls: async () => [url], needsPost: true });
  closers.push(() => sequencers.close());
  const session = new Session(sequencers, { giveUpMs: Infinity, timing: { attemptMs: 100 } });
  const { retries } = await session.submit([{ number: 1, key: 'a', data: 'x', bytes: 1 }], {});
  expect([retries > 0, sequencers.uplink.timeoutFactor > 1]).toEqual([true, true]);
});

test('network: a leader falls silent under a large batch → it is left for one that answers', async () => {
  const old = new FakeSequencer();
  const next = followerOf('seq-b');
  const line = lineOf();
  const client = clientOf([await line.to(await serve(old)), await serve(next)], { giveUpMs: Infinity });
  old.intercept = () => {
    line.cut();
    next.become({});
    return new Promise(() => {});
  };
  const [receipt] = await client.submit(items(1, 900_000));
  expect([receipt?.height, next.items.length]).toEqual([1, 1]);
});

test.each([
  [1, false],
  [1, true],
  [8, true],
])(
  'network: a firewall forgets %i kept connections, needsPost %s → no limit of an attempt is awaited',
  async (kept, needsPost) => {
    const line = lineOf();
    const url = await line.to(await serve(new FakeSequencer()));
    const sequencers = new Sequencers({ urls: async () => [url], needsPost }, 200);
    closers.push(() => sequencers.close());
    const session = new Session(sequencers, { giveUpMs: Infinity, timing: { attemptMs: 3_600_000, watchMs: 50 } });
    const submit = (key: string) => session.submit([{ number: 1, key, data: 'x', bytes: 1 }], {});
    await submit('before');
    await Promise.all(Array.from({ length: kept }, () => sequencers.ask(new AbortController().signal)));
    line.forget();
    expect((await submit('after')).retries).toBeGreaterThan(0);
  },
);

test('network: a proxy refuses Expect with 417 → the items go without it', async () => {
  const proxy = await startHttpProxy(await serve(new FakeSequencer()));
  closers.push(() => proxy.close());
  proxy.instead = ({ headers }) => (headers.expect === undefined ? undefined : { status: 417 });
  expect(await clientOf([proxy.url], { giveUpMs: 0 }).submit(items(2))).toHaveLength(2);
});

test.each(['ab', 'ba', 'bca', 'bbba', 'abbb'])('balancer: turns %s, the leader is a → head answers', async (turns) => {
  const apis = { a: new FakeSequencer(), b: followerOf('seq-b'), c: followerOf('seq-c') };
  const urls = await Promise.all([...turns].map((name) => serve(apis[name as keyof typeof apis])));
  const byConnection = await lineOf().to(...urls);
  const byRequest = await startHttpProxy(await lineOf().to(...urls));
  closers.push(() => byRequest.close());
  for (const client of [clientOf([byConnection]), clientOf([byRequest.url])])
    for (let call = 0; call < 3; call++) expect((await client.head()).epoch).toBe(7);
});

/** A balancer without health checks. In `turns`, a is the sequencer, and x is one that is dead. */
async function balancerOf(turns: string, url: string): Promise<string> {
  const proxy = await startHttpProxy(url);
  closers.push(() => proxy.close());
  let turn = 0;
  proxy.instead = () => (turns[turn++ % turns.length] === 'a' ? undefined : { status: 503 });
  return proxy.url;
}

test.each(['ax', 'xa', 'aax', 'axx'])('balancer: turns %s → every call gets past the dead one', async (turns) => {
  const api = laneNamed('t-1');
  for (const text of ['first', 'second']) pushItems(api, text);
  const calls = (client: SequencerClient) => [
    async () => expect(await client.submit(items(1))).toHaveLength(1),
    async () => expect((await client.head()).epoch).toBe(7),
    async () => expect((await client.follow({ from: 2, to: 2 }).next()).value?.height).toBe(2),
    () => expect(client.query(1)).rejects.toMatchObject({ code: 'NO_STATE_MACHINE' }),
  ];
  const servers = [await serveLanes(api), await serveLanes([api])];
  const stories = servers.flatMap(({ url }) =>
    [0, 1, 2, 3].map(async (nth) => {
      const call = calls(clientOf([await balancerOf(turns, url)], { lane: 't-1', giveUpMs: Infinity }))[nth]!;
      await call();
      await call();
    }),
  );
  await Promise.all(stories);
});

test('balancer: every second request hangs → the items get through', async () => {
  const server = (await serveLanes([laneNamed('t-1')])).url;
  const silent = await lineOf({ roundTripMs: 3_600_000 }).to(server);
  const proxy = await startHttpProxy(await lineOf().to(server, silent));
  closers.push(() => proxy.close());
  const sequencers = new Sequencers({ urls: async () => [proxy.url], wanted: { lane: 't-1' } }, 200);
  closers.push(() => sequencers.close());
  const session = new Session(sequencers, { giveUpMs: Infinity, timing: { attemptMs: 300 } });
  const onReceipts = vi.fn();
  for (const key of 'ab') await session.submit([{ number: 1, key, data: 'x', bytes: 1 }], { onReceipts });
  expect(onReceipts).toHaveBeenCalledTimes(2);
});

test.each(TRANSPORTS)(
  'balancer, %s: a follower answers the probes while the leader has the batch → it is not sent again',
  async (_, options) => {
    const leader = new FakeSequencer();
    const follower = followerOf('seq-b');
    const url = await lineOf().to(await serve(leader), await serve(follower));
    const status = follower.status.bind(follower);
    let asked = 0;
    follower.status = () => ((asked += 1), status());
    leader.intercept = (sent) => until('some probes', () => asked >= 6).then(() => leader.commit(sent));
    await clientOf([url], options).submit(items(1));
    expect(leader.calls).toHaveLength(1);
  },
);

test('http: a sliding limit → a silent host is still given up, and that is marked', async () => {
  const url = await lineOf({ roundTripMs: 3_600_000 }).to(await serve(new FakeSequencer()));
  const limits = { limitMs: 50, connectMs: 60_000, maxReplyBytes: 1000, sliding: true };
  expect(await httpCall({ url, path: '/livez', ...limits })).toMatchObject({ timedOut: true });
});

const MIB = 1024 * 1024;
// prettier-ignore
test.each([
  ['answered', MIB,  100,    2 * MIB, true],
  ['answered', MIB,  8000,   2 * MIB, false],
  ['answered', MIB,  20_000, MIB,     false],
  ['answered', MIB,  35_000, MIB / 2, false],
  ['answered', 1000, 35_000, MIB,     false],
  ['failed',   MIB,  100,    MIB,     false],
  ['failed',   MIB,  3000,   MIB / 2, false],
  ['failed',   1000, 3000,   MIB,     false],
] as const)('batch: %s, %i bytes in %i ms → the next has %i, and may follow a large one: %s', (end, bytes, ms, next, follows) => {
  const batcher = new Batcher();
  const limits = { maxBatchItems: 1e6, maxBodyBytes: 64 * MIB, maxBlockBytes: MIB, maxItemBytes: MIB, maxKeyBytes: 256 };
  batcher[end]({ items: 1, bytes }, ms);
  expect([batcher.size(limits).bytes, batcher.mayFollow({ items: 1, bytes: MIB }, MIB)]).toEqual([next, follows]);
});

test('batch: it has shrunk → no second one of that size shares the line with it', () => {
  const batcher = new Batcher();
  const small = { items: 10, bytes: 200_000 };
  expect(batcher.mayFollow(small, small.bytes)).toBe(true);
  batcher.failed({ items: 20, bytes: 400_000 }, 30_000);
  expect(batcher.mayFollow(small, small.bytes)).toBe(false);
});

test('network: a proxy cuts off large uploads with 408 → smaller batches, and no giving up', async () => {
  const api = new FakeSequencer();
  const proxy = await startHttpProxy(await serve(api));
  closers.push(() => proxy.close());
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + skippedMs);
  closers.push(() => clock.mockRestore());
  proxy.instead = ({ body }) => {
    skippedMs += body.length / 10;
    return body.length > 300_000 ? { status: 408 } : undefined;
  };
  expect(await clientOf([proxy.url], { giveUpMs: 1000 }).submit(items(100, 10_000))).toHaveLength(100);
});

test('addresses: the nodes are further away than their limit → it doubles until one answers', async () => {
  const limits: number[] = [];
  const call = async (_: unknown, limitMs: number) => {
    limits.push(limitMs);
    const sequencers = [{ url: 'http://a', role: 'leader' }];
    return limitMs < 600 ? { outcome: 'unknown' } : { outcome: 'accepted', value: { sequencers } };
  };
  const nodes = [{ call } as unknown as NodePort];
  const cluster = { nodes, nodeTimeoutMs: 100, identity: { cluster: '' }, settings: { lane: '', sequencers: [] } };
  const { urls } = sequencersOf(cluster, {}).options;
  for (let round = 0; round < 4; round++) await urls();
  expect([await urls(), limits]).toEqual([['http://a'], [100, 200, 400, 800, 800]]);
});

test('context: calls that share a request → each handler runs in the AsyncLocalStorage of its call', async () => {
  const api = new FakeSequencer();
  api.intercept = (sent) =>
    sent.flatMap((one) =>
      one.key?.startsWith('bad') ? { outcome: 'refused', reason: 'by-producer', why: 'no' } : api.commit([one]),
    );
  const client = clientOf([await serve(api)]);
  const tenant = new AsyncLocalStorage<string>();
  const seen: string[] = [];
  const note = ({ key }: { key: string }) => seen.push(`${key} in ${tenant.getStore()}`);
  const calls = ['a', 'b'].flatMap((name) =>
    tenant.run(name, () => [
      client.submitEach([{ key: name, data: 'x' }], { onReceipt: note }),
      client.submit({ key: `bad-${name}`, data: 'x' }, { onRefused: note }),
    ]),
  );
  await Promise.all(calls);
  expect(seen.sort()).toEqual(['a in a', 'b in b', 'bad-a in a', 'bad-b in b']);
});

test('network: an idle timeout closes the kept connection under status() → the sequencer is not called silent', async () => {
  const port = Number(new URL(await serve(new FakeSequencer('seq-a'))).port);
  const open = new Set<Socket>();
  const expired = new Set<Socket>();
  const proxy = createServer((caller) => {
    const sequencer = connect(port, '127.0.0.1').on('error', () => undefined);
    closers.push(() => [caller.destroy(), sequencer.destroy()]);
    open.add(caller.on('error', () => undefined));
    sequencer.pipe(caller);
    caller.on('data', (bytes) => (expired.has(caller) ? caller.end() : sequencer.write(bytes)));
  });
  closers.push(() => proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const client = clientOf([`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`]);
  await client.head();
  expect(open.size).toBeGreaterThan(0);
  for (const caller of open) expired.add(caller);
  expect(await client.status()).toMatchObject([{ answered: true }]);
});

test('network: a mock of node:http connects only when the request is written → the call is answered', async () => {
  const url = await serve(new FakeSequencer('seq-a'));
  const { request } = http;
  const lateSocket = ({ port }: http.RequestOptions): Duplex => {
    let real: Socket | undefined;
    const socket = new Duplex({
      read: () => undefined,
      write(bytes, _encoding, done) {
        real ??= connect(Number(port), '127.0.0.1').on('data', (reply) => socket.push(reply));
        real.write(bytes, done);
      },
    });
    closers.push(() => real?.destroy());
    return socket;
  };
  const mock = vi
    .spyOn(http, 'request')
    .mockImplementation((options: any) => request({ ...options, agent: undefined, createConnection: lateSocket }));
  closers.push(() => mock.mockRestore());
  const call = { url, path: '/livez', limitMs: 60_000, connectMs: 60_000, maxReplyBytes: 1000 };
  expect(await httpCall(call)).toMatchObject({ outcome: 'answered', status: 200 });
  expect(mock).toHaveBeenCalledOnce();
});
