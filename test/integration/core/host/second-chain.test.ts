// @module-tag slow
// A start script runs `cluster init` again after a power cut, and its sequencers use default stores.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { afterTest, client, endAllAfterEach, flagsOf, redis } from '../../../support/live-sequencers.js';
import { eventually } from '../../../support/patience.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';
import { ALL, done, LONG_MS, seq, type Nodes } from '../../../support/stories/fleet-operator.js';

endAllAfterEach();

const LANE = ['--lane', 't1'];
const ONE_LANE = { setUp: ['cluster init'], flags: [], path: '/v1/submit' };
const OWN_LANE = { setUp: ['cluster init --lane t1'], flags: LANE, path: '/v1/lanes/t1/submit' };
const FLEET = { setUp: ['cluster init', 'lane add t1'], flags: ALL, path: '/v1/lanes/t1/submit' };

async function provision(nodes: Nodes, lines: string[]): Promise<void> {
  for (const line of lines) await done(nodes, ...line.split(' '));
}

function start(home: string, nodes: Nodes, flags: string[]): ReturnType<typeof startSequencer> {
  const common = ['--http', '127.0.0.1:0', '--ttl', '6s', '--node-timeout', '2s', ...flagsOf(nodes)];
  const started = startSequencer(home, [...flags, ...common]);
  afterTest(() => started.child.kill('SIGKILL'));
  return started;
}

async function commit(sequencer: ReturnType<typeof startSequencer>, path: string): Promise<void> {
  const url = `${await sequencer.url()}${path}`;
  await eventually(async () => expect((await fetch(url, { method: 'POST', body: 'item' })).status).toBe(200));
}

test.each([
  ['one lane', ONE_LANE, 'a', ONE_LANE.flags],
  ['a separate lane, under another id', OWN_LANE, 'b', LANE],
  ['a fleet', FLEET, 'a', ALL],
  ['one lane of a fleet', FLEET, 'a', LANE],
])(
  '%s: provisioned again → a default store is refused, and --store starts a new chain',
  async (_name, { setUp, flags, path }, id, laterFlags) => {
    const home = newHome();
    const nodes = { r1: await redis() };
    await provision(nodes, setUp);
    const before = start(home, nodes, ['--id', 'a', ...flags]);
    await commit(before, path);
    await before.stop();
    await client(nodes.r1).flushall();
    await provision(nodes, setUp);

    const refused = start(home, nodes, ['--id', id, ...laterFlags]);
    expect(await refused.ended).toBe(76);
    await refused.line(/--store would start a second chain.*CHAIN_EXISTS/);
    await commit(start(home, nodes, ['--id', id, ...laterFlags, '--store', join(home, 'new')]), path);
  },
  LONG_MS,
);

test(
  'provisioned again under another name of the server → a default store is refused',
  async () => {
    const home = newHome();
    const nodes = { r1: await redis() };
    await provision(nodes, ONE_LANE.setUp);
    const before = start(home, nodes, ['--id', 'a']);
    await commit(before, ONE_LANE.path);
    await before.stop();
    await client(nodes.r1).flushall();
    const respelled = flagsOf(nodes).map((word) => word.replace('127.0.0.1', 'localhost'));
    expect((await runSeq(home, ['cluster', 'init', ...respelled])).code).toBe(0);
    const refused = startSequencer(home, ['--id', 'a', '--http', '127.0.0.1:0', ...respelled]);
    afterTest(() => refused.child.kill('SIGKILL'));
    expect(await refused.ended).toBe(76);
    await refused.line(/other names of these nodes.*CHAIN_EXISTS/);
  },
  LONG_MS,
);

test(
  'stores of a live separate lane and of other servers → a new default store starts',
  async () => {
    const home = newHome();
    const nodes = { r1: await redis() };
    const others = { r1: await redis() };
    for (const [servers, { setUp, flags, path }] of [
      [others, ONE_LANE],
      [nodes, OWN_LANE],
      [nodes, ONE_LANE],
    ] as const) {
      await provision(servers, setUp);
      const sequencer = start(home, servers, ['--id', 'a', ...flags]);
      await commit(sequencer, path);
      await sequencer.stop();
    }
  },
  LONG_MS,
);

test(
  'a store replaces the only joined one → its log and status name store forget first, and it leads after that',
  async () => {
    const home = newHome();
    const nodes = { r1: await redis() };
    await provision(nodes, ONE_LANE.setUp);
    const before = start(home, nodes, ['--id', 'a']);
    await commit(before, ONE_LANE.path);
    await before.stop();
    const after = start(home, nodes, ['--id', 'a', '--store', join(home, 'new')]);
    await after.line(/automatic recovery yet; run seq store forget \w+ if it replaces/);
    await eventually(async () => {
      const { advice } = (await seq(nodes, 'status')).data as unknown as { advice: string[] };
      expect(advice[0]).toMatch(/seq store forget \w+/);
    });
    await done(nodes, 'store', 'forget', 'a', '--yes');
    await commit(after, ONE_LANE.path);
  },
  LONG_MS,
);
