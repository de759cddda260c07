// @module-tag slow
// `since` in the client and on the HTTP feeds, over real sockets in front of sequencers in memory.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { SequencerClient } from '../../../../src/client/client.js';
import type { FollowItemsOptions } from '../../../../src/client/types.js';
import { toOutgoing } from '../../../../src/adapters/http-server/relay/message.js';
import { RequestParameters } from '../../../../src/adapters/http-server/request-parameters.js';
import { cursorText } from '../../../../src/core/format/chain/cursor.js';
import { encodeItems } from '../../../../src/core/format/chain/items.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { laneNamed, linesOf, openFeed, pushItems, serveLanes } from '../../../support/network/http-callers.js';
import { directoryOf } from '../../../support/network/http-server.js';
import { until } from '../../../support/patience.js';

/** Six blocks of one item each. Block H has the timestamp 999 + H. */
function chain(floor = 0, api = new FakeSequencer()): FakeSequencer {
  for (const text of 'abcdef') pushItems(api, text);
  api.blocks.splice(0, floor);
  return Object.assign(api, { floor });
}

const AFTER_5 = cursorText(chain().block(5)!, 0);
const STARTS: [since: string | number, heights: number[]][] = [
  [1003, [4, 5, 6]],
  ['1970-01-01T01:00:01.004+01:00', [5, 6]],
  [0, [1, 2, 3, 4, 5, 6]],
  ['500y', [1, 2, 3, 4, 5, 6]],
  ['1h', []],
];
/** As Unix seconds, this is between the blocks 3 and 4 of `recentChain`. */
const SECONDS = 1_798_761_002;

function recentChain(): FakeSequencer {
  const api = new FakeSequencer();
  for (const offsetMs of [-2500, -1500, -500, 500, 1500, 2500])
    api.push(encodeItems([{ data: Buffer.from('a') }]), SECONDS * 1000 + offsetMs);
  return api;
}

describe('the client', () => {
  async function read(apis: FakeSequencer[], options: FollowItemsOptions): Promise<number[]> {
    const urls = await Promise.all(apis.map(async (api) => (await serveLanes(api)).url));
    const client = new SequencerClient({ urls });
    onTestFinished(() => client.close());
    const heights: number[] = [];
    for await (const { height } of client.followItems({ to: 6, ...options })) heights.push(height);
    return heights;
  }

  test.each([...STARTS, [new Date(1005), [6]] as const])('since %s → %j', async (since, heights) => {
    expect(await read([chain()], { since })).toEqual(heights);
  });

  test('ten digits are Unix seconds, with one warning, and a Date of that many ms stays in 1970', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    expect(await read([recentChain()], { since: new Date(SECONDS) })).toEqual([1, 2, 3, 4, 5, 6]);
    expect(warn).not.toHaveBeenCalled();
    for (const since of [SECONDS, `${SECONDS}`, SECONDS + 0.25])
      expect(await read([recentChain()], { since })).toEqual([4, 5, 6]);
    expect(warn.mock.calls).toEqual([[expect.stringContaining('Unix seconds'), 'SeqWarning']]);
  });

  test('a saved cursor overrides the time', async () => {
    expect(await read([chain()], { since: '1h', after: AFTER_5 })).toEqual([6]);
  });

  test.each([{ since: new Date(NaN) }, { since: '2026-03-01T12:00' }, { since: '' }, { since: 1, from: 1 }])(
    '%j → USAGE',
    async (options) => {
      await expect(read([chain()], options)).rejects.toMatchObject({ code: 'USAGE' });
    },
  );

  test('uses the sequencer with the longest history, or names its earliest time', async () => {
    const apis = [chain(4), chain(2, new FakeSequencer('seq-b'))];
    expect(await read(apis, { since: 1002 })).toEqual([3, 4, 5, 6]);
    await expect(read(apis, { since: 1001 })).rejects.toMatchObject({
      code: 'BLOCK_TRIMMED',
      firstHeight: 3,
      firstTimestamp: 1002,
    });
  });

  test('searches again after a failed read', async () => {
    const api = chain();
    vi.spyOn(api, 'block').mockReturnValueOnce(undefined);
    expect(await read([api], { since: 1001 })).toEqual([2, 3, 4, 5, 6]);
  });

  test('a time above the head skips the blocks until then', async () => {
    const api = chain();
    const follow = vi.spyOn(api, 'follow');
    const heights = read([api], { since: 1007, to: 8 });
    await until('the feed', () => follow.mock.calls.length > 0);
    for (const text of 'gh') pushItems(api, text);
    expect(await heights).toEqual([8]);
  });
});

const heightsIn = (text: string): number[] => linesOf(text).map(({ height }) => height);

