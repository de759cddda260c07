import { describe, expect, test } from 'vitest';
import { readCordon } from '../../../../src/core/format/heartbeat/cordon.js';
import { newestRolloutMark, writeRolloutMark } from '../../../../src/core/format/node-records/rollout-record.js';
import { checkAfterRestart, checkBeforeRestart, checkHeartbeats } from '../../../../src/core/rollout/checks.js';
import type { ClusterState, LaneNode, LaneSequencer } from '../../../../src/core/rollout/cluster-state.js';
import { commandFor } from '../../../../src/core/rollout/command-line.js';
import { planRollout, ROLLOUT_CORDON_REASON, type Selection } from '../../../../src/core/rollout/plan.js';
import { cluster, lane, node, sequencer } from '../../../support/rollout-states.js';

const a = sequencer('a');
const b = sequencer('b');
const c = sequencer('c');
const d = sequencer('d');
const broken = (id: string, more = {}) => sequencer(id, { fault: 'its child fails', ...more });
const restarted = (id: string, more = {}) => sequencer(id, { instance: `${id}-2`, ...more });
const running = (...sequencers: LaneSequencer[]) => cluster(lane({ sequencers }));
const withNodes = (...nodes: LaneNode[]) => cluster(lane({ nodes }));
const poisoned = (...sequencers: LaneSequencer[]) => lane({ name: 'x', leader: null, sequencers });

const r1 = node('r1');
const r2 = node('r2');
const r3 = node('r3');
const silent = (id: string) => node(id, { runId: '', hasVote: false });
const HEALTHY = cluster(lane());
const WITH_DEAD_LANE = cluster(lane(), poisoned(broken('a'), broken('b')));
const GROUPS = cluster(lane({ name: 'x' }), lane({ name: 'y', leader: 'c', sequencers: [c, d] }));
const B_STOPPED = cluster(lane({ sequencers: [a], stopped: [{ id: 'b', host: '' }] }));
const NODES = { kind: 'nodes' } as const;

const plan = (state: ClusterState, more: Partial<Selection> = {}) =>
  planRollout(state, { kind: 'sequencers', lane: '', only: undefined, unfinished: [], ...more });

describe('the plan', () => {
  /** `!` marks a restart that means an outage. */
  test.for<[string, ClusterState, Partial<Selection>, string]>([
    ['standbys go first', HEALTHY, {}, 'b a'],
    ['in every group', GROUPS, {}, 'b d a c'],
    ['--lane selects its sequencers', GROUPS, { lane: 'y' }, 'd c'],
    ['an unready sequencer goes first, and is a standby afterwards', running(a, b, broken('c')), {}, 'c b a'],
    ['so does the only standby', running(a, broken('b')), {}, 'b a'],
    ['unless it is left out', running(a, broken('b')), { only: ['a'] }, 'a!'],
    ['a lone sequencer', running(a), {}, 'a!'],
    ['a draining process is neither a target nor a standby', running(a, { ...b, isDraining: true }), {}, 'a!'],
    ['a stopped sequencer is left out', B_STOPPED, {}, 'a!'],
    ['unless it is named', B_STOPPED, { only: ['a', 'b'] }, 'b a'],
    ['or a rollout has left it', B_STOPPED, { unfinished: ['b'] }, 'b a'],
    [
      'the target of a stopped rollout goes first',
      cluster(lane({ sequencers: [a, b, c], cordons: [{ id: 'c', reason: ROLLOUT_CORDON_REASON }] })),
      {},
      'c b a',
    ],
    [
      'a stopped rollout has taken a lane from the standby',
      cluster(lane(), lane({ name: 'x', sequencers: [a], stopped: [{ id: 'b', host: '' }] })),
      { unfinished: ['b', 'a'] },
      'b a',
    ],
    ['a dead lane has no outage to suffer', cluster(lane(), poisoned(broken('a'))), {}, 'b a'],
    ['three nodes', HEALTHY, NODES, 'r1 r2 r3'],
    ['the node of a stopped rollout goes first', HEALTHY, { ...NODES, unfinished: ['r2', 'r3'] }, 'r2 r1 r3'],
    ['no spare node', withNodes(r1, r2, silent('r3')), NODES, 'r1! r2!'],
    ['a named silent node goes first', withNodes(r1, r2, silent('r3')), { ...NODES, only: ['r1', 'r3'] }, 'r3 r1'],
    ['one node', cluster(lane({ nodes: [r1], quorum: 1 })), NODES, 'r1!'],
    ['an unused default lane', cluster(lane({ leader: null, sequencers: [], needsLeader: false })), NODES, 'r1 r2 r3'],
  ])('%s', ([, state, selection, order]) => {
    const { targets } = plan(state, selection);
    expect(targets.map(({ id, outageLanes }) => (outageLanes.length > 0 ? `${id}!` : id)).join(' ')).toBe(order);
  });

  test.for<[string, ClusterState, Partial<Selection>, string]>([
    ['a dead lane blocks the nodes', WITH_DEAD_LANE, NODES, 'NO_SUCCESSOR'],
    ['failover is paused', cluster(lane({ isHeld: true })), {}, 'HELD'],
    ['an unknown id', HEALTHY, { only: ['z'] }, 'CANDIDATE_NOT_FOUND'],
    ['nothing runs', running(), {}, 'CANDIDATE_NOT_FOUND'],
  ])('refused: %s', ([, state, selection, code]) => {
    expect(() => plan(state, selection)).toThrow(expect.objectContaining({ code }));
  });

  test.for([
    ['rediss://db-1.example:6380/2', 'db-1.example'],
    ['redis://[fd00::1]:6379', 'fd00::1'],
    ['unix:///run/redis.sock', null],
  ] as const)('the host of %s is %s', ([url, host]) => {
    expect(plan(withNodes({ ...r1, url }, r2, r3), NODES).targets[0]!.host).toBe(host);
  });
});

