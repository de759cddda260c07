// The verdict on a cluster as a table: one row per situation, one word per node, the verdict last (docs/PROTOCOL.md
// section 9). A node's word: `x9@3` holds block x at head 9 under epoch 3 and seq-a's lock; `-` before it: lock free;
// `b:` another holder; `?` no answer, `!` refused, `.` pristine, `*` bootstrap nonce; suffixes `r` restarted, `f`
// foreign, `e7` node epoch 7.
import { describe, expect, test } from 'vitest';
import { bestStep } from '../../../../../src/cli/present/best-step.js';
import { stepFields, stepLine, stepTexts } from '../../../../../src/core/errors/step-lines.js';
import { seq } from '../../../../../src/core/errors/steps.js';
import { summarize } from '../../../../../src/core/inspect/view/model.js';
import {
  configurationText,
  firstConfiguration,
  parseConfiguration,
} from '../../../../../src/core/protocol/configuration.js';
import type { ClusterView, SummarizeOptions } from '../../../../../src/core/inspect/view/cluster-view.js';
import type { NodeProbe } from '../../../../../src/core/nodes/node-probe.js';
import { restartSafety } from '../../../../../src/core/inspect/view/nodes/restart-safety.js';
import type { Entry, NodeView, Presence } from '../../../../../src/core/protocol/types.js';

const hash = (letter: string, height: number) => `${letter}${height}`.padEnd(64, '0');

/** A record that was written a moment ago, by a sequencer with a lease of 3 s and a block every second. */
const announced = (id: string, role: Presence['role'], more: Partial<Presence> = {}): Presence => ({
  id,
  role,
  height: 9,
  version: '1',
  url: '',
  pid: 7,
  configDigest: 'd1',
  pttlMs: 2900,
  ...more,
  extra: { ready: 'yes', ttlMs: '3000', blockTimeMs: '1000', recordTtlMs: '3000', ...more.extra },
});

const AS_BEFORE = expect.stringMatching(/all flags that it had.*: seq run --again --store DIR$/) as string;
const AGAIN = 'start each sequencer on its host, by its service or else by hand: seq run --again --store DIR';
const retyped = (command: string) =>
  expect.stringMatching(new RegExp(`all flags that it had.*: ${command}$`)) as string;

function node(word: string, index: number): NodeProbe {
  const id = `r${index + 1}`;
  const base = { id, url: `redis://127.0.0.1:${7000 + index}`, rttMs: 1, askedAt: 0 };
  if (word === 'hung')
    return { ...base, reply: { outcome: 'unknown', step: 'call', cause: 'no answer', late: 'once', limitMs: 100 } };
  if (word === '?') return { ...base, reply: { outcome: 'unknown', step: 'call', cause: 'no reply', limitMs: 100 } };
  if (word === 'full')
    return { ...base, reply: { outcome: 'unknown', step: 'connect', cause: '', kind: 'client-limit' } };
  if (word === '!')
    return {
      ...base,
      reply: { outcome: 'refused', reason: 'NOAUTH', detail: { message: 'Authentication required.' } },
    };
  if (word === 'L')
    return { ...base, reply: { outcome: 'refused', reason: 'LOADING', detail: { message: 'LOADING data' } } };
  const blank: NodeView = {
    head: 0,
    headEpoch: 0,
    headHash: '',
    floor: 0,
    floorHash: '',
    admission: 'pristine',
    admissionWhy: '',
    cluster: '',
    node: '',
    incarnation: '',
    pending: '',
    config: '',
    admittedRunId: '',
    runId: `run${index}`,
    lock: null,
    epoch: 0,
    claimant: '',
    length: 0,
    hold: null,
    handover: null,
    request: null,
    sequencers: [],
    timeMs: 1_000_000,
    info: {},
  };
  const answer = (view: NodeView): NodeProbe => ({
    ...base,
    reply: { outcome: 'accepted', incarnation: view.incarnation, value: view },
  });
  if (word === '.') return answer(blank);
  if (word === '*')
    return answer({ ...blank, admission: 'bootstrap', pending: 'bootstrap:aa', cluster: 'c.1', node: id });
  const match = /^(?:(-)|([a-z]):)?([a-z])(\d+)@(\d+)(r?)(f?)(?:e(\d+))?(?:p([a-z]))?$/.exec(word);
  if (match === null) throw new Error(`bad word ${word}`);
  const [, free, other, letter = '', height = '', epoch = '', restarted, foreign, nodeEpoch, parent] = match;
  const owner = `seq-${other ?? 'a'}/0123456789abcdef`;
  const head = Number(height);
  const view: NodeView = {
    ...blank,
    admission: foreign ? 'foreign' : restarted ? 'restarted' : 'admitted',
    cluster: foreign ? 'other.1' : 'c.1',
    node: id,
    incarnation: 'boot',
    admittedRunId: `run${index}`,
    head,
    headEpoch: head === 0 ? 0 : Number(epoch),
    headHash: head === 0 ? hash('g', 0) : hash(letter, head),
    floor: 0,
    floorHash: hash('g', 0),
    length: head,
    epoch: Number(nodeEpoch ?? epoch),
    claimant: owner,
    lock: free || restarted ? null : { owner, pttlMs: 2500 + index },
    sequencers: [announced('seq-a', 'leader'), announced('seq-b', 'follower')],
  };
  const entry: Entry = {
    height: head,
    epoch: Number(epoch),
    hash: view.headHash,
    parent: hash(parent ?? 'x', head - 1),
    timestamp: 1,
    owner,
    size: 0,
  };
  return {
    ...answer(view),
    headEntry: {
      outcome: 'accepted',
      incarnation: 'boot',
      value: { entries: head > 0 ? [entry] : [], damaged: [], lastId: '' },
    },
  };
}

/** The configuration of a cluster of these nodes, known by every node that was admitted to it, or by one of them. */
function knows(words: string, members: string, by?: string, producer = ''): NodeProbe[] {
  const list = members.split(' ').map((id, at) => ({ id, incarnation: 'boot', url: `redis://127.0.0.1:${7000 + at}` }));
  const first = firstConfiguration(list);
  const config = configurationText({ ...first, settings: { ...first.settings, level: 5, producer } });
  return words.split(' ').map((word, at) => {
    const probe = node(word, at);
    const view = probe.reply.outcome === 'accepted' ? probe.reply.value : null;
    if (view?.cluster === 'c.1' && (by === undefined || by === probe.id)) view.config = config;
    return probe;
  });
}

const show = (words: string, options = {}) => {
  const view = summarize(words.split(' ').map(node), options);
  const committed =
    view.committed === null ? 'none' : `${view.committed.hash?.slice(0, 1) ?? '?'}${view.committed.height}`;
  return {
    view,
    line:
      `${view.verdict} ${view.reasonCode} ` +
      `leader=${view.leader === null ? '-' : `${view.leader.id}@${view.leader.epoch}/${view.leader.nodes.length}`} ` +
      `committed=${committed} margin=${view.margin}`,
  };
};

interface Said extends SummarizeOptions {
  sequencers: Presence[];
  /** How long ago, in ms, each of these was last seen. */
  absent?: Record<string, number>;
  /** How long ago, in ms, the store of each of these was declared lost. */
  forgotten?: Record<string, number>;
  /** What is left of each node's lock; -1: it never expires. */
  locks?: readonly number[];
}
const said = (sequencers: Presence[], more: Omit<Said, 'sequencers'> = {}): Said => ({ sequencers, ...more });

