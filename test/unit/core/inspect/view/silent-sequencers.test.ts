// What the answer of a silent sequencer proves.
import { expect, test } from 'vitest';
import type { SettingsSummary } from '../../../../../src/core/format/node-records/settings-summary.js';
import { askSilentSequencers } from '../../../../../src/core/inspect/view/sequencers/silent-sequencers.js';
import type { RemoteStatus } from '../../../../../src/core/sequencer-api/sequencer-routes.js';

const summary = { url: 'http://a' } as SettingsSummary;
const VIEW = { verdict: 'CRIT' as const, cluster: 'c.1', absent: [{ id: 'a', seenMs: 9000, summary }] };
const nodes = (...states: string[]) =>
  states.map((state, at) => ({ id: `r${at + 1}`, state, why: state === 'refused' ? 'NOAUTH' : '' }));
const DENIED = { id: 'a', cluster: 'c.1', nodes: nodes('refused', 'refused', 'admitted') };

test.each([
  ['two nodes deny it access', DENIED, { cutOffBy: 'r1, r2: NOAUTH' }],
  ['its address hangs', 'hangs', { hangs: true }],
  [
    'it reaches a quorum, and is unready for another reason',
    { ...DENIED, ready: false, nodes: nodes('unknown', 'admitted', 'admitted') },
    undefined,
  ],
  ['another sequencer has its address', { ...DENIED, id: 'b' }, undefined],
  ['a sequencer of another cluster has its address', { ...DENIED, cluster: 'd.1' }, undefined],
  ['its list of nodes is malformed', { ...DENIED, nodes: [null, 7] }, undefined],
  ['it does not answer', undefined, undefined],
])('a silent sequencer is asked, and %s', async (_, status, sign) => {
  // A reply is not validated, so the rows may be incomplete or malformed.
  const askSequencer = async () => status as RemoteStatus | 'hangs' | undefined;
  const answers = await askSilentSequencers(VIEW, { lane: '', askSequencer });
  expect(answers.get('a')).toEqual(sign);
});
