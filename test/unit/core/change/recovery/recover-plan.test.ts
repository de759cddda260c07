// What a cluster below its quorum goes on with, row by row. A node is `state head`, e.g. `r 5`: restarted, blocks
// 1…5; `r 5b`: another block 5; `r 5b@7`: of epoch 7 (1 otherwise); `w`: wiped; `-`: silent; `a`: admitted; `m`:
// marked by a recovery that was broken off; `p`: being filled again by a leader. docs/PROTOCOL.md section 8.
import { describe, expect, test } from 'vitest';
import type { Chain, Evidence, NodeEvidence, StoreEvidence } from '../../../../../src/core/change/recovery/evidence.js';
import { dataLossOf } from '../../../../../src/core/change/recovery/data-loss.js';
import { decideRecovery } from '../../../../../src/core/change/recovery/plan.js';
import { evidenceOf } from '../../../../../src/core/change/recovery/roster-evidence.js';
import { twoChainsText } from '../../../../../src/core/change/recovery/two-chains.js';
import { EMPTY_ROSTER } from '../../../../../src/core/protocol/roster.js';
import type { NodeView, Presence } from '../../../../../src/core/protocol/types.js';

const hash = (height: number, fork = ''): string =>
  `${height.toString(16).padStart(8, '0')}${fork === '' ? '0' : fork}`.padEnd(64, '0');

function chain(head: number, fork: string, epoch: number, floor = 0, forkFrom = head): Chain {
  const links = Array.from({ length: head - floor }, (_, i) => {
    const height = floor + 1 + i;
    const mine = (at: number): string => hash(at, at >= forkFrom ? fork : '');
    return { height, hash: mine(height), parent: mine(height - 1), epoch: height === head ? epoch : 1 };
  });
  return { floor, floorHash: hash(floor), links };
}

function node(id: string, text: string): NodeEvidence {
  const base = { id, url: `redis://${id}`, chain: null, why: '' };
  const [state, what = ''] = text.split(' ');
  if (state === '-') return { ...base, view: null, why: 'no answer at connect' };
  const admission = {
    r: 'restarted',
    a: 'admitted',
    w: 'pristine',
    d: 'damaged',
    m: 'foreign',
    f: 'foreign',
    p: 'admitting',
  }[state!] as NodeView['admission'];
  const cluster = state === 'w' ? '' : state === 'm' ? 'c.2' : state === 'f' ? 'x.1' : 'c.1';
  const view = {
    admission,
    admissionWhy: '',
    cluster,
    node: state === 'w' ? '' : id,
    incarnation: 'n0',
    config: '',
    timeMs: 0,
    pending: state === 'm' ? 'rec-1' : state === 'p' ? 'aa-1' : '',
    runId: `run-${id}`,
    epoch: 9,
    head: 0,
    headEpoch: 0,
    headHash: '',
    length: 0,
    sequencers: [],
  } as unknown as NodeView;
  const parts = /^(\d+)(?:\.\.(\d+))?([a-z]?)(?:@(\d+))?(?:from(\d+))?$/.exec(what);
  if (!parts) return { ...base, view: { ...view, epoch: state === 'w' ? 0 : 9 }, why: 'it is empty' };
  const [, first, second, fork, epoch, from] = parts;
  const head = Number(second ?? first);
  return {
    ...base,
    view: { ...view, headHash: hash(head, fork) },
    chain: chain(head, fork!, Number(epoch ?? 1), second === undefined ? 0 : Number(first), Number(from ?? head)),
  };
}

function store(text: string, at: number): StoreEvidence {
  const found = node('s', `r ${text}`);
  return { id: `seq-${at}`, url: 'http://s', cluster: 'c.1', chain: found.chain, why: '' };
}

type Row = [situation: string, nodes: string[], stores: string[], outcome: string, doubts: RegExp[]];
const ROWS: Row[] = [
  ['power cut, all alike', ['r 5', 'r 5', 'r 5'], [], 'c.2 e10 5:keep,keep,keep', []],
  ['power cut, one block was under way on one node', ['r 6', 'r 5', 'r 5'], [], 'c.2 e10 6:keep,fill,fill', []],
  ['power cut, one block was under way on two', ['r 6', 'r 6', 'r 5'], ['5'], 'c.2 e10 6:keep,keep,fill', []],
  [
    'an orphan at the lowest height that the others show, a store knows its parent',
    ['r 5..9', 'r 5..9', 'r 5b'],
    ['9'],
    'c.2 e10 9:keep,keep,refill',
    [],
  ],
  [
    'the same, and no store reaches below',
    ['r 5..9', 'r 5..9', 'r 5b'],
    ['5..9'],
    'c.2 e10 9:keep,keep,refill',
    [/r3 CONTRADICTS/],
  ],
  ['a later term replaced the block under way', ['r 6b@2', 'r 6', 'r 5'], [], 'c.2 e10 6:keep,refill,fill', []],
  ['an orphan below what the others prove', ['r 7', 'r 7', 'r 6b@3'], [], 'c.2 e10 7:keep,keep,refill', []],
  ['hasty rolling restart, one still admitted', ['a 5', 'r 5', 'r 5'], ['5'], 'c.2 e10 5:keep,keep,keep', []],
  ['windows differ', ['r 2..6', 'r 6', 'r 1..6'], [], 'c.2 e10 6:keep,keep,keep', []],
  ['never written to', ['r 0', 'r 0', 'r 0'], [], 'c.2 e10 0:keep,keep,keep', []],
  ['an earlier recovery was broken off after its marks', ['m 5', 'm 5', 'r 5'], [], 'c.3 e10 5:keep,keep,keep', []],
  [
    'power cut while a leader lived: it had begun to fill one',
    ['p 3', 'r 5', 'r 5'],
    ['5'],
    'c.2 e10 5:fill,keep,keep',
    [],
  ],
  [
    'two of three were being filled',
    ['p 3', 'p 5', 'r 5'],
    ['5'],
    'c.2 e10 5:fill,keep,keep',
    [/r1 is 2 blocks behind/, /r2 had lost its data/],
  ],
  ['one node silent', ['r 5', 'r 5', '-'], [], 'c.2 e10 5:keep,keep,left-out', [/r3 did not respond/]],
  ['one node wiped', ['r 5', 'r 5', 'w'], [], 'c.2 e10 5:keep,keep,refill', [/r3 holds no usable blocks/]],
  [
    'two nodes wiped',
    ['r 5', 'w', 'w'],
    ['5'],
    'c.2 e10 5:keep,refill,refill',
    [/r2 holds no usable blocks/, /r3 holds no usable blocks/],
  ],
  ['one node far behind', ['r 9', 'r 9', 'r 5'], [], 'c.2 e10 9:keep,keep,fill', [/r3 is 4 blocks behind/]],
  [
    'a store is ahead',
    ['r 5', 'r 5', 'r 5'],
    ['7'],
    'c.2 e10 7:fill,fill,fill',
    [/r1 is 2 blocks behind/, /r2 is 2/, /r3 is 2/, /seq-0 is ahead of every node by 2/],
  ],
  ['a store is ahead of two, level with one', ['r 7', 'r 6', 'r 6'], ['7'], 'c.2 e10 7:keep,fill,fill', []],
  [
    'the store decides between two heads',
    ['r 6b@2', 'r 5', 'r 5'],
    ['6'],
    'c.2 e10 6:refill,fill,fill',
    [/r1 holds block .* at height 6, but the chain has/],
  ],
  ['a store contradicts', ['r 6', 'r 6', 'r 6'], ['5b'], 'c.2 e10 6:keep,keep,keep', [/seq-0 CONTRADICTS/]],
  ['two chains', ['r 6', 'r 6', 'r 6bfrom3'], [], 'c.2 e10 6:keep,keep,refill', [/r3 CONTRADICTS/]],
  [
    'two blocks of one epoch at the head',
    ['r 6b', 'r 6', 'r 6'],
    [],
    'c.2 e10 6:keep,refill,refill',
    [/r2 holds block .*, but the chain has/, /r3 holds block .*, but the chain has/],
  ],
  [
    'a server of another cluster',
    ['r 5', 'r 5', 'f 5'],
    [],
    'c.2 e10 5:keep,keep,left-out',
    [/r3 holds data of another node or cluster/],
  ],
  [
    'everything wiped, a store is left',
    ['w', 'w', 'w'],
    ['3..5'],
    'c.2 e2 5:refill,refill,refill',
    [/r1 holds/, /r2 holds/, /r3 holds/, /ahead of every node/],
  ],
];

