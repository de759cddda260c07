// @module-tag slow
// The client as a session, against real HTTP servers: many calls at once, their order, and what one call's failure
// costs the others. Then the contract under plain JavaScript.
import { getEventListeners } from 'node:events';
import { afterEach, describe, expect, test } from 'vitest';
import { encodeItems } from '../../../src/core/format/chain/items.js';
import type { BatchOrder, Item, SubmitOutcome } from '../../../src/core/ports/ports.js';
import { childDataOf, itemsOf, SeqError, SequencerClient, type ClientOptions } from '../../../src/index.js';
import { FakeSequencer } from '../../support/memory/fake-sequencer.js';
import { startHttpProxy } from '../../support/network/http-proxy.js';
import { startHttpServer, type HttpServerOptions } from '../../support/network/http-server.js';
import { until } from '../../support/patience.js';

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function serve(api: FakeSequencer, options: Partial<HttpServerOptions> = {}) {
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await startHttpServer({ api, listen, maxBlockBytes: 4096, bounds: { closeMs: 50 }, ...options });
  closers.push(() => server.close());
  return server;
}
function clientOf(urls: string[], options: Partial<ClientOptions> = {}): SequencerClient {
  const client = new SequencerClient({ urls, ...options });
  closers.push(() => client.close());
  return client;
}
async function start(api = new FakeSequencer(), options: Partial<ClientOptions> = {}) {
  const { url } = await serve(api);
  return { api, url, client: clientOf([url], options) };
}
/** Submissions wait until the returned function is called. */
function hold(api: FakeSequencer): () => void {
  let open!: () => void;
  const gate = new Promise<void>((resolve) => (open = resolve));
  api.intercept = (items) => gate.then(() => api.commit(items));
  return open;
}
const item = (key: string) => ({ key, data: key });
const keysOf = (api: FakeSequencer) => api.items.map(({ key }) => key);
const numbered = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);
const outcome = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error: unknown) => (error instanceof SeqError ? `${error.code} ${error.changed}` : `thrown: ${String(error)}`),
  );
const first = (source: AsyncGenerator<unknown>) => source.next().finally(() => source.return(undefined));

