// One store's part in a round of automatic recovery. The plan of a lane is played by the test.
import { expect, test, vi } from 'vitest';
import { recoverAutomatically } from '../../../../src/core/change/recovery/automatic-recovery.js';
import { RecoveryRounds } from '../../../../src/core/host/auto-recovery/recovery-rounds.js';
import { laneQuorumStateOf } from '../../../../src/core/host/auto-recovery/lane-quorum-state.js';
import { EMPTY_ROSTER } from '../../../../src/core/protocol/roster.js';

vi.mock(import('../../../../src/core/change/recovery/automatic-recovery.js'), async (original) => ({
  ...(await original()),
  recoverAutomatically: vi.fn(),
}));
vi.mock(import('../../../../src/core/host/auto-recovery/lane-quorum-state.js'), async (original) => ({
  ...(await original()),
  laneQuorumStateOf: vi.fn(),
}));
vi.mock(import('../../../../src/core/nodes/discovery/find-lane.js'), async (original) => ({
  ...(await original()),
  findLane: async (_: unknown, lane: string) => ({ lane, cluster: 'c.1', configuration: null, members: [] }),
}));

const NEVER = new AbortController().signal;
const CALL = { id: 'call', round: 2, lanes: [''], stores: ['a', 'b'] };
const seats = (...ids: string[]) => new Map(ids.map((id) => [id, { name: id, host: 'h', dir: `/${id}` }]));

/** Store b, which store a has called. Its disk syncs block 8 while its lane stops. */
function called() {
  let height = 7;
  const roster = { ...EMPTY_ROSTER, switched: 1, stores: seats('a', 'b') };
  const own = {
    now: { id: 'b', joined: true, round: 1, roster },
    keep: async (next: never) => void (own.now = next),
  };
  const chain = { cluster: 'c.1', head: () => ({ height, hash: `hash-${height}` }), range: () => [] };
  const host = {
    settings: {},
    ports: { clock: { now: () => 0 }, log: { line: () => undefined } },
    stopGivenUp: () => new Promise((resolve) => setImmediate(() => resolve((height = 8)))),
  };
  const store = { folder: () => ({ chainOf: () => chain }) };
  const rounds = new RecoveryRounds(host as never, { cluster: 'c', own, store, home: {} } as never);
  const answer = { call: CALL.id, joined: true, heads: new Map(), registry: [], done: true };
  const turn = async (ofA = {}) => {
    const usual = { isLive: true, lost: [''], round: 2 };
    const posts = [
      { ...usual, id: 'a', call: CALL, answer, ...ofA },
      { ...usual, id: 'b', answer: rounds.heartbeatFields.answer },
    ];
    await rounds.turn({ posts } as never, NEVER);
    await rounds.ended();
  };
  return { rounds, own, turn };
}

test('round: a block is synced while the lane stops → the answer has it', async () => {
  const { rounds, turn } = called();
  await turn();
  expect(rounds.heartbeatFields.answer?.heads.get('')).toMatchObject({ height: 8, hash: 'hash-8' });
});

test.each([
  ['nothing changes', ['a', 'b'], undefined, 1],
  ['a store joins', ['a', 'b', 'c'], undefined, 0],
  ['another store holds something else', ['a', 'b'], new Map([['', { hash: 'restored' }]]), 0],
])(
  'round: its plan has a doubt, and %s → the doubt lasts only as long as its cause',
  async (_, stores, heads, left) => {
    vi.mocked(recoverAutomatically).mockResolvedValue({
      recovered: [],
      doubts: new Map([['', 'a doubt']]),
      failure: '',
    });
    const { rounds, own, turn } = called();
    await turn();
    await turn();
    expect([...rounds.heartbeatFields.doubts.values()]).toEqual(['a doubt']);
    own.now = { ...own.now, roster: { ...own.now.roster, stores: seats(...stores) } };
    await turn({ heads });
    expect(rounds.heartbeatFields.doubts.size).toBe(left);
  },
);

test('waiting: one of two lanes is back, and the other waits for the same reason → the log says so, once', async () => {
  const lines: string[] = [];
  let now = 0;
  const roster = { ...EMPTY_ROSTER, switched: 1, stores: seats('a', 'b') };
  const host = {
    ports: { clock: { now: () => now }, log: { line: (_: string, text: string) => lines.push(text) } },
    lanes: { failed: 1, get: () => undefined, restart: () => undefined },
    turns: { soon: () => undefined },
  };
  const rounds = new RecoveryRounds(
    host as never,
    {
      cluster: 'c',
      own: { now: { id: 'b', joined: true, round: 1, roster } },
      store: { folder: () => ({ lanes: ['t'], chainOf: () => ({ cluster: 'c.1', head: () => ({ height: 1 }) }) }) },
      home: { found: { members: [] }, updateStoredRegistry: async () => 'lost' },
      renewing: (asking: unknown) => asking,
    } as never,
  );
  for (const lost of [['', 't'], ['', 't'], ['', 't'], ['t'], ['t']]) {
    vi.mocked(laneQuorumStateOf).mockImplementation(({ lane }) => (lost.includes(lane) ? 'lost' : 'whole'));
    now += 60_000;
    await rounds.turn({ posts: [] } as never, NEVER);
  }
  expect(lines).toEqual([
    expect.stringMatching(/^the recovery of the default lane, t waits: store a /),
    expect.stringMatching(/^the recovery of t waits: store a /),
  ]);
});
