// @module-tag slow
// Applications on real clusters, as docs/APPLICATIONS.md describes them: results, reads and refused items, through
// HTTP, the client and the shell.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { SequencerClient, type SeqError } from '../../../../src/index.js';
import { kitProgram, PYTHON } from '../../../support/children/kit.js';
import { withLab, type Lab, type LabOptions } from '../../../support/lab.js';
import { blockWith } from '../../../support/manual/guide-blocks.js';
import { STANDSTILL_MS } from '../../../support/patience.js';
import { schemaProblems } from '../../../support/schemas.js';
import { newHome, root, runSeq } from '../../../support/spawn-seq.js';

const CHILD = [process.execPath, join(root, 'test/support/children/apply-child.mjs')];
const APPLY = ['--apply', '--', ...CHILD];
const LAB = { ttlMs: 1500, blockTimeMs: 200, eager: true };

async function withClient(options: LabOptions, body: (lab: Lab, client: SequencerClient) => Promise<void>) {
  await withLab({ ...LAB, ...options }, async (lab) => {
    const client = clientOf(lab);
    await body(lab, client).finally(() => client.close());
  });
}

function clientOf(lab: Lab, lane?: string): SequencerClient {
  const urls = lab.sequencers.map(({ name }) => lab.url(name));
  return new SequencerClient({ urls, giveUpMs: STANDSTILL_MS, ...(lane && { lane }) });
}

/** Repeats the request while the sequencer says "try again". */
function request(lab: Lab, name: string, path: string, body?: string, key?: string) {
  const headers: Record<string, string> = key === undefined ? {} : { 'idempotency-key': key };
  return lab.waitFor(`an answer to ${path}`, STANDSTILL_MS, async () => {
    const answer = await lab.http(name, body === undefined ? 'GET' : 'POST', path, { body, headers, limitMs: 60_000 });
    if (answer.status === 503 || answer.status === 504) return undefined;
    return { status: answer.status, text: answer.body, ...(JSON.parse(answer.body) as Record<string, unknown>) };
  }) as Promise<{ status: number; text: string } & Record<string, unknown>>;
}

const item = (data: string, key = data) => ({ key, data });
const otherThan = (lab: Lab, name: string): string => lab.sequencers.find((one) => one.name !== name)!.name;
const seq = (lab: Lab, args: string[], input = '') =>
  runSeq(newHome(), [...args, ...lab.nodeFlags.flatMap((node) => ['--node', node])], { input });

test('results and reads: a pause, a failover and a restart → the same results, and no stale answer', async () => {
  await withClient({ runArgs: APPLY }, async (lab, client) => {
    const leader = await lab.waitForLeader();
    const follower = otherThan(lab, leader);
    for (let count = 1; count <= 20; count++) {
      const [to, from] = count % 2 === 0 ? [leader, follower] : [follower, leader];
      const receipt = await request(lab, to, '/v1/submit?wait=result', 'x', `k${count}`);
      expect(receipt).toMatchObject({ status: 200, result: { count, item: 'x' } });
      expect(await request(lab, from, '/v1/query', '"count"')).toMatchObject({ answer: { count } });
    }

    await lab.pause(leader);
    const [receipt] = await client.submit(item('y'), { wait: 'result' });
    expect(receipt).toEqual(expect.objectContaining({ key: 'y', result: { count: 21, item: 'y' } }));
    expect(Object.keys(receipt!)).not.toContain('line');
    expect(await client.query('count')).toMatchObject({ answer: { count: 21 } });
    // It wakes with this query in its socket, and still takes itself for the leader.
    const queued = httpRequest(`${lab.url(leader)}/v1/query`, { method: 'POST', agent: false }).end('"count"');
    await once(queued, 'finish');
    lab.unpause(leader);
    const [response] = (await once(queued, 'response')) as [IncomingMessage];
    expect(await json(response)).toMatchObject(
      response.statusCode === 503 ? { error: { retryable: true } } : { answer: { count: 21 } },
    );
    expect(await request(lab, leader, '/v1/query', '"count"')).toMatchObject({ answer: { count: 21 } });
    expect((await request(lab, leader, '/v1/sync'))['height']).toBeGreaterThanOrEqual(receipt!.height);

    await Promise.all([lab.restart(leader, 'SIGTERM'), lab.restart(follower, 'SIGTERM')]);
    const again = await client.submit([item('x', 'k7'), item('y')], { wait: 'result' });
    expect(again.map(({ result }) => result)).toEqual([{ count: 7, item: 'x' }, receipt!.result]);

    // Without nodes, only a read that names its height is answered.
    for (const { name } of lab.nodes) await lab.kill(name);
    expect(await client.query('count', { after: receipt! })).toMatchObject({ answer: { count: 21 } });
    const unconfirmed = await lab.http(leader, 'POST', '/v1/query', { body: '1', limitMs: 60_000 });
    expect([unconfirmed.status, unconfirmed.body]).toEqual([503, expect.stringContaining('NOT_CONFIRMED')]);
  });
});

