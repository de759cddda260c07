// I18 in every interleaving: the real `cluster init`, first-term check and removal of an unused cluster, on in-memory
// nodes, with lost and late calls (processes.ts).
import { expect, test } from 'vitest';
import { given } from '../../src/core/errors/steps.js';
import { bootstrap } from '../../src/core/change/init/bootstrap.js';
import { UnusedCluster } from '../../src/core/change/recovery/unused-cluster.js';
import { findFirstTermBlockers, readViews } from '../../src/core/nodes/discovery/mistaken-init.js';
import type { NodeCall } from '../../src/core/protocol/types.js';
import { applyCall, emptyNodeState, newNodeState, type MemoryNodeState } from '../support/memory/memory-node.js';
import { reportCall } from '../support/states/start-reports.js';
import { exploreProcesses, NODE_IDS, type Open, type ProcessConfig } from './processes.js';

const AT = { cluster: 'new.1', genesis: '0'.repeat(64) };
const ORIGIN = { scope: 'boot', pid: 1, startedAt: '1', path: '/a', parentId: '1:1', storeId: '2:1' };
const block = { height: 1, hash: '1'.repeat(64), parent: AT.genesis, timestamp: 1, data: new Uint8Array() };
const FIRST_TERM: NodeCall[] = [
  { script: 'promote_leader', owner: 'fresh/1', expectedEpoch: 0, ttlMs: 1000 },
  { script: 'write_block', owner: 'fresh/1', epoch: 1, ttlMs: 1000, mode: 'append', block, entryEpoch: 1 },
];

/**
 * One word for each node, with the letters i (initialised), r (has the report), d (has the report of a deleted store
 * under the same name) and b (has block 1).
 */
function nodesOf(words: string): MemoryNodeState[] {
  return words.split(' ').map((word, index) => {
    const id = NODE_IDS[index]!;
    const state = word.includes('i') ? newNodeState(id, AT.cluster, AT.genesis) : emptyNodeState(`run-${id}`);
    const reports = word.includes('d') ? [reportCall({ origin: ORIGIN })] : word.includes('r') ? [reportCall()] : [];
    for (const call of [...reports, ...(word.includes('b') ? FIRST_TERM : [])])
      expect(applyCall(state, call, AT, id, 0).outcome).toBe('accepted');
    return state;
  });
}

async function init({ ports, clock, random }: Open) {
  await bootstrap({ nodes: ports(AT.cluster), cluster: AT.cluster, lane: '', limitMs: 1, clock, random });
  return 'initialised';
}

async function initAfterDeletion({ ports, clock, random }: Open) {
  const at = { nodes: ports(AT.cluster), limitMs: 1, clock };
  await bootstrap({ ...at, cluster: AT.cluster, lane: '', random, isStoreDeleted: () => true });
  return (await readViews(at)).some(({ startReports }) => startReports?.length) ? 'a report is left' : 'initialised';
}

async function checkFirstTerm({ ports, clock }: Open) {
  const at = { nodes: ports(AT.cluster), limitMs: 1, clock };
  const views = await readViews(at);
  if (views.length < 2) return 'no quorum';
  return (await findFirstTermBlockers(at, AT.cluster, views)).length > 0 ? 'waits' : 'may lead';
}

/** An earlier release, or a sequencer that made its check before the report arrived. */
async function commitAnyway({ ports }: Open) {
  for (const call of FIRST_TERM) {
    const replies = await Promise.all(ports(AT.cluster).map((port) => port.call(call, 1)));
    if (replies.filter(({ outcome }) => outcome === 'accepted').length < 2) return 'failed';
  }
  return 'committed';
}

async function discard({ ports, clock }: Open) {
  const unused = await UnusedCluster.find({ nodes: ports(''), limitMs: 1, clock });
  await unused?.discard(given('cluster recover'));
  return unused ? 'discarded' : 'kept';
}

function explore(nodes: string, processes: ProcessConfig['processes'], more: Partial<ProcessConfig>) {
  const observe: ProcessConfig['observe'] = ({ nodes: states, ended }) => {
    const isLost = states.filter(({ entries }) => entries.length > 0).length < 2 || ended.includes('discarded');
    return { memory: '', why: ended.includes('committed') && isLost ? 'I18: a committed block is discarded' : '' };
  };
  return exploreProcesses({ ...AT, nodes: nodesOf(nodes), processes, unknowns: 0, observe, ...more });
}

test.each([
  ['init, with a report on one node', 'r - -', init, ['CHAIN_EXISTS', 'NODE_UNREACHABLE']],
  ['a bootstrap without a proof of deletion', 'd d d', init, ['CHAIN_EXISTS', 'NODE_UNREACHABLE']],
  ['init, with an older report on one node', 'd d r', initAfterDeletion, ['CHAIN_EXISTS', 'NODE_UNREACHABLE']],
  ['a first term, with a report on a quorum', 'ir ir i', checkFirstTerm, ['no quorum', 'waits']],
  ['a first term, without a report', 'i i i', checkFirstTerm, ['may lead', 'no quorum']],
  ['a term after a commit that one node has missed', 'irb irb ir', checkFirstTerm, ['may lead', 'no quorum']],
  ['a recovery after a commit of which one copy is left', 'irb r ir', discard, ['kept']],
  ['a recovery without a report', 'i i i', discard, ['kept']],
])('%s, and two lost replies', async (_name, nodes, process, expected) => {
  const { endings } = await explore(nodes, [process], { unknowns: 2 });
  expect([...endings].sort()).toEqual(expected);
});

test('init after the deletion of the store, and a lost reply → no report outlives a success', async () => {
  const { endings } = await explore('d d d', [initAfterDeletion], { unknowns: 1 });
  expect(endings).toContain('initialised');
  expect(endings).not.toContain('a report is left');
});

test('a recovery races with a first block → either the block commits, or the cluster is discarded', async () => {
  const { why, endings } = await explore('ir ir ir', [discard, commitAnyway], {});
  expect(why).toBe('');
  expect([...endings].join()).toMatch(/^(?=.*committed)(?=.*discarded)/);
});

test('mutant: a node is discarded although it has a block → a committed block is lost', async () => {
  const altered: ProcessConfig['altered'] = (call, state) => {
    if (call.script === 'discard_unused' && state.record) {
      state.record.head = 0;
      state.entries = [];
    }
    return call;
  };
  expect((await explore('ir ir ir', [discard, commitAnyway], { altered })).why).toMatch(/^I18/);
});
