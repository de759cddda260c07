// `note_cordon` on the in-memory node of the simulator and on a real redis-server: both must answer alike.
import { expect, onTestFinished, test } from 'vitest';
import { LIMIT_MS } from './plain.js';
import { memorySubject, redisSubject } from './subject.js';

const ROWS: [id: string, sent: string, stored: string][] = [
  ['a', '', ''],
  ['a', '0 ', ''],
  ['a', '9 first', '9 first'],
  ['b', '', ''],
  ['a', '8 older', '9 first'],
  ['a', '9 equal', '9 first'],
  ['a', '10 ', '10 '],
  ['a', 'no version', '10 '],
  ['a', '1000000000000000 too many digits', '10 '],
];

test.each(['memory', 'redis'])('contract: note_cordon on %s keeps the highest version', async (kind) => {
  const subject = kind === 'memory' ? memorySubject() : await redisSubject('always');
  onTestFinished(() => subject.close());
  const node = subject.port();
  for (const [id, mark, stored] of ROWS)
    expect(await node.call({ script: 'note_cordon', id, mark }, LIMIT_MS)).toMatchObject({ value: { mark: stored } });
  const view = await node.call({ script: 'inspect', brief: true }, LIMIT_MS);
  expect(view).toMatchObject({ value: { cordons: expect.arrayContaining([{ id: 'a', mark: '10 ' }]) } });
  await node.call({ script: 'bootstrap_prepare', nonce: 'boot' }, LIMIT_MS);
  await node.call({ script: 'bootstrap_commit', nonce: 'boot' }, LIMIT_MS);
  const foreign = subject.port('r1', { cluster: 'other.1', lane: '' });
  const reply = await foreign.call({ script: 'note_cordon', id: 'a', mark: '11 ' }, LIMIT_MS);
  expect(reply).toMatchObject({ reason: 'WRONG_CLUSTER' });
});
