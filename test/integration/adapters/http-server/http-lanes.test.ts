// @module-tag slow
// One HTTP server in front of several lanes: each has its own limits, and none can take the share of the others.
import { afterEach, expect, test } from 'vitest';
import { startHttpServer, type HttpServerOptions } from '../../../../src/adapters/http-server/server.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { fetch } from '../../../support/openapi.js';
import { directoryOf } from '../../../support/network/http-server.js';
import { until } from '../../../support/patience.js';

const KIB = 1024;
const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

/** `sizes`: the agreed block size of each lane. */
async function serve(sizes: Record<string, number>, limits: HttpServerOptions['limits'] = {}, bounds = {}) {
  const apis = Object.keys(sizes).map((lane) => Object.assign(new FakeSequencer(), { state: { lane } }));
  const lanes = { ...directoryOf(apis), maxBlockBytes: (lane: string) => sizes[lane]! };
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await startHttpServer({ lanes, listen, limits, bounds: { closeMs: 50, ...bounds } });
  closers.push(() => server.close());
  const at = (lane: string, path: string): string => `${server.url}/v1/lanes/${lane}/${path}`;
  const submit = async (lane: string, bytes: number): Promise<number> => {
    const response = await fetch(at(lane, 'submit'), { method: 'POST', body: Buffer.alloc(bytes, 'x') });
    await response.arrayBuffer();
    return response.status;
  };
  return { apis, at, submit };
}

test('lanes: block sizes differ → each lane publishes its own, and takes the items that fit it', async () => {
  const { at, submit } = await serve({ small: 2 * KIB, large: 8192 * KIB });
  expect(await (await fetch(at('small', 'status'))).json()).toMatchObject({ limits: { maxBlockBytes: 2 * KIB } });
  expect(await (await fetch(at('large', 'status'))).json()).toMatchObject({ limits: { maxBlockBytes: 8192 * KIB } });
  expect([await submit('small', 3 * KIB), await submit('large', 5000 * KIB)]).toEqual([413, 200]);
});

test('lanes: 300 callers send 128 KiB to one lane → it refuses its excess, and an idle lane refuses nothing', async () => {
  const { apis, submit } = await serve({ busy: 1024 * KIB, idle: 1024 * KIB });
  const [busy] = apis as [FakeSequencer];
  let commit!: () => void;
  const stalled = new Promise<void>((resolve) => (commit = resolve));
  busy.intercept = (items) => stalled.then(() => busy.commit(items));
  let refused = 0;
  const callers = Array.from({ length: 300 }, async () => {
    if ((await submit('busy', 128 * KIB)) === 503) refused += 1;
  });
  await until('every caller is held or refused', () => busy.calls.length + refused === 300);
  expect(refused).toBeGreaterThanOrEqual(300 - 256);
  for (let item = 0; item < 12; item++) expect(await submit('idle', 100)).toBe(200);
  expect(await submit('idle', 1000 * KIB)).toBe(200);
  commit();
  await Promise.all(callers);
});

test('lanes: as many callers as connections wait in a stalled lane → an idle lane is still served', async () => {
  const { apis, submit } = await serve({ busy: KIB, idle: KIB }, {}, { connections: 64 });
  const [busy] = apis as [FakeSequencer];
  let commit!: () => void;
  const stalled = new Promise<void>((resolve) => (commit = resolve));
  busy.intercept = (items) => stalled.then(() => busy.commit(items));
  let refused = 0;
  const callers = Array.from({ length: 64 }, async () => {
    if ((await submit('busy', 100)) === 503) refused += 1;
  });
  await until('every caller is held or refused', () => busy.calls.length + refused === 64);
  expect(refused).toBe(8);
  for (let item = 0; item < 12; item++) expect(await submit('idle', 100)).toBe(200);
  commit();
  await Promise.all(callers);
});

test('lanes: one lane has all its feeds → it refuses the next, and another lane serves one', async () => {
  const { apis, at } = await serve({ busy: KIB, idle: KIB }, { maxFeeds: 4 });
  for (const api of apis) api.push(Buffer.from('one'));
  const over = new AbortController();
  closers.push(() => over.abort());
  const feeds = [];
  for (const lane of ['busy', 'busy', 'busy', 'busy', 'busy', 'idle'])
    feeds.push(await fetch(at(lane, 'blocks?from=1'), { signal: over.signal }));
  expect(feeds.map(({ status }) => status)).toEqual([200, 200, 200, 200, 503, 200]);
});
