// @module-tag slow
// Lane handles of one client, with the shipped server in front of scripted lanes.
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { LaneHandles } from '../../../src/client/lane-handles.js';
import { SeqError } from '../../../src/core/errors/errors.js';
import type { LaneCatalog, LaneDirectory } from '../../../src/core/host/directory.js';
import { Transport } from '../../../src/core/submit/transport.js';
import { SequencerClient, type ClientOptions, type LaneHandle } from '../../../src/index.js';
import type { FakeSequencer } from '../../support/memory/fake-sequencer.js';
import { laneNamed, serveLanes } from '../../support/network/http-callers.js';
import { until } from '../../support/patience.js';

const ITEM = { key: 'k', data: 'x' };
const MIB = 1024 * 1024;
const CALLS = {
  submit: (lane) => lane.submit(ITEM),
  submitEach: (lane) => lane.submitEach([ITEM]),
  query: (lane) => lane.query(null),
  head: (lane) => lane.head(),
  followItems: (lane) => lane.followItems().next(),
} satisfies Record<string, (lane: Omit<LaneHandle, 'name'>) => Promise<unknown>>;

function clientOf(urls: string[], options: Partial<ClientOptions> = {}): SequencerClient {
  const client = new SequencerClient({ urls, ...options });
  onTestFinished(() => client.close());
  return client;
}

function lanesNamed(count: number): FakeSequencer[] {
  return Array.from({ length: count }, (_, at) => laneNamed(`c-${at}`));
}

function stall(api: FakeSequencer): void {
  api.intercept = () => new Promise(() => undefined);
}

async function serveRegistry(lookUp: LaneCatalog['lookUp']): Promise<string> {
  const lanes = { admin: { catalog: { lookUp } } } as LaneDirectory;
  return (await serveLanes([laneNamed('c-0')], { lanes })).url;
}

async function countConnections(url: string): Promise<{ url: string; sockets: Socket[] }> {
  const sockets: Socket[] = [];
  const proxy = createServer((socket) => {
    sockets.push(socket);
    const upstream = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => socket.destroy());
    socket
      .on('error', () => upstream.destroy())
      .pipe(upstream)
      .pipe(socket);
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void proxy.close());
  return { url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, sockets };
}

test('50 lanes, one call at a time → each item in its lane, without a connection for each lane', async () => {
  const apis = lanesNamed(50);
  const { url, sockets } = await countConnections((await serveLanes(apis)).url);
  const client = clientOf([url]);
  for (const at of apis.keys()) await client.lane(`c-${at}`).submit({ key: `k${at}`, data: 'x' });
  expect(apis.map(({ keys }) => [...keys.keys()])).toEqual(apis.map((_, at) => [`k${at}`]));
  expect(sockets.length).toBeLessThan(5);
});

test('more stalled lanes than shared connections → another lane works, and close ends their calls', async () => {
  const [healthy, ...stalled] = lanesNamed(81);
  stalled.forEach(stall);
  const client = clientOf([(await serveLanes([healthy!, ...stalled])).url], { giveUpMs: Infinity });
  const waiting = stalled.map((_, at) =>
    client
      .lane(`c-${at + 1}`)
      .submit(ITEM)
      .catch(({ code }: SeqError) => code),
  );
  expect(await client.lane('c-0').submit(ITEM)).toMatchObject([{ height: 1 }]);
  await until('all submissions have arrived', () => stalled.every(({ calls }) => calls.length > 0));
  expect(await client.lane('c-0').submit({ key: 'later', data: '' })).toMatchObject([{ height: 2 }]);
  client.close();
  const codes = await Promise.all(waiting);
  expect(new Set(codes)).toEqual(new Set(['INTERRUPTED']));
});

test('endless streams into 40 stalled lanes → they share one memory bound', async () => {
  const apis = lanesNamed(40);
  apis.forEach(stall);
  const client = clientOf([(await serveLanes(apis)).url]);
  const data = 'x'.repeat(8192);
  let count = 0;
  let started = 0;
  function* endless(): Generator<typeof ITEM> {
    started += 1;
    for (;;) yield { key: `k${(count += 1)}`, data };
  }
  for (const at of apis.keys())
    client
      .lane(`c-${at}`)
      .submitEach(endless())
      .catch(() => undefined);
  await until('every stream is being read', () => started === apis.length);
  // With limits of their own, they would have read ahead 160 MiB.
  expect(count * data.length).toBeLessThan(80 * MIB);
});

