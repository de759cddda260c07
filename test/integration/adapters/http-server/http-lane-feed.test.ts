// @module-tag slow
// The feed of many lanes and its client, on two servers whose sequencers are in memory.
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { saveCursor } from '../../../../src/client/lane-feed.js';
import { PERIOD_MS } from '../../../../src/adapters/http-server/callers/rejections.js';
import type { HttpToken } from '../../../../src/adapters/http-server/auth/tokens.js';
import { BlockTrimmed } from '../../../../src/core/ports/trimmed.js';
import { lanePattern } from '../../../../src/core/fleet/pattern.js';
import { cursorText } from '../../../../src/core/format/chain/cursor.js';
import { LIST_WAS_LOST } from '../../../../src/core/format/heartbeat/process-lane.js';
import {
  EMPTY_CHECKPOINT,
  formatCheckpoint,
  parseCheckpoint,
} from '../../../../src/core/format/chain/removal-checkpoint.js';
import { SequencerClient, type FollowLanesOptions, type LaneEvent } from '../../../../src/index.js';
import { startFleet, tokensFor } from '../../../support/memory/fake-fleet.js';
import { linesOf, pushItems } from '../../../support/network/http-callers.js';
import { fetch } from '../../../support/openapi.js';
import { until } from '../../../support/patience.js';

function describe(event: LaneEvent): string {
  if (event.type === 'item') return `${event.lane} ${Buffer.from(event.data!).toString()}`;
  return `${event.lane} ${event.type === 'problem' ? event.code : event.type}`;
}

