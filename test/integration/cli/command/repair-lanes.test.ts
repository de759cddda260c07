// @module-tag slow
// `--lanes` of `repair`, `stream inspect` and `epoch heal` on a real fleet.
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { RedisNode } from '../../../../src/adapters/redis/node.js';
import { eventually } from '../../../support/patience.js';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import { startRedis, type RedisServer } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';
import { corruptBlock } from '../../../support/states/corrupt-block.js';
import { ChainWriter } from '../../../support/store/chain-writer.js';

const LANES = ['t-1', 't-2', 't-3', 't-4', 't-5', 't-6'];

describe.each([
  { name: 'a fleet', groups: [[], []] },
  { name: 'a fleet with groups', groups: [['--group', 'g1'], ['--group', 'g2']] }, // prettier-ignore
])('$name', ({ groups }) => {
  const home = newHome();
  let servers: RedisServer[];
  let clients: Redis[];
  let sequencers: SequencerProcess[] = [];
  let env: Record<string, string>;

  const seq = (line: string) => runSeq(home, line.replace(/^seq /, '').replaceAll("'", '').split(' '), { env });
  const json = async (line: string) => {
    const { stdout, code } = await seq(line.includes('--json') ? line : `${line} --json`);
    const { data, error } = JSON.parse(stdout);
    return { ...data, error, code };
  };
  const changed = ({ lanes }: { lanes: { name: string; changed?: string }[] }) =>
    lanes.flatMap(({ name, changed }) => (changed === 'some' ? name : [])).sort();
  const submit = async (lane: string) => {
    const reply = await fetch(`${await sequencers[0]!.url()}/v1/lanes/${lane}/submit`, {
      method: 'POST',
      body: 'item',
    });
    expect(reply.status, await reply.text()).toBe(200);
  };

  beforeAll(async () => {
    servers = await Promise.all([1, 2, 3].map(() => startRedis()));
    clients = servers.map(({ url }) => new Redis(url));
    env = {
      SEQ_NODE: servers.map(({ url }, at) => `r${at + 1}=${url}`).join(' '),
      SEQ_NODE_TIMEOUT: '1s',
      SEQ_TTL: '6s',
    };
    await seq('cluster init');
    sequencers = groups.map((group, at) => {
      const own = ['--id', `s${at}`, '--store', join(home, `s${at}`), '--http', '127.0.0.1:0'];
      return startSequencer(home, [...own, '--eager', '--lanes', 't-*', ...group], { env });
    });
    await Promise.all(sequencers.map((one) => one.url()));
    await eventually(async () => expect((await json('status')).sequencers).toHaveLength(2));
    await seq(`lane add ${LANES.join(' ')}`);
    await seq('wait --for leader --lanes t-* --timeout 1m');
    await seq('lane balance --yes');
    for (const lane of LANES) for (let item = 0; item < 8; item++) await eventually(() => submit(lane));
  });
  afterAll(async () => {
    await Promise.all(sequencers.map((one) => one.stop()));
    for (const client of clients) client.disconnect();
    await Promise.all(servers.map((server) => server.stop()));
  });

  test('corrupt lanes have a row each, and the lanes that agree share one', async () => {
    await corruptBlock(clients[0]!, 't-1', 4);
    await corruptBlock(clients[1]!, 't-2', 4);
    await corruptBlock(clients[2]!, 't-2', 6);
    for (const command of ['stream inspect', 'repair --dry-run']) {
      const rows = (await seq(`${command} --lanes t-*`)).stdout.split('\n').filter((line) => line.startsWith('t-'));
      expect(rows.map((row) => row.split('\t').slice(0, 2))).toEqual([
        ['t-1', 'WARN'],
        ['t-2', 'WARN'],
        ['t-3 and 3 more', 'OK'],
      ]);
      expect(await json(`${command} --lanes t-*`)).toMatchObject({ code: 0, counts: { WARN: 2, OK: 4 } });
    }
    expect((await seq('repair plan --lanes t-*')).stdout.match(/^t-\d\t/gm)).toHaveLength(6);
  });

  test('--yes is not enough, and a digest is stale once another lane is damaged', async () => {
    const { digest } = await json('repair plan --lanes t-*');
    expect((await json('repair --lanes t-* --yes')).error).toMatchObject({ code: 'CONFIRMATION_NEEDED' });
    await corruptBlock(clients[0]!, 't-3', 4);
    expect((await json(`repair --lanes t-* --confirm ${digest}`)).error).toMatchObject({
      code: 'PLAN_STALE',
      message: expect.stringContaining('t-3'),
      changed: 'nothing',
    });
  });

  test('under load, the printed command repairs the matching lanes and no others', async () => {
    let isBusy = true;
    const load = LANES.map(async (lane) => {
      while (isBusy) await submit(lane);
    });
    try {
      const plan = await json('repair plan --lanes t-1,t-2,t-4,t-5');
      const own = await json('repair plan --lane t-1');
      expect(plan.lanes.find(({ name }: { name: string }) => name === 't-1').next[0]).toContain(own.digest.slice(0, 8));
      const done = await json(plan.next[0]);
      expect(done).toMatchObject({ code: 0, verdict: 'OK', digest: plan.digest });
      expect(changed(done)).toEqual(expect.arrayContaining(['t-1', 't-2']));
    } finally {
      isBusy = false;
      await Promise.all(load);
    }
    const { lanes } = await json('stream verify --lanes t-*');
    expect(lanes.filter(({ exit }: { exit: number }) => exit !== 0)).toMatchObject([{ name: 't-3' }]);
  });

  test('without leaders, a lane whose block is lost does not stop the others', async () => {
    await Promise.all(sequencers.splice(0).map((one) => one.stop()));
    for (const client of clients) await corruptBlock(client, 't-4', 4);
    await corruptBlock(clients[1]!, 't-5', 4);
    const done = await json(`repair --lanes t-* --confirm ${(await json('repair plan --lanes t-*')).digest}`);
    expect(changed(done)).toEqual(expect.arrayContaining(['t-3', 't-5']));
    expect(done.code).toBe(1);
    expect(done.lanes.filter(({ exit }: { exit: number }) => exit !== 0)).toMatchObject([
      { name: 't-4', reasonCode: 'UNDECIDABLE' },
    ]);
  });

  test("--store gives the lost block, although a group's store lacks some of the lanes", async () => {
    for (const client of clients) for (const lane of LANES.slice(4)) await corruptBlock(client, lane, 5);
    for (const id of ['s0', 's1']) {
      const command = `repair --lanes t-* --store ${join(home, id)}`;
      const { digest = '00000000', lanes } = await json(`${command} --dry-run`);
      expect(lanes).not.toContainEqual(expect.objectContaining({ reasonCode: 'STORE_NOT_FOUND' }));
      await seq(`${command} --confirm ${digest}`);
    }
    expect(await json('stream verify --lanes t-*')).toMatchObject({ code: 0 });
  });

  test('epoch heal raises the lanes that are behind, with one digest', async () => {
    for (const lane of ['t-1', 't-6']) await clients[0]!.incrby(`seq:${lane}:epoch:token`, 3);
    const plan = await json('epoch heal --lanes t-* --dry-run');
    expect(changed(await json(plan.next[0]))).toEqual(expect.arrayContaining(['t-1', 't-6']));
    for (const lane of ['t-1', 't-6'])
      expect(new Set(await Promise.all(clients.map((one) => one.get(`seq:${lane}:epoch:token`)))).size).toBe(1);
    expect((await json('epoch heal --lanes t-* --dry-run')).digest).toBeUndefined();
  });
});

