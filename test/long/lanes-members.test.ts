// Each lane has members of its own (docs/decisions/0015). On real servers: a fleet and the lane commands count by them,
// the default lane leaves a server last, and `--lanes` changes and recovers all lanes in one command.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  afterTest,
  client,
  endAllAfterEach,
  flagsOf,
  initialise,
  redis,
  type Nodes,
} from '../support/live-sequencers.js';
import { until } from '../support/patience.js';
import type { RedisServer } from '../support/servers/redis-server.js';
import { schemaProblems } from '../support/schemas.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, runSeq } from '../support/spawn-seq.js';

endAllAfterEach();

const home = newHome();
const ALL = ['--lanes', '*'];
const LONG_MS = 400_000;

interface Document {
  data: { digest: string; lanes: { lane?: string; name?: string; state: string }[] } | null;
  error: { code: string; message: string; changed: string } | null;
}

async function seq(nodes: Nodes, ...args: string[]): Promise<Document> {
  const ran = await runSeq(home, [...args, ...flagsOf(nodes), '--node-timeout', '3s', '-o', 'json']);
  const document = JSON.parse(ran.stdout) as Document;
  expect(schemaProblems(document)).toEqual([]);
  return document;
}

/** The state of each lane after a command that must succeed. */
async function done(nodes: Nodes, ...args: string[]): Promise<Record<string, string>> {
  const { data, error } = await seq(nodes, ...args);
  expect(error, args.join(' ')).toBeNull();
  return Object.fromEntries((data!.lanes ?? []).map(({ lane, name, state }) => [lane ?? name!, state]));
}

async function confirmed(nodes: Nodes, ...args: string[]): Promise<string[]> {
  const { data, error } = await seq(nodes, ...args, '--dry-run');
  expect(error, args.join(' ')).toBeNull();
  return [...args, '--confirm', data!.digest];
}

async function cluster(...lanes: string[]): Promise<Record<'r1' | 'r2' | 'r3', RedisServer>> {
  const nodes = { r1: await redis(), r2: await redis(), r3: await redis() };
  await initialise(nodes);
  await done(nodes, 'lane', 'add', ...lanes);
  return nodes;
}

async function fleet(nodes: Nodes, store = join(newHome(), 'store')) {
  const flags = ['--id', 'f', ...ALL, '--store', store, '--http', '127.0.0.1:0', '--eager'];
  const timing = ['--ttl', '10s', '--block-time', '200ms', '--node-timeout', '1s'];
  const running = startSequencer(home, [...flags, ...timing, ...flagsOf(nodes)]);
  afterTest(() => running.stop());
  const url = await running.url();
  /** The height of the block that holds the key. */
  const submit = (lane: string, key: string): Promise<number> =>
    until(`${key} in lane ${lane}`, async () => {
      const answer = await fetch(`${url}/v1/lanes/${lane}/submit`, {
        method: 'POST',
        body: key,
        headers: { 'idempotency-key': key },
      });
      return answer.ok ? ((await answer.json()) as { height: number }).height : undefined;
    });
  return { store, submit, stop: () => running.stop() };
}

async function defaultLaneIsLed(server: RedisServer): Promise<void> {
  const open = client(server);
  await until('a leader of the default lane', async () => (await open.get('seq:leader:lock')) ?? undefined);
}

test(
  'every server is replaced under a running fleet → the default lane goes last, and no lane is lost',
  async () => {
    const nodes = await cluster('a', 'b');
    const { submit } = await fleet(nodes);
    const first = await submit('a', 'first');
    await defaultLaneIsLed(nodes.r1);
    for (const id of ['r1', 'r2', 'r3'] as const) {
      const fresh = await redis();
      const replace = ['node', 'replace', '--on', id, '--to', fresh.url];
      const all = await confirmed(nodes, ...replace, ...ALL);
      if (id === 'r1') {
        expect(await done(nodes, ...(await confirmed(nodes, ...replace, '--lanes', 'a')))).toEqual({
          a: 'changed',
          b: 'left',
          '': 'left',
        });
        const second = ['node', 'replace', '--on', 'r2', '--to', (await redis()).url, '--dry-run'];
        for (const flag of ['--lane', '--lanes'])
          expect((await seq(nodes, ...second, flag, 'a')).error?.code).toBe('LANE_OUT_OF_REACH');
        expect(await done(nodes, ...replace, '--dry-run')).toEqual({ a: 'not-needed', b: 'planned', '': 'planned' });
      }
      expect(await done(nodes, ...all)).toEqual({
        a: id === 'r1' ? 'not-needed' : 'changed',
        b: 'changed',
        '': 'changed',
      });
      // The command for one lane goes on, too, when the node is found at its new address already.
      if (id === 'r1') await done(nodes, ...(await confirmed(nodes, ...replace)));
      await nodes[id].stop();
      nodes[id] = fresh;
      await done(nodes, 'lane', 'add', `after-${id}`);
      await submit(`after-${id}`, 'new');
      await done(nodes, ...(await confirmed(nodes, 'lane', 'rm', `after-${id}`)));
    }
    expect(await submit('a', 'first')).toBe(first);
    expect(await submit('a', 'last')).toBeGreaterThan(first);
  },
  LONG_MS,
);