/** Reads to the heads as a consumer does, and returns the events of each lane in their order. */
async function consume(url: string, cursors: Map<string, string>, acknowledges = false, token?: string, pattern = '*') {
  const seen: LaneEvent[] = [];
  for await (const event of new SequencerClient({ urls: [url], token }).followLanes(pattern, {
    cursors,
    follow: false,
  })) {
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

async function readLines(url: string, lanes: string, cursors: Map<string, string>, token = 'own') {
  const body = { lanes, cursors: Object.fromEntries(cursors), follow: false };
  return linesOf(await (await post(url, body, { authorization: `Bearer ${token}` })).text());
}

/** Saves each line and acknowledges each problem, and stops after the first `complete`. */
async function saveUntilComplete(url: string, cursors: Map<string, string>): Promise<void> {
  for (const line of await readLines(url, '*', cursors)) {
    saveCursor(cursors, { ...line, cursor: line.cursor ?? line.acknowledge });
    if (line.type === 'complete') return;
  }
}

test.each(['one', 'two'] as const)('feed: two restores in group %s → each offers its own common height', async (at) => {
  const { one, add, lane, backUp } = await startFleet();
  add('a', at, 'old');
  const cursors = new Map<string, string>();
  for (const height of [1, 2]) {
    const restore = backUp();
    pushItems(lane('a'), 'lost');
    await consume(one.url, cursors);
    restore();
    pushItems(lane('a'), 'new');
    const [problem] = await readLines(one.url, '*', cursors);
    expect(problem).toMatchObject({ error: { code: 'CURSOR_LOST' }, acknowledge: 'done', resume: { height } });
    expect(await consume(one.url, cursors.set('a', problem.resume.cursor))).toEqual(['a new']);
  }
});

test('feed: a restore reopens a lane whose cursor is done → a problem, and after its acknowledgement a notice', async () => {
  const { one, add, remove, backUp } = await startFleet();
  add('a', 'two', 'a1');
  const restore = backUp();
  remove('a', { atMs: Date.now() + 3_600_000 });
  const cursors = new Map<string, string>();
  expect(await consume(one.url, cursors)).toEqual(['a a1', 'a complete']);
  restore();
  expect((await readLines(one.url, '*', cursors))[0]).toMatchObject({ lane: 'a', resume: { height: 1 } });
  expect(await consume(one.url, cursors, true)).toEqual(['a CURSOR_LOST']);
  expect(await readLines(one.url, '*', cursors)).toMatchObject([{ reason: 'skipped', lanes: ['a'] }, { type: 'end' }]);
});

test.each(['one', 'two'] as const)(
  'feed: a reopened lane of group %s is removed again → one rewind, after whichever line the feed breaks off',
  async (at) => {
    const { one, add, remove, lane, backUp } = await startFleet();
    add('a', at, 'old');
    const restore = backUp();
    const finishWith = (text: string): void => {
      pushItems(lane('a'), text);
      remove('a', { atMs: Date.now() + 3_600_000 });
    };
    const cursors = new Map<string, string>();
    finishWith('lost');
    await consume(one.url, cursors);
    restore();
    finishWith('fresh');
    const [problem] = await readLines(one.url, '*', cursors);
    const lines = await readLines(one.url, '*', cursors.set('a', problem.resume.cursor));
    const unread = ['a fresh', 'a complete'];
    for (const line of lines.slice(0, -1)) {
      saveCursor(cursors, line);
      if (line.lane === 'a') unread.shift();
      expect(await consume(one.url, new Map(cursors)), `after ${line.type}`).toEqual(unread);
    }
    expect(unread).toEqual([]);
  },
);

test.each([
  { ending: 'remove', problem: 'a CURSOR_LOST' },
  { ending: 'purge', problem: 'a LANE_REMOVED' },
] as const)('feed: a stop right after complete, a restore, an item and a $ending → $problem', async (row) => {
  const fleet = await startFleet();
  const { one, add, remove, lane, backUp } = fleet;
  add('a', 'one', 'old');
  const restore = backUp();
  remove('a');
  const cursors = new Map<string, string>();
  await saveUntilComplete(one.url, cursors);
  restore();
  pushItems(lane('a'), 'unread');
  await fleet[row.ending]('a');
  expect(await consume(one.url, cursors)).toEqual([row.problem]);
});

test('feed: a stop after an acknowledged doubt and a complete → a restore that reopens the lane is reported', async () => {
  const { one, add, remove, backUp } = await startFleet();
  add('a', 'one', 'a1');
  add('b', 'one', 'b1');
  const restore = backUp();
  remove('a', { atMs: 5 });
  const cursors = new Map<string, string>();
  await consume(one.url, cursors);
  restore();
  remove('b', { atMs: 6 });
  await saveUntilComplete(one.url, cursors);
  restore();
  expect(await consume(one.url, cursors)).toEqual(['a a1', 'b CURSOR_LOST']);
});

test('feed: a finished lane is reopened and purged → it does not start over, unless it has no items', async () => {
  const { one, add, remove, purge, lane, backUp } = await startFleet();
  add('a', 'one', 'only copy');
  add('empty', 'one');
  const restore = backUp();
  pushItems(lane('empty'), 'lost');
  for (const name of ['a', 'empty']) remove(name, { atMs: 5 });
  const cursors = new Map<string, string>();
  await consume(one.url, cursors);
  restore();
  for (const name of ['a', 'empty']) await purge(name, 6);
  expect((await readLines(one.url, '*', cursors)).filter(({ type }) => type === 'problem')).toMatchObject([
    { lane: '*', skips: [], restarts: ['empty'] },
    { lane: 'a', error: { code: 'LANE_REMOVED', message: expect.stringContaining('missed items') } },
  ]);
});

test('feed: a restore reopens a lane that was given up unread → its resume point skips no item', async () => {
  const { one, add, remove, backUp } = await startFleet();
  add('a', 'two', 'unread');
  const restore = backUp();
  remove('a', { atMs: Date.now() + 3_600_000 });
  const cursors = new Map([['a', 'done']]);
  await consume(one.url, cursors);
  restore();
  const [{ resume }] = await readLines(one.url, '*', cursors);
  expect(resume.height).toBe(0);
  expect(await consume(one.url, cursors.set('a', resume.cursor))).toEqual(['a unread']);
});

test('feed: a lane is finished while the checkpoint is in doubt → a restore that reopens it is reported', async () => {
  const { one, add, remove, backUp } = await startFleet();
  add('a', 'one', 'a1');
  add('b', 'one', 'b1');
  const restore = backUp();
  remove('a', { atMs: 5 });
  const cursors = new Map<string, string>();
  await consume(one.url, cursors);
  restore();
  remove('b', { atMs: 6 });
  expect(await consume(one.url, cursors)).toEqual(['* CURSOR_LOST', 'b complete']);
  restore();
  expect(await consume(one.url, cursors)).toEqual(['* CURSOR_LOST', 'b CURSOR_LOST']);
});

test('feed: a restore erases a lane whose cursor is done → named until it is acknowledged or its row is deleted', async () => {
  const { one, add, remove, backUp } = await startFleet();
  const restore = backUp();
  add('a', 'two', 'lost');
  remove('a', { atMs: Date.now() + 3_600_000 });
  const cursors = new Map<string, string>();
  await consume(one.url, cursors);
  restore();
  expect(await consume(one.url, cursors, false, undefined, 'b')).toEqual([]);
  expect(await consume(one.url, cursors)).toEqual(['a LANE_NOT_FOUND']);
  const acknowledged = new Map(cursors);
  expect(await consume(one.url, acknowledged, true)).toEqual(['a LANE_NOT_FOUND']);
  expect(await consume(one.url, acknowledged)).toEqual([]);
  const deleted = new Map([['*', cursors.get('*')!]]);
  expect(await consume(one.url, deleted)).toEqual([]);
  add('a', 'two', 'new');
  expect(await consume(one.url, deleted)).toEqual(['a new']);
  expect((await readLines(one.url, '*', cursors))[0]).toMatchObject({ lane: 'a', resume: { height: 0 } });
});

test.each([
  { before: [], after: [], isProven: true },
  { before: ['old'], after: [], isProven: true },
  { before: ['old'], after: ['new'], isProven: true },
  { before: ['old'], after: ['new', 'newer'], isProven: false },
])('feed: a purge after a restore to $before, then $after → the loss is proven: $isProven', async (row) => {
  const { one, add, purge, lane, backUp } = await startFleet();
  add('a', 'one', ...row.before);
  const restore = backUp();
  pushItems(lane('a'), 'lost');
  const cursors = new Map<string, string>();
  await consume(one.url, cursors);
  restore();
  for (const text of row.after) pushItems(lane('a'), text);
  await purge('a');
  const [{ error }] = await readLines(one.url, '*', cursors);
  expect(error.code).toBe('LANE_REMOVED');
  expect(error.why).toMatch(row.isProven ? /^a recovery or a restore has lost/ : /unknown .* a restore/);
});

test('feed: purged lanes → complete only if the cursor proves that no item is unread', async () => {
  const { one, add, purge, lane } = await startFleet();
  for (const name of ['all', 'forked', 'half', 'none']) add(name, 'one', 'x+y', '', '');
  add('empty', 'one', '');
  for (const name of ['all', 'empty', 'forked', 'half', 'none']) await purge(name);
  const cursors = new Map([
    ['all', cursorText(lane('all').block(1)!, 1)],
    ['forked', cursorText({ height: 2, hash: 'f'.repeat(64) }, 1)],
    ['half', cursorText(lane('half').block(1)!, 0)],
  ]);
  expect(await consume(one.url, cursors)).toEqual([
    'all complete',
    'empty complete',
    'forked LANE_REMOVED',
    'half LANE_REMOVED',
    'none LANE_REMOVED',
  ]);
});

test.each([
  ['eu-*', '*', true],
  ['eu-*', 'us-1', true],
  ['eu-*', 'eu-1,us-1', true],
  ['eu-?', 'eu-*', true],
  ['eu-*', 'eu-1,eu-a*', false],
  ['own', '*', false],
])('feed: the scope %s and the pattern %s → a notice: %s, whichever lanes exist', async (token, pattern, hasNotice) => {
  const { one, add } = await startFleet({ tokens: tokensFor('eu-*', 'eu-?') });
  const lines = await readLines(one.url, pattern, new Map(), token);
  const notice = { type: 'notice', reason: 'scope', message: expect.stringContaining(token) };
  expect(lines).toEqual([...(hasNotice ? [notice] : []), { type: 'end' }]);
  add('us-1', 'one');
  expect(await readLines(one.url, pattern, new Map(), token)).toEqual(lines);
  const onNotice = vi.fn();
  const events = new SequencerClient({ urls: [one.url], token }).followLanes(pattern, { follow: false, onNotice });
  expect((await events.next()).done).toBe(true);
  expect(onNotice).toHaveBeenCalledTimes(Number(hasNotice));
});

test('feed: a wider pattern → older removed lanes are delivered, or all named if the checkpoint is of 0.7.0', async () => {
  const { one, add, remove } = await startFleet();
  const unread = [...'abcdefg'];
  for (const name of [...unread, 'read']) {
    add(name, 'one', 'x');
    remove(name);
  }
  const cursors = new Map<string, string>();
  await consume(one.url, cursors, false, undefined, 'r*');
  const old = new Map([['*', formatCheckpoint({ ...parseCheckpoint(cursors.get('*')!)!, filter: [] })]]);
  expect(await consume(one.url, cursors)).toEqual(unread.flatMap((name) => [`${name} x`, `${name} complete`]));
  expect(await consume(one.url, old, false, undefined, 'r*')).toEqual([]);
  const [problem] = await readLines(one.url, '*', old);
  expect(problem).toMatchObject({ lane: '*', skips: [...unread, 'read'], restarts: [] });
  expect(problem.error.message).toContain(unread.join(', '));
  expect(await consume(one.url, old.set('*', problem.acknowledge).set('g', 'h1-1'))).toEqual(['g x', 'g complete']);
});

test('feed: more patterns than a checkpoint holds → the lanes of the oldest are named, and not repeated', async () => {
  const { one, add, remove } = await startFleet();
  const cursors = new Map<string, string>();
  for (const name of 'abcdefghijklmnopqr') {
    add(name, 'one');
    remove(name);
    expect(await consume(one.url, cursors, false, undefined, name)).toEqual([`${name} complete`]);
  }
  expect((await readLines(one.url, '*', cursors))[0]).toMatchObject({ skips: ['a', 'b'] });
  expect(await consume(one.url, cursors, true)).toEqual(['* CURSOR_LOST']);
  expect(await consume(one.url, cursors)).toEqual([]);
});

test("feed: an edited checkpoint with a wider filter → the response does not depend on another tenant's lanes", async () => {
  const { one, add, remove } = await startFleet({ tokens: tokensFor('t-*') });
  add('t-1', 'one', 'x');
  remove('t-1', { atMs: 9 });
  const cursors = new Map<string, string>();
  await consume(one.url, cursors, false, 't-*');
  const { watermark, covered } = parseCheckpoint(cursors.get('*')!)!;
  const digest = covered.digest ^ BigInt(`0x${createHash('sha256').update('secret').digest('hex').slice(0, 32)}`);
  cursors.set('*', formatCheckpoint({ ...EMPTY_CHECKPOINT, filter: ['*'], watermark, covered: { count: 2, digest } }));
  const before = await readLines(one.url, '*', cursors, 't-*');
  add('secret', 'one');
  remove('secret');
  expect(await readLines(one.url, '*', cursors, 't-*')).toEqual(before);
  expect(await consume(one.url, cursors, false, 'own')).toEqual([]);
});

test('feed: 8 feeds on 20 lanes → a lag report and a sweep each build one status per lane', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const { one, add } = await startFleet({ bounds: { heartbeatMs: PERIOD_MS } });
  const lanes = Array.from({ length: 20 }, (_, at) => add(`l-${at}`, 'one', 'x'));
  const waits = lanes.map((api) => vi.spyOn(api, 'follow'));
  for (let feed = 0; feed < 8; feed++) follow([one.url], '*');
  await until('idle feeds', () => waits.every(({ mock }) => mock.calls.length >= 8) || undefined);
  const statuses = lanes.map((api) => vi.spyOn(api, 'status'));
  vi.advanceTimersByTime(PERIOD_MS);
  // The lag report may still have the status from the start of the last feed.
  for (const { mock } of statuses) expect([1, 2]).toContain(mock.calls.length);
});
