// @module-tag slow
// `seq lane move`, `pin`, `unpin`, `balance` and `drain` on real servers and processes. The tests are the steps of one
// fleet's life, in order.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { placementOrder } from '../../../../../src/core/fleet/placement.js';
import { eventually } from '../../../../support/patience.js';
import { startRedis, type RedisServer } from '../../../../support/servers/redis-server.js';
import { startSequencer, type SequencerProcess } from '../../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../../support/spawn-seq.js';
import { runUnderAclRule } from '../../../../support/servers/under-acl-rule.js';

runUnderAclRule();

const home = newHome();
const TILES = Array.from({ length: 8 }, (_, i) => `tile-${i}`);
const BOTH = ['seq-a', 'seq-b'].map((id) => ({ id, capacity: 1, priority: 0, draining: false, runs: () => true }));
const [ONE, TWO] = TILES.filter((lane) => placementOrder(lane, BOTH)[0]!.id === 'seq-a') as [string, string];
let servers: RedisServer[] = [];
let a: SequencerProcess;
let b: SequencerProcess;

const nodes = () => [...servers.flatMap(({ url }, i) => ['--node', `r${i + 1}=${url}`]), '--node-timeout', '2s'];
const start = (id: string) =>
  startSequencer(home, [
    '--id',
    id,
    '--lanes',
    'tile-*',
    '--ttl',
    '5s',
    '--eager',
    '--http',
    '127.0.0.1:0',
    '--drain-timeout',
    '2m',
    ...nodes(),
  ]);

async function seq(command: string) {
  const { code, stdout } = await runSeq(home, [...command.split(' '), ...nodes(), '-o', 'json']);
  const { data, error } = JSON.parse(stdout) as { data: Record<string, unknown>; error: { code: string } | null };
  return { code, data, error: error?.code };
}

async function ledBy(one: SequencerProcess): Promise<string[]> {
  const { lanes } = (await (await fetch(`${await one.url()}/v1/lanes`)).json()) as { lanes: Record<string, string>[] };
  return lanes.flatMap(({ lane, role }) => (role === 'leader' ? lane! : [])).sort();
}

const ready = (one: SequencerProcess) =>
  eventually(async () =>
    expect(await (await fetch(`${await one.url()}/readyz`)).json()).toMatchObject({ lanes: { ready: TILES.length } }),
  );

async function post(one: SequencerProcess, lane: string, key: string) {
  return fetch(`${await one.url()}/v1/lanes/${lane}/submit`, {
    method: 'POST',
    headers: { 'idempotency-key': key },
    body: key,
  });
}

/** Submits item after item while `work` runs. Returns the receipts by key, and every other status. */
async function underLoad(one: SequencerProcess, lane: string, work: () => Promise<void>) {
  const seen = { receipts: new Map<string, { height: number; index: number }>(), others: new Set<number>() };
  let over = false;
  const load = (async () => {
    while (!over) {
      const key = crypto.randomUUID();
      const answer = await post(one, lane, key);
      const { height, index } = (await answer.json()) as { height: number; index: number };
      if (answer.ok) seen.receipts.set(key, { height, index });
      else seen.others.add(answer.status);
    }
  })();
  await Promise.all([load, work().finally(() => (over = true))]);
  return seen;
}

beforeAll(async () => {
  servers = await Promise.all([1, 2, 3].map(() => startRedis()));
  expect((await seq('cluster init')).code).toBe(0);
  a = start('seq-a');
  b = start('seq-b');
  await Promise.all([a, b].map((one) => one.line(/no open lane matches --lanes/)));
  expect((await seq(`lane add ${TILES.join(' ')} other`)).code).toBe(0);
  await Promise.all([a, b].map(ready));
  expect((await seq('lane balance')).code).toBe(0);
}, 300_000);
afterAll(async () => {
  for (const one of [a, b]) one?.child.kill('SIGKILL');
  await Promise.all(servers.map((server) => server.stop()));
});

test('lane move under load → the other process leads, and knows every receipt', async () => {
  const { receipts } = await underLoad(a, ONE, async () => {
    expect(await seq(`lane move ${ONE} --to seq-b`)).toMatchObject({
      code: 0,
      data: { changed: 1, lanes: [{ to: 'seq-b' }] },
    });
  });
  expect(await ledBy(b)).toContain(ONE);
  expect(receipts.size).toBeGreaterThan(0);
  for (const [key, receipt] of receipts)
    await eventually(async () => expect(await (await post(b, ONE, key)).json()).toMatchObject(receipt));
});

