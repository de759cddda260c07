// @module-tag slow
// `seq run --bootstrap-with` and SEQ_CLUSTER_ID, on which the printed manifests rely, and a mistaken initialisation.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ALL, done, run, seq, type Nodes } from '../../../support/stories/fleet-operator.js';
import { afterTest, client, endAllAfterEach, flagsOf, redis, view } from '../../../support/live-sequencers.js';
import { eventually } from '../../../support/patience.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

const JOINT = ['--bootstrap-with', 'a,b'];
const newStore = () => join(newHome(), 'store');

function start(nodes: Nodes, id: string, store: string, flags: string[]) {
  const timing = ['--ttl', '3s', '--block-time', '200ms', '--node-timeout', '500ms'];
  const running = startSequencer(newHome(), ['--id', id, '--store', store, ...timing, ...flags, ...flagsOf(nodes)]);
  afterTest(() => running.child.kill('SIGKILL'));
  return running;
}

test.each([
  ['one lane', [], /the nodes are empty; continuing with cluster/],
  ['a fleet', ALL, /the nodes are empty; continuing with cluster/],
  ['a separate lane', ['--lane', 't1'], /the nodes have no data for this lane/],
])(
  '%s: only empty stores create a cluster, and status reports a store that init left out',
  async (_name, lanes, onEmptyNodes) => {
    const nodes = { r1: await redis() };
    const lane = lanes === ALL ? [] : lanes;
    const first = start(nodes, 'a', newStore(), [...lanes, ...JOINT]);
    await first.line(/b must also report/);
    const second = await run(nodes, lanes, newStore(), JOINT, {}, 'b');
    await first.line(/^created cluster/);
    // A new store can lead only after a running member has recorded it.
    if (lane.length === 0) await second.line(/store is registered for automatic recovery/);
    await first.stop();
    if (lanes === ALL) await done(nodes, 'lane', 'add', 't1');
    await second.submit('t1', 'k');
    await second.kill();
    await client(nodes.r1).flushall();

    const fresh = start(nodes, 'a', newStore(), [...lanes, ...JOINT]);
    await fresh.line(/b must also report/);
    const late = start(nodes, 'b', second.store, [...lanes, ...JOINT]);
    await late.line(onEmptyNodes);
    expect(await client(nodes.r1).keys('*!empty:*:b')).toEqual([]);
    await Promise.all([fresh.stop(), late.stop()]);
    expect(fresh.lines().filter(({ message }) => String(message).startsWith('created cluster'))).toEqual([]);

    await client(nodes.r1).flushall();
    await done(nodes, 'cluster', 'init', ...lane);
    expect(await start(nodes, 'b', second.store, lanes).ended).toBe(76);
    const finding = { code: 'STORE_FOREIGN', verdict: 'WARN', reason: expect.stringMatching(/^b cannot run/) };
    expect((await seq(nodes, 'status', ...lane)).data).toMatchObject({
      findings: expect.arrayContaining([expect.objectContaining(finding)]),
    });
    await start(nodes, 'b', newStore(), lanes).line(/would start a second chain/);
    await client(nodes.r1).del('seq:start:reports', 'seq:t1:start:reports');
    await eventually(async () =>
      expect(JSON.stringify(await seq(nodes, 'status', ...lane))).not.toContain('STORE_FOREIGN'),
    );
  },
);

test('SEQ_CLUSTER_ID → nothing initialises, another cluster is refused, and any generation is accepted', async () => {
  const nodes = { r1: await redis() };
  const pinned = (id: string, ...args: string[]) =>
    runSeq(newHome(), args, {
      env: { SEQ_NODE: `r1=${nodes.r1.url}`, SEQ_NODE_TIMEOUT: '2s', SEQ_TTL: '10s', SEQ_CLUSTER_ID: id },
    });
  const refused = (code: string) => ({ code: 76, stderr: expect.stringContaining(code) });
  const other = '0123456789abcdef.1';
  const runAlone = ['run', '--id', 'a', '--store', newStore(), '--bootstrap-with', 'a'];
  expect(await pinned(other, 'cluster', 'init')).toMatchObject(refused('ALREADY_INITIALISED'));
  expect(await pinned(other, ...runAlone)).toMatchObject(refused('NOT_INITIALISED'));
  expect(await client(nodes.r1).keys('*')).toEqual(['seq:start:reports']);
  await done(nodes, 'cluster', 'init');
  expect(await pinned(other, ...runAlone)).toMatchObject(refused('WRONG_CLUSTER'));
  const { cluster } = await view(nodes.r1);
  expect(await pinned(cluster.replace(/1$/, '7'), 'lane', 'add', 't1')).toMatchObject({ code: 0 });
});
