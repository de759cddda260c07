// `since` in the client and on the HTTP feeds, over real sockets in front of sequencers in memory.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { SequencerClient } from '../../src/client/client.js';
import type { FollowItemsOptions } from '../../src/client/types.js';
import { cursorText } from '../../src/core/format/cursor.js';
import { FakeSequencer } from '../support/fake-sequencer.js';
import { pushItems, serveLanes } from '../support/http-callers.js';
import { until } from '../support/patience.js';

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