/** The same words, with what the sequencers say and how long the locks last. */
function shown(words: string, { sequencers, absent = {}, forgotten = {}, locks = [], ...options }: Said): ClusterView {
  const probes = words.split(' ').map(node);
  probes.forEach((probe, at) => {
    if (probe.reply.outcome !== 'accepted') return;
    const view = probe.reply.value;
    view.sequencers = sequencers;
    view.absent = Object.entries(absent).map(([id, ago]) => ({ id, seenAtMs: view.timeMs - ago }));
    view.forgotten = Object.entries(forgotten).map(([id, ago]) => ({ id, atMs: view.timeMs - ago }));
    if (view.lock !== null && locks[at] !== undefined) view.lock.pttlMs = locks[at];
  });
  return summarize(probes, options);
}

const leads = announced('seq-a', 'leader');
const rests = { ...leads, extra: { ...leads.extra, restMs: '1500' } };
/** A leader that publishes its view of the nodes, and cannot reach these. */
const leadsWithout = (nodes: string[], code = 'TIMEOUT'): Presence => {
  const nodeProblems = JSON.stringify(nodes.map((id) => ({ node: id, kind: 'unreachable', code, detail: '' })));
  return announced('seq-a', 'leader', { extra: { nodeProblems } });
};
const waits = announced('seq-b', 'follower');
const HOUR = 3_590_000;
const SET_BACK = { earlier: { committed: null, pending: null, announced: { id: 'seq-b', height: 12 } } };
const SET_BACK_TEXT = 'the nodes were rolled back; seq-b has block 12, but no node has a block above 9';

test('inspect: the leader finds an unknown server at the old address of a node → the cause of NODE_DOWN', () => {
  const { findings } = shown('x9@3 x9@3 ?', said([leadsWithout(['r3'], 'ADDRESS_UNCONFIRMED')]));
  expect(findings).toMatchObject([{ code: 'NODE_DOWN', cause: { code: 'ADDRESS_UNCONFIRMED' } }]);
});

test.each([
  ['no sequencer runs', []],
  ['the sequencer is not ready', [announced('seq-b', 'follower', { extra: { ready: 'no', why: 'its child' } })]],
])('inspect: no leader, different epochs, and %s → epoch heal is the last step', (_, sequencers) => {
  const { next } = shown('-x9@3 -x9@3 -x9@2', said(sequencers));
  expect(next.length).toBeGreaterThan(1);
  expect(next.at(-1)).toMatchObject({ command: 'epoch heal' });
});

