// What `status` makes of start reports.
import { expect, test } from 'vitest';
import { stepLine } from '../../../../../src/core/errors/step-lines.js';
import { reportsIn, type StartReport } from '../../../../../src/core/format/node-records/start-report.js';
import { summarize } from '../../../../../src/core/inspect/view/model.js';
import { withServiceFindings } from '../../../../../src/core/inspect/view/service.js';
import type { NodeView } from '../../../../../src/core/protocol/types.js';
import { applyCall, emptyNodeState, newNodeState } from '../../../../support/memory/memory-node.js';
import { reportCall } from '../../../../support/states/start-reports.js';

const HOUR_MS = 3_600_000;
const NO_CHAIN = { chain: undefined, code: 'PORT_IN_USE' };
const ELSEWHERE = { chain: { cluster: 'old', height: 7, ranHere: false } };

function statusOf(cluster: string, report: Partial<StartReport>, ageMs: number) {
  const at = { cluster, genesis: '0'.repeat(64) };
  const probes = ['r1', 'r2', 'r3'].map((id) => {
    const state = cluster === '' ? emptyNodeState(`run-${id}`) : newNodeState(id, cluster, at.genesis);
    applyCall(state, reportCall(report), at, id, 0);
    return { id, url: `redis://${id}`, rttMs: 1, reply: applyCall(state, { script: 'inspect' }, at, id, ageMs) };
  });
  return withServiceFindings(summarize(probes));
}

test.each<[string, string, Partial<StartReport>, number, string, boolean]>([
  ['empty nodes, a chain', '', {}, HOUR_MS, 'NOT_INITIALISED START_BLOCKED', false],
  ['empty nodes, a chain from other addresses', '', ELSEWHERE, HOUR_MS, 'NOT_INITIALISED START_BLOCKED', false],
  [
    'empty nodes, an unreadable store',
    '',
    { ...NO_CHAIN, isStoreUnreadable: true },
    0,
    'NOT_INITIALISED START_BLOCKED',
    false,
  ],
  ['empty nodes, an empty store', '', NO_CHAIN, 0, 'NOT_INITIALISED START_BLOCKED', true],
  ['empty nodes, an expired report', '', {}, 25 * HOUR_MS, 'NOT_INITIALISED', true],
  ['a mistaken init', 'new.1', {}, HOUR_MS, 'NO_LEADER STORE_FOREIGN', false],
  ['a new cluster, a store from other addresses', 'new.1', ELSEWHERE, 0, 'NO_LEADER STORE_FOREIGN', false],
  ['a new cluster, a port in use', 'new.1', NO_CHAIN, 0, 'NO_LEADER START_BLOCKED', true],
  ['the same, an hour later', 'new.1', NO_CHAIN, HOUR_MS, 'NO_LEADER', true],
  ['the reported chain has been recovered', 'old.2', {}, 0, 'NO_LEADER', true],
])('%s', (_name, cluster, report, ageMs, codes, offersNewChain) => {
  const { findings, notices } = statusOf(cluster, report, ageMs);
  const all = [...findings, ...notices];
  expect(all.map(({ code }) => code).join(' ')).toBe(codes);
  const steps = all.flatMap(({ next }) => next.map((step) => stepLine(step).text)).join('\n');
  expect(/seq cluster init|seq run --id \S+ --http|new --store/.test(steps)).toBe(offersNewChain);
});

test('reports that are malformed or have control characters → ignored, or printable', () => {
  const texts = ['', 'null', '7', '{"id":1}', JSON.stringify({ id: 'a', message: '\u001b[2J', chain: 'x', more: 1 })];
  const reports = reportsIn([
    { startReports: texts.map((text) => ({ ageMs: 0, text })) } as Partial<NodeView> as NodeView,
  ]);
  expect(reports.map(({ id, chain, message }) => [id, chain, message.includes('\u001b')])).toEqual([
    ['a', undefined, false],
  ]);
});