test('lane balance takes a move back and leaves a pin; lane unpin frees that', async () => {
  expect((await seq(`lane pin ${TWO} --to seq-b`)).code).toBe(0);
  expect(await seq(`lane move ${TWO} --to seq-a`)).toMatchObject({ code: 76, error: 'LANE_PINNED' });
  expect((await seq('lane balance --dry-run')).data).toMatchObject({ changed: 1, dryRun: true });
  expect((await seq('lane balance')).data).toMatchObject({ changed: 1, dryRun: false });
  expect([await ledBy(a), await ledBy(b)]).toEqual([expect.arrayContaining([ONE]), expect.arrayContaining([TWO])]);
  expect((await seq(`lane unpin ${TWO}`)).code).toBe(0);
  expect(await ledBy(a)).toContain(TWO);
});

test.each([
  ['lane move nowhere --to seq-b', 66, 'LANE_NOT_FOUND'],
  ['lane pin tile-1 --to seq-z', 66, 'CANDIDATE_NOT_FOUND'],
  ['lane move other --to seq-b', 76, 'CANDIDATE_NOT_READY'],
  ['lane drain seq-a', 81, 'CONFIRMATION_NEEDED'],
])('%s → %s, %s', async (command, code, error) => {
  expect(await seq(command)).toMatchObject({ code, error });
});

test('lane drain → readers and submitters are sent on; it ends with 0 when its last lane has gone', async () => {
  // The hold keeps one lane, and so the process, for as long as the test needs it.
  expect((await seq(`hold --lane ${TWO} --for 10m --reason test`)).code).toBe(0);
  const feed = (await fetch(`${await a.url()}/v1/lanes/${ONE}/blocks?from=1`)).text();
  expect(await seq('lane drain seq-a --yes')).toMatchObject({ code: 0, data: { state: 'draining' } });
  const url = `${await b.url()}/lanes/${ONE}`;
  const lines = (await feed).trim().split('\n');
  expect(JSON.parse(lines.at(-1)!)).toMatchObject({ moved: { leader: 'seq-b', url, from: lines.length } });
  const answer = await post(a, ONE, 'late');
  expect([answer.status, await answer.json()]).toMatchObject([503, { error: { code: 'LANE_MOVED', url } }]);
  await eventually(async () => expect((await post(b, ONE, 'late')).status).toBe(200));
  expect((await fetch(`${await a.url()}/readyz`)).status).toBe(503);
  expect(await seq('lane drain seq-a --wait --timeout 1s')).toMatchObject({ code: 79, error: 'LANES_NOT_MOVED' });
  expect(await seq('lane drain seq-b --yes')).toMatchObject({ code: 76, error: 'NO_SUCCESSOR' });
  expect((await seq(`resume --lane ${TWO}`)).code).toBe(0);
  expect(await seq('lane drain seq-a --wait')).toMatchObject({
    code: 0,
    data: { state: 'ended', remaining: { lanes: 0 } },
  });
  expect(await a.ended).toBe(0);
  await eventually(async () => expect(await ledBy(b)).toEqual(TILES));
});

test('it is started again → it is not drained; stepdown moves a resting lane; SIGTERM counts down to 0', async () => {
  a = start('seq-a');
  await ready(a);
  const lane = TILES.find((one) => placementOrder(one, BOTH)[0]!.id === 'seq-b')!;
  await eventually(async () =>
    expect(await seq(`stepdown --lane ${lane} --yes`)).toMatchObject({ code: 0, data: { gapBy: 'request' } }),
  );
  expect(await a.stop()).toBe(0);
  expect(await a.line(/^remaining: 0 lanes, 0 submissions, 0 readers/)).toMatchObject({ event: 'drain' });
  await eventually(async () => expect(await ledBy(b)).toEqual(TILES));
});

test('lane rm under load → every submission is answered, and the lane cannot be placed any more', async () => {
  const { digest } = (await seq(`lane rm ${ONE} --dry-run`)).data as { digest: string };
  let height = 0;
  const { others, receipts } = await underLoad(b, ONE, async () => {
    const { code, data } = await seq(`lane rm ${ONE} --confirm ${digest} --timeout 60s`);
    expect(code).toBe(0);
    height = (data as { lanes: { height: number }[] }).lanes[0]!.height;
  });
  expect([...receipts.values()].filter((receipt) => receipt.height > height)).toEqual([]);
  expect([404, 503, 504]).toEqual(expect.arrayContaining([...others]));
  expect(await (await post(b, ONE, 'after')).json()).toMatchObject({
    error: { code: 'LANE_REMOVED', retryable: false },
  });
  expect(await seq(`lane pin ${ONE} --to seq-b`)).toMatchObject({ code: 76, error: 'LANE_REMOVED' });
});