describe('recover: evidence → plan', () => {
  test.each(ROWS)('recover: %s → %#', (_, nodes, stores, outcome, doubts) => {
    const evidence: Evidence = {
      nodes: nodes.map((text, at) => node(`r${at + 1}`, text)),
      stores: stores.map(store),
      oldGone: ['r1', 'r2', 'r3'],
    };
    const decision = decideRecovery(evidence, nodes.every((text) => text === 'w') ? '' : 'c.1');
    if (decision.outcome !== 'plan') throw new Error(JSON.stringify(decision));
    const { plan } = decision;
    expect(
      `${plan.cluster} e${plan.epoch} ${plan.top.height}:${plan.nodes.map(({ action }) => action).join(',')}`,
    ).toBe(outcome);
    expect(plan.doubts.length, JSON.stringify(plan.doubts)).toBe(doubts.length);
    doubts.forEach((doubt, at) => expect(plan.doubts[at]!.text).toMatch(doubt));
    // Every node continues with the whole chain, and nothing overwrites what it keeps.
    for (const one of plan.nodes) if (one.action !== 'left-out') expect(one.fillFrom).toBe(one.facts.head + 1);
    expect(plan.digest).toMatch(/^[0-9a-f]{16}$/);
    expect(decideRecovery(evidence, 'c.1')).toMatchObject({ plan: { digest: plan.digest } });
  });

  test.each<[string, string[], string]>([
    ['a quorum is admitted', ['a 5', 'a 5', 'r 5'], 'not-needed'],
    ['too few answer', ['r 5', '-', '-'], 'NO_QUORUM'],
    ['too few of this cluster answer', ['r 5', 'f 5', 'f 5'], 'NO_QUORUM'],
    ['nothing was ever there', ['w', 'w', 'w'], 'NOT_INITIALISED'],
    ['everything damaged', ['d', 'd', 'd'], 'NOTHING_TO_RECOVER_FROM'],
  ])('recover: %s → %s', (_, nodes, expected) => {
    const decision = decideRecovery({ nodes: nodes.map((text, at) => node(`r${at + 1}`, text)), stores: [] }, 'c.1');
    expect(decision.outcome === 'impossible' ? decision.code : decision.outcome).toBe(expected);
  });
});

