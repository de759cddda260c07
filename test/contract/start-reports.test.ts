// `report_start` and `discard_unused` on the in-memory node and on a real redis-server: both must respond alike.
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { NodePort } from '../../src/core/ports/ports.js';
import type { NodeCall } from '../../src/core/protocol/types.js';
import { LIMIT_MS } from './plain.js';
import { memorySubject, redisSubject, type Subject } from './subject.js';

const HOUR_MS = 3_600_000;
const report = (name: string, text: string, drop: string[] = [], ttlMs = HOUR_MS): NodeCall => ({
  script: 'report_start',
  name,
  text,
  ttlMs,
  drop,
});
const discard = (unused: string): NodeCall => ({ script: 'discard_unused', unused });
const INIT: NodeCall[] = [
  { script: 'bootstrap_prepare', nonce: 'boot' },
  { script: 'bootstrap_commit', nonce: 'boot' },
];
const PROMOTE: NodeCall = { script: 'promote_leader', owner: 'a/1', expectedEpoch: 0, ttlMs: HOUR_MS };

describe.each(['memory', 'redis'])('contract: start reports on %s', (kind) => {
  let subject: Subject;
  let node: NodePort;
  beforeAll(async () => {
    subject = kind === 'memory' ? memorySubject() : await redisSubject('always');
    node = subject.port();
  });
  afterAll(() => subject.close());
  beforeEach(() => subject.interfere('wipe'));

  async function after(calls: NodeCall[], port = node) {
    const refusals: string[] = [];
    for (const call of calls) {
      const reply = await port.call(call, LIMIT_MS);
      if (reply.outcome !== 'accepted') refusals.push(reply.outcome === 'refused' ? reply.reason : reply.cause);
    }
    const reply = await node.call({ script: 'inspect' }, LIMIT_MS);
    if (reply.outcome !== 'accepted') throw new Error('inspect failed');
    const texts = (reply.value.startReports ?? []).map(({ text }) => text).sort();
    return { ...reply.value, texts, summary: [...refusals, reply.value.admission, ...texts].join(' ') };
  }

  test.each<[string, NodeCall[], string]>([
    ['a report leaves the node empty', [report('a', 'one')], 'pristine one'],
    ['a report does not stop the scripts of lane add', [report('a', 'one'), ...INIT], 'admitted one'],
    ['a name is overwritten', [report('a', 'one'), report('ab', 'two'), report('a', 'new')], 'pristine new two'],
    ['a withdrawal', [report('a', 'one'), report('ab', 'two'), report('', '', ['a', 'c'], 0)], 'pristine two'],
    ['an expired report', [report('a', 'one'), report('b', 'two', [], 0)], 'pristine one'],
    ['an oversized report', [report('a', 'x'.repeat(8193))], 'BAD_ARGUMENT pristine'],
    ['a discard, twice', [...INIT, PROMOTE, report('a', 'one'), discard('c1.1'), discard('c1.1')], 'pristine one'],
    ['a discard of an interrupted init', [INIT[0]!, discard('c1.1')], 'pristine'],
    ['a discard of another cluster', [...INIT, discard('c2.1')], 'WRONG_CLUSTER admitted'],
  ])('%s', async (_name, calls, expected) => {
    expect((await after(calls)).summary).toBe(expected);
  });

  test('a node of another cluster takes a report, and a flush removes it', async () => {
    await after(INIT);
    expect((await after([report('a', 'one')], subject.port('r9', { cluster: 'c2.1', lane: '' }))).texts).toEqual([
      'one',
    ]);
    await subject.interfere('wipe');
    expect((await after([])).texts).toEqual([]);
  });

  test('a flood of reports → 64 are kept, including the one that lives longest', async () => {
    const flood = Array.from({ length: 70 }, (_, index) => report(`s${index}`, 'other'));
    const { texts } = await after([report('a', 'chain', [], 2 * HOUR_MS), ...flood]);
    expect([texts.length, texts[0]]).toEqual([64, 'chain']);
  });

  test('a node with a block is not discarded', async () => {
    const { headHash: parent } = await after([...INIT, PROMOTE]);
    const block = { height: 1, hash: '1'.repeat(64), parent, timestamp: 1, data: new Uint8Array(1) };
    const write = {
      script: 'write_block',
      owner: 'a/1',
      epoch: 1,
      ttlMs: HOUR_MS,
      mode: 'append',
      entryEpoch: 1,
    } as const;
    expect(await after([{ ...write, block }, discard('c1.1')])).toMatchObject({
      summary: 'NOT_PRISTINE admitted',
      head: 1,
    });
  });
});