describe('inspect: is the leader alive, can anybody take over, can these locks be leases?', () => {
  // prettier-ignore
  test.each([
    // the lease: renewed with every block, a second apart
    ['x9@3 x9@3 x9@3', said([leads, waits], { locks: [2400, 2400, 2400] }), 'OK OK restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads, waits], { locks: [500, 500, 500] }), 'WARN LEASE_CLOSING restart=no'],
    ['x9@3 x9@3 x9@3', said([leads, waits], { locks: [500, 2400, 2400] }), 'OK OK restart=yes'],
    // a lane of a fleet that rests: renewed a second and a half apart
    ['x9@3 x9@3 x9@3', said([rests, waits], { locks: [1400, 1400, 1400] }), 'OK OK restart=yes'],
    ['x9@3 x9@3 x9@3', said([rests, waits], { locks: [700, 700, 700] }), 'WARN LEASE_CLOSING restart=no'],
    // the holder announces nothing: its record is old, gone, or later than any record can be
    ['x9@3 x9@3 x9@3', said([announced('seq-a', 'leader', { pttlMs: 900 }), waits], { locks: [500, 500, 500] }), 'CRIT LEADER_SILENT restart=no'],
    ['x9@3 x9@3 x9@3', said([waits], { absent: { 'seq-a': 4000 }, locks: [500, 500, 500] }), 'CRIT LEADER_SILENT restart=no'],
    ['x9@3 x9@3 x9@3', said([waits], { locks: [2900, 2900, 2900] }), 'WARN LEADER_SILENT restart=no'],
    ['x9@3 x9@3 x9@3', said([]), 'CRIT LEADER_SILENT restart=no'],
    ['x9@3 x9@3 x9@3', said([announced('seq-a', 'leader', { pttlMs: HOUR }), waits], { locks: [500, 500, 500] }), 'CRIT LEADER_SILENT restart=no'],
    // locks that no lease explains: with one owner, with two, with none left to say how long a lease is
    ['x9@3 x9@3 -x9@3', said([leads, waits], { locks: [HOUR, HOUR] }), 'CRIT LOCK_STUCK restart=no'],
    ['x9@3 b:x9@3 -x9@3', said([waits], { locks: [HOUR, HOUR] }), 'CRIT LOCK_STUCK restart=no'],
    ['x9@3 b:x9@3 c:x9@3', said([waits], { locks: [HOUR, -1, 100] }), 'CRIT LOCK_STUCK restart=no'],
    ['x9@3 x9@3 x9@3', said([leads, waits], { locks: [-1, -1, -1] }), 'CRIT LOCK_STUCK restart=no'],
    ['x9@3 x9@3 ?', said([leads, waits], { locks: [HOUR, HOUR] }), 'CRIT LOCK_STUCK restart=no'],
    // a stuck lock on one node keeps nobody from leading, but that node takes no block
    ['x9@3 x9@3 b:x9@3', said([leads, waits], { locks: [2500, 2500, HOUR] }), 'WARN LOCK_STUCK restart=no'],
    ['-x9@3 -x9@3 b:x9@3', said([waits], { locks: [0, 0, HOUR] }), 'CRIT NO_LEADER restart=no'],
    // two nodes refuse us: only the sequencers can say whether they are refused, too
    ['x9@3 ! !', said([leads, waits]), 'UNKNOWN NODE_DENIED restart=no'],
    ['-x9@3 ! !', said([announced('seq-b', 'follower', { extra: { ready: 'no', why: 'r2: NOAUTH; r3: NOAUTH' } })]), 'CRIT NO_QUORUM restart=no'],
    // this command reaches no quorum, but the leader may
    ['x9@3 ? ?', said([leadsWithout([])]), 'UNKNOWN NODES_UNREACHED restart=no'],
    ['x9@3 hung ?', said([leadsWithout(['r3'])]), 'UNKNOWN NODES_UNREACHED restart=no'],
    ['x9@3 ? ?', said([leadsWithout(['r2', 'r3'])]), 'CRIT NO_QUORUM restart=no'],
    ['x9@3 ? ?', said([leadsWithout([])], { locks: [500] }), 'CRIT NO_QUORUM restart=no'],
    ['x9@3 ? ?', said([{ ...leadsWithout([]), pttlMs: 400 }]), 'CRIT NO_QUORUM restart=no'],
    ['-x9@3 ? ?', said([leadsWithout([])]), 'CRIT NO_QUORUM restart=no'],
    ['x9@3 L L', said([leadsWithout([])]), 'CRIT NO_QUORUM restart=no'],
    ['x9@3 . ?', said([leadsWithout(['r3'])]), 'CRIT NO_QUORUM restart=no'],
    ['full full full', said([]), 'UNKNOWN NODES_UNREACHED restart=no'],
    ['-x9@3 full full', said([waits]), 'CRIT NO_QUORUM restart=no'],
    // an address stands for one sequencer that runs
    ['x9@3 x9@3 x9@3', said([leads, waits].map((one) => ({ ...one, url: 'http://h' }))), 'WARN SAME_ADDRESS restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads, { ...waits, url: 'http://h' }, announced('seq-c', 'stopping', { url: 'http://h' })]), 'OK OK restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads, { ...waits, url: 'http://h' }, announced('seq-c', 'follower', { url: 'http://h', pttlMs: 400 })]), 'OK OK restart=yes'],
    ['x9@3 x9@3 x9@3', said([{ ...leads, url: 'http://h' }, { ...waits, extra: { unreached: 'seq-c,seq-a' } }]), 'WARN LEADER_UNREACHED restart=yes'],
    ['x9@3 x9@3 x9@3', said([{ ...leads, url: 'http://h' }, { ...waits, extra: { unreached: 'seq-c' } }]), 'OK OK restart=yes'],
    ['x9@3 x9@3 x9@3', said([{ ...leads, extra: { producer: 'batch:seq/items/1' } }, { ...waits, url: 'http://h' }]), 'WARN LEADER_UNREACHED restart=yes'],
    ['x9@3 x9@3 x9@3', said([{ ...leads, extra: { producer: 'exec:seq/exec/1' } }, { ...waits, url: 'http://h' }]), 'OK OK restart=yes'],
    // who would take over?
    ['x9@3 x9@3 x9@3', said([leads]), 'OK OK restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads], { absent: { 'seq-b': 42_000 } }), 'WARN NO_STANDBY restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads], { absent: { 'seq-b': 42_000 }, forgotten: { 'seq-b': 9000 } }), 'OK OK restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads], { absent: { 'seq-b': 9000 }, forgotten: { 'seq-b': 42_000 } }), 'WARN NO_STANDBY restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads], { absent: { 'seq-b': 42_000, 'seq-c': 42_000 }, forgotten: { 'seq-b': 9000 } }), 'WARN NO_STANDBY restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads, announced('seq-b', 'follower', { pttlMs: 400 })]), 'WARN NO_STANDBY restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads, announced('seq-b', 'follower', { extra: { ready: 'no', why: 'its store is 90 blocks behind' } })]), 'WARN NO_STANDBY restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads, announced('seq-b', 'stopping')]), 'WARN NO_STANDBY restart=yes'],
    ['x9@3 x9@3 x9@3', said([leads, waits], { absent: { 'seq-c': 42_000 } }), 'OK OK restart=yes'],
  ])('inspect: %s and %o → %s', (words, told, expected) => {
    const view = shown(words, told);
    expect(`${view.verdict} ${view.reasonCode} restart=${restartSafety(view).safe ? 'yes' : 'no'}`).toBe(expected);
  });

  // prettier-ignore
  test.each([
    ['x9@3 x9@3 -x9@3', said([leads, waits], { locks: [HOUR, HOUR] }), 'no sequencer can lead, because the lock is stuck on r1 and r2; the lock of seq-a expires in 60 min, but a lease lasts at most 3.0 s', 'seq stepdown --revoke'],
    ['x9@3 x9@3 b:x9@3', said([leads, waits], { locks: [2500, 2500, -1] }), 'r3 cannot vote; the lock of seq-b never expires, so it was not set by a sequencer', 'seq stepdown --revoke'],
    ['x9@3 x9@3 x9@3', said([leads], { absent: { 'seq-b': 42_000 } }), 'no sequencer can take over if seq-a fails; seq-b was last seen 42.0 s ago', 'seq run --id seq-b --store DIR'],
    ['x9@3 x9@3 x9@3', said([waits], { absent: { 'seq-a': 4000 }, locks: [500, 500, 500] }), 'the leader seq-a has sent no heartbeat for 4.0 s; it last renewed its lease 2.5 s ago; nothing is committed until the lease expires in 0.5 s', 'seq status --watch'],
    ['x9@3 x9@3 x9@3', said([leads, waits], { locks: [500, 500, 500] }), 'seq-a has not renewed its lease for 2.5 s; a renewal is due every 1.0 s, and the lease expires in 0.5 s', 'seq status --watch'],
    ['b:x9@3 -x9@3 -x9@3', said([], { absent: { 'seq-b': 9000 }, locks: [500] }), 'there is no leader; seq-b holds fewer than 2 locks (a lease is expiring)', 'seq run --id seq-b --store DIR'],
    ['-x9@3 -x9@3 -x9@3', said([waits]), 'there is no leader; seq-b is ready and should take over soon', 'seq status --watch'],
    // The record of one that was stopped is there for a while: it does not run.
    ['-x9@3 -x9@3 -x9@3', said([announced('seq-b', 'stopping')]), 'there is no leader; seq-b is stopping', 'seq run --id seq-b --store DIR'],
    ['-x9@3 -x9@3 -x9@3', said([], { absent: { 'seq-c': 42_000 } }), 'there is no leader; no heartbeat from seq-c for 42.0 s', 'seq run --id seq-c --store DIR'],
    ['-x9@3 -x9@3 -x9@3', said([]), 'there is no leader; no sequencer is sending heartbeats', AGAIN],
    // Each says why it cannot, and watching would not help.
    ['-x9@3 -x9@3 -x9@3', said([announced('seq-b', 'follower', { extra: { ready: 'no', why: 'r1: NOAUTH' } })]), 'there is no leader; no sequencer is ready to lead; seq-b is not ready (r1: NOAUTH)', 'give seq-b the user, password and certificates that this command uses; SIGHUP reloads those files'],
    ['-x9@3 -x9@3 -x9@3', said([announced('seq-b', 'follower', { extra: { ready: 'no', why: 'it needs a peer' } })], { absent: { 'seq-c': 42_000 } }), 'there is no leader; no sequencer is ready to lead; seq-b is not ready (it needs a peer); seq-c was last seen 42.0 s ago', 'seq run --id seq-c --store DIR'],
    // A stepdown needs a successor.
    ['x9@3 x9@3 x9@3', said([announced('seq-a', 'leader', { extra: { ready: 'no', why: 'no child' } })], { absent: { 'seq-c': 42_000 } }), 'the leader seq-a cannot produce blocks; no child', 'seq run --id seq-c --store DIR'],
    // A lane is not the cluster: other lanes may stand on the same servers.
    ['. . .', said([]), 'all 3 nodes are empty; this cluster was never initialised, or has lost its data', 'if the cluster had a chain, do not initialise it; pass the stores of its sequencers to seq cluster recover with --store, or start the sequencers if automatic recovery was on'],
    ['. . .', said([], { lane: 'tile-9' }), 'all 3 nodes have no data for lane tile-9; the name is wrong, the lane was never added, or the nodes have lost it', 'seq lane ls'],
    ['. . .', said([], { lane: 'default' }), 'all 3 nodes have no data for lane default; the name is wrong, the lane was never added, or the nodes have lost it', 'if you mean the default lane, omit --lane'],
    ['. . .', said([], { lane: 'solo', absent: { 'seq-b': 42_000 } }), '3 of 3 nodes are empty, but seq-b had blocks from these nodes', 'seq cluster recover --store DIR --dry-run'],
    ['. . .', said([announced('seq-b', 'follower')]), '3 of 3 nodes have lost their data; the chain can be recovered from seq-b', 'seq cluster recover --dry-run'],
    // redis-cli would wait for ever for a server that hangs.
    ['x9@3 x9@3 hung', said([leads, waits]), 'r3 is unreachable (no response within 100 ms)', 'resume the Redis server of r3 (redis://127.0.0.1:7002) if it is paused (kill -CONT), or restart it if it keeps hanging'],
    // Whoever announced the block has it. It leads, or comes back, or its store is lost.
    ['-x9@3 -x9@3 -x9@3', said([announced('seq-b', 'follower')], SET_BACK), `${SET_BACK_TEXT}; it restores the missing blocks when it leads`, 'seq wait --for height=12 --timeout 1m'],
    ['x9@3 x9@3 x9@3', said([leads, waits], SET_BACK), `${SET_BACK_TEXT}; it restores the missing blocks when it leads`, 'seq stepdown --to seq-b'],
    ['-x9@3 -x9@3 -x9@3', said([], SET_BACK), `${SET_BACK_TEXT}; start seq-b again with its store; it restores the missing blocks when it leads`, 'seq run --id seq-b --store DIR'],
    ['-x9@3 -x9@3 -x9@3', said([announced('seq-b', 'follower', { extra: { ready: 'no', why: 'its disk is slow' } })], SET_BACK), `${SET_BACK_TEXT}; seq-b must lead to restore them, but is not ready (its disk is slow)`, 'seq wait --for height=12 --timeout 1m'],
  ])('inspect: %s and %o → what is said, and the command', (words, told, reason, next) => {
    const view = shown(words, told);
    expect([view.reason, stepTexts(view.next)[0]]).toEqual([reason, next]);
  });

  test('inspect: the head is seen on one node, and two refuse us → it is not said to be uncommitted', () => {
    expect(
      shown('x9@3 ! !', said([leads]))
        .findings.map(({ reason }) => reason)
        .join(),
    ).toContain('it is unknown whether block 9 is committed');
  });

  test('inspect: nobody ever ran the default lane → its lanes are named too, and no lane names them', () => {
    const next = (lane: string, words = '-x0@0 -x0@0 -x0@0') =>
      stepTexts(shown(words, said([], { lane })).next, { cluster: { c: 'x' }, lane });
    expect(next('')).toEqual(['seq run --id seq-a --http 127.0.0.1:7070 -c x', 'seq lane ls -c x']);
    expect(next('t1')).toEqual(['seq run --id seq-a --http 127.0.0.1:0 -c x --lane t1']);
    expect(next('', '-x9@3 -x9@3 -x9@3')).toEqual([
      AGAIN,
      retyped('seq run --id ID --store DIR -c x'),
      'seq explain NO_LEADER',
    ]);
  });

  test('inspect: the flags of a dead sequencer are not known → its start is advice, and no command', () => {
    const { next } = shown('-x9@3 -x9@3 -x9@3', said([], { absent: { 'seq-c': 42_000 } }));
    expect(stepFields(next)).toEqual({
      next: ['seq explain NO_LEADER'],
      advice: [
        'seq run --id seq-c --store DIR',
        AS_BEFORE,
        expect.stringContaining('paused, partitioned or denied access'),
      ],
    });
  });

  // prettier-ignore
  test.each([
    ['-x0@0 -x0@0 -x0@0', {}, 'OK OK restart=true'],
    ['-x0@0 -x0@0 ?', {}, 'WARN NODE_DOWN restart=false'],
    ['-x0@0 -x0@0 .', {}, 'WARN NODE_NOT_ADMITTED restart=false'],
    ['-x0@0 ? ?', {}, 'CRIT NO_QUORUM restart=false'],
    ['-x0@0 -x0@0 -x0@0', { absent: [{ id: 'seq-a', seenAtMs: 0 }] }, 'CRIT NO_LEADER restart=false'],
    ['-x0@0 -x0@0 -x0@0', { knowsLocks: undefined }, 'CRIT NO_LEADER restart=false'],
    ['-x9@3 -x9@3 -x9@3', {}, 'CRIT NO_LEADER restart=false'],
  ])('inspect: locks were granted, no sequencer runs, %s and %o → %s', (words, more, expected) => {
    const probes = words.split(' ').map(node);
    for (const { reply } of probes)
      if (reply.outcome === 'accepted') Object.assign(reply.value, { sequencers: [], knowsLocks: true }, more);
    const view = summarize(probes);
    expect(`${view.verdict} ${view.reasonCode} restart=${restartSafety(view).safe}`).toBe(expected);
  });

  test('inspect: whoever holds stuck locks on a quorum does not lead', () => {
    const { leader, leaderKnown } = shown('x9@3 x9@3 ?', said([leads, waits], { locks: [HOUR, HOUR] }));
    expect([leader, leaderKnown]).toEqual([null, true]);
  });

  test.each([
    ['y7@2', 5, 'WARN DIVERGED', 'seq-a will replace the block', 'seq wait --for healthy --timeout 30s'],
    ['y7@3', 3, 'WARN DIVERGED', '', 'seq repair plan'],
    ['x7@3', 3, 'WARN NODE_LAGGING', 'seq-a will backfill it', 'seq wait --for healthy --timeout 30s'],
  ])('inspect: a node behind shows %s, the chain has x7 under epoch %i → %s', (word, epoch, expected, more, next) => {
    const probes = `x9@5 x9@5 ${word}`.split(' ').map(node);
    const there = {
      height: 7,
      epoch,
      hash: hash('x', 7),
      parent: hash('x', 6),
      timestamp: 1,
      owner: 'seq-a/1',
      size: 0,
    };
    probes[2]!.chainAtHead = {
      outcome: 'accepted',
      incarnation: 'boot',
      value: { entries: [there], damaged: [], lastId: '' },
    };
    const view = summarize(probes);
    expect([`${view.verdict} ${view.reasonCode}`, stepTexts(view.next)[0]]).toEqual([expected, next]);
    expect(view.reason).toContain(more);
    if (word.startsWith('y')) expect(view.reason).toContain('at height 7; it holds block y7000000, but x7000000 is committed'); // prettier-ignore
  });

  test.each([
    ['its parent is on the chain', 'x9@5 x9@5 y7@3', 'x', 'WARN DIVERGED'],
    ['its parent is another block, too', 'x9@5 x9@5 y7@3', 'y', 'CRIT CONFLICT'],
    ['a quorum holds it', 'x9@5 y7@3 y7@3', 'x', 'CRIT CONFLICT'],
  ])('inspect: a node behind has another head, and %s (%s, %s) → %s', (_, words, parent, expected) => {
    const read = (own: string, below: string) => {
      const entry = { height: 7, epoch: 3, timestamp: 1, owner: 'seq-a/1', size: 0 };
      const entries = [{ ...entry, hash: hash(own, 7), parent: hash(below, 6) }];
      return { outcome: 'accepted' as const, incarnation: 'boot', value: { entries, damaged: [], lastId: '' } };
    };
    const probes = words.split(' ').map(node);
    Object.assign(probes[2]!, { chainAtHead: read('x', 'x'), headEntry: read('y', parent) });
    const view = summarize(probes);
    expect(`${view.verdict} ${view.reasonCode}`).toBe(expected);
  });

  test.each([
    [
      'it names r2, which counts on another server',
      'run2',
      'r2',
      ['redis-cli -u redis://127.0.0.1:7002 del seq:node:admission'],
    ],
    ['it is r2 itself, at another address', 'run1', 'r2', ['seq config show']],
    ['it names a node that is not there', 'run2', 'r9', ['seq config show']],
  ])('inspect: a foreign server: %s → only a copy is emptied', (_what, runId, names, next) => {
    const probes = 'x9@3 x9@3 x9@3'.split(' ').map(node);
    const views = probes.map(({ reply }) => (reply.outcome === 'accepted' ? reply.value : null));
    views[1]!.runId = 'run1';
    Object.assign(views[2]!, { admission: 'foreign', node: names, runId });
    const found = summarize(probes).findings.find(({ code }) => code === 'NODE_FOREIGN');
    expect(stepTexts(found!.next)).toEqual(next);
  });

  test('inspect: a node has the chain that --anew has replaced → its stream is set aside first', () => {
    const probes = 'x9@3 x9@3 x9@3'.split(' ').map(node);
    const views = probes.map(({ reply }) => (reply.outcome === 'accepted' ? reply.value : null));
    for (const view of views) view!.cluster = 'c_anew_0123abcd.2';
    Object.assign(views[2]!, { admission: 'foreign', cluster: 'c.1' });
    const found = summarize(probes).findings.find(({ code }) => code === 'NODE_FOREIGN');
    expect(stepTexts(found!.next)).toEqual([
      'redis-cli -u redis://127.0.0.1:7002 rename seq:block:stream seq:block:orphans:c.1',
      'redis-cli -u redis://127.0.0.1:7002 del seq:node:admission',
    ]);
  });

  test('inspect: its re-admission is unfinished, and nobody leads → nobody is said to be doing it', () => {
    const of = (words: string) => {
      const probes = words.split(' ').map(node);
      const view = probes[2]!.reply.outcome === 'accepted' ? probes[2]!.reply.value : null;
      Object.assign(view!, { admission: 'admitting', pending: 'nonce', lock: null });
      return summarize(probes).findings.find(({ code }) => code === 'NODE_NOT_ADMITTED')!.reason;
    };
    expect(of('x9@3 x9@3 x9@3')).toContain('its re-admission is not finished; seq-a will re-admit it');
    expect(of('-x9@3 -x9@3 x9@3')).toMatch(/its re-admission is not finished; the next leader will re-admit it$/);
  });
});