const turnOf = (start: ClusterState, id: string) => {
  const planned = plan(start, id.startsWith('r') ? NODES : {});
  return { plan: planned, target: planned.targets.find((one) => one.id === id)!, start };
};

test.for<[string, target: string, start: ClusterState, now: ClusterState, obstacle: string | undefined]>([
  ['a healthy cluster', 'a', HEALTHY, HEALTHY, undefined],
  ['an accepted outage', 'a', running(a), running(a), undefined],
  ['a dead lane', 'a', WITH_DEAD_LANE, WITH_DEAD_LANE, undefined],
  [
    'a dead lane that only the target has revived',
    'a',
    WITH_DEAD_LANE,
    cluster(lane(), poisoned(a, broken('b'))),
    'unsafe',
  ],
  ['the standby has not recovered', 'a', running(a, broken('b')), running(a, broken('b')), 'unsafe'],
  ['a third sequencer has stopped', 'b', running(a, b, c), running(a, b), 'worse'],
  ['the leader is gone', 'b', HEALTHY, cluster(lane({ leader: null })), 'worse'],
  ['a node has lost its vote', 'b', HEALTHY, withNodes(r1, r2, silent('r3')), 'worse'],
  ['a node that had none', 'b', withNodes(r1, r2, silent('r3')), withNodes(r1, r2, silent('r3')), undefined],
  ['failover was paused meanwhile', 'a', HEALTHY, cluster(lane({ isHeld: true })), 'unsafe'],
  [
    'a lane has moved to another group',
    'a',
    GROUPS,
    cluster(...GROUPS.lanes.map((one) => ({ ...one, sequencers: [c, d] }))),
    undefined,
  ],
  ['the old group of a moved lane has closed it', 'b', running(a, b, { ...c, isMovingOut: true }), HEALTHY, undefined],
  [
    'a node, while one lane is not restart-safe',
    'r1',
    HEALTHY,
    cluster(lane(), lane({ name: 'x', restartRisk: 'lag' })),
    'unsafe',
  ],
  ['a node, while another lacks the list of lanes', 'r1', HEALTHY, { ...HEALTHY, withoutLaneList: ['r2'] }, 'unsafe'],
  ['a node, while a sequencer is not back', 'r2', HEALTHY, running(a), 'worse'],
])('before a restart: %s', ([, id, start, now, obstacle]) => {
  expect(checkBeforeRestart(turnOf(start, id), now)?.kind).toBe(obstacle);
});

const newB = restarted('b');
const newR1 = node('r1', { runId: 'r1-2' });
const besideDeadLane = (own: LaneSequencer, other = broken('a')) =>
  cluster(lane({ sequencers: [a, newB] }), poisoned(other, own));

