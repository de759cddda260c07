// The feed of many lanes and its client, on two servers whose sequencers are in memory.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { HttpServerOptions } from '../../src/core/adapters/serve/server.js';
import type { HttpToken } from '../../src/core/adapters/serve/tokens.js';
import { BlockTrimmed } from '../../src/core/base/trimmed.js';
import type { LaneEntry } from '../../src/core/fleet/entries.js';
import { lanePattern } from '../../src/core/fleet/pattern.js';
import type { FleetMember } from '../../src/core/fleet/processes.js';
import { genesisHash } from '../../src/core/format/block.js';
import { cursorText } from '../../src/core/format/cursor.js';
import { LIST_WAS_LOST } from '../../src/core/format/process-lane.js';
import type { LaneDirectory } from '../../src/core/host/directory.js';
import { HostRemovalLog } from '../../src/core/host/registry/removal-log.js';
import { SequencerClient, type FollowLanesOptions, type LaneEvent } from '../../src/index.js';
import type { FakeSequencer } from '../support/fake-sequencer.js';
import { laneNamed, linesOf, pushItems, serveLanes } from '../support/http-callers.js';
import { directoryOf } from '../support/http-server.js';
import { fetch } from '../support/openapi.js';
import { until } from '../support/patience.js';

type Group = 'one' | 'two';

/** Each group is one process. Consumers ask `one`. */
async function startFleet(options: Partial<HttpServerOptions> = {}) {
  let entries = new Map<string, LaneEntry>();
  const lanes = new Map<string, { api: FakeSequencer; at: Group }>();
  const processes: FleetMember[] = [];
  const list = (name: string, fields: Partial<LaneEntry>): void => {
    const entry: LaneEntry = { name, version: 1, state: 'open', writer: 'a', by: 'x', atMs: 1, ...fields };
    entries = new Map(entries).set(name, entry);
  };
  const start = async (id: Group) => {
    const base = directoryOf([laneNamed('', id)]);
    const held = (name: string): FakeSequencer | undefined =>
      lanes.get(name)?.at === id ? lanes.get(name)!.api : undefined;
    const stored = { usesTombstones: false, logId: id, reopened: new Set<string>() };
    const directory: LaneDirectory = {
      ...base,
      get: held,
      entries: () => entries,
      isClosed: (name) => entries.get(name)?.state === 'removed',
      async openStored(lane) {
        const api = held(lane);
        const read = (from: number) => api!.blocks.filter(({ height }) => height >= from);
        return api && { ...api.status(), firstHeight: 1, entry: entries.get(lane), maxBlockBytes: 1024, read };
      },
      admin: {
        fleet: {
          removals: new HostRemovalLog({ instance: id, stored, tombstones: undefined, listed: () => entries }),
          processes: () => processes,
          registryAgeMs: () => 0,
          syncRegistry: async () => true,
        },
      } as unknown as LaneDirectory['admin'],
    };
    const server = await serveLanes([laneNamed('', id)], {
      ...options,
      lanes: directory,
      bounds: { heartbeatMs: 100 },
    });
    processes.push({ id, group: id, record: { url: server.url }, runs: () => true } as unknown as FleetMember);
    return server;
  };
  const one = await start('one');
  const two = await start('two');
  return {
    one,
    two,
    list,
    /** Each text is the item of one block. */
    add(name: string, at: Group, ...texts: string[]): FakeSequencer {
      const api = laneNamed(name);
      Object.defineProperty(api, 'hash', { get: () => api.blocks.at(-1)?.hash ?? genesisHash('test', name) });
      for (const text of texts) pushItems(api, ...text.split('+'));
      lanes.set(name, { api, at });
      list(name, { group: at });
      return api;
    },
    remove(name: string, fields: Partial<LaneEntry> = {}): void {
      const { height, hash } = lanes.get(name)!.api.status();
      list(name, { state: 'removed', finalBlock: { height, hashPrefix: hash.slice(0, 16) }, ...fields });
    },
  };
}