test.each([
  ['! ! !', 'UNKNOWN NODE_DENIED', 'the quorum is unknown, because this command cannot log in to r1, r2 and r3; NOAUTH: Authentication required.'], // prettier-ignore
  ['x9@3 ! ?', 'UNKNOWN NODE_DENIED', 'the quorum is unknown, because this command cannot log in to r2; NOAUTH: Authentication required.'], // prettier-ignore
  [
    '! ? ?',
    'CRIT NO_QUORUM',
    'there is no quorum (0 of 3 nodes can vote, 2 needed); r2 and r3 are unreachable (request failed: no reply); r1 rejects requests (NOAUTH: Authentication required.)',
  ],
  // A server that loads its data refuses everybody.
  [
    'L L x9@3',
    'CRIT NO_QUORUM',
    'there is no quorum (1 of 3 nodes can vote, 2 needed); r1 and r2 reject requests (LOADING: data)',
  ],
])('inspect: %s, nodes that refuse → %s', (words, expected, reason) => {
  const { view } = show(words);
  expect([`${view.verdict} ${view.reasonCode}`, view.reason]).toEqual([expected, reason]);
});

test.each([
  ['x9@3r x9@3r x9@3r ?', /^seq cluster recover/],
  ['x9@3r x9@3r ? ?', /^start the Redis servers of r3 .* and r4 /],
])('inspect: %s → a recovery comes first only where enough nodes answer for it', (words, first) => {
  expect(stepTexts(show(words).view.next)[0]).toMatch(first);
});