test('a lane that exists: one sequencer gets --apply → it gives results and answers beside a plain leader', async () => {
  await withClient({}, async (lab, client) => {
    const [old] = await client.submit([item('a'), item('b')], { wait: 'result' });
    expect(old).toMatchObject({ resultUnknown: expect.stringContaining('runs no child') as string });
    await expect(client.query(1)).rejects.toMatchObject({ code: 'NO_STATE_MACHINE', retryable: false });
    const follower = otherThan(lab, await lab.waitForLeader());
    lab.edit(follower, { args: APPLY });
    await lab.restart(follower, 'SIGTERM');
    expect(await client.query('count')).toMatchObject({ answer: { count: 2 } });
    const receipt = await request(lab, follower, '/v1/submit?wait=result', 'c');
    expect(receipt).toMatchObject({ result: { count: 3, item: 'c' } });
    expect(receipt).not.toHaveProperty('resultUnknown');
  });
});

test('--lanes: each lane has its own state in the one child', async () => {
  await withLab({ ...LAB, ttlMs: 3000, lanes: 2, runArgs: APPLY }, async (lab) => {
    const lanes = await lab.waitFor('both lanes', STANDSTILL_MS, async () => {
      const listed = (await request(lab, 'seq-a', '/v1/lanes'))['lanes'] as { lane: string }[];
      return listed.length === 2 ? listed : undefined;
    });
    for (const [at, { lane }] of lanes.entries()) {
      const client = clientOf(lab, lane);
      const receipts = await client.submit([item('a'), item('b')].slice(at), { wait: 'result' });
      expect(receipts.at(-1)!.result).toEqual({ count: 2 - at, item: 'b' });
      expect(await client.query('count')).toMatchObject({ answer: { count: 2 - at } });
      client.close();
      for (const { name } of lab.sequencers)
        expect(await request(lab, name, `/v1/lanes/${lane}/query`, '1')).toMatchObject({ answer: { count: 2 - at } });
    }
  });
});