function describe(event: LaneEvent): string {
  if (event.type === 'item') return `${event.lane} ${Buffer.from(event.data!).toString()}`;
  return `${event.lane} ${event.type === 'problem' ? event.code : event.type}`;
}

/** Reads to the heads as a consumer does, and returns the events of each lane in their order. */
async function consume(url: string, cursors: Map<string, string>, acknowledges = false, token?: string) {
  const seen: LaneEvent[] = [];
  for await (const event of new SequencerClient({ urls: [url], token }).followLanes('*', { cursors, follow: false })) {
    seen.push(event);
    if (event.type !== 'problem') cursors.set(event.lane, event.cursor);
    else if (acknowledges) cursors.set(event.lane, event.acknowledge());
    if (event.type === 'checkpoint') for (const lane of event.forget) cursors.delete(lane);
  }
  const events = seen.filter(({ type }) => type !== 'checkpoint');
  return events.sort((a, b) => Number(a.lane > b.lane) - Number(a.lane < b.lane)).map(describe);
}

function follow(urls: string[], pattern: string, options: FollowLanesOptions = {}): string[] {
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const seen: string[] = [];
  void (async () => {
    for await (const event of new SequencerClient({ urls }).followLanes(pattern, { ...options, signal: stop.signal }))
      seen.push(describe(event));
  })();
  return seen;
}

const post = (url: string, body: unknown, headers = {}): Promise<Response> =>
  fetch(`${url}/v1/feed`, { method: 'POST', body: JSON.stringify(body), headers });

test('feed: own, relayed and removed lanes → each item once, and finished lanes need no cursor', async () => {
  const { one, two, add, remove } = await startFleet();
  const a = add('a', 'one', 'a1+a2');
  const b = add('b', 'two', 'b1', 'b2+b3');
  add('gone', 'two', 'g1', 'g2');
  remove('gone');
  const cursors = new Map([['b', cursorText(b.block(2)!, 0)]]);
  expect(await consume(one.url, cursors)).toEqual(['a a1', 'a a2', 'b b3', 'gone g1', 'gone g2', 'gone complete']);
  expect([...cursors.keys()].sort()).toEqual(['*', 'a', 'b']);
  pushItems(a, 'a3');
  remove('a', { atMs: 2 });
  expect(await consume(two.url, cursors)).toEqual(['a a3', 'a complete']);
  expect(await consume(one.url, cursors)).toEqual([]);
});

test('feed: as items over HTTP → the lines of the single feed with their lane, also when relayed or long', async () => {
  const { one, two, add } = await startFleet();
  add('a', 'two', `x+${'é'.repeat(100_000)}`);
  add('other', 'two', 'y');
  const single = linesOf(await (await fetch(`${two.url}/v1/lanes/a/items?to=1`)).text());
  for (const { url } of [one, two])
    expect(linesOf(await (await post(url, { lanes: 'a', follow: false })).text())).toEqual([
      ...single.map((item: object) => ({ type: 'item', lane: 'a', ...item })),
      { type: 'end' },
    ]);
});