test.each([
  'repair --choose-block 12345678',
  'repair apply --expect-epoch 3',
  'epoch heal --to 9',
  'epoch heal --depose-leader',
  'stream inspect --data',
])('%s excludes --lanes', async (command) => {
  expect((await runSeq(newHome(), [...command.split(' '), '--lanes', '*'])).code).toBe(64);
});

/** Block 1 with the key LANE-lost reaches only r1. The next leader commits LANE-won on r2 and r3. */
async function diverge(servers: RedisServer[], cluster: string, lane: string): Promise<void> {
  const nodes = servers.map(({ url }, at) => new RedisNode({ id: `r${at + 1}`, url, identity: { cluster, lane } }));
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  for (const [epoch, fate] of ['lost', 'won'].entries()) {
    const writer = Object.assign(new ChainWriter(nodes, cluster, lane, `seq-${fate}`), { epoch });
    await writer.lead(nodes.slice(epoch));
    await writer.write([{ key: `${lane}-${fate}`, data: Buffer.from('item') }], epoch ? nodes.slice(1) : [nodes[0]!]);
    await Promise.all(nodes.map((node) => node.call({ script: 'release_lock', owner: writer.owner }, 10_000)));
    await writer.leave();
  }
}

test('orphans in named lanes → each plan has the summary of its own lanes, and a step to their comparison', async () => {
  const home = newHome();
  const servers = await Promise.all([1, 2, 3].map(() => startRedis()));
  onTestFinished(async () => void (await Promise.all(servers.map((server) => server.stop()))));
  const env = { SEQ_NODE: servers.map(({ url }, at) => `r${at + 1}=${url}`).join(' '), SEQ_NODE_TIMEOUT: '2s' };
  const seq = (line: string) => runSeq(home, line.replace(/^seq /, '').split(' '), { env });
  const json = async (line: string) => JSON.parse((await seq(`${line} --json`)).stdout).data;
  for (const line of ['cluster init', 'lane add t-1 t-2 t-3', 'cluster init --lane orders'])
    expect(await seq(line)).toMatchObject({ code: 0 });
  const diverged = ['orders', 't-1', 't-2'];
  for (const lane of diverged) await diverge(servers, (await json(`status --lane ${lane}`)).cluster, lane);
  const summaryOf = (lane: string) => [
    { versions: [{ state: 'committed' }, { fates: { items: [{ key: `${lane}-lost`, fate: 'absent' }] } }] },
  ];

  for (const lane of diverged) {
    const { comparisons, next } = await json(`repair plan --lane ${lane}`);
    expect(comparisons).toMatchObject(summaryOf(lane));
    const step = next.find((line: string) => line.includes('stream inspect'));
    expect((await seq(step)).stdout).toContain(`${lane}-lost`);
  }
  for (const command of ['repair plan --lanes t-*', 'repair plan', 'repair --dry-run'])
    expect(
      Object.fromEntries((await json(command)).lanes.map((one: any) => [one.name, one.comparisons])),
    ).toMatchObject({
      't-1': summaryOf('t-1'),
      't-2': summaryOf('t-2'),
      't-3': undefined,
    });
  for (const [command, expected] of [
    ['repair --dry-run --lane t-1', ['t-1']],
    ['repair plan --lanes t-*', ['t-1', 't-2']],
    ['repair --dry-run', diverged],
  ] as const) {
    const { stdout, stderr } = await seq(command);
    expect(
      diverged.filter((lane) => (stdout + stderr).includes(`${lane}-lost`)),
      command,
    ).toEqual(expected);
  }
});

test('a lane of `cluster init --lane` → a repair covers it, with and without --lanes', async () => {
  const home = newHome();
  const server = await startRedis();
  const seq = (line: string) => runSeq(home, [...line.split(' '), '--node', server.url, '--node-timeout', '2s']);
  try {
    await seq('cluster init');
    await seq('cluster init --lane orders');
    expect(JSON.parse((await seq('repair --json')).stdout).data.lanes).toMatchObject([{ name: 'orders' }]);
    expect(JSON.parse((await seq('repair --lanes * --json')).stdout).data.lanes).toMatchObject([
      { name: '_default' },
      { name: 'orders' },
    ]);
  } finally {
    await server.stop();
  }
});