test('refused items: the others of a gathered batch, a call and a file are sequenced', async () => {
  await withClient({ runArgs: ['--', ...CHILD] }, async (lab, client) => {
    const calls = ['a', 'bad1', 'b', 'bad2', 'c'].map((data) => client.submit(item(data), { wait: 'result' }));
    const plain = client.submit(item('d'));
    const told = await Promise.all(
      calls.map((call) =>
        call.then(
          ([receipt]) => receipt!.result,
          ({ code, why, changed }: SeqError) => `${code} ${changed}: ${why}`,
        ),
      ),
    );
    expect(told).toEqual([
      { count: 1, item: 'a' },
      'ITEM_REFUSED nothing: bad1 is bad',
      { count: 2, item: 'b' },
      'ITEM_REFUSED nothing: bad2 is bad',
      { count: 3, item: 'c' },
    ]);
    expect((await plain)[0]).not.toHaveProperty('result');

    const refusals: object[] = [];
    const options = { onRefused: (one: object) => void refusals.push(one) };
    const receipts = await client.submit([item('bad3'), item('e'), item('bad4'), item('f', 'bad1')], options);
    // A batch is not atomic. In either case, the refused item between the two takes no position.
    const secondIndex = receipts[1]!.height > receipts[0]!.height ? 0 : 1;
    expect(receipts.map(({ key, index }) => `${key} ${index}`)).toEqual(['e 0', `bad1 ${secondIndex}`]);
    expect(refusals).toEqual(['bad3', 'bad4'].map((key) => ({ key, reason: `${key} is bad` })));

    for (const { name } of lab.sequencers)
      expect(await request(lab, name, '/v1/submit', 'bad5', name)).toMatchObject({
        status: 422,
        error: { code: 'ITEM_REFUSED', why: 'bad5 is bad', retryable: false },
      });

    const ran = await seq(lab, ['submit', '--results'], 'g\nbad6\n2^63-1\n');
    expect([ran.code, ran.stdout.split('\n')]).toEqual([
      65,
      ['{"count":7,"item":"g"}', 'refused: bad6 is bad', '{"count":8,"item":9223372036854775807}', ''],
    ]);
    expect(ran.stderr).toContain('line 2: bad6 is bad');

    const withPrefix = (input: string) => seq(lab, ['submit', '--key-prefix', 'p', '-o', 'json'], input);
    for (const changed of ['some', 'nothing'])
      expect(JSON.parse((await withPrefix('h\nbad7\ni\n')).stdout)).toMatchObject({
        error: { code: 'ITEM_REFUSED', changed },
      });
    const corrected = await withPrefix('h\ngood\ni\nj\n');
    expect(JSON.parse(corrected.stdout)).toMatchObject({ error: { code: 'OUT_OF_ORDER', changed: 'some' } });
  });
});

test('the shell, and bad input over HTTP → clear errors, and nothing is lost', async () => {
  await withClient({ sequencers: 1, runArgs: APPLY }, async (lab, client) => {
    const submitted = await seq(lab, ['submit', '--results', '-o', 'json'], 'a\nlarge\n');
    expect(schemaProblems(JSON.parse(submitted.stdout))).toEqual([]);
    expect(JSON.parse(submitted.stdout)).toMatchObject({
      data: { results: [{ number: 1, result: { item: 'a' } }, { resultUnknown: expect.any(String) as string }] },
      warnings: [expect.stringContaining('line 2')],
    });
    const answer = { count: 2, height: 7, next: [1] };
    const queried = await seq(lab, ['query', '"count"', '-o', 'json']);
    expect(schemaProblems(JSON.parse(queried.stdout))).toEqual([]);
    expect(JSON.parse(queried.stdout)).toMatchObject({ data: { answer } });
    const late = await seq(lab, ['query', '{}', '--after', '99999999', '--timeout', '1s']);
    expect([late.code, late.stderr]).toEqual([75, expect.stringContaining('DEADLINE')]);
    expect((await seq(lab, ['query', '{}', '--after', '1'])).stdout).toBe(`${JSON.stringify(answer)}\n`);

    const { value: first } = await client.followItems().next();
    const lost = first!.cursor.replace(/.$/, (digit) => (digit === '0' ? '1' : '0'));
    expect(await client.query(1, { after: first!.cursor })).toMatchObject({ answer });
    await expect(client.query(1, { after: lost })).rejects.toMatchObject({ code: 'CURSOR_LOST', exit: 76 });
    await expect(client.query('larger')).rejects.toMatchObject({ code: 'ANSWER_TOO_LARGE' });
    for (const bad of [client.query(undefined), client.query(Symbol()), client.query(1, { after: 'x' })])
      await expect(bad).rejects.toMatchObject({ code: 'USAGE' });
    const cases: [path: string, body: string, status: number, code: string][] = [
      ['/v1/query', 'count', 400, 'MALFORMED'],
      ['/v1/query', '', 400, 'MALFORMED'],
      ['/v1/query', `${'['.repeat(61)}${']'.repeat(61)}`, 400, 'MALFORMED'],
      ['/v1/query', '9'.repeat(1001), 400, 'MALFORMED'],
      ['/v1/query?after=-1', '1', 400, 'MALFORMED'],
      ['/v1/query', `"${'x'.repeat(1024 * 1024)}"`, 413, 'BODY_TOO_LARGE'],
      ['/v1/query?chain=other/', '1', 421, 'WRONG_CLUSTER'],
      ['/v1/submit?wait=results', 'b', 400, 'MALFORMED'],
    ];
    for (const [path, body, status, code] of cases)
      expect(await request(lab, 'seq-a', path, body)).toMatchObject({ status, error: { code } });
    const echoed = await request(lab, 'seq-a', '/v1/query', '[9223372036854775807,\n2]');
    expect(echoed['answer']).toContain('"query":[9223372036854775807, 2]}');

    // More results than one answer may hold.
    const many = Array.from({ length: 300 }, (_, at) => item('medium', `m${at}`));
    const receipts = await client.submit(many, { wait: 'result' });
    expect(receipts.map(({ result }) => (result as string).length)).toEqual(many.map(() => 60_000));

    // A flood: they wait for a height that does not come. Those beyond the bound are refused at once.
    const pid = (await client.query('pid')).answer as number;
    const flood = Array.from({ length: 300 }, () =>
      lab.http('seq-a', 'POST', '/v1/query?after=999999', { body: '1', limitMs: 60_000 }),
    );
    expect((await Promise.race(flood)).body).toContain('"code":"BUSY"');
    expect(await request(lab, 'seq-a', '/v1/submit?wait=result', 'c')).toMatchObject({ result: { item: 'c' } });
    expect(new Set((await Promise.all(flood)).map(({ status }) => status))).toEqual(new Set([503]));
    expect(await client.query('pid')).toMatchObject({ answer: pid });

    await expect(client.query('crash')).rejects.toMatchObject({ code: 'QUERY_FAILED', retryable: false });
    expect(await client.query('count')).toMatchObject({ answer: { count: 303 } });
  });
});