describe('recover: the nodes agree, and may all lack blocks', () => {
  const DUMP = { info: { aof_enabled: '0' }, absent: [{ id: 'seq-0' }, { id: 'seq-1' }] };
  const MARKED = {
    config:
      '10.0 dedup-ms=1 dedup-items=1 max-block=1024 began=2@25:0123456789abcdef | r1=-@redis://r1 r2=-@redis://r2 r3=-@redis://r3',
  };
  test.each([
    ['dumps, and no store', 'r 5', DUMP, [], ['unread']],
    ['dumps, and only empty stores', 'r 5', DUMP, ['0', '0'], ['unread']],
    ['dumps, and one of two stores', 'r 5', DUMP, ['5'], ['unread']],
    ['dumps, and both stores', 'r 5', DUMP, ['5', '4'], []],
    ['dumps, and an empty store in the place of one', 'r 5', DUMP, ['5', '0'], ['unread']],
    ['dumps, and both stores end below them', 'r 5', DUMP, ['3', '3'], ['unread']],
    ['dumps from before the first block', 'r 0', { ...DUMP, absent: [] }, [], ['unread']],
    ['dumps that name no sequencer any more', 'r 5', { ...DUMP, absent: [] }, [], ['unread']],
    ['append-only files', 'r 5', { ...DUMP, info: { aof_enabled: '1' } }, [], []],
    ['a recovery was interrupted before it had filled them', 'm 5', MARKED, [], ['unread']],
    ['a recovery was interrupted after it had filled them', 'm 25', MARKED, [], []],
  ])('%s → the kinds of doubt', (_, text, more, stores, kinds) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, text));
    for (const one of nodes) Object.assign(one.view!, more);
    const decision = decideRecovery({ nodes, stores: stores.map(store), oldGone: ['r1', 'r2', 'r3'] }, 'c.1');
    expect(decision).toMatchObject({ plan: { doubts: kinds.map((kind) => ({ kind })) } });
  });

  const missedStores = (evidence: Omit<Evidence, 'oldGone'>, named = 'c.1') => {
    const decision = decideRecovery({ ...evidence, oldGone: ['r1', 'r2', 'r3'] }, named);
    if (decision.outcome !== 'plan') throw new Error(JSON.stringify(decision));
    return dataLossOf([{ lane: '', ...decision.plan }]).holders.map(({ source }) => source.split(' ').at(-1));
  };

  test.each([
    ['no store was read', ['r 5', 'r 5', 'r 5'], [], ['seq-0', 'seq-1']],
    ['one store was read', ['r 5', 'r 5', 'r 5'], ['5'], ['seq-1']],
    ['one store was read, and a node is silent', ['-', 'r 5', 'r 5'], ['5'], ['seq-1']],
    ['both stores were read', ['r 5', 'r 5', 'r 5'], ['5', '4'], []],
    ['two nodes are empty', ['w', 'w', 'r 5'], ['5'], ['seq-1']],
    ['two are empty, and no store was read', ['w', 'w', 'r 5'], [], ['seq-0', 'seq-1']],
    ['one is empty, and one silent', ['w', '-', 'r 5'], ['5'], ['seq-1']],
    ['all have lost their newest block', ['r 5', 'r 5', 'r 5'], ['6'], ['seq-1']],
    ['two are empty, and both stores were read', ['w', 'w', 'r 5'], ['5', '5'], []],
  ])('append-only nodes name two sequencers, %s → the stores that may hold more', (_, texts, heads, missed) => {
    const nodes = texts.map((text, at) => node(`r${at + 1}`, text));
    Object.assign(nodes[2]!.view!, { absent: DUMP.absent });
    const stores = heads.map((head, at) => ({ ...store(head, at), owner: `seq-${at}` }));
    expect(missedStores({ nodes, stores })).toEqual(missed);
  });

  test.each([
    ['one store is given', ['5'], [], ['seq-0', 'seq-1']],
    ['the other store is empty', ['5', '0'], [], ['seq-0', 'seq-1']],
    ['both stores are given', ['5', '4'], [], []],
    ['the other store has only lanes of a fleet', ['5'], [{}], []],
  ])(
    'empty nodes refused two sequencers, %s → the stores that may hold more',
    (_, heads, fleetStoresWithout, missed) => {
      const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'w'));
      for (const one of nodes) Object.assign(one.view!, DUMP);
      const stores = heads.map((head, at) => ({ ...store(head, at), id: `/stores/${at}` }));
      expect(missedStores({ nodes, stores, fleetStoresWithout }, '')).toEqual(missed);
    },
  );

  describe.each([
    ['empty nodes', 'w'],
    ['dumps', 'r 5'],
  ])('%s name two sequencers', (_, held) => {
    test.each([
      ['the store of each', ['seq-0', 'seq-1'], []],
      ['one store and its copy', ['seq-0', 'seq-0'], ['seq-1']],
      ['one store, and that of a third sequencer', ['seq-0', 'seq-2'], ['seq-1']],
      ['one store, and one of an earlier release', ['seq-0', undefined], []],
    ])('given: %s → the stores that may hold more', (_, owners, missed) => {
      const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, held));
      for (const one of nodes) Object.assign(one.view!, DUMP);
      const stores = owners.map((owner, at) => ({ ...store('5', at), id: `/stores/${at}`, owner }));
      expect(missedStores({ nodes, stores })).toEqual(missed);
    });
  });

  test.each([
    ['of a fleet', 'many', []],
    ['of this lane alone', undefined, [{ kind: 'unread' }]],
  ])('dumps name a sequencer %s, and a store of its id has only other lanes', (_, lanes, doubts) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'r 5'));
    for (const one of nodes) Object.assign(one.view!, DUMP, { absent: [{ id: 'seq-0' }, { id: 'seq-1', lanes }] });
    const stores = [{ ...store('5', 0), owner: 'seq-0' }];
    const decision = decideRecovery({ nodes, stores, fleetStoresWithout: [{ owner: 'seq-1' }] }, 'c.1');
    expect(decision).toMatchObject({ plan: { doubts } });
  });

  test.each([
    ['the same servers', MARKED.config, ['r1', 'r2'], 'plan'],
    ['the same servers, of which it uses one', MARKED.config, ['r1'], 'OLD_SERVER_SILENT'],
    ['other servers', MARKED.config.replaceAll('//r', '//other'), ['r1', 'r2', 'r3'], 'OLD_SERVER_SILENT'],
  ])('the default lane runs, and the store of a lost lane names %s', (_, config, homeRunsOn, expected) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'w'));
    const decision = decideRecovery({ nodes, stores: [{ ...store('5', 0), config }], homeRunsOn }, '');
    expect(decision.outcome === 'impossible' ? decision.code : decision.outcome).toBe(expected);
  });

  test.each([
    ['w', ['seq-b']],
    ['w', []],
    ['r 5', ['seq-b']],
  ])('nodes "%s", and the unread processes are %j → their stores may hold more', (held, unreadProcesses) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, held));
    expect(missedStores({ nodes, stores: [store('5', 0)], unreadProcesses }, '')).toEqual(unreadProcesses);
  });

  test.each([
    ['seq-0', ['unread']],
    ['seq-1', []],
    [undefined, []],
  ])('dumps, seq-0 was asked, and the owner of a given store is %s → the doubts are %j', (owner, kinds) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'r 5'));
    for (const one of nodes) Object.assign(one.view!, DUMP);
    const stores = [
      { ...store('5', 0), owner: 'seq-0' },
      { ...store('5', 1), id: '/store', owner },
    ];
    const decision = decideRecovery({ nodes, stores, oldGone: ['r1', 'r2', 'r3'] }, 'c.1');
    expect(decision).toMatchObject({ plan: { doubts: kinds.map((kind) => ({ kind })) } });
  });

  test.each([
    ['r 8', [], false],
    ['r 3..8', [], true],
    ['r 3..8', ['2'], true],
    ['r 3..8', ['2', '3'], false],
  ])('nodes with %s and the stores %j → whether none of those could lead', (text, stores, isBeyondStores) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, text));
    expect(decideRecovery({ nodes, stores: stores.map(store) }, 'c.1')).toMatchObject({ plan: { isBeyondStores } });
  });

  test.each([
    ['on', 1, false],
    ['turned off', 2, true],
  ])('dumps, and a roster that is %s → whether the plan may miss a store', (_, switched, mayMissStores) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'r 5'));
    for (const one of nodes) Object.assign(one.view!, DUMP);
    const known = { ...EMPTY_ROSTER, switched, isEveryMemberAway: false };
    const roster = evidenceOf(known, '', { isVouched: false, others: [] });
    const decision = decideRecovery(
      { nodes, stores: ['5', '5'].map(store), roster, oldGone: ['r1', 'r2', 'r3'] },
      'c.1',
    );
    expect(decision).toMatchObject({ plan: { mayMissStores } });
  });

  test('dumps of three generations, and no store → the plan says that stores were not read', () => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'r 5'));
    nodes.forEach((one, at) =>
      Object.assign(one.view!, DUMP, at > 0 && { admission: 'foreign', cluster: `c.${at + 1}` }),
    );
    const decision = decideRecovery({ nodes, stores: [], oldGone: ['r1', 'r2', 'r3'] }, 'c.1');
    expect(decision).toMatchObject({ plan: { mayMissStores: true, doubts: [{ kind: 'unread' }] } });
  });

  test.each([
    ['r1 r2 r3', []],
    ['r1 r2 r3 r4 r5', [expect.stringMatching(/^a store also lists r4, r5 as members/)]],
  ])('empty nodes, and a store that knows the members %s → the doubts about members', (ids, texts) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'w'));
    const members = ids.split(' ').map((id) => `${id}=-@redis://${id}`);
    const config = `3.0 dedup-ms=1 dedup-items=1 max-block=1024 | ${members.join(' ')}`;
    const stores = [{ ...store('5', 0), config }];
    const decision = decideRecovery({ nodes, stores, oldGone: ['r1', 'r2', 'r3'] }, '');
    const doubts = decision.outcome === 'plan' ? decision.plan.doubts : undefined;
    expect(doubts?.filter(({ kind }) => kind !== 'gap').map(({ text }) => text)).toEqual(texts);
  });

  test.each([
    ['r1 r2 r3', []],
    ['r1 r2 new', [expect.stringContaining('r3=redis://new')]],
    ['a b c', []],
  ])('empty nodes, and a store that has them at %s → a warning if only some addresses differ', (hosts, moves) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'w'));
    const members = hosts.split(' ').map((host, at) => `r${at + 1}=-@redis://${host}`);
    const stores = [{ ...store('5', 0), config: `3.0 dedup-ms=1 dedup-items=1 max-block=1024 | ${members.join(' ')}` }];
    expect(decideRecovery({ nodes, stores, oldGone: ['r1', 'r2', 'r3'] }, '')).toMatchObject({ plan: { moves } });
  });

  test('a sequencer runs on dumps of generation 1, with a store of generation 3 → no number is given out again', () => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'r 5'));
    const stores = [{ ...store('7', 0), provenance: { generation: 3, timeUs: '3' } }];
    expect(decideRecovery({ nodes, stores }, 'c.1')).toMatchObject({ plan: { cluster: 'c.4' } });
  });

  test('a store whose damaged journal was accepted → a doubt that names it', () => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'r 5'));
    const decision = decideRecovery({ nodes, stores: [{ ...store('5', 0), isLossAccepted: true }] }, 'c.1');
    const text = expect.stringMatching(/^the store of seq-0 has a damaged journal/) as unknown;
    expect(decision).toMatchObject({ plan: { doubts: [{ kind: 'unread', text }] } });
  });

  test.each([
    [[], /^c\.\d{4,}$/],
    [['5'], /^c\.2$/],
  ])('dumps, and the stores %j → the generation %s', (stores, name) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'r 5'));
    for (const one of nodes) Object.assign(one.view!, DUMP);
    const decision = decideRecovery({ nodes, stores: stores.map(store), oldGone: ['r1', 'r2', 'r3'] }, 'c.1');
    expect(decision).toMatchObject({ plan: { cluster: expect.stringMatching(name) } });
  });
});