const ON_R2 = 'redis-cli -u redis://127.0.0.1:7001';
const FORGET_R2 = `${ON_R2} del seq:node:admission`;
const RECOVER = 'seq cluster recover --dry-run';
const RESUME_R2 = expect.stringMatching(/^resume the Redis server of r2 \(redis:\S+:7001\) .*or restart it/) as string;
const COPY = { admission: 'foreign', node: 'r1' } as const;

function withR2(words: string, changes: Partial<NodeView>, cluster = 'c.1'): ClusterView {
  const probes = words.split(' ').map(node);
  for (const { id, reply } of probes) {
    if (reply.outcome !== 'accepted') continue;
    if (reply.value.cluster !== '') reply.value.cluster = cluster;
    if (id === 'r2') Object.assign(reply.value, changes);
  }
  return summarize(probes, { expectedCluster: cluster });
}

test.each<[string, string, Partial<NodeView>, unknown[]]>([
  ['a copy', 'x9@3 x9@3 .', COPY, [FORGET_R2]],
  [
    'a replica of r1',
    'x9@3 x9@3 .',
    { ...COPY, info: { role: 'slave' } },
    [`${ON_R2} replicaof no one`, expect.stringContaining('leave it attached'), FORGET_R2],
  ],
  ['another replica', 'x9@3 x9@3r .', { info: { role: 'slave' } }, [expect.stringContaining('REPLICAOF NO ONE')]],
  [
    'short of replicas',
    'x9@3 x9@3r .',
    { info: { write_refusal: 'NOREPLICAS' } },
    [expect.stringContaining('min-replicas-to-write 0'), expect.stringContaining('reconnect')],
  ],
  ['hanging', 'x9@3r hung .', {}, [RESUME_R2]],
  ['only restarted', 'x9@3 x9@3r .', {}, []],
])('inspect: there is no quorum, and r2 is %s → what brings it back precedes a recovery', (_, words, r2, steps) => {
  expect(stepTexts(withR2(words, r2).next)).toEqual([...steps, RECOVER]);
});

test.each<[string, string, string[]]>([
  ['its own', 'r2', [RECOVER]],
  ['that of r1', 'r1', [`${ON_R2} rename seq:block:stream seq:block:orphans:c.2`, FORGET_R2]],
  ['that of an unknown node', 'r9', ['seq config show']],
])('inspect: r2 has a dump from before a recovery, %s → a recovery is named only if it takes r2', (_, id, steps) => {
  const view = withR2('x9@3 x5@2 x9@3', { admission: 'foreign', node: id, cluster: 'c.2' }, 'c.5');
  expect([view.reasonCode, ...stepTexts(view.next)]).toEqual(['NODE_FOREIGN', ...steps]);
});

test('inspect: r2 is half re-admitted, and r3 hangs → the loss is named, and a terminal shows the remedy', () => {
  const { next, findings } = withR2('x9@3 x9@3 hung', { admission: 'admitting', pending: 'nonce', lock: null });
  expect(bestStep(next).lines.map(({ text }) => text)).toEqual([
    expect.stringMatching(/^resume the Redis server of r3/),
  ]);
  expect(stepTexts(next)).toContain('seq node list --on r3 --node-timeout 5s --timeout 30s');
  expect(findings.find(({ code }) => code === 'NODE_NOT_ADMITTED')!.reason).toContain('had lost its data');
});

