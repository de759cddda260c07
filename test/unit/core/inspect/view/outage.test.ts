import { expect, test } from 'vitest';
import { stepLine } from '../../../../../src/core/errors/step-lines.js';
import type { SequencerRow } from '../../../../../src/core/inspect/view/sequencers/presence.js';
import { summarize } from '../../../../../src/core/inspect/view/model.js';
import { withServiceFindings } from '../../../../../src/core/inspect/view/service.js';
import type { NodeView } from '../../../../../src/core/protocol/types.js';
import { probeOf, type Made } from '../../../../support/states/made-states.js';

type Extra = Record<string, string>;
const load = (fields: object): Extra => ({ load: JSON.stringify(fields) });
const FAILING = load({ failingForMs: 15_000 });
const IDLE = load({});

function viewOf(leader: Extra, standby: Extra, hosts: object[] = []) {
  const node = { memory: 'admitted', lock: 'running', holder: 'seq-a', head: 9, block: 'x', epoch: 3 } as const;
  const sequencers = ['seq-a', 'seq-b'].map((id) => ({ id, state: 'alive' }));
  const made = { nodes: [node, node, node], sequencers, held: false, stray: -1 } as Made;
  const probes = made.nodes.map((one, at) => probeOf(one, at, made));
  for (const { reply } of probes)
    for (const [at, one] of (reply as { value: NodeView }).value.sequencers.entries())
      Object.assign(one.extra, [leader, standby][at]);
  return summarize(probes, { lane: 'orders', hosts: hosts as SequencerRow[] });
}

const relay = (lane: string) => [{ id: 'c', alive: true, failingLanes: [{ lane, forMs: 20_000 }] }];

test.each<[string, Extra, Extra, string, object[]?]>([
  ['on a standby', IDLE, FAILING, 'OUTAGE'],
  ['on the leader', FAILING, IDLE, 'OUTAGE'],
  ['on a relay', IDLE, IDLE, 'OUTAGE', relay('orders')],
  ['on a relay, for another lane', IDLE, IDLE, 'OK', relay('users')],
  ['for less than 15 s', IDLE, load({ failingForMs: 14_999 }), 'OK'],
  ["while other callers' items are committed", load({ itemsPerSecond: 0.1 }), FAILING, 'OK'],
])('submissions fail %s', (_, leader, standby, code, hosts) => {
  const view = viewOf(leader, standby, hosts);
  expect([view.verdict, withServiceFindings(view).reasonCode]).toEqual(['OK', code]);
});

test('an outage has the steps of its cause, which stays a warning', () => {
  const { findings, next } = withServiceFindings(viewOf(IDLE, { ...FAILING, lostLeaders: 'seq-a' }));
  expect(findings).toMatchObject([
    { code: 'OUTAGE', verdict: 'CRIT', cause: { code: 'FORWARDING_DEGRADED' } },
    { code: 'FORWARDING_DEGRADED', verdict: 'WARN' },
  ]);
  expect(stepLine(next[0]!).text).toContain('seq stepdown --to seq-b');
});

test.each([
  ['seq-a', 'RELAY_FAILING'],
  ['of-another-group', undefined],
])('a relay that cannot reach %s → the cause is %s', (id, code) => {
  const unreachedGroups = [{ group: 'two', id, url: 'http://a', why: 'refused' }];
  const [outage] = withServiceFindings(viewOf(IDLE, IDLE, [{ ...relay('orders')[0], unreachedGroups }])).findings;
  expect([outage!.code, outage!.cause?.code]).toEqual(['OUTAGE', code]);
});

const refusedIn = (lane: string) => [{ lane, code: 'TOKEN_NEEDED', forMs: 20_000 }];
const REFUSING = { ...IDLE, refusedLanes: JSON.stringify(refusedIn('')) };
const fleet = (lane: string) => [{ id: 'c', alive: true, lanes: 'many', refusedLanes: refusedIn(lane) }];

test.each<[string, Extra, Extra, string[], object[]?]>([
  ['on the leader', REFUSING, IDLE, ['CALLERS_REFUSED']],
  ['on a standby', IDLE, REFUSING, ['CALLERS_REFUSED']],
  ['on a relay', IDLE, IDLE, ['CALLERS_REFUSED'], fleet('orders')],
  ['on a relay, for another lane', IDLE, IDLE, [], fleet('users')],
  ["while other callers' items are committed", load({ itemsPerSecond: 0.1 }), REFUSING, []],
  ['in an outage', FAILING, REFUSING, ['OUTAGE']],
])('steady submissions are refused %s', (_, leader, standby, codes, hosts) => {
  expect(withServiceFindings(viewOf(leader, standby, hosts)).findings.map(({ code }) => code)).toEqual(codes);
});