describe('recover: which servers end the old generation', () => {
  const CONFIG = '1.0 dedup-ms=1 dedup-items=1 max-block=1024 | r1=n0@redis://r1 r2=n0@redis://r2 r3=n0@redis://r3';
  /** `>`: it is asked at another address than the agreed one. `!`: it has another incarnation than the one that counts. */
  function placed(text: string, at: number): NodeEvidence {
    const one = node(`r${at + 1}`, text.replace(/[>!]/g, ''));
    const view = one.view && {
      ...one.view,
      config: one.view.cluster === '' ? '' : CONFIG,
      incarnation: one.view.cluster === '' ? '' : text.includes('!') ? 'older' : 'n0',
      admittedRunId: one.view.admission === 'admitted' ? one.view.runId : '',
    };
    return { ...one, view, url: text.includes('>') ? `${one.url}-new` : one.url };
  }

  test('a member that nobody asked → it counts as silent', () => {
    const decide = (...texts: string[]) => decideRecovery({ nodes: texts.map(placed), stores: [] }, 'c.1');
    expect(decide('r 5')).toMatchObject({ code: 'NO_QUORUM' });
    expect(decide('r 5', 'r 5')).toMatchObject({
      plan: { doubts: [{ text: expect.stringMatching(/^r3 did not respond/) }] },
    });
  });

  test.each<[string, string[], string[], string]>([
    ['empty at the agreed addresses', ['a 5', 'w', 'w'], [], 'plan'],
    ['empty at new addresses', ['a 5', '>w', '>w'], [], 'r2,r3'],
    ['copies at new addresses', ['r 5', '>r 5', '>r 5'], [], 'r2,r3'],
    ['one copy beside a quorum of the old servers', ['r 5', 'r 5', '>r 5'], [], 'plan'],
    ['one copy, and one node is silent', ['r 5', '-', '>r 5'], [], 'r3'],
    ['the same, and its old server is gone', ['r 5', '-', '>r 5'], ['r3'], 'plan'],
    ['the incarnation that counts, still running, by another name', ['>a 5', 'r 5', '-'], [], 'plan'],
    ['a server that was left behind is admitted', ['a 5', '-', '!a 5'], [], 'r3'],
    ['the same beside a restarted node: no quorum counts', ['a 5', 'r 5', '!a 5'], [], 'plan'],
    ['nobody knows the agreed addresses', ['w', 'w', 'w'], [], 'r1,r2,r3'],
  ])('recover: %s', (_, nodes, oldGone, expected) => {
    const decision = decideRecovery({ nodes: nodes.map(placed), stores: [store('5', 0)], oldGone }, 'c.1');
    expect(decision.outcome === 'impossible' ? decision.nodes?.join() : decision.outcome).toBe(expected);
  });
});

test.each([
  [[9, 9, 2 ** 47], { strayAt: 'redis://r3' }],
  [[9, 9, 2 ** 48 - 1], { strayAt: 'redis://r3' }],
  [[9, 2 ** 40, 2 ** 40], { outcome: 'plan' }],
])('recover: the epochs %j → %j', (epochs, expected) => {
  const nodes = epochs.map((epoch, i) => {
    const one = node(`r${i + 1}`, 'r 5');
    return { ...one, view: { ...one.view!, epoch } };
  });
  expect(decideRecovery({ nodes, stores: [] }, 'c.1')).toMatchObject(expected);
});

test('recover: too few nodes show what they hold → it says why', () => {
  const nodes = [node('r1', 'r 5'), node('r2', '-'), node('r3', '-')];
  expect(decideRecovery({ nodes, stores: [] }, 'c.1')).toMatchObject({
    why: expect.stringContaining('r2: no answer at connect'),
  });
});

test.each([
  { name: 'no store was restored', restoredAt: undefined, first: 'w', cluster: 'c.2' },
  { name: 'a backup was restored', restoredAt: '2020-01-02T00:00:00Z', first: 'w', cluster: 'c.86400' },
  { name: 'it was restored again', restoredAt: '2020-01-02T00:01:00Z', first: 'w', cluster: 'c.86460' },
  { name: 'a node knows the generation', restoredAt: '2020-01-02T00:00:00Z', first: 'r 5', cluster: 'c.2' },
  { name: 'the clock was far behind', restoredAt: '1999-01-01T00:00:00Z', first: 'w', cluster: 'c.2' },
  { name: 'the clock was far ahead', restoredAt: '2100-01-01T00:00:00Z', first: 'w', cluster: 'c.2' },
])('recover: $name → $cluster', ({ restoredAt, first, cluster }) => {
  const nodes = [node('r1', first), node('r2', 'w'), node('r3', 'w')];
  const evidence = { nodes, stores: [store('5', 0)], oldGone: ['r1', 'r2', 'r3'] };
  const restoredAtMs = restoredAt === undefined ? 0 : Date.parse(restoredAt);
  expect(decideRecovery({ ...evidence, restoredAtMs }, '')).toMatchObject({ plan: { cluster } });
});

