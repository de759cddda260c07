// What a store posts and allows while it cannot read the default lane. The test plays that lane and the other posts.
import { expect, onTestFinished, test, vi } from 'vitest';
import { postText } from '../../../../src/core/format/node-records/roster-text.js';
import { RosterSync } from '../../../../src/core/host/auto-recovery/roster-sync.js';
import { STORE_LIVENESS_MS } from '../../../../src/core/nodes/records/roster-heartbeats.js';
import { EMPTY_ROSTER } from '../../../../src/core/protocol/roster.js';
import { SimClock } from '../../../sim/sim-clock.js';

const world = vi.hoisted(() => ({ registry: 'kept', trouble: '', asked: 0, posted: 0, roster: {} }));

vi.mock('../../../../src/core/host/auto-recovery/roster-default-lane.js', () => ({
  RosterDefaultLane: class {
    withNodes = (use: (nodes: []) => unknown) => use([]);
    follow = async () => ({});
    updateStoredRegistry = async () => world.registry;
    isOnSameServers = (members: { url: string }[]) => members[0]!.url === 'home';
  },
}));
vi.mock('../../../../src/core/host/auto-recovery/recovery-rounds.js', () => ({
  RecoveryRounds: class {
    heartbeatFields = { lost: [] };
    turn = async () => undefined;
    ended = async () => undefined;
  },
}));
vi.mock('../../../../src/core/nodes/records/roster-heartbeats.js', async (original) => ({
  ...(await original<object>()),
  RosterHeartbeats: class {
    async exchange(_: unknown, own?: { roster: typeof EMPTY_ROSTER }) {
      if (own !== undefined) world.posted = own.roster.asked;
      const roster = own?.roster ?? world.roster;
      return { posts: [], roster: { ...roster, asked: world.asked }, trouble: world.trouble, founding: false };
    }
  },
}));

/** A member of the roster that has run for a second. */
async function member(onNodes = {}) {
  Object.assign(world, { registry: 'kept', trouble: '', asked: 0, posted: -1 });
  const clock = new SimClock();
  const roster = {
    ...EMPTY_ROSTER,
    switched: 1,
    stores: new Map([['0123456789ab', { name: 'a', host: 'h', dir: '/a' }]]),
  };
  world.roster = { ...roster, ...onNodes };
  const text = postText('c', { id: '0123456789ab', joined: true, round: 1, roster });
  const store = {
    read: () => ({ text }),
    write: vi.fn(async (_text: string) => undefined),
    folder: () => ({ lanes: [] }),
  };
  const ports = { clock, random: { hex: () => 'new' }, cluster: { identity: { cluster: 'c.1' } }, log: { line() {} } };
  const lanes = { running: () => [], restart: () => undefined };
  const keeper = new RosterSync(
    { ports, lanes, settings: { lanes: '*' }, server: () => undefined } as never,
    store as never,
  );
  const pass = (ms: number) => clock.runUntil(clock.now() + ms);
  await Promise.all([keeper.start(), pass(1000)]);
  onTestFinished(() => keeper.stop());
  return { keeper, pass, store };
}

test('roster: a command waits, and the store cannot read the list of lanes → it confirms only once it has', async () => {
  const { pass } = await member();
  Object.assign(world, { asked: 1, registry: 'unread' });
  await pass(5000);
  expect(world.posted).toBe(0);
  world.registry = 'kept';
  await pass(1000);
  expect(world.posted).toBe(1);
});

test.each([
  ['home', /cannot confirm yet that its store/],
  ['elsewhere', /^$/],
])(
  'roster: the default lane has no quorum, and a lane is on the servers %s → why it is barred: %s',
  async (url, why) => {
    const { keeper, pass } = await member();
    world.trouble = 'r1: no answer; r2: no answer';
    await pass(2 * STORE_LIVENESS_MS);
    expect(keeper.whyBarred('x', 1, { autoRecover: true } as never, [{ id: 'r1', url }])).toMatch(why);
  },
);

test('roster: a forgotten store starts, and is not accepted → it syncs that it is gone, and sends nothing', async () => {
  const { store } = await member({ stores: new Map(), gone: new Set(['0123456789ab']) });
  expect(world.posted).toBe(-1);
  expect(JSON.parse(store.write.mock.lastCall![0])).toMatchObject({
    joined: false,
    roster: { gone: ['0123456789ab'] },
  });
});
