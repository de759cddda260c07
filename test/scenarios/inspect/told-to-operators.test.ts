// What do `status`, `history` and the log say of states that the real engine gets into? In virtual time.
import { expect, test } from 'vitest';
import { SeqError } from '../../../src/core/errors/errors.js';
import { stepTexts } from '../../../src/core/errors/step-lines.js';
import { statusResultOf } from '../../support/states/status-result.js';
import { readHistory } from '../../../src/core/inspect/history/history.js';
import { inspectCluster } from '../../../src/core/inspect/view/inspect.js';
import { restartSafety } from '../../../src/core/inspect/view/nodes/restart-safety.js';
import { MemoryNode } from '../../support/memory/memory-node.js';
import { IDENTITY, VirtualCluster, type VirtualSequencer } from '../../support/memory/virtual-cluster.js';
import { lineOf } from '../../../src/adapters/log/lines.js';

/** seq-a has led for a second, and the others follow. */
async function running(...others: string[]) {
  const cluster = new VirtualCluster({ timing: { ttlMs: 3000 }, limits: { retainBlocks: 1000 } });
  const leader = cluster.start('seq-a');
  await cluster.until(() => cluster.leader() === leader, 2000);
  const followers = others.map((id) => cluster.start(id));
  await cluster.clock.advance(1000);
  const nodes = cluster.servers.map((server) =>
    Object.assign(new MemoryNode(server, IDENTITY, cluster.clock), {
      readAudit: async () => ({ outcome: 'accepted' as const, incarnation: '', value: [...server.state.audit] }),
    }),
  );
  const asked = { nodes, limitMs: 100, clock: cluster.clock };
  const done = async <T>(work: Promise<T>): Promise<T> => {
    let over = false;
    void Promise.allSettled([work]).then(() => (over = true));
    await cluster.until(() => over, 10_000);
    return work;
  };
  return {
    cluster,
    leader,
    follower: followers[0]!,
    done,
    status: () => done(inspectCluster(asked)),
    history: () =>
      done(readHistory({ ...asked, strangers: [], limit: 20, clean: (value) => value, progress: () => {} })),
  };
}

const cut = ({ nodes }: VirtualSequencer) => nodes.forEach((node) => node.setCut(true));

test('history: the next leader proposes a block again, 40 s after it was made → GAP is the outage', async () => {
  const { cluster, leader, history } = await running();
  const pending = leader.store.head().height + 1;
  for (const node of leader.nodes.slice(1)) node.setCut(true);
  await cluster.until(() => cluster.chainOf(cluster.servers[0]!).has(pending), 1000);
  const hash = cluster.chainOf(cluster.servers[0]!).get(pending);
  cut(leader);
  await cluster.clock.advance(40_000);
  const next = cluster.start('seq-b');
  await cluster.until(() => next.store.head().height > pending + 2, 5000);
  const [term] = (await history()).terms;
  expect([next.store.get(pending)?.hash, term?.heightFrom]).toEqual([hash, pending + 1]);
  expect(Math.floor(term!.gapBeforeMs! / 1000)).toBe(40);
});

test('status: a leader that stands still → WARN, then CRIT, and no node may be restarted', async () => {
  const { cluster, leader, status } = await running('seq-b');
  cut(leader);
  for (const told of ['WARN LEASE_CLOSING', 'CRIT LEADER_SILENT']) {
    await cluster.clock.advance(1000);
    const view = await status();
    expect([`${view.verdict} ${view.reasonCode}`, restartSafety(view).safe]).toEqual([told, false]);
  }
});

const RESTART = ['seq run --id seq-a --store DIR', expect.stringContaining('all flags that it had') as string];

test('status: a sequencer runs and reaches no node → nobody says that it does not run', async () => {
  const { cluster, leader, status } = await running();
  cut(leader);
  await cluster.clock.advance(5000);
  const { reason, next } = await status();
  expect({ reason, next: stepTexts(next) }).toEqual({
    reason: expect.stringMatching(/^there is no leader; no heartbeat from seq-a for 5\.\d s$/),
    next: [...RESTART, expect.stringContaining('paused, partitioned or denied access'), 'seq explain NO_LEADER'],
  });
});

test.each([
  [[], 'NO_LEADER'],
  [['seq-b'], 'NO_STANDBY'],
  [['seq-b', 'seq-c'], 'OK'],
])(
  'the store of the leader fails beside %j → %s; status says why until it is back, history for good',
  async (others, code) => {
    const { cluster, leader, done, status, history } = await running(...others);
    const append = leader.store.append.bind(leader.store);
    leader.store.append = (...blocks) => append(...blocks).then(() => Promise.reject(new Error('disk full')));
    const failure = await done(leader.sequencer.failure);
    await done(leader.sequencer.stop(failure.code, failure.message));
    await cluster.clock.advance(10_000);
    const view = await status();
    expect([view.reasonCode, view.sequencers.map(({ id }) => id)]).toEqual([code, others]);
    const said = [view.reason, ...statusResultOf(view).warnings!];
    expect(said.filter((text) => /seq-a exited 10\.\d s ago with STORE_FAILED: .*disk full/.test(text))).toHaveLength(
      1,
    );
    if (code !== 'OK') expect(stepTexts(view.next)).toEqual(['seq explain STORE_FAILED', ...RESTART]);
    cluster.start('seq-a');
    await cluster.clock.advance(2000);
    expect(await status()).toMatchObject({ verdict: 'OK', absent: [] });
    expect((await history()).terms.at(-1)).toMatchObject({ epoch: 1, ended: 'failure STORE_FAILED' });
  },
);

test('a write of the host fails outside the lane → status names the disk', async () => {
  const { cluster, leader, done, status } = await running('seq-b');
  const code = 'STORE_WRITE_FAILED';
  leader.sequencer.recordHostFailure(
    new SeqError({ code, message: 'roster', why: 'disk full', changed: 'nothing', next: [] }),
  );
  await done(leader.sequencer.stop(code, ''));
  await cluster.clock.advance(10_000);
  expect((await status()).absent).toMatchObject([{ id: 'seq-a', lastWord: `${code}: disk full (roster)` }]);
});

test('log: three start at once, then the leader loses its nodes → no warning for the election, nodes by their ids', async () => {
  const cluster = new VirtualCluster();
  const all = ['seq-a', 'seq-b', 'seq-c'].map((id) => cluster.start(id));
  await cluster.clock.advance(1000);
  const lines = () => all.flatMap(({ events }) => events.map(lineOf));
  expect(lines().some(({ message }) => message.startsWith('promotion failed'))).toBe(true);
  expect(lines().filter(({ level }) => level !== 'info' && level !== 'debug')).toEqual([]);
  cut(cluster.leader()!);
  await cluster.clock.advance(2000);
  const text = lines()
    .map(({ message }) => message)
    .join('\n');
  expect(text).toMatch(/node r1 is /);
  expect(text).not.toMatch(/\bnodes? #?\d/);
});