describe('the generation after a recovery, where automatic recovery is agreed', () => {
  const config = (more = ''): string =>
    `5.0 dedup-ms=1 dedup-items=1 max-block=1024 auto-recover=on ${more}| r1=n0@redis://r1`;
  function planned(evidence: Omit<Evidence, 'nodes'>, servers = 'run') {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'w'));
    for (const { id, view } of nodes) view!.runId = `${servers}${id}`;
    const decision = decideRecovery({ ...evidence, nodes, oldGone: ['r1', 'r2', 'r3'] }, '');
    if (decision.outcome !== 'plan') throw new Error(JSON.stringify(decision));
    return decision.plan;
  }

  test('a restored store alone → far above those that its backup may have missed, and another one each time', () => {
    const restored = { stores: [{ ...store('5', 0), config: config() }] };
    const { cluster } = planned(restored);
    expect(Number(cluster.split('.')[1])).toBeGreaterThan(1000);
    expect(planned(restored).cluster).toBe(cluster);
    expect(planned(restored, 'other').cluster).not.toBe(cluster);
  });

  test('one store has noted a lossless generation, and none has its settings yet → clients still cross both', () => {
    const stores = [
      { ...store('5', 0), config: config() },
      { ...store('5', 1), cluster: 'c.2', config: config('lossless=1-2 ') },
    ];
    const roster = { isVouched: true, givenUp: 2, least: undefined, home: '', others: [] };
    for (const order of [stores, stores.toReversed()])
      expect(planned({ stores: order, roster })).toMatchObject({
        cluster: 'c.3',
        configuration: { settings: { lossless: '1-3' } },
      });
  });
});

describe('recover: chains rank by generation, then by height', () => {
  /** `G+` is proven, and began at time G unless `tT` says otherwise; `G?` is not. `!`: only its head is posted. */
  function ranked(text: string, at: number): StoreEvidence {
    const [, generation, sign, time, posted, blocks] = /^(\d)([+?])(?:t(\d))?(!?) (.*)$/.exec(text)!;
    const provenance = { generation: Number(generation), timeUs: sign === '+' ? (time ?? generation) : undefined };
    const shown = { ...store(blocks!, at), cluster: `c.${generation}`, provenance };
    if (!posted) return shown;
    const { height, hash } = shown.chain!.links.at(-1)!;
    const seat = { name: `seq-${at}`, host: 'far', dir: '/s', isRunning: true };
    return { ...shown, seat, isHeadOnly: true, chain: { floor: height, floorHash: hash, links: [] } };
  }

  test.each<[string, string[], string, string[]]>([
    ['a longer chain was abandoned', ['1+ 25', '2+ 5bfrom4'], '5 from seq-1', []],
    ['it was abandoned, and is trimmed', ['1+ 20..25', '2+ 5bfrom4'], '5 from seq-1', []],
    ['it continues the later generation', ['1+ 25', '2+ 3'], '25 from seq-0', []],
    ['an older release wrote the abandoned one', ['2? 25', '2+ 5bfrom4'], '5 from seq-1', ['contradiction']],
    ['an older release wrote both', ['2? 25', '2? 5bfrom4'], '25 from seq-0', ['contradiction']],
    ['a generation was given out again, later', ['5+t1 25', '2+t2 5bfrom4'], '5 from seq-1', ['contradiction']],
    [
      'the same, and the earlier store has also posted its head',
      ['5+t1 25', '2+t2 5bfrom4', '5+t1! 25'],
      '5 from seq-1',
      ['contradiction', 'contradiction'],
    ],
    ['a store is far behind', ['2+ 50..90', '2? 3'], '90 from seq-0', []],
    ['it is far behind a chain that is not proven', ['2? 50..90', '2? 3'], '90 from seq-0', ['unread']],
    ['the same, and no recovery was ever made', ['1? 50..90', '1? 3'], '90 from seq-0', []],
    ['a posted head was abandoned', ['2+ 5', '1+! 25bfrom4'], '5 from seq-0', []],
    ['a posted head is higher', ['2+ 5', '2+! 9'], 'run on far', []],
    ['a posted head is lower, and of a later generation', ['1+ 25', '2+! 5bfrom4'], 'run on far', []],
  ])('%s', (_, stores, outcome, kinds) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'w'));
    const decision = decideRecovery({ nodes, stores: stores.map(ranked), oldGone: ['r1', 'r2', 'r3'] }, '');
    if (decision.outcome === 'impossible') return expect(`run on ${decision.outdoneBy?.[0]?.host}`).toBe(outcome);
    const { top, source, doubts } = (decision as Extract<typeof decision, { outcome: 'plan' }>).plan;
    expect(`${top.height} from ${source.store}`).toBe(outcome);
    expect(doubts.map(({ kind }) => kind).filter((kind) => kind !== 'gap')).toEqual(kinds);
  });
});

test.each([
  { retainBlocks: 1000, retainBytes: 4000, maxmemory: '0', floor: 46 },
  { retainBlocks: 16, retainBytes: 1e9, maxmemory: '0', floor: 34 },
  { retainBlocks: 1000, retainBytes: 1e9, maxmemory: '10000', floor: 44 },
  { retainBlocks: 1000, retainBytes: 10, maxmemory: '0', floor: 49 },
])(
  'recover: 50 blocks of 1000 bytes, %j → the nodes get those above the floor',
  ({ maxmemory, floor, ...retention }) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'w'));
    for (const { view } of nodes) view!.info = { maxmemory, used_memory: '0' };
    const held = store('50', 0);
    for (const link of held.chain!.links) link.bytes = 1000;
    const decision = decideRecovery({ nodes, stores: [held], retention, oldGone: ['r1', 'r2', 'r3'] }, '');
    expect(decision).toMatchObject({ plan: { chain: { floor }, top: { height: 50 } } });
  },
);

test('recover: the clocks are set back → the fences begin above the one that the stores have noted', () => {
  const roster = { isVouched: false, givenUp: undefined, least: undefined, home: '', others: [], fence: '7000000000' };
  const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'r 5'));
  expect(decideRecovery({ nodes, stores: [], roster }, 'c.1')).toMatchObject({
    plan: { configuration: { settings: { fence: '7000000000@0' } } },
  });
});

