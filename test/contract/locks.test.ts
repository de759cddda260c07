// The scripts of `seq lock`, on the in-memory node of the model and on a real redis-server: both must answer alike.
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { NodePort } from '../../src/core/ports/ports.js';
import { genesisHash } from '../../src/core/format/chain/block.js';
import type { LocksView, LockStep, NodeCall, NodeReply } from '../../src/core/protocol/types.js';
import { LIMIT_MS } from './plain.js';
import { memorySubject, redisSubject, type Subject } from './subject.js';

const A = 'a/1';
const B = 'b/1';
const LEADER = 'seq/1';
const BIG = '9000000000000000001';
const GENESIS = genesisHash('c1', '');
const term = { owner: LEADER, epoch: 1 };

const config = (turn: number, ids: string, memory = 'boot'): string =>
  `${turn === 0 ? 0 : 1}.${turn} dedup-ms=1 dedup-items=1 max-block=1024 format=5 | ` +
  ids
    .split(' ')
    .map((id) => `${id}=${memory}@redis://${id}`)
    .join(' ');
const hold = (step: LockStep, owner: string, fence = '0', name = 'job'): NodeCall => ({
  script: 'hold_lock',
  step,
  name,
  owner,
  fence,
  ttlMs: 60_000,
});
const vouch = (version: string, busyMs = 0, fence = '0', incarnation = 'boot'): NodeCall => ({
  script: 'vouch_locks',
  incarnation,
  version,
  fence,
  busyMs,
});
const claim = (turn: number, ids: string): NodeCall => ({
  script: 'claim',
  ...term,
  acquireTtlMs: 60_000,
  config: config(turn, ids),
});
const readmit = (text: string): NodeCall[] => [
  {
    script: 'begin_admission',
    ...term,
    nonce: 'n',
    floor: 0,
    floorHash: GENESIS,
    keepMs: 1,
    replaces: 'boot',
    config: text,
  },
  { script: 'admit', ...term, nonce: 'n', ttlMs: 60_000, head: 0, headHash: GENESIS },
];
const READ: NodeCall = { script: 'read_locks', name: '' };

/** Without times, which differ between the two. */
function said({ script }: NodeCall, reply: NodeReply<unknown>): string {
  if (reply.outcome !== 'accepted') return reply.outcome === 'refused' ? reply.reason : reply.cause;
  if (script !== 'read_locks') return 'ok';
  const { fence, doubtMs, blind, busyMs, longestMs, leases } = reply.value as LocksView;
  const words = [doubtMs > 0 && (blind ? 'blind' : 'sees'), busyMs > 0 && 'busy', longestMs > 0 && 'leased'];
  return [fence, ...words, ...leases.map((one) => `${one.name}=${one.owner}@${one.fence}`)].filter(Boolean).join(' ');
}

const TRANSCRIPTS: [name: string, rows: [NodeCall, string][]][] = [
  [
    'one holder at a time, and the fence never falls',
    [
      [hold('confirm', A, '5'), 'FENCING_ERROR'],
      [hold('take', A), 'ok'],
      [hold('take', A), 'LOCK_HELD'],
      [hold('take', B), 'LOCK_HELD'],
      [hold('confirm', A, BIG), 'ok'],
      [hold('renew', B, '7'), 'LOCK_HELD'],
      [hold('free', B), 'LOCK_HELD'],
      [READ, `${BIG} leased job=${A}@${BIG}`],
      [hold('free', A), 'ok'],
      [hold('free', A), 'FENCING_ERROR'],
      [hold('renew', B, '9000000000000000000'), 'ok'],
      [READ, `${BIG} leased job=${B}@9000000000000000000`],
    ],
  ],
  [
    'an admitted node grants nothing until it is vouched for, and takes renewals',
    [
      ...readmit(config(1, 'r1 r2 r3', 'n')).map((call): [NodeCall, string] => [call, 'ok']),
      [READ, '0 blind'],
      [hold('take', A), 'NOT_READY'],
      [hold('renew', B, '3'), 'ok'],
      [hold('free', B), 'ok'],
      [vouch('1.1'), 'EXPECTATION'],
      [vouch('0.0', 0, '0', 'n'), 'CONFIG_STALE'],
      [{ script: 'vouch_locks', incarnation: 'n', version: '1.1', fence: '8' }, 'ok'],
      [READ, '8 blind'],
      [vouch('1.1', 0, '10', 'n'), 'ok'],
      [READ, '10'],
      [hold('take', A), 'ok'],
      [vouch('1.1', 60_000, '9', 'n'), 'ok'],
      [hold('take', A, '0', 'other'), 'NOT_READY'],
      [READ, `10 busy leased job=${A}@0`],
    ],
  ],
  [
    'changes of the members',
    [
      [claim(1, 'r1 r2 r3 r4 r5'), 'ok'],
      [READ, '0'],
      [claim(2, 'r1 r2 r3 r4'), 'ok'],
      [READ, '0 sees'],
      [hold('take', A), 'NOT_READY'],
      [claim(3, 'r1 r2 r3'), 'ok'],
      [READ, '0 blind'],
      [vouch('1.3'), 'ok'],
      [claim(4, 'r1'), 'ok'],
      [READ, '0 blind'],
      [claim(5, 'r2'), 'ok'],
      [vouch('1.5'), 'ok'],
      [claim(6, 'r1 r2'), 'ok'],
      [READ, '0 blind'],
    ],
  ],
];

describe.each(['memory', 'redis'])('contract: locks on %s', (kind) => {
  let subject: Subject;
  let node: NodePort;
  beforeAll(async () => {
    subject = kind === 'memory' ? memorySubject() : await redisSubject();
    node = subject.port();
  });
  afterAll(() => subject.close());
  beforeEach(() => subject.interfere('wipe'));
  const play = async (first: string, calls: readonly NodeCall[]): Promise<string[]> => {
    await node.call({ script: 'bootstrap_prepare', nonce: 'boot' }, LIMIT_MS);
    await node.call({ script: 'bootstrap_commit', nonce: 'boot', config: first }, LIMIT_MS);
    const answers: string[] = [];
    for (const call of calls) answers.push(said(call, await node.call(call, LIMIT_MS)));
    return answers;
  };

  test.each(TRANSCRIPTS)('%s', async (_, rows) => {
    expect(
      await play(
        config(0, 'r1 r2 r3'),
        rows.map(([call]) => call),
      ),
    ).toEqual(rows.map(([, answer]) => answer));
  });

  test('a restarted node takes part in nothing', async () => {
    await play(config(0, 'r1 r2 r3'), []);
    await subject.interfere('restart');
    for (const call of [READ, hold('take', A), hold('renew', A, '1'), vouch('0.0')])
      expect(said(call, await node.call(call, LIMIT_MS))).toBe('NOT_ADMITTED');
  });
});