describe('inspect: one look at the nodes → verdict, code, leader, committed, margin', () => {
  test.each([
    ['x9@3 x9@3 x9@3', 'OK OK leader=seq-a@3/3 committed=x9 margin=1'],
    ['x9@3', 'OK OK leader=seq-a@3/1 committed=x9 margin=0'],
    ['x9@3 x9@3 x9@3 x9@3', 'OK OK leader=seq-a@3/4 committed=x9 margin=1'],
    ['x9@3 x9@3 x9@3 x9@3 x9@3', 'OK OK leader=seq-a@3/5 committed=x9 margin=2'],
    ['x0@1 x0@1 x0@1', 'OK OK leader=seq-a@1/3 committed=g0 margin=1'],
    // a node away, hanging, or locked up
    ['x9@3 x9@3 ?', 'WARN NODE_DOWN leader=seq-a@3/2 committed=x9 margin=0'],
    ['x9@3 x9@3 !', 'WARN NODE_REFUSED leader=seq-a@3/2 committed=x9 margin=0'],
    ['x9@3 ? ?', 'CRIT NO_QUORUM leader=- committed=x8 margin=-1'],
    ['? ? ?', 'CRIT NO_QUORUM leader=- committed=none margin=-2'],
    // 2 of 4 are half, not a quorum
    ['x9@3 x9@3 ? ?', 'CRIT NO_QUORUM leader=- committed=x8 margin=-1'],
    // lag, and a head between two writes
    ['x9@3 x9@3 x7@3', 'WARN NODE_LAGGING leader=seq-a@3/3 committed=x9 margin=0'],
    ['x9@3 x8@3 x8@3', 'WARN PENDING_BLOCK leader=seq-a@3/3 committed=x8 margin=1'],
    ['x9@3 x8@3 ?', 'WARN NODE_DOWN leader=seq-a@3/2 committed=x8 margin=0'],
    // the same block under two epochs at the head does not add up: 8 is proven, 9 is not
    ['x9@3 x9@2e3 x8@2e3', 'WARN PENDING_BLOCK leader=seq-a@3/3 committed=x8 margin=1'],
    // an orphan where another block is committed
    ['x9@3 x9@3 y9@2e3', 'WARN NODE_ORPHAN leader=seq-a@3/3 committed=x9 margin=1'],
    // broken invariants
    ['x9@3 y9@3 x8@3', 'CRIT CONFLICT leader=seq-a@3/3 committed=x8 margin=1'],
    ['x9@3 z9@2e3py x8@2e3', 'CRIT CONFLICT leader=seq-a@3/3 committed=x8 margin=1'],
    // leadership
    ['-x9@3 -x9@3 -x9@3', 'CRIT NO_LEADER leader=- committed=x9 margin=1'],
    ['x9@3 b:x9@3 -x9@3', 'CRIT NO_LEADER leader=- committed=x9 margin=1'],
    ['x9@3 x9@3 -x9@3', 'WARN NODE_UNLEASED leader=seq-a@3/2 committed=x9 margin=1'],
    ['x9@3 x9@3 -x9@3e7', 'WARN NODE_FENCED leader=seq-a@3/2 committed=x9 margin=1'],
    ['x9@3 x9@3 -x9@3e281474976710656', 'WARN NODE_FENCED leader=seq-a@3/2 committed=x9 margin=0'],
    ['x9@3 x9@3 x9@3e281474976710655', 'WARN NODE_FENCED leader=seq-a@3/2 committed=x9 margin=0'],
    ['x9@3 -x9@3 ?', 'UNKNOWN LEADER_UNKNOWN leader=- committed=x9 margin=0'],
    ['-x9@3 -x9@3 ?', 'CRIT NO_LEADER leader=- committed=x9 margin=0'],
    // memory
    ['x9@3 x9@3 x9@3r', 'WARN NODE_NOT_ADMITTED leader=seq-a@3/2 committed=x9 margin=0'],
    ['x9@3 x9@3r x9@3r', 'CRIT NO_QUORUM leader=- committed=x8 margin=-1'],
    ['x9@3 x9@3 .', 'WARN NODE_NOT_ADMITTED leader=seq-a@3/2 committed=x9 margin=0'],
    // a restarted node's copy proves what is below it and votes for nothing
    ['x9@3 x9@3r x8@3', 'WARN NODE_NOT_ADMITTED leader=seq-a@3/2 committed=x8 margin=0'],
    // never initialised, broken off, other clusters
    ['. . .', 'CRIT NOT_INITIALISED leader=- committed=none margin=-2'],
    ['* * .', 'CRIT NOT_INITIALISED leader=- committed=none margin=-2'],
    ['. . ?', 'CRIT NO_QUORUM leader=- committed=none margin=-2'],
    ['x9@3f x9@3f x9@3f', 'CRIT WRONG_CLUSTER leader=- committed=none margin=-2'],
    ['x9@3f x9@3 x9@3', 'WARN NODE_FOREIGN leader=seq-a@3/2 committed=x9 margin=0'],
    ['x9@3f x9@3 ?', 'CRIT CLUSTER_MIXED leader=- committed=x8 margin=-1'],
  ])('inspect: %s → %s', (words, expected) => {
    expect(show(words).line).toBe(expected);
  });

  test('inspect: a block below a quorum, and copies from before the present members → what makes them pending', () => {
    const pending = (probes: NodeProbe[]) =>
      summarize(probes).findings.find(({ code }) => code === 'PENDING_BLOCK')?.reason;
    expect(pending('-x9@3 -x8@3 -x8@3'.split(' ').map((word, at) => node(word, at)))).toBe(
      'block 9 is uncommitted; it is only on r1 (quorum is 2 of 3)',
    );
    const recovered = knows('-x9@3 -x9@3 -x9@3', 'r1 r2 r3');
    for (const { reply } of recovered)
      if (reply.outcome === 'accepted') reply.value.config = reply.value.config.replace(/^\d+\.\d+/, '4.0');
    expect(pending(recovered)).toBe(
      "block 9 is not confirmed yet; it was written in epoch 3, before the last change of the cluster's configuration, so " +
        'the next leader writes it again',
    );
  });

  test('inspect: an earlier look tells lag and pending from haste', () => {
    const earlier = { committed: { height: 7, hash: hash('x', 7) }, pending: null };
    expect(show('x9@3 x9@3 x7@3', { earlier }).line).toBe('OK OK leader=seq-a@3/3 committed=x9 margin=1');
    expect(show('x9@3 x8@3 x8@3', { earlier }).view.pending).toBeNull();
    const standing = {
      committed: { height: 8, hash: hash('x', 8) },
      pending: { height: 9, hash: hash('x', 9), epoch: 3, nodes: ['r1'], mayBeCommitted: false },
    };
    expect(show('x9@3 x8@3 x8@3', { earlier: standing }).line).toContain('PENDING_BLOCK');
  });

  test('inspect: a silent node could still hold the pending block → said so', () => {
    expect(show('x9@3 x8@3 ?').view.pending?.mayBeCommitted).toBe(true);
    expect(show('x9@3 x8@3 x8@3').view.pending?.mayBeCommitted).toBe(false);
  });

  test('inspect: an exec lane that nobody runs → advice, because only the operator knows the producer', () => {
    const probes = knows('-x9@3 -x9@3 -x9@3', 'r1 r2 r3', undefined, 'exec:seq/exec/1');
    for (const { reply } of probes) if (reply.outcome === 'accepted') reply.value.sequencers = [];
    expect(stepFields(summarize(probes).next)).toEqual({
      next: ['seq explain NO_LEADER'],
      advice: [AGAIN, retyped('seq run --id ID --store DIR --producer exec -- CMD')],
    });
  });

  test('inspect: every bad verdict names a next command, for the cluster that was asked', () => {
    for (const words of ['. . .', 'x9@3 x9@3 ?', '-x9@3 -x9@3 -x9@3', 'x9@3 y9@3 x8@3', 'x9@3 x9@3r x9@3r']) {
      const { view } = show(words);
      expect(view.next.length).toBeGreaterThan(0);
      expect(view.reason).toMatch(/\w/);
    }
    const aim = { cluster: { c: 'lab' } };
    expect(stepTexts(show('. . .').view.next, aim)).toEqual([
      expect.stringMatching(/^if the cluster had a chain.*seq cluster recover/),
      'only if the cluster is new: seq cluster init -c lab',
      'seq explain NOT_INITIALISED',
    ]);
    const unattended = said([]);
    expect(stepTexts(shown('-x9@3 -x9@3 -x9@3', unattended).next, aim)[1]).toEqual(
      retyped('seq run --id ID --store DIR -c lab'),
    );
    const lab = { ...unattended, startSequencers: () => [seq('lab start', 'seq-a')] };
    expect(stepTexts(shown('-x9@3 -x9@3 -x9@3', lab).next, aim)).toEqual(['seq lab start seq-a']);
    expect(stepTexts(show('x9@3 x9@3 ?', { startCommand: (id: string) => seq('lab start', id) }).view.next)).toEqual([
      'seq lab start r3',
    ]);
  });

  test.each(['x9@3', 'x7@3', 'x9@3r', 'x9@3f', '.'])(
    'inspect: the third node shows %s and its server is a replica → that is said',
    (word) => {
      const probes = `x9@3 x9@3 ${word}`.split(' ').map(node);
      if (probes[2]!.reply.outcome === 'accepted') probes[2]!.reply.value.info = { role: 'slave' };
      const view = summarize(probes);
      expect(view.verdict).toBe('WARN');
      expect(view.reason).toContain('its server is a replica and rejects writes');
    },
  );

  test.each([
    ['another process', 'b'.repeat(40), true],
    ['the same process, which was a replica in between', 'a'.repeat(40), false],
  ])('inspect: a node with another run id is %s → called restarted only after a restart', (_, id, hasRestarted) => {
    const probes = 'x9@3 x9@3 x9@3r'.split(' ').map(node);
    const ids = { admittedRunId: `${'a'.repeat(40)}+1`, runId: `${id}+2`, admissionWhy: 'its history changed' };
    if (probes[2]!.reply.outcome === 'accepted') Object.assign(probes[2]!.reply.value, ids);
    expect(summarize(probes).reason.includes('restarted')).toBe(hasRestarted);
  });

  test('inspect: two addresses of one server → SAME_SERVER', () => {
    const probes = 'x9@3 x9@3 x9@3'.split(' ').map(node);
    for (const o of probes.slice(0, 2)) if (o.reply.outcome === 'accepted') o.reply.value.runId = 'same';
    const view = summarize(probes);
    expect([view.verdict, view.reasonCode]).toEqual(['CRIT', 'SAME_SERVER']);
  });

  test(
    'inspect: presence records of all nodes → newest wins, age by the node clock, drift and a leader ' +
      'that cannot produce are said',
    () => {
      const presence = (
        id: string,
        height: number,
        seenAtMs: number,
        more: Record<string, string> = {},
        configDigest = 'd1',
      ) => ({
        id,
        role: 'follower' as const,
        height,
        version: '1',
        url: 'http://127.0.0.1:1',
        pid: 7,
        configDigest,
        pttlMs: 2900,
        extra: { seenAtMs: String(seenAtMs), ...more },
      });
      const probes = 'x9@3 x9@3 x9@3'.split(' ').map(node);
      const views = probes.flatMap((o) => (o.reply.outcome === 'accepted' ? [o.reply.value] : []));
      for (const view of views) view.sequencers = [];
      views[0]!.sequencers = [presence('seq-b', 5, 999_000), presence('seq-a', 9, 999_900)];
      views[1]!.sequencers = [presence('seq-b', 8, 999_500)];
      expect(summarize(probes).sequencers.map((s) => [s.id, s.height, s.lag, s.seenMs])).toEqual([
        ['seq-a', 9, 0, 100],
        ['seq-b', 8, 1, 500],
      ]);
      // A clock that is two hours ahead, by the sequencer's own measure, does not make its record one of this moment.
      views[1]!.sequencers = [presence('seq-b', 8, 999_500 + 7_200_000, { clockOffMs: '7200000' })];
      views[0]!.sequencers = [presence('seq-a', 9, 999_900)];
      expect(summarize(probes).sequencers.map((s) => [s.id, s.seenMs])).toEqual([
        ['seq-a', 100],
        ['seq-b', 500],
      ]);
      views[1]!.sequencers = [presence('seq-b', 8, 999_500, {}, 'd2')];
      expect(summarize(probes).reasonCode).toBe('CONFIG_DRIFT');
      views[0]!.sequencers = [presence('seq-a', 9, 999_900, { ready: 'false', why: 'the producer is starting' })];
      expect(summarize(probes).reasonCode).toBe('LEADER_STALLED');
    },
  );

  test.each([
    ['all agree', [0, 0, 0], {}, []],
    ['one node is ahead', [0, 25 * 3_600_000, 0], {}, ["r2: the clock of r2 is 25 h ahead of the median of the nodes' clocks"]], // prettier-ignore
    ['one node is behind', [0, 0, -200_000], {}, ["r3: the clock of r3 is 3 min behind the median of the nodes' clocks"]], // prettier-ignore
    ['a sequencer says so of itself', [0, 0, 0], { clockOffMs: '-9000' }, [": the clock of sequencer seq-b is 9 s behind the median of the nodes' clocks"]], // prettier-ignore
  ] as const)('inspect: clocks, %s → CLOCK_OFF by name', (_what, aheadMs, extra, expected) => {
    const probes = 'x9@3 x9@3 x9@3'.split(' ').map(node);
    probes.forEach((o, i) => {
      if (o.reply.outcome !== 'accepted') return;
      const view = o.reply.value;
      view.timeMs += aheadMs[i]!;
      view.sequencers = [announced('seq-a', 'leader'), announced('seq-b', 'follower', { extra })];
    });
    const { verdict, findings } = summarize(probes);
    expect(findings.map(({ nodes, reason }) => `${nodes.join()}: ${reason}`)).toEqual(expected);
    expect(verdict).toBe(expected.length === 0 ? 'OK' : 'WARN');
  });

  test.each([
    ['x9@3 x9@3 x9@3', 'WARN HELD'],
    ['? -x9@3 -x9@3', 'CRIT NO_LEADER'],
  ])(
    'inspect: %s, and a failover pause (seq hold) is still set on r3 alone → %s, with the node and the command',
    (words, verdict) => {
      const probes = words.split(' ').map(node);
      const { reply } = probes[2]!;
      if (reply.outcome === 'accepted') reply.value.hold = { by: 'ann', reason: 'upgrade', pttlMs: 5000 };
      const view = summarize(probes);
      expect([`${view.verdict} ${view.reasonCode}`, stepTexts(view.next), restartSafety(view).safe]).toEqual([
        verdict,
        ['seq resume'],
        false,
      ]);
      expect(view.reason).toContain('a failover pause (seq hold) is still set on r3');
    },
  );

  test('inspect: a hold on a quorum → said, and named as the cause when nobody leads', () => {
    const probes = '-x9@3 -x9@3 -x9@3'.split(' ').map(node);
    for (const o of probes)
      if (o.reply.outcome === 'accepted') o.reply.value.hold = { by: 'ann', reason: 'upgrade', pttlMs: 5000 };
    const view = summarize(probes);
    expect([view.reasonCode, stepTexts(view.next)[0]]).toEqual(['NO_LEADER', 'seq resume']);
  });
});