test.each([
  ['one dump has the replaced chain', ['r 9', 'w', 'w'], 'c.1', 'c_anew_0123abcd.2', ['r0']],
  ['two dumps have it', ['r 9', 'w', 'r 5'], 'c.1', 'c_anew_0123abcd.2', ['r0', 'r2']],
  ['the nodes have let go of it', ['w', 'w', 'w'], '', 'c_anew_0123abcd.2', 'c_anew_0123abcd.3'],
  ['the first chain was taken up again later', ['m 9', 'm 9', 'w'], 'c.2', 'c_anew_0123abcd.1', 'c.3'],
  ['the store is of another cluster', ['r 9', 'r 9', 'w'], 'c.1', 'x_anew_0123abcd.2', 'c.2'],
])('recovery of a lane that was made anew: %s', (_, states, named, cluster, outcome) => {
  const nodes = states.map((state, at) => node(`r${at}`, state));
  const stores = [store('9', 0), { ...store('3bfrom1', 1), cluster }];
  const decision = decideRecovery({ nodes, stores, oldGone: ['r0', 'r1', 'r2'] }, named);
  const refused = decision.outcome === 'impossible' && decision.replacedOn?.map(({ id }) => id);
  expect(decision.outcome === 'plan' ? decision.plan.cluster : refused).toEqual(outcome);
});

test.each<[string, string[], string[], number | undefined, string]>([
  ['a store ends below the floor', ['a 20..30', 'a 20..30', 'a 20..30'], ['19'], undefined, 'keeps 19'],
  ['the higher of two stores', ['a 20..30', 'a 20..30', '-'], ['5', '9'], undefined, 'keeps 9'],
  ['only an empty sequencer runs', ['a 20..30', 'a 20..30', 'w'], [], 0, 'keeps 0'],
  ['a lagging node ends below the floor', ['a 20..30', 'a 20..30', 'a 2..12'], ['5'], undefined, 'keeps 5'],
  ['a lagging node bridges the gap', ['a 20..30', 'a 20..30', 'a 5..21'], ['5'], undefined, 'not-needed'],
  ['a store reaches the floor', ['a 20..30', 'a 20..30', 'a 20..30'], ['5', '20'], undefined, 'not-needed'],
  ['an unread sequencer reaches it', ['a 20..30', 'a 20..30', 'a 20..30'], ['5'], 25, 'not-needed'],
  ['an unread sequencer has more', ['a 20..30', 'a 20..30', 'a 20..30'], ['5'], 9, 'impossible'],
  ['no store is known', ['a 20..30', 'a 20..30', 'a 20..30'], [], undefined, 'not-needed'],
  ['no quorum votes', ['a 20..30', 'r 20..30', 'r 20..30'], ['5'], undefined, 'keeps 30'],
])('recover --abandon-gap: %s', (_, states, held, announcedHeight, outcome) => {
  const nodes = states.map((state, at) => node(`r${at}`, state));
  const heartbeat = { id: 'x', role: 'follower', height: announcedHeight, url: '', extra: {} };
  const sequencers = announcedHeight === undefined ? [] : [heartbeat];
  for (const { view, chain: own } of nodes)
    if (own) Object.assign(view!, { floor: own.floor, head: own.links.at(-1)!.height, sequencers });
  const stores = held.map((text, at) => ({ ...store(text, at), isGiven: true }));
  const decision = decideRecovery({ nodes, stores, abandonGap: { genesis: hash(0) } }, 'c.1');
  expect(decision.outcome === 'plan' ? `keeps ${decision.plan.top.height}` : decision.outcome).toBe(outcome);
});