test('feed: lanes that cannot be delivered → reported at every start until acknowledged, and others continue', async () => {
  const { one, add, remove, list } = await startFleet();
  add('fine', 'one', 'f');
  add('purged', 'one', 'p');
  remove('purged', { purge: 'c' });
  list('down', { group: 'three' });
  list('retired', { state: 'removed', finalBlock: { height: 1, hashPrefix: 'ab' } });
  list(LIST_WAS_LOST, { state: 'removed' });
  add('lost', 'two', 'l');
  const trimmed = add('trimmed', 'two', 't1', 't2');
  const block = trimmed.block.bind(trimmed);
  const followAll = trimmed.follow.bind(trimmed);
  trimmed.block = (height) => (height < 2 ? undefined : block(height));
  trimmed.follow = (from, signal) => {
    if (from < 2) throw new BlockTrimmed(from, 2, 'the store');
    return followAll(from, signal);
  };
  const foreign = cursorText({ height: 1, hash: 'f'.repeat(64) }, 0);
  const cursors = new Map(Object.entries({ lost: foreign, unlisted: foreign }));
  const problems = [
    `${LIST_WAS_LOST} LANES_FORGOTTEN`,
    'down NO_SEQUENCER',
    'lost CURSOR_LOST',
    'purged LANE_REMOVED',
    'retired NO_SEQUENCER',
    'trimmed BLOCK_TRIMMED',
    'unlisted LANE_NOT_FOUND',
  ];
  expect((await consume(one.url, cursors)).sort()).toEqual([...problems, 'fine f'].sort());
  expect((await consume(one.url, cursors, true)).sort()).toEqual([...problems, 'trimmed t2'].sort());
  expect(await consume(one.url, cursors)).toEqual([]);
  add('down', 'two', 'd');
  expect(await consume(one.url, cursors)).toEqual(['down d']);
});

test('feed: an age as since, with cursors → refused, because each resume would skip items', async () => {
  const { one } = await startFleet();
  expect((await post(one.url, { lanes: '*', since: '1h', cursors: {}, follow: false })).status).toBe(400);
  const events = new SequencerClient({ urls: [one.url] }).followLanes('*', { since: '1h', cursors: {}, follow: false });
  await expect(events.next()).rejects.toMatchObject({ code: 'USAGE' });
});

test('feed: a finished lane is open again after a restore → held back as unknown until acknowledged', async () => {
  const before = await startFleet();
  before.add('a', 'one', 'a1');
  before.remove('a', { atMs: 5 });
  const cursors = new Map<string, string>();
  await consume(before.one.url, cursors);
  const { one, add, list } = await startFleet();
  add('a', 'one', 'a1');
  add('new', 'one', 'n1');
  list('new', { group: 'one', atMs: 6 });
  expect(await consume(one.url, cursors)).toEqual(['* CURSOR_LOST', 'new n1']);
  expect(await consume(one.url, cursors, true)).toEqual(['* CURSOR_LOST', 'a a1']);
});

test("feed: a tenant's token → only its lanes and their reports, through the relay and with a relay's header", async () => {
  const tenant = { scope: 'read', pattern: 't-*', fits: lanePattern('t-*') } as const;
  const tokens = (): [HttpToken, HttpToken] => [
    { token: 'own', scopes: ['submit', 'read', 'metrics'] },
    { token: 'tenant', scopes: [], laneScopes: [tenant] },
  ];
  const { one, two, add, remove, list } = await startFleet({ tokens });
  add('t-1', 'two', 'mine');
  add('secret', 'two', 'theirs');
  add('secret-gone', 'two', 'theirs');
  remove('secret-gone', { purge: 'c' });
  list('secret-down', { group: 'three' });
  expect(await consume(one.url, new Map(), false, 'tenant')).toEqual(['t-1 mine']);
  const guessed = new Map(Object.entries({ secret: 'h1-1', absent: 'h1-1' }));
  expect(await consume(one.url, guessed, false, 'tenant')).toEqual([
    'absent TOKEN_SCOPE',
    'secret TOKEN_SCOPE',
    't-1 mine',
  ]);
  const headers = { authorization: 'Bearer tenant', 'seq-relay': 'test' };
  const body = JSON.stringify({ lanes: '*', cursors: { secret: 'h1-1' } });
  const reader = (await globalThis.fetch(`${two.url}/v1/feed`, { method: 'POST', body, headers })).body!.getReader();
  expect(Buffer.from((await reader.read()).value as Uint8Array).toString()).toContain('TOKEN_SCOPE');
  await reader.cancel();
});