test.for<[string, target: string, before: ClusterState, now: ClusterState, obstacle: string | undefined]>([
  ['it is back', 'b', HEALTHY, running(a, newB), undefined],
  ['nothing has restarted', 'b', HEALTHY, HEALTHY, 'not-restarted'],
  ['another one has', 'b', HEALTHY, running(restarted('a'), b), 'wrong-target'],
  ['another one has too', 'b', HEALTHY, running(restarted('a'), newB), 'wrong-target'],
  ['a new sequencer has joined', 'b', HEALTHY, running(a, newB, c), undefined],
  ['it is down', 'b', HEALTHY, running(a), 'unready'],
  ['its child is catching up', 'b', HEALTHY, running(a, { ...newB, isLoading: true }), 'unready'],
  ['its child has crashed once', 'b', HEALTHY, running(a, { ...newB, childFailure: 'exit' }), 'crashed'],
  ['an old child had crashed', 'b', HEALTHY, running({ ...a, childFailure: 'exit' }, newB), undefined],
  ['it has lost its address', 'b', HEALTHY, running(a, { ...newB, droppedSettings: ['http'] }), 'dropped'],
  [
    'it had lost it earlier',
    'b',
    running(a, { ...b, droppedSettings: ['http'] }),
    running(a, { ...newB, droppedSettings: ['http'] }),
    undefined,
  ],
  [
    'it had lost it in a stopped rollout',
    'b',
    cluster(
      lane({
        sequencers: [a, { ...b, droppedSettings: ['http'] }],
        cordons: [{ id: 'b', reason: ROLLOUT_CORDON_REASON }],
      }),
    ),
    running(a, { ...newB, droppedSettings: ['http'] }),
    'dropped',
  ],
  [
    'its child is gone, and its settings are unknown',
    'b',
    running(a, { ...b, hasChild: true }),
    running(a, { ...newB, droppedSettings: null }),
    'dropped',
  ],
  ['its state diverges', 'b', HEALTHY, running(a, { ...newB, hasDiverged: true }), 'diverged'],
  [
    'only one of its processes has restarted',
    'b',
    cluster(lane(), lane({ name: 'x' })),
    cluster(lane({ sequencers: [a, newB] }), lane({ name: 'x' })),
    'not-restarted',
  ],
  [
    'it has dropped a lane',
    'b',
    cluster(lane(), lane({ name: 'x' })),
    cluster(lane({ sequencers: [a, newB] }), lane({ name: 'x', sequencers: [a] })),
    'worse',
  ],
  [
    'it has not opened a new lane',
    'b',
    HEALTHY,
    {
      ...cluster(lane({ sequencers: [a, newB] }), lane({ name: 'x', sequencers: [a], assigned: ['a', 'b'] })),
      processes: [a, newB],
    },
    'unready',
  ],
  [
    'the node on its host has no vote',
    'b',
    HEALTHY,
    cluster(lane({ sequencers: [a, newB], nodes: [r1, r2, silent('r3')] })),
    'worse',
  ],
  ['a dead lane is still dead', 'b', WITH_DEAD_LANE, besideDeadLane({ ...newB, fault: 'poison' }), undefined],
  [
    'it may yet fix a dead lane',
    'b',
    WITH_DEAD_LANE,
    besideDeadLane({ ...newB, fault: 'loading', isLoading: true }),
    'unready',
  ],
  ['it fails where another now works', 'b', WITH_DEAD_LANE, besideDeadLane({ ...newB, fault: 'poison' }, a), 'unready'],
  ['a node is back', 'r1', HEALTHY, withNodes(newR1, r2, r3), undefined],
  ['no node has restarted', 'r1', HEALTHY, HEALTHY, 'not-restarted'],
  ['another node has', 'r1', HEALTHY, withNodes(r1, { ...r2, runId: 'r2-2' }, r3), 'wrong-target'],
  [
    'one lane has not re-admitted it',
    'r1',
    HEALTHY,
    cluster(lane({ nodes: [newR1, r2, r3] }), lane({ name: 'x', nodes: [{ ...newR1, hasVote: false }, r2, r3] })),
    'unready',
  ],
  [
    'the sequencer on its host is back too',
    'r1',
    HEALTHY,
    cluster(lane({ nodes: [newR1, r2, r3], sequencers: [a, newB] })),
    undefined,
  ],
  ['that sequencer is not', 'r1', HEALTHY, cluster(lane({ nodes: [newR1, r2, r3], sequencers: [a] })), 'worse'],
])('after a restart: %s', ([, id, before, now, obstacle]) => {
  expect(checkAfterRestart(turnOf(before, id), before, now)?.kind).toBe(obstacle);
});

test('a sequencer counts as running only after a new heartbeat', () => {
  const renewed = (one: LaneSequencer) => ({ ...one, heartbeatAtMs: 2 });
  expect(checkHeartbeats(HEALTHY, running(renewed(a), b))?.kind).toBe('unknown');
  expect(checkHeartbeats(HEALTHY, running(renewed(a), renewed(b)))).toBeUndefined();
});

describe('the command', () => {
  test('each placeholder is replaced, and other braces stay', () => {
    expect(commandFor(['ssh', 'root@{host}', '{id}-{id}', '{x}'], { id: 'a', host: 'h' })).toEqual([
      'ssh',
      'root@h',
      'a-a',
      '{x}',
    ]);
  });

  test.for([null, '-v', 'a b', 'a;b', '$HOME', '../a', '{id}', 'a\n'])(
    'the host %j is refused if it is used',
    (host) => {
      expect(() => commandFor(['{host}'], { id: 'a', host })).toThrow(
        expect.objectContaining({ code: 'BAD_ROLLOUT_TARGET' }),
      );
      expect(commandFor(['{id}'], { id: 'a', host })).toEqual(['a']);
    },
  );
});

test.for([2, 42, 5000])('the record of %i targets fits a mark, and is no cordon', (count) => {
  const left = Array.from({ length: count }, (_, at) => `${at}`.padEnd(44, 'x'));
  const command = { host: 'h'.repeat(255), pid: 4e6, identity: 'i'.repeat(60) };
  const long = '\u0001'.repeat(5000);
  const mark = writeRolloutMark({ version: 1e13, record: { by: long, reason: long, sinceMs: 1e13, left, command } });
  expect(Buffer.byteLength(mark)).toBeLessThanOrEqual(4096);
  expect(newestRolloutMark('nodes', [{ id: '!rollout:nodes', mark }]).record?.left).toEqual(count > 50 ? null : left);
  expect(readCordon(mark.slice(mark.indexOf(' ') + 1))).toBeUndefined();
});