describe('recover: the risk of data loss', () => {
  const config = '5.0 dedup-ms=1 dedup-items=1 max-block=1024 auto-recover=on | r1=n0@redis://r1';
  const ALL_READ = { isVouched: false, givenUp: undefined, least: undefined, home: '', others: [], isCurrent: true };
  const AWAY = [{ id: 'b', text: 'store b', seat: { name: 'b', host: 'h', dir: '/b' }, isRunning: false }];
  const MEMBER = { ...store('9', 0), config };

  function planned(held: string, roster: object | undefined, stores: StoreEvidence[] = [MEMBER]) {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, held));
    const evidence = { nodes, stores, roster: roster && { ...ALL_READ, ...roster }, oldGone: ['r1', 'r2', 'r3'] };
    const decision = decideRecovery(evidence, 'c.1');
    if (decision.outcome !== 'plan') throw new Error(JSON.stringify(decision));
    return { lane: '', ...decision.plan };
  }

  test.each<[string, Parameters<typeof planned>, string, [string, number][]]>([
    ['empty nodes, every store of the roster', ['w', {}], 'none', []],
    ['a store of the roster is away', ['w', { others: AWAY }], 'possible', [['store b', 9]]],
    [
      'it is away, and only the roster knows of a later generation',
      ['w', { others: AWAY, least: { generation: 2, height: 5 } }],
      'possible',
      [['store b', 0]],
    ],
    ['only a copy of a store', ['w', { copies: ['store a'] }], 'possible', [['the original of store a', 9]]],
    [
      'a forgotten store had more',
      ['w', { least: { generation: 1, height: 12 } }],
      'possible',
      [['a store that was taken out of service by seq lane drain or seq store forget', 9]],
    ],
    ['a store has another chain', ['w', {}, [MEMBER, store('7bfrom4', 1)]], 'possible', [['the store of seq-1', 3]]],
    ['no member has shown the roster', ['w', { isCurrent: false }], 'unknown', []],
    ['the roster does not cover the lane', ['w', {}, [store('9', 0)]], 'unknown', []],
    ['no roster', ['r 9', undefined], 'unknown', []],
    ['no roster, and empty nodes', ['w', undefined], 'unknown', []],
  ])('%s', (_, evidence, risk, holders) => {
    const loss = dataLossOf([planned(...evidence)]);
    expect([loss.risk, loss.holders.map(({ source, aboveHeight }) => [source, aboveHeight])]).toEqual([risk, holders]);
  });

  test('several holders are named as alternatives', () => {
    const { statement } = dataLossOf([planned('w', { others: AWAY, least: { generation: 1, height: 12 } })]);
    expect(statement).toContain('may exist only in store b, or in a store that was taken out of service');
  });

  describe.each([
    ['a sequencer that the nodes remember', { unreadProcesses: ['b'] }, []],
    ['a store on the roster', { roster: { ...ALL_READ, others: AWAY } }, []],
    ['the original of a copy', { roster: { ...ALL_READ, copies: ['store a'] } }, []],
    ['a forgotten store', { roster: { ...ALL_READ, least: { generation: 1, height: 12 } } }, []],
    ['a store that does not respond', {}, [{ ...store('9', 1), chain: null }]],
  ])('a chain of generation 1 ends at 9, and %s is not read', (_, unread, silent) => {
    test.each([
      ['no later generation is known', 'c.1', '', 9],
      ['only automatic recoveries followed', 'c.3', 'lossless=1-3 ', 9],
      ['a recovery began at its head', 'c.2', `began=2@9:${hash(9).slice(0, 16)} `, 9],
      ['a recovery began below its head', 'c.2', `began=2@6:${hash(6).slice(0, 16)} `, 6],
      ['a recovery began on another chain', 'c.3', `began=3@8:${hash(8, 'b').slice(0, 16)} `, 0],
      ['a recovery began at an unknown block', 'c.2', '', 0],
      ['an automatic recovery followed a manual one', 'c.3', 'lossless=2-3 ', 0],
    ])('%s → the height above which items are at risk', (_, cluster, settings, height) => {
      const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'w'));
      const provenance = { generation: 1, timeUs: '1' };
      const read = { ...MEMBER, cluster, provenance, config: config.replace('|', `${settings}|`) };
      const decision = decideRecovery({ nodes, stores: [read, ...silent], oldGone: ['r1', 'r2', 'r3'], ...unread }, '');
      if (decision.outcome !== 'plan') throw new Error(JSON.stringify(decision));
      const { risk, holders, statement } = dataLossOf([{ lane: '', ...decision.plan }]);
      expect([risk, holders.map(({ aboveHeight }) => aboveHeight)]).toEqual(['possible', [height]]);
      expect([/last recovery/.test(statement), /lower heights/.test(statement)]).toEqual([height < 9, height > 0]);
    });
  });

  test.each([
    ['empty nodes', ['w', 'w', 'w'], false],
    ['one node has kept running', ['a 9', 'w', 'w'], false],
    ['two of four have kept running', ['a 9', 'a 9', 'w', 'w'], true],
  ])('%s → whether the plan rules out a recovery that only the unread store knows of', (_, states, isExact) => {
    const nodes = states.map((state, at) => node(`r${at}`, state));
    const evidence = { nodes, stores: [store('9', 0)], unreadProcesses: ['b'], oldGone: nodes.map(({ id }) => id) };
    const decision = decideRecovery(evidence, 'c.1');
    if (decision.outcome !== 'plan') throw new Error(JSON.stringify(decision));
    expect(dataLossOf([{ lane: '', ...decision.plan }]).holders).toMatchObject([{ aboveHeight: 9, isExact }]);
  });

  test('the same writes with another risk, or with another unread store → another digest', () => {
    const moreAway = [...AWAY, { ...AWAY[0]!, id: 'c' }];
    const lacking = { least: { generation: 1, height: 12 } };
    const rosters = [{}, { isCurrent: false }, lacking, { others: AWAY }, { others: moreAway }];
    expect(new Set(rosters.map((roster) => planned('w', roster).digest)).size).toBe(rosters.length);
  });

  test('a restored backup beside a longer chain → the statement has the head of the backup', () => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'w'));
    const stores = [
      { ...store('84', 0), isGiven: true, owner: 'a' },
      { ...store('35bfrom20', 1), isGiven: true },
    ];
    const decision = decideRecovery({ nodes, stores, restoredAtMs: 1, oldGone: ['r1', 'r2', 'r3'] }, '');
    if (decision.outcome !== 'plan') throw new Error(JSON.stringify(decision));
    expect(dataLossOf([{ lane: '', ...decision.plan }]).statement).toContain('backup, above height 35,');
  });

  test('several lanes → the worst of them, and the stores that were read', () => {
    const none = planned('w', {});
    const possible = planned('w', { others: AWAY });
    const unknown = planned('w', undefined);
    expect(dataLossOf([none, possible]).risk).toBe('possible');
    expect(dataLossOf([unknown, possible, none])).toMatchObject({ risk: 'unknown', storesRead: ['seq-0'] });
  });

  test.each([
    ['no store', [], 6, 'store b of b (h:/b)'],
    ['the store of the other chain', [1], 9, 'the chain of generation 2 on the nodes'],
    ['stores of both chains', [0, 1], 6, 'store b of b (h:/b)'],
  ])('a fork at height 4, and %s passed → the head that is kept, and what is at risk', (_, given, head, holder) => {
    const stores = [
      { ...store('6bfrom4', 0), config, cluster: 'c.2', provenance: { generation: 2, timeUs: '2' } },
      { ...store('9', 1), config, provenance: { generation: 1, timeUs: '1' } },
    ].map((one, at) => ({ ...one, isGiven: given.includes(at as never) }));
    const other = { store: { id: 'b', ...AWAY[0]!.seat }, head: { height: 9, hash: hash(9) } };
    const plan = planned('w', { fork: { generation: 2, timeUs: '2', height: 4, isExact: true, ...other } }, stores);
    expect(plan.top.height).toBe(head);
    expect(dataLossOf([plan]).holders).toEqual([{ lane: '', source: holder, aboveHeight: 3, isExact: true }]);
  });

  test('a fork, and a store of the other chain stops after the dry run → the same height, and another digest', () => {
    const other = { store: { id: 'c', name: 'c', host: 'h', dir: '/c' }, head: { height: 9, hash: hash(9) } };
    const fork = { generation: 2, timeUs: '2', height: 4, isExact: true, ...other };
    const kept = { ...store('12bfrom4', 0), config, cluster: 'c.2', provenance: { generation: 2, timeUs: '2' } };
    const posted = { ...store('9', 1), chain: { floor: 9, floorHash: hash(9), links: [] }, isHeadOnly: true };
    const [before, after] = [[], AWAY].map((others) => planned('w', { fork, others }, [kept, posted]));
    expect(dataLossOf([after!]).holders.map(({ aboveHeight }) => aboveHeight)).toEqual([3, 3]);
    expect(after!.digest).not.toBe(before!.digest);
  });

  test.each([
    ['none', {}, '1-2:0'],
    ['possible', { others: AWAY }, undefined],
    ['unknown', { isCurrent: false }, undefined],
  ])('the risk %s → whether a member that returns can prove a fork; clients stop in each case', (_, roster, record) => {
    const { lossless, losslessFrom } = planned('w', roster).configuration.settings;
    expect([lossless, losslessFrom]).toEqual([undefined, record]);
  });

  test.each([
    ['a store is away', planned('w', { others: AWAY }), [true, false]],
    ['every store was read', planned('w', {}), [false, false]],
    ['a restored backup', { ...planned('w', undefined), backupHeight: 9 }, [false, true]],
  ])('%s → whether the statement names unlisted lanes, and the end of the backup', (_, plan, named) => {
    const { statement } = dataLossOf([plan]);
    expect([/lanes/.test(statement), /backup, above height 9/.test(statement)]).toEqual(named);
  });
});

test.each([
  ['the nodes and the store agree', 'r 5', 'c.1', 'c.1'],
  ['the nodes restarted from dumps of before the first recovery', 'r 5', 'c.1', 'c.2'],
  ['the nodes are empty, and the context is from before the first recovery', 'w', 'c.1', 'c.2'],
  ['the nodes are empty, and only the store names the cluster', 'w', '', 'c.2'],
])('the generation before a recovery: %s', (_, state, named, previous) => {
  const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, state));
  const stores = [{ ...store('7', 0), cluster: previous }];
  expect(decideRecovery({ nodes, stores, oldGone: ['r1', 'r2', 'r3'] }, named)).toMatchObject({ plan: { previous } });
});