describe('inspect: the nodes know who the members are → the list decides nothing', () => {
  const shown = (probes: NodeProbe[], expectedCluster = '') => {
    const view = summarize(probes, { expectedCluster });
    const committed =
      view.committed === null ? 'none' : `${view.committed.hash?.slice(0, 1) ?? '?'}${view.committed.height}`;
    return (
      `${view.verdict} ${view.reasonCode} ${view.answered}/${view.configured} quorum=${view.quorum} ` +
      `margin=${view.margin} leader=${view.leader?.id ?? '-'} committed=${committed} ` +
      view.nodes.map((row) => `${row.id}:${row.state}`).join(' ')
    );
  };
  test.each([
    // one of three is named: its head is no committed block, the one below it is
    ['x9@3', 'r1 r2 r3', 'CRIT NO_QUORUM 1/3 quorum=2 margin=-1 leader=- committed=x8 r1:OK r2:DOWN r3:DOWN'],
    // two of five, which would be a quorum of a list of two
    [
      'x9@3 x9@3',
      'r1 r2 r3 r4 r5',
      'CRIT NO_QUORUM 2/5 quorum=3 margin=-1 leader=- committed=x8 r1:OK r2:OK r3:DOWN r4:DOWN r5:DOWN',
    ],
    ['x9@3 x9@3', 'r1 r2 r3', 'WARN NODE_DOWN 2/3 quorum=2 margin=0 leader=seq-a committed=x9 r1:OK r2:OK r3:DOWN'],
    ['x9@3 x9@3 x9@3', 'r1 r2 r3', 'OK OK 3/3 quorum=2 margin=1 leader=seq-a committed=x9 r1:OK r2:OK r3:OK'],
    // five in the list, three in the cluster: the two that are empty, or agree on another block, count for nothing
    [
      'x9@3 x9@3 x9@3 . .',
      'r1 r2 r3',
      'WARN NOT_MEMBER 3/3 quorum=2 margin=1 leader=seq-a committed=x9 r1:OK r2:OK r3:OK r4:STRANGER r5:STRANGER',
    ],
    [
      '? ? y9@4 y9@4 y9@4',
      'r1 r2 r3',
      'CRIT NO_QUORUM 1/3 quorum=2 margin=-1 leader=- committed=x8 r1:DOWN r2:DOWN r3:OK r4:STRANGER r5:STRANGER',
    ],
    [
      'x9@3 x9@3 ? ?',
      'r1 r2 r3',
      'WARN NODE_DOWN 2/3 quorum=2 margin=0 leader=seq-a committed=x9 r1:OK r2:OK r3:DOWN r4:STRANGER',
    ],
    // too few answers to call the silent ones strangers: whose nodes these are is open
    ['? ? x9@3', 'r3', 'CRIT NO_QUORUM 1/3 quorum=2 margin=-1 leader=- committed=x8 r1:DOWN r2:DOWN r3:OK'],
    // another cluster's node among ours is foreign, as ever
    [
      'x9@3 x9@3 x9@3f',
      'r1 r2 r3',
      'WARN NODE_FOREIGN 3/3 quorum=2 margin=0 leader=seq-a committed=x9 r1:OK r2:OK r3:FOREIGN',
    ],
  ])('inspect: %s, a cluster of %s → %s', (words, members, expected) =>
    expect(shown(knows(words, members))).toBe(expected),
  );

  test('inspect: one node knows it, the others do not yet → it counts', () =>
    expect(shown(knows('x9@3 x9@3', 'r1 r2 r3 r4 r5', 'r2'))).toMatch(/^CRIT NO_QUORUM 2\/5 quorum=3/));

  test('inspect: of two configurations the later one counts', () => {
    const probes = knows('x9@3 x9@3 x9@3', 'r1 r2');
    const later = firstConfiguration(
      ['r1', 'r2', 'r3'].map((id) => ({ id, incarnation: 'boot', url: 'redis://h' })),
      undefined,
      3,
    );
    if (probes[2]?.reply.outcome === 'accepted') probes[2].reply.value.config = configurationText(later);
    expect(shown(probes)).toMatch(/^OK OK 3\/3 quorum=2/);
  });

  test('inspect: a server whose data another one has replaced → no vote, and it says why', () => {
    const probes = knows('x9@3 x9@3 x9@3', 'r1 r2 r3');
    const members = ['r1', 'r2', 'r3'].map((id) => ({
      id,
      incarnation: id === 'r3' ? 'new' : 'boot',
      url: 'redis://h',
    }));
    const later = firstConfiguration(members, undefined, 3);
    if (probes[0]?.reply.outcome === 'accepted') probes[0].reply.value.config = configurationText(later);
    expect(shown(probes)).toMatch(/^WARN NODE_NOT_ADMITTED 3\/3 quorum=2 margin=0 .* r1:OK r2:OK r3:OUT$/);
    expect(summarize(probes).nodes[2]!.note).toContain('r3 was replaced or re-admitted');
  });

  test('inspect: nodes of two clusters in equal number → neither one is taken for the whole', () => {
    expect(shown(knows('x9@3 x9@3f', 'r1'))).toMatch(/^CRIT CLUSTER_MIXED 2\/2 quorum=2/);
  });
});