describe('many calls', () => {
  test('session: 5,000 calls at once under one signal → two requests, their order, one listener, none left', async () => {
    const { api, client } = await start();
    const { signal } = new AbortController();
    const calls = numbered(5000).map((key) => client.submit(item(key), { signal }));
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    expect((await Promise.all(calls)).flat()).toEqual(api.items.map(({ key, receipt }) => ({ key, ...receipt })));
    expect([keysOf(api), api.calls.length]).toEqual([numbered(5000), 2]);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  test('session: bad items among good calls → each fails alone, behind the earlier items of its call', async () => {
    const { api, client } = await start();
    api.commit([{ key: 'used', data: Buffer.from('other bytes') }]);
    const big = { key: 'big', data: 'x'.repeat(5000) };
    const calls = [[item('a')], [item('used')], [big], [item('b'), big, item('never')], [item('')], [item('c')]];
    expect(await Promise.all(calls.map((items) => outcome(client.submit(items))))).toEqual([
      'ok',
      'KEY_CONFLICT nothing',
      'ITEM_TOO_LARGE nothing',
      'ITEM_TOO_LARGE some',
      'USAGE nothing',
      'ok',
    ]);
    expect(keysOf(api)).toEqual(['used', 'a', 'b', 'c']);
  });

  test.each(['submit', 'submitEach'] as const)(
    'session: %s is repeated after ITEM_SET_ASIDE → its order holds, and other calls succeed',
    async (method) => {
      const { api, client } = await start(new FakeSequencer(), { giveUpMs: 0 });
      let poison = /k2|p/;
      const submitInOrder = async (items: readonly Item[], order?: BatchOrder): Promise<SubmitOutcome[]> => {
        let isStopped = order?.after !== undefined;
        return items.map((one) => {
          if (!poison.test(one.key!))
            return isStopped ? { outcome: 'refused', reason: 'not-leader', why: 'w' } : api.commit([one])[0]!;
          isStopped ||= order?.stopsAtSetAside === true;
          return { outcome: 'refused', reason: 'set-aside', why: 'w' };
        });
      };
      Object.assign(api, { submitInOrder, submit: submitInOrder });
      const send = () => outcome(client[method](numbered(5).map(item)));
      const calls = [send(), ...['a', 'bpx', 'cd'].map((keys) => outcome(client.submit([...keys].map(item))))];
      const codes = (await Promise.all(calls)).map((one) => one.split(' ')[0]);
      expect(codes).toEqual(['ITEM_SET_ASIDE', 'ok', 'ITEM_SET_ASIDE', 'ok']);
      poison = /^$/;
      expect(await send()).toBe('ok');
      expect(keysOf(api).filter((key) => key!.startsWith('k'))).toEqual(numbered(5));
      expect(keysOf(api).filter((key) => !key!.startsWith('k'))).toEqual([...'abcd']);
    },
  );

  test('session: a proxy refuses the body for one large item → only its call fails', async () => {
    const { api, url } = await start();
    const proxy = await startHttpProxy(url);
    closers.push(() => proxy.close());
    proxy.instead = ({ body }) => (body.length > 2000 ? { status: 413 } : undefined);
    const client = clientOf([proxy.url], { giveUpMs: 0 });
    const calls = [item('a'), { key: 'big', data: 'x'.repeat(3000) }, item('b')];
    const outcomes = await Promise.all(calls.map((one) => outcome(client.submit(one))));
    expect([outcomes, keysOf(api)]).toEqual([
      ['ok', 'BODY_TOO_LARGE nothing', 'ok'],
      ['a', 'b'],
    ]);
  });

  test('session: one call is aborted in flight, one while it waits → both end at once, the others go on', async () => {
    const { api, client } = await start();
    const release = hold(api);
    const stop = new AbortController();
    const calls = [client.submit(item('a')), client.submit(item('sent'), { signal: stop.signal })];
    await until('the batch', () => api.calls.length === 1);
    calls.push(client.submit(item('waits'), { signal: stop.signal }), client.submit(item('b')));
    const outcomes = calls.map(outcome);
    stop.abort();
    expect(await Promise.all(outcomes.slice(1, 3))).toEqual(['INTERRUPTED unknown', 'INTERRUPTED nothing']);
    release();
    expect([await outcomes[0], await outcomes[3], keysOf(api)]).toEqual(['ok', 'ok', ['a', 'sent', 'b']]);
  });

  test('session: close → calls that wait end with INTERRUPTED; a later call connects again', async () => {
    const { api, client } = await start();
    hold(api);
    api.head = () => new Promise(() => {});
    const silent = { [Symbol.asyncIterator]: () => ({ next: () => new Promise<never>(() => {}) }) };
    const calls = [client.submit(item('a')), client.submitEach(silent), client.head()].map(outcome);
    await until('the batch', () => api.calls.length === 1);
    client.close();
    expect(await Promise.all(calls)).toEqual(['INTERRUPTED unknown', 'INTERRUPTED nothing', 'INTERRUPTED nothing']);
    api.intercept = () => undefined;
    expect(await outcome(client.submit(item('b')))).toBe('ok');
  });

  test('session: another generation at the address that it keeps → WRONG_CLUSTER, and nothing is taken', async () => {
    const { api, client } = await start();
    await client.submit(item('a'));
    api.state = { cluster: 'test.2' };
    expect([await outcome(client.submit(item('b'))), keysOf(api)]).toEqual(['WRONG_CLUSTER nothing', ['a']]);
  });

  test('session: a buffer that is used again → the bytes of the call; beyond the bound of copies → USAGE', async () => {
    const api = new FakeSequencer();
    const client = clientOf([(await serve(api, { maxBlockBytes: 2 << 20 })).url]);
    const data = Buffer.alloc(1 << 20);
    const calls = numbered(34).map((key, at) => outcome(client.submit({ key, data: data.fill(65 + at) })));
    expect((await Promise.all(calls)).slice(31)).toEqual(['ok', 'USAGE nothing', 'ok']);
    expect(api.items.map(({ key, text }) => `k${text.charCodeAt(9) - 65}` === key)).toEqual(Array(33).fill(true));
  });

  test('session: 500 calls of head at once → one request', async () => {
    const { api, client } = await start();
    const { head } = api;
    let asked = 0;
    api.head = () => ((asked += 1), head());
    await Promise.all(numbered(500).map(() => client.head()));
    expect(asked).toBe(1);
  });
});

describe('batches in flight together', () => {
  /** Makes a block only when it is told to, as a leader without --eager does. */
  class Timed extends FakeSequencer {
    readonly batches = new Set<string>();
    readonly waiting: (() => void)[] = [];
    refuses = (_order: BatchOrder): boolean => false;

    override submitInOrder(items: Item[], order: BatchOrder): Promise<SubmitOutcome[]> {
      if (this.refuses(order) || (order.after !== undefined && !this.batches.has(order.after)))
        return Promise.resolve(items.map(() => ({ outcome: 'refused', reason: 'not-leader', why: 'not taken' })));
      this.batches.add(order.batch!);
      return new Promise((resolve) => this.waiting.push(() => resolve(this.commit(items))));
    }

    makeBlock(): void {
      for (const commit of this.waiting.splice(0)) commit();
    }
  }

  test('session: calls that come while a batch waits for its block → they reach the same block', async () => {
    const api = new Timed();
    const { client } = await start(api);
    const calls = [];
    for (const key of ['a', 'b', 'c']) {
      calls.push(client.submit(item(key)));
      await until(`the batch of ${key}`, () => api.waiting.length === calls.length);
    }
    api.makeBlock();
    await Promise.all(calls);
    expect(keysOf(api)).toEqual(['a', 'b', 'c']);
  });

  test('session: every third batch is refused → the order of the calls holds, each item once', async () => {
    const api = new Timed();
    let seen = 0;
    api.refuses = () => (seen += 1) % 3 === 0;
    const { client } = await start(api);
    const calls = [];
    for (const key of numbered(12)) {
      const before = seen;
      calls.push(client.submit(item(key)));
      await until(`the batch of ${key}`, () => seen > before);
      if (calls.length % 4 === 0) await until('a block', () => (api.makeBlock(), api.items.length === calls.length));
    }
    await Promise.all(calls);
    expect(keysOf(api)).toEqual(numbered(12));
  });
});

describe('plain JavaScript', () => {
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- these calls are what the types forbid
  type Loose = any;
  const urls = ['http://127.0.0.1:1'];
  test.each<unknown>([
    undefined,
    'http://127.0.0.1:1',
    { urls: urls[0] },
    { urls: [null] },
    { urls, token: 7 },
    { urls, token: 'two sécret words' },
    { urls, ca: '/etc/ca.pem' },
    { urls, certificate: { cert: '-----BEGIN x', key: '-----BEGIN y' } },
    { urls, certificate: 'pem' },
    { urls, lane: 3 },
    { urls, giveUpMs: NaN },
    { urls, giveUpMs: '1s' },
  ])('contract: new SequencerClient(%j) → USAGE, and no secret in it', (options) => {
    const refusal = { code: 'USAGE', message: expect.not.stringContaining('cret') as string };
    expect(() => new SequencerClient(options as Loose)).toThrow(expect.objectContaining(refusal) as Error);
  });

  const hash = 'a'.repeat(64);
  test.each<(client: Loose) => unknown>([
    (client) => client.submit(),
    (client) => client.submit('text'),
    (client) => client.submit([null]),
    (client) => client.submit({ data: 'no key' }),
    (client) => client.submit({ key: 1, data: '' }),
    (client) => client.submit({ key: 'k' }),
    (client) => client.submit({ key: 'k', data: ['x', 'y'] }),
    (client) => client.submit({ key: 'k', data: { length: 2 } }),
    (client) => client.submit({ key: 'k', data: new Uint16Array([300]) }),
    (client) => client.submit([item('good'), { key: 'k', data: 7 }]),
    (client) => client.submit(item('k'), { signal: new AbortController() }),
    (client) => client.submit(item('k'), AbortSignal.abort()),
    (client) => client.submitEach(item('k')),
    (client) => client.submitEach([item('k')], { onReceipt: true }),
    (client) => client.submitEach([item('k')], () => {}),
    (client) => client.head({ signal: 'now' }),
    (client) => client.status(7),
    (client) => client.follow(5).next(),
    (client) => client.follow({ from: '1' }).next(),
    (client) => client.follow({ after: { hash } }).next(),
    (client) => client.follow({ after: 3 }).next(),
    (client) => client.follow({ idleMs: 0 }).next(),
    (client) => client.followItems({ after: { index: 0 } }).next(),
    async () => itemsOf(undefined as Loose),
    async () => childDataOf({ data: 'text' } as Loose),
  ])('contract: %s → USAGE, and nothing is sent', async (call) => {
    const { api, client } = await start();
    expect([await outcome(call(client) as Promise<unknown>), api.calls]).toEqual(['USAGE nothing', []]);
  });

  test.each(['a-secret-token\n', '# callers\r\na-secret-token submit,read\r\nan-older-token\r\n'])(
    'contract: the content of a token file, %j → its first token',
    async (token) => {
      const { url } = await serve(new FakeSequencer(), { token: 'a-secret-token' });
      expect(await outcome(clientOf([url], { token }).submit(item('a')))).toBe('ok');
    },
  );

  test('contract: a token that may not read → follow ends with TOKEN_SCOPE', async () => {
    const { url } = await serve(new FakeSequencer(), { tokens: () => [{ token: 'submits', scopes: ['submit'] }] });
    expect(await outcome(first(clientOf([url], { token: 'submits' }).follow()))).toBe('TOKEN_SCOPE nothing');
  });

  test.each([
    ['reads', 'TOKEN_SCOPE'],
    ['was-removed', 'TOKEN_NEEDED'],
  ])('contract: submit with a token that %s → %s, which says that the token was refused', async (token, code) => {
    const { url } = await serve(new FakeSequencer(), { tokens: () => [{ token: 'reads', scopes: ['read'] }] });
    const refusal = { code, exit: 77, message: `${url} rejected the token` };
    await expect(clientOf([url], { token }).submit(item('a'))).rejects.toMatchObject(refusal);
  });

  test('contract: text, views and buffers → exactly their bytes; half of a surrogate pair → U+FFFD', async () => {
    const { api, client } = await start();
    const bytes = new Uint8Array([1, 255, 3]);
    const given = ['\ufeffé"\n', '\ud83d and more text', bytes.subarray(1), bytes.buffer as Loose, ''];
    await client.submit(given.map((data, at) => ({ key: `k${at}`, data: data as string })));
    const expected = given.map((data) => Buffer.from(data as string).toString('latin1'));
    expect(api.items.map(({ text }) => text)).toEqual(expected);
  });

  test.each<[string, Iterable<unknown>, () => unknown, string]>([
    ['a bad item', [item('a'), 7], () => {}, 'USAGE some'],
    ['a handler that throws', [item('a')], () => JSON.parse('{') as unknown, 'thrown: SyntaxError'],
    ['a handler that rejects', [item('a')], () => Promise.reject(new Error('mine')), 'thrown: Error: mine'],
    [
      'a source that throws',
      (function* () {
        yield item('a');
        throw new Error('mine');
      })(),
      () => {},
      'thrown: Error: mine',
    ],
  ])('contract: submitEach with %s → it rejects, and the item before is in', async (_, source, onReceipt, told) => {
    const { api, client } = await start();
    expect(await outcome(client.submitEach(source as Loose, { onReceipt }))).toContain(told);
    expect([await outcome(client.submit(item('b'))), keysOf(api)]).toEqual(['ok', ['a', 'b']]);
  });

  test('contract: a position above the head → NO_BLOCK; a height a little above it is waited for', async () => {
    const { api, url, client } = await start();
    api.push(encodeItems([{ data: Buffer.from('1') }]));
    for (const source of [
      client.follow({ from: 1e9 }),
      client.follow({ after: { height: 2, hash } }),
      client.followItems({ after: { height: 2, index: 0 } }),
      clientOf([url], { giveUpMs: 50 }).follow({ from: 5 }),
    ])
      expect(await outcome(first(source))).toBe('NO_BLOCK nothing');
    const follow = api.follow.bind(api);
    api.follow = (...args) => ([2, 3].forEach(() => api.push(new Uint8Array(0))), follow(...args));
    expect(await first(client.follow({ from: 3, idleMs: Infinity }))).toMatchObject({ value: { height: 3 } });
  });

  test('contract: a signal ends followItems inside a block', async () => {
    const { api, client } = await start();
    api.push(encodeItems(['a', 'b'].map((key) => ({ key, data: Buffer.from(key) }))));
    const stop = new AbortController();
    const seen = [];
    for await (const { key } of client.followItems({ signal: stop.signal })) if (seen.push(key)) stop.abort();
    expect(seen).toEqual(['a']);
  });
});