test('a lane is busy while others come and go → its calls keep their order, through any handle', async () => {
  const apis = lanesNamed(4);
  const { url } = await serveLanes(apis);
  const transport = new Transport({});
  onTestFinished(() => transport.close());
  const closable = <T>(_: unknown, work: (signal: AbortSignal) => Promise<T>) => work(new AbortController().signal);
  const parts = { giveUpMs: 60_000, copies: { bytes: 0 }, closable };
  const handles = new LaneHandles({ urls: [url], cluster: undefined }, transport, parts, 1);
  const calls = [1, 2, 3].flatMap((at) => [
    handles.handle('c-0').submit({ key: `k${at}`, data: '' }),
    handles.handle(`c-${at}`).head(),
  ]);
  await Promise.all(calls);
  expect(apis[0]!.calls.map((items) => items.map(({ key }) => key))).toEqual([['k1', 'k2', 'k3']]);
});

test('an address of another cluster → a handle does not leave the cluster of the other lanes', async () => {
  const foreign = laneNamed('c-1');
  foreign.state.cluster = 'other.1';
  const client = clientOf([(await serveLanes([laneNamed('c-0'), foreign])).url]);
  await client.lane('c-0').submit(ITEM);
  await expect(client.lane('c-1').submit(ITEM)).rejects.toMatchObject({ code: 'WRONG_CLUSTER' });
});

test.each(['', 'No Such Name', 'a/../b', '9b1deb4d-3b7d-4bad-9bdd-2b0d7b3dcb6d', 7])('lane(%j) → USAGE', (name) => {
  const next = expect.arrayContaining([expect.stringContaining('toString(36)')]);
  expect(() => clientOf(['http://127.0.0.1:1']).lane(name as string)).toThrow(
    expect.objectContaining({ code: 'USAGE', next }),
  );
});

test.each([
  ['absent', 'LANE_NOT_FOUND'],
  ['removed', 'LANE_REMOVED'],
] as const)('the registry says %s, and one process is down → every call fails with %s', async (state, code) => {
  const down = await serveLanes(lanesNamed(1));
  await down.close();
  const client = clientOf([down.url, await serveRegistry(async () => state)], { giveUpMs: Infinity });
  for (const call of Object.values(CALLS))
    await expect(call(client.lane('c-9'))).rejects.toMatchObject({ code, changed: 'nothing', retryable: false });
});

test.each<[string, LaneCatalog['lookUp']]>([
  ['lists the lane', async () => 'open'],
  ['is undecided', async () => 'undecided'],
  [
    'has no quorum',
    () => Promise.reject(new SeqError({ code: 'NO_QUORUM', message: '', why: '', changed: 'nothing', next: [] })),
  ],
])('the registry %s → the handle keeps trying', async (_name, lookUp) => {
  const asked = vi.fn(lookUp);
  const call = clientOf([await serveRegistry(asked)])
    .lane('c-9')
    .submit(ITEM);
  const outcome = call.catch(({ code }: SeqError) => code);
  expect(await Promise.race([outcome, until('three attempts', () => asked.mock.calls.length >= 3)])).toBe(true);
});

test.each([
  ['c-9', 'addLane'],
  ['C_9', 'toString(36)'],
])('the option lane: %s is unknown → the released codes, with advice about %s', async (lane, advice) => {
  const lookUp = vi.fn<LaneCatalog['lookUp']>(async () => 'absent');
  const client = clientOf([await serveRegistry(lookUp)], { lane, giveUpMs: 0 });
  const next = expect.arrayContaining([expect.stringContaining(advice)]);
  for (const [name, call] of Object.entries(CALLS)) {
    const code = name.startsWith('submit') ? 'LANE_NOT_FOUND' : 'NO_SEQUENCER';
    await expect(call(client)).rejects.toMatchObject({ code, retryable: true, next });
  }
  expect(lookUp).not.toHaveBeenCalled();
});