test(
  'the default lane has five nodes and a lane three → the lane is started, removed and resized by its own',
  async () => {
    const nodes = await cluster('a', 'b');
    const before = await fleet(nodes);
    await defaultLaneIsLed(nodes.r1);
    const r4 = await redis();
    const r5 = await redis();
    for (const add of [`r4=${r4.url}`, `r5=${r5.url}`])
      await done(nodes, 'cluster', 'resize', '--add', add, '--yes', '--leave-lanes');
    await before.stop();
    await nodes.r3.stop();
    const after = await fleet(nodes, before.store);
    for (const lane of ['a', 'b']) await after.submit(lane, 'on two of three');
    await done(nodes, 'cluster', 'resize', '--add', `r4=${r4.url}`, '--lanes', 'a', '--yes');
    expect((await seq(nodes, 'cluster', 'resize', '--remove', 'r3', '--lanes', 'x*')).error?.code).toBe(
      'LANE_NOT_FOUND',
    );
    await defaultLaneIsLed(nodes.r1);
    expect(await done(nodes, 'cluster', 'resize', '--remove', 'r3', ...ALL, '--yes')).toEqual({
      a: 'changed',
      b: 'changed',
      '': 'changed',
    });
    // Lane b has r1 and r2. The empty r4 and r5 give up nothing.
    await nodes.r2.stop();
    await after.submit('a', 'on r1 and r4');
    const { error } = await seq(nodes, ...(await confirmed(nodes, 'lane', 'rm', 'b')));
    expect(error).toMatchObject({
      code: 'PARTIAL',
      message: expect.stringContaining('removed from only 1 of 2 nodes'),
    });
  },
  LONG_MS,
);

test(
  'a lane that is neither listed nor led → it holds the default lane back, until an operator leaves it',
  async () => {
    const nodes = await cluster('a');
    await initialise(nodes, ['--lane', 'alone']);
    await fleet(nodes);
    await defaultLaneIsLed(nodes.r1);
    const remove = ['cluster', 'resize', '--remove', 'r3', '--yes'];
    expect((await seq(nodes, ...remove, ...ALL)).error).toMatchObject({
      code: 'PARTIAL',
      message: expect.stringContaining('1 of 3 lanes are done; lane alone: there is no leader'),
    });
    expect((await seq(nodes, ...remove)).error).toMatchObject({ code: 'LANES_LEFT', changed: 'nothing' });
    for (const server of Object.values(nodes)) await client(server).acl('SETUSER', 'default', '-scan');
    expect((await seq(nodes, ...remove)).error).toMatchObject({ code: 'LANES_UNKNOWN', changed: 'nothing' });
    await done(nodes, ...remove, '--leave-lanes');
  },
  LONG_MS,
);

test(
  'two nodes are emptied under a fleet, then all while it is stopped → one recovery brings back lanes and list',
  async () => {
    const nodes = await cluster('a', 'b');
    const running = await fleet(nodes);
    const first = await running.submit('a', 'first');
    await running.submit('b', 'first');
    await defaultLaneIsLed(nodes.r1);
    // Nobody is to re-admit the first node before the second has forgotten.
    const r1 = client(nodes.r1);
    const r2 = client(nodes.r2);
    const r3 = client(nodes.r3);
    await r3.acl('SETUSER', 'default', '-evalsha');
    for (const open of [r1, r2]) await open.flushall();
    await r3.acl('SETUSER', 'default', '+evalsha');
    const recover = ['cluster', 'recover', ...ALL];
    const recovered = (...more: string[]) =>
      until('every lane to be recovered', async () => {
        const { error } = await seq(nodes, ...(await confirmed(nodes, ...recover, ...more, '--accept-possible-loss')));
        // A block that was under way may reach r3 between plan and confirmation.
        if (error !== null) expect(['PLAN_STALE', 'PARTIAL']).toContain(error.code);
        return error === null || undefined;
      });
    expect((await seq(nodes, ...(await confirmed(nodes, ...recover)))).error?.code).toBe('CONFIRMATION_NEEDED');
    await recovered();
    await done(nodes, 'lane', 'add', 'c');
    for (const lane of ['a', 'b', 'c']) await running.submit(lane, 'second');
    await running.stop();

    for (const open of [r1, r2, r3]) await open.flushall();
    const stores = ['--store', running.store];
    expect((await seq(nodes, ...recover, ...stores, '--dry-run')).error?.code).toBe('OLD_SERVER_SILENT');
    expect((await seq(nodes, 'cluster', 'recover', '--lane', 'x', ...stores, '--dry-run')).error?.code).toBe(
      'STORE_FOREIGN',
    );
    await recovered(...stores, '--old-server-is-gone', 'r1,r2,r3');
    expect(await done(nodes, 'lane', 'ls')).toEqual({ a: 'open', b: 'open', c: 'open' });
    const again = await fleet(nodes, running.store);
    expect(await again.submit('a', 'first')).toBe(first);
    expect(await again.submit('a', 'third')).toBeGreaterThan(first);
  },
  LONG_MS,
);

test(
  'two nodes are empty and the third is silent → no lane is said to be done with it',
  async () => {
    const nodes = await cluster('a');
    for (const server of [nodes.r1, nodes.r2]) await client(server).flushall();
    await nodes.r3.stop();
    expect((await seq(nodes, 'cluster', 'resize', '--remove', 'r3', ...ALL, '--yes')).error?.changed).toBe('nothing');
  },
  LONG_MS,
);