/** Nodes with a configuration of this format level, whose views are changed by `edit`. */
function atLevel(words: string, level: number, edit: Partial<NodeView>): NodeProbe[] {
  const probes = knows(words, 'r1 r2 r3');
  for (const { reply } of probes) {
    if (reply.outcome !== 'accepted') continue;
    const known = parseConfiguration(reply.value.config)!;
    Object.assign(
      reply.value,
      { config: configurationText({ ...known, settings: { ...known.settings, level } }) },
      edit,
    );
  }
  return probes;
}

const NO_LOCKS = '-x9@3 -x9@3 -x9@3';
const STOPPED = { sequencers: [], absent: [{ id: 'seq-a', seenAtMs: 900_000 }] };
const STOPPED_FLEET = { sequencers: [], absent: [{ id: 'seq-a', seenAtMs: 900_000, lanes: 'many' as const }] };

test.each<[string, string, number, Partial<NodeView>, string, string | undefined]>([
  ['no known sequencer', NO_LOCKS, 3, { sequencers: [] }, '', 'seq cluster upgrade'],
  ['a stopped sequencer', NO_LOCKS, 3, STOPPED, '', 'seq cluster upgrade'],
  ['a lane of its own', NO_LOCKS, 3, STOPPED, 'x', 'seq cluster upgrade --lane x'],
  ['a lane of a fleet', NO_LOCKS, 4, STOPPED_FLEET, 'x', 'seq cluster upgrade'],
  ['the current level', NO_LOCKS, 5, STOPPED, '', undefined],
  ['no quorum', '-x9@3 ? ?', 3, STOPPED, '', undefined],
  ['a sequencer that is about to lead', NO_LOCKS, 3, {}, '', undefined],
])(
  'inspect: the upgrade precedes a step that the format level refuses, %s',
  (_name, words, level, edit, lane, first) => {
    const lines = summarize(atLevel(words, level, edit), { lane }).next.map((step) => stepLine(step, { lane }).text);
    if (first === undefined) expect(lines.join()).not.toContain('cluster upgrade');
    else expect(lines[0]).toBe(first);
  },
);

test.each([
  [3, ['START_BLOCKED']],
  [5, []],
])('inspect: a FORMAT_TOO_LOW report at format level %i → %j', (level, codes) => {
  const text = JSON.stringify({ id: 'old', state: 'exited', code: 'FORMAT_TOO_LOW' });
  const { notices } = summarize(atLevel(NO_LOCKS, level, { ...STOPPED, startReports: [{ ageMs: 5, text }] }));
  expect(notices.map(({ code }) => code)).toEqual(codes);
});

// The lease was renewed 499 ms ago.
test.each<[Presence['role'], number, boolean]>([
  ['follower', 600, false],
  ['promoting', 600, false],
  ['follower', 100, true],
  ['leader', 600, true],
])('inspect: the holder was an unready %s %i ms ago → LEADER_STALLED is %s', (role, ageMs, isStalled) => {
  const extra = { ready: 'false', seenAtMs: String(1_000_000 - ageMs) };
  const view = summarize(atLevel('x9@3 x9@3 x9@3', 5, { sequencers: [announced('seq-a', role, { extra })] }));
  expect(view.reasonCode).toBe(isStalled ? 'LEADER_STALLED' : 'OK');
});