test.each(['one', 'two'] as const)(
  'feed: a backlog in group %s → the other lanes come long before its end',
  async (at) => {
    const { one, add } = await startFleet();
    add('a-backlog', at, ...Array<string>(400).fill('x'.repeat(8000)));
    add('b', 'one', 'b');
    add('c', 'two', 'c');
    const lines = linesOf(await (await post(one.url, { lanes: '*', follow: false })).text()) as { lane?: string }[];
    expect(lines).toHaveLength(403);
    // A relayed lane must first be connected.
    expect(lines.findIndex(({ lane }) => lane === (at === 'one' ? 'b' : 'c'))).toBeLessThan(10);
  },
);

test('feed: live → new lanes and items arrive, on at most two connections between the processes', async () => {
  const { one, two, add } = await startFleet();
  const seen = follow([one.url], 'c-*');
  for (const name of ['c-1', 'c-2', 'c-3', 'c-4']) {
    const api = add(name, 'two', 'first');
    await until(name, () => seen.includes(`${name} first`) || undefined);
    pushItems(api, 'second');
  }
  await until('all items', () => seen.length >= 8 || undefined);
  expect(seen.sort()).toEqual([1, 2, 3, 4].flatMap((lane) => [`c-${lane} first`, `c-${lane} second`]));
  await until('two links', () => two.callers().readers === 2 || undefined);
  expect(one.callers().readers).toBe(1);
});

test('feed: its process stops → the client continues at another one, and reports the lanes that are down', async () => {
  const { one, two, add } = await startFleet();
  add('a', 'one', 'a1');
  const b = add('b', 'two', 'b1');
  const seen = follow([one.url, two.url], '*');
  await until('both lanes', () => seen.length === 2 || undefined);
  await one.close();
  pushItems(b, 'b2');
  await until('the rest', () => seen.length >= 4 || undefined);
  expect(seen.sort()).toEqual(['a NO_SEQUENCER', 'a a1', 'b b1', 'b b2']);
});

test.each<[string, (lines: Record<string, unknown>[]) => object[]]>([
  ['changed data', ([first]) => [{ ...first, data: '' }]],
  ['a gap', ([first, , third]) => [first!, third!]],
  ['a missing start', ([, second]) => [second!]],
  ['the chain of another lane', ([first]) => [{ ...first, lane: 'b' }]],
])('followLanes: %s → CHAIN_MISMATCH', async (_, damage) => {
  const { one, add } = await startFleet();
  add('a', 'one', '1', '2', '3');
  const response = await post(one.url, { lanes: '*', follow: false, blocks: true });
  const text = damage(linesOf(await response.text()) as Record<string, unknown>[]).map(
    (line) => `${JSON.stringify(line)}\n`,
  );
  const headers = { 'seq-cluster': response.headers.get('seq-cluster')! };
  const server = createServer((_request, reply) => reply.writeHead(200, headers).end(text.join('')));
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await expect(consume(url, new Map())).rejects.toMatchObject({ code: 'CHAIN_MISMATCH' });
});

test('feed: malformed requests → 400, or USAGE in the client', async () => {
  const { one } = await startFleet();
  const fields = [{ cursor: {} }, { cursors: [] }, { cursors: { a: 'x' } }, { cursors: { '*': 'done' } }, { from: 0 }];
  for (const body of [[], {}, { lanes: 'A' }, ...fields.map((field) => ({ lanes: '*', ...field }))])
    expect((await post(one.url, body)).status, JSON.stringify(body)).toBe(400);
  const client = new SequencerClient({ urls: [one.url] });
  const rows = [{ lane: 'a', cursor: 'done' }];
  for (const options of [{ cursors: rows }, { cursors: Promise.resolve({}) }, { cursors: { a: 1 } }, { from: 2 }])
    await expect(client.followLanes('*', options as FollowLanesOptions).next()).rejects.toMatchObject({
      code: 'USAGE',
    });
});