test.skipIf(!PYTHON)('examples/orderbook.py (needs python3 3.10): trades, reads, and a failover', async () => {
  const file = join(root, 'examples/orderbook.py');
  expect(readFileSync(file, 'utf8').trimEnd().split('\n').length).toBeLessThanOrEqual(45);
  await withClient({ runArgs: ['--apply', '--', 'python3', file] }, async (lab, client) => {
    const orders = [
      { side: 'sell', price: 102, size: 5 },
      { side: 'sell', price: 101, size: 2 },
      { side: 'sell', price: 101, size: 2 },
      { side: 'buy', price: 102, size: 6 },
      { side: 'buy', price: 99, size: 1 },
      { side: 'buy', price: 1.5, size: 1 },
      [],
    ].map((order, at) => item(JSON.stringify(order), `o${at}`));
    const results = async () => (await client.submit(orders, { wait: 'result' })).map(({ result }) => result);
    const first = await results();
    const trade = (id: number, price: number) => ({ with: id, price, size: 2 });
    expect(first[3]).toEqual({ id: 4, trades: [trade(2, 101), trade(3, 101), trade(1, 102)], rests: 0 });
    expect(first.slice(5)).toEqual([{ error: expect.any(String) as string }, { error: expect.any(String) as string }]);
    await lab.kill(await lab.waitForLeader(), 'SIGTERM');
    expect(await results()).toEqual(first);
    expect((await client.query({ depth: 1 })).answer).toEqual({
      orders: 5,
      buy: [{ id: 5, price: 99, size: 1 }],
      sell: [{ id: 1, price: 102, size: 3 }],
    });
  });
});

test.skipIf(!PYTHON)('docs/APPLICATIONS.md (needs python3): its state machine runs as printed', async () => {
  const child = kitProgram('py', blockWith('docs/APPLICATIONS.md', 'from seqapp').body);
  await withClient({ sequencers: 1, runArgs: ['--apply', '--', ...child] }, async (lab) => {
    expect((await seq(lab, ['submit', '--results'], 'a=1\na=2\n')).stdout).toBe('null\n"1"\n');
    expect((await seq(lab, ['query', '"a"'])).stdout).toBe('"2"\n');
  });
});
