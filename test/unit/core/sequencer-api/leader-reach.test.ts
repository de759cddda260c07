// When does a follower say that it cannot reach its leader, and how often does it ask?
import { expect, test } from 'vitest';
import { LeaderReach } from '../../../../src/core/sequencer-api/leader-reach.js';
import type { RemoteStatus } from '../../../../src/core/sequencer-api/sequencer-client.js';

test('leader reach: said at the second miss; each leader is asked once a round', async () => {
  const asked: string[] = [];
  const reach = new LeaderReach(async (url) => {
    asked.push(url);
    if (url === 'dead') return { url, answered: false, why: 'silent' };
    return { url, answered: true, status: { id: url === 'right' ? 'a' : 'b' } as RemoteStatus };
  });
  const said: string[] = [];
  for (const url of ['dead', 'dead', 'right', 'right', 'other', 'other']) {
    const leader = { id: 'a', url };
    said.push((await reach.round([leader, leader])).map(({ why }) => why).join());
  }
  expect(said).toEqual(['', 'silent', '', '', '', 'a different sequencer, b, responds at that address']);
  expect(asked).toEqual(['dead', 'dead', 'right', 'right', 'other', 'other']);
});

test('leader reach: a connection that breaks later is reported as lost, until it works again', async () => {
  const answers = [true, false, false, true];
  const reach = new LeaderReach(async (url) =>
    answers.shift() ? { url, answered: true, status: { id: 'a' } as RemoteStatus } : { url, answered: false, why: '' },
  );
  for (const expected of [[], [], [{ id: 'a', wasReached: true }], []])
    expect(await reach.round([{ id: 'a', url: 'right' }])).toMatchObject(expected);
});

test.each(['TOKEN_NEEDED', 'TOKEN_SCOPE', 'CERTIFICATE_NEEDED'])(
  'leader reach: %s is reported at once',
  async (code) => {
    const reach = new LeaderReach(async (url) => ({ url, answered: false, why: '', code }));
    expect(await reach.round([{ id: 'a', url: 'right' }])).toMatchObject([{ id: 'a', code }]);
  },
);