describe.each(['blocks', 'items'])('GET /v1/%s', (route) => {
  const open = async (api: FakeSequencer, query: string) =>
    openFeed(`${(await serveLanes(api)).url}/v1/${route}?${query}`);

  test.each(STARTS)('since %s → %j', async (since, heights) => {
    const feed = await open(chain(), `since=${encodeURIComponent(since)}&to=6`);
    expect([feed.status, heightsIn(await feed.ended)]).toEqual([200, heights]);
  });

  test.each([
    [`${SECONDS}`, [4, 5, 6], expect.stringContaining('Unix seconds')],
    [`${SECONDS}000`, [4, 5, 6], null],
    [`0${SECONDS}`, [1, 2, 3, 4, 5, 6], null],
  ])('since=%s → %j, with a notice only for seconds', async (since, heights, notice) => {
    const response = await fetch(`${(await serveLanes(recentChain())).url}/v1/${route}?since=${since}&to=6`);
    expect([heightsIn(await response.text()), response.headers.get('seq-notice')]).toEqual([heights, notice]);
  });

  test.each([
    [`${SECONDS}`, `${SECONDS}000`],
    [new Date(SECONDS).toISOString(), `0${SECONDS}`],
  ])('since=%s → LANE_MOVED and a relay send %s, which every release reads alike', async (since, sent) => {
    const api = chain(0, laneNamed('t-1'));
    api.become({ lane: 't-1', role: 'follower', leader: { id: 'seq-b', epoch: 8, url: 'http://127.0.0.1:1' } });
    const { url } = await serveLanes([api], { lanes: { ...directoryOf([api]), draining: AbortSignal.abort() } });
    const path = `/v1/lanes/t-1/${route}?to=6&since=`;
    const response = await fetch(url + path + since);
    expect(await response.json()).toMatchObject({
      error: { next: [`send the same request to http://127.0.0.1:1/v1/${route}?to=6&since=${sent}`] },
    });
    const request = { url: path + since, query: { since }, headers: {}, socket: {}, raw: { socket: {} } };
    const relayed = new RequestParameters(request as never, route === 'items' ? 'followItems' : 'followBlocks');
    expect(toOutgoing(relayed, 't-1', 'c.1').path).toBe(path + sent);
  });

  test.each(['', 'yesterday', '2026-02-30T12:00Z', '1&since=2'])('since=%s → 400', async (since) => {
    expect((await open(chain(), `since=${since}`)).status).toBe(400);
  });

  test.each(['1h', 'invalid'])('from overrides since=%s', async (since) => {
    expect(heightsIn(await (await open(chain(), `since=${since}&from=5&to=6`)).ended)).toEqual([5, 6]);
  });

  test('a time before the history → 404 with the earliest time', async () => {
    const feed = await open(chain(2), 'since=1001');
    expect([feed.status, JSON.parse(await feed.ended).error]).toMatchObject([
      404,
      { code: 'BLOCK_TRIMMED', firstHeight: 3, firstTimestamp: 1002 },
    ]);
  });

  test('a time above the head skips the blocks until then', async () => {
    const api = chain();
    const feed = await open(api, 'since=1007&to=8');
    for (const text of 'gh') pushItems(api, text);
    expect(heightsIn(await feed.ended)).toEqual([8]);
  });

  test('a lane that moves before the time → the next request has the time', async () => {
    const api = chain(0, laneNamed('t-1'));
    const drain = new AbortController();
    const { url } = await serveLanes([api], { lanes: { ...directoryOf([api]), draining: drain.signal } });
    const feed = await openFeed(`${url}/lanes/t-1/v1/${route}?since=2000`);
    api.become({ lane: 't-1', role: 'follower', leader: { id: 'seq-b', epoch: 8, url } });
    drain.abort();
    expect(linesOf(await feed.ended)).toMatchObject([
      { error: { code: 'LANE_MOVED', next: [expect.stringContaining(`/v1/${route}?since=2000`)] } },
    ]);
  });

  test('reads at most 100 of a million blocks', async () => {
    const api = chain();
    api.state = { height: 1_000_000 };
    const reads = vi
      .spyOn(api, 'block')
      .mockImplementation((height) => ({ ...api.blocks[0]!, height, timestamp: height }));
    expect(heightsIn(await (await open(api, 'since=333333&to=333333')).ended)).toEqual([333_333]);
    expect(reads.mock.calls.length).toBeLessThanOrEqual(100);
  });
});

test.each([
  ['1004', {}, [5, 6]],
  ['2000', {}, []],
  [`2000&after=${AFTER_5}`, {}, [6]],
  ['2000', { 'last-event-id': AFTER_5 }, [6]],
])('an array of items since %s with %j → %j', async (since, headers, heights) => {
  const { url } = await serveLanes(chain());
  const response = await fetch(`${url}/v1/items?since=${since}`, {
    headers: { accept: 'application/json', ...headers },
  });
  expect(await response.json()).toMatchObject(heights.map((height) => ({ height })));
});