test.each([
  ['another chain, below what the nodes retain', 'a 23..33', '7bfrom3', { top: 7, isStopped: true }],
  ['another chain, above the nodes', 'a 23..33', '40..50bfrom3', { top: 50, isStopped: true }],
  ['the beginning of their chain', 'a 33', '7', { top: 33, isStopped: false }],
  ['another chain, and the nodes have restarted', 'r 23..33', '7bfrom3', { top: 7, isStopped: false }],
])(
  'automatic recovery: a store of a later generation has %s → a voting quorum loses nothing',
  (_, held, stored, to) => {
    const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, held));
    const config = '5.0 dedup-ms=1 dedup-items=1 max-block=1024 auto-recover=on | r1=n0@r1 r2=n0@r2 r3=n0@r3';
    for (const { view } of nodes) Object.assign(view!, { config, head: 33, headHash: hash(33) });
    const stores = [{ ...store(stored, 0), cluster: 'c.900', provenance: { generation: 900, timeUs: '900' } }];
    const roster = { isVouched: true, givenUp: 900, least: undefined, home: '', others: [] };
    const doubts = to.isStopped ? [{ kind: 'contradiction' }] : [];
    expect(decideRecovery({ nodes, stores, roster }, 'c.1')).toMatchObject({
      plan: { top: { height: to.top }, doubts },
    });
  },
);

describe('two chains', () => {
  /** `times`: when the generation of each store began. */
  function planOf(nodes: string[], stores: string[], times: string[] = []) {
    const evidence = {
      nodes: nodes.map((text, at) => node(`r${at + 1}`, text)),
      stores: stores.map((text, at) => ({ ...store(text, at), provenance: { generation: 1, timeUs: times[at] } })),
      oldGone: ['r1', 'r2', 'r3'],
    };
    const decision = decideRecovery(evidence, 'c.1');
    if (decision.outcome !== 'plan') throw new Error(decision.outcome);
    return decision.plan;
  }
  const EMPTY = ['w', 'w', 'w'];

  test.each<[nodes: string[], stores: string[], times: string[], chains: string[]]>([
    [['r 6', 'r 6', 'r 6'], ['5', '7'], [], []],
    [['r 6b@2', 'r 6', 'r 5'], [], [], []],
    [['r 6', 'r 6', 'r 6'], ['5b'], [], ['5: r1 r2 r3 to 6, not seq-0 to 5']],
    [['r 6', 'r 6', 'r 6bfrom3'], [], [], ['3: r1 r2 to 6, not r3 to 6']],
    [EMPTY, ['9', '7bfrom5', '6bfrom5', '4'], [], ['5: seq-0 to 9, not seq-1 seq-2 to 7']],
    [EMPTY, ['11', '8b'], ['1', '2'], ['8: seq-1 to 8, not seq-0 to 11']],
    [EMPTY, ['9', '8bfrom5', '7cfrom6'], [], ['5: seq-0 to 9, not seq-1 to 8', '6: seq-0 to 9, not seq-2 to 7']],
    [EMPTY, ['6..9', '8bfrom3'], [], ['6 or lower: seq-0 to 9, not seq-1 to 8']],
  ])('nodes %j, stores %j, begun at %j → %j', (nodes, stores, times, expected) => {
    const idsOf = ({ holders }: { holders: string[] }): string => holders.map((one) => one.split(' ').at(-1)).join(' ');
    const named = planOf(nodes, stores, times).chains.map(
      ({ heightFrom, isExact, kept, dropped }) =>
        `${heightFrom}${isExact ? '' : ' or lower'}: ${idsOf(kept)} to ${kept.height}, ` +
        `not ${idsOf(dropped)} to ${dropped.height}`,
    );
    expect(named).toEqual(expected);
  });

  test('the later of two stores wins → the plan says what each choice loses, and how to choose', () => {
    const { chains, doubts } = planOf(EMPTY, ['11', '8b'], ['1', '2']);
    expect(twoChainsText({ lane: '', ...chains[0]! })).toMatch(
      /keeps .*seq-1.* loses blocks 8 to 11 .*seq-0.* block 8 /,
    );
    expect(doubts.map(({ remedy }) => remedy)).toContainEqual(
      expect.objectContaining({ text: expect.stringContaining('seq-0') as string }),
    );
  });
});

test.each([
  ['a quorum votes in a generation that was given up', 'a 5', 'c.1', 'seq-0'],
  ['the nodes do not vote', 'r 5', 'c.1', undefined],
  ['it leads a later generation', 'a 5', 'c.2', undefined],
])('a sequencer still leads, and %s → whether it will stop by itself', (_, state, cluster, stoppingLeader) => {
  const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, state));
  const stores = [{ ...store('5', 0), cluster, chain: null, leads: true }];
  const roster = evidenceOf({ ...EMPTY_ROSTER, givenUp: new Map([['', 1]]) }, '', { isVouched: false, others: [] });
  const decision = decideRecovery({ nodes, stores, roster }, 'c.1');
  expect({ stoppingLeader: undefined, ...decision }).toMatchObject({ code: 'STILL_LED', stoppingLeader });
});

// prettier-ignore
test.each<[StoreEvidence['denial'], StoreEvidence['denial'], string[], string[]]>([
  ['token', 'token', ['--http-token-file'], []],
  ['untrusted', 'certificate', ['--http-ca', '--http-cert'], []],
  ['token', undefined, ['--http-token-file'], ['seq-1']],
  [undefined, undefined, [], ['seq-0', 'seq-1']],
])('two unread sequencers, with the denials %s and %s → add %j, and start %j', (first, second, flags, toStart) => {
  const stores = [first, second].map((denial, at): StoreEvidence => {
    const url = `http://s${at}`;
    return { id: url, url, cluster: '', chain: null, why: '', denial };
  });
  const sequencers = stores.map(({ url }, at) => ({ id: `seq-${at}`, url, height: 5, extra: {} }) as Presence);
  const nodes = ['r1', 'r2', 'r3'].map((id) => node(id, 'r 5')).map((one) => ({ ...one, view: { ...one.view!, sequencers } }));
  const decision = decideRecovery({ nodes, stores }, 'c.1');
  if (decision.outcome !== 'plan') throw new Error(decision.outcome);
  const { doubts, unproven } = decision.plan;
  const steps = [...unproven, ...doubts].flatMap(({ remedy }) => (remedy?.kind === 'advice' ? remedy : []));
  expect([...new Set(steps.flatMap(({ text }) => /--http-[a-z-]+/.exec(text) ?? []))]).toEqual(flags);
  expect([...new Set(steps.flatMap(({ action }) => (action?.type === 'read-stores' ? action.ids : [])))]).toEqual(toStart);
});
