// `note_summary` on the in-memory node of the simulator and on a real redis-server: both must answer alike.
import { expect, onTestFinished, test } from 'vitest';
import { summariesIn, summaryCall, summaryOf } from '../../src/core/format/node-records/settings-summary.js';
import { LIMIT_MS } from './plain.js';
import { memorySubject, redisSubject } from './subject.js';

const OWN = { host: 'h', isFleet: false, startedAtMs: 1, settings: {}, changes: [], lost: [], intended: [] };

test.each(['memory', 'redis'])('contract: note_summary on %s keeps the newest summary of 64 names', async (kind) => {
  const subject = kind === 'memory' ? memorySubject() : await redisSubject('always');
  onTestFinished(() => subject.close());
  const node = subject.port();
  const publish = (id: string, instance: string, more = {}) =>
    node.call(summaryCall({ ...OWN, id, instance, ...more }), LIMIT_MS);
  const read = async (brief = false) => {
    const reply = await node.call({ script: 'inspect', brief }, LIMIT_MS);
    return summariesIn(reply.outcome === 'accepted' ? [reply.value] : []);
  };
  await publish('a', 'first', { settings: { backup: '/b' } });
  await publish('a', 'second', { settings: { child: 'apply' } });
  await publish('a', 'fleet', { isFleet: true });
  for (const text of ['', '{"version":1,"id":"x"}', JSON.stringify({ ...OWN, id: 'x', instance: '', version: 2 })])
    await node.call({ script: 'note_summary', name: `unreadable ${text.length}`, text }, LIMIT_MS);
  expect((await read()).map(({ instance }) => instance)).toEqual(['second', 'fleet']);
  expect(summaryOf(await read(), { id: 'a', instance: 'second' })?.settings).toEqual({ child: 'apply' });
  expect(summaryOf(await read(), { id: 'a', instance: 'first' })).toBeUndefined();
  expect(await read(true)).toEqual([]);
  expect(await node.call({ script: 'inspect' }, LIMIT_MS)).toMatchObject({ value: { admission: 'pristine' } });

  for (let at = 0; at < 70; at++) await publish(`s${at}`, 'i');
  const full = await node.call({ script: 'inspect' }, LIMIT_MS);
  expect(full.outcome === 'accepted' && full.value.summaries).toHaveLength(64);
  expect(summaryOf(await read(), { id: 's69', instance: 'i' })).toBeDefined();
  expect(await publish('a', 'x'.repeat(20_000))).toMatchObject({ reason: 'BAD_ARGUMENT' });

  await node.call({ script: 'bootstrap_prepare', nonce: 'boot' }, LIMIT_MS);
  await node.call({ script: 'bootstrap_commit', nonce: 'boot' }, LIMIT_MS);
  const foreign = subject.port('r1', { cluster: 'other.1', lane: '' });
  const reply = await foreign.call(summaryCall({ ...OWN, id: 'a', instance: 'i' }), LIMIT_MS);
  expect(reply).toMatchObject({ reason: 'WRONG_CLUSTER' });
});
