// What a process refuses before it asks the nodes to add a lane.
import { expect, test } from 'vitest';
import { parseEntries } from '../../../../src/core/fleet/entries.js';
import { FleetAdmin } from '../../../../src/core/host/registry/lane-admin.js';
import { systemRandom } from '../../../../src/core/base/system-clock.js';

const ASKS_NODES = 'ASKS_NODES';

test.each([
  [4999, 'm-new', ASKS_NODES],
  [5000, 'm-new', 'LANE_LIMIT'],
  [5000, 'm-7', ASKS_NODES],
  [0, 'other', 'LANE_NOT_SERVED'],
  [0, 'm-A', 'BAD_LANE'],
])('with %i open lanes and some closed ones, adding %s → %s', async (open, lane, code) => {
  const entries = Array.from({ length: open + 3 }, (_, at) => ({
    name: `m-${at}`,
    text: `1 ${at < open ? 'open' : 'closed'} 0a at=1 by=x`,
  }));
  const admin = new FleetAdmin({
    settings: { lanes: 'm-*', producer: '', chosen: {} },
    random: systemRandom,
    listed: () => parseEntries(entries),
    awaitLane: async () => undefined,
    home: () => {
      throw Object.assign(new Error('the checks have passed'), { code: ASKS_NODES });
    },
  });
  await expect(admin.add(lane, { by: 'x', host: 'h', command: 'PUT' })).rejects.toMatchObject({ code });
});
