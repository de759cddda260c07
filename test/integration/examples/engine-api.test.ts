// @module-tag slow
// examples/engine-api.mjs against a stand-in for an execution client. test/long/engine-api.test.ts has real ones.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { newHome, root } from '../../support/spawn-seq.js';

const MAX_BYTES = 20_000;
const word = (n: number) => `0x${n.toString(16).padStart(64, '0')}`;

/** `emptyBuilds`: so many builds are fetched before they are done. `nonce`: of every transaction in the pool. */
async function client({ emptyBuilds = 0, nonce = '0x0', pool = [] as string[] }) {
  const chain = [{ number: '0x0', hash: word(1), stateRoot: word(1), timestamp: '0x0', transactions: [] as string[] }];
  const known = new Map();
  const seen = { builds: 0, chain };
  const methods: Record<string, (...params: any[]) => unknown> = {
    eth_blockNumber: () => chain.length - 1,
    eth_getBlockByNumber: (number) => chain[Number(number)] ?? null,
    eth_sendRawTransaction: (raw) =>
      void (pool.includes(raw) || chain.at(-1)!.transactions.includes(raw) || pool.push(raw)),
    eth_getTransactionByHash: () => ({
      nonce,
      from: '0x7',
      gasPrice: '0x9',
      blockNumber: '0x1',
      blockHash: chain[1]?.hash,
    }),
    eth_getTransactionCount: () => '0x0',
    engine_newPayloadV3: (payload) => (known.set(payload.blockHash, payload), { status: 'VALID' }),
    engine_forkchoiceUpdatedV3({ headBlockHash: hash }) {
      const next = known.get(hash);
      if (Number(next?.blockNumber) === chain.length) chain.push({ ...next, number: next.blockNumber, hash });
      if (next) pool.length = 0;
      return { payloadStatus: { status: 'VALID' }, payloadId: '0x1' };
    },
    engine_getPayloadV3() {
      const transactions = ++seen.builds <= emptyBuilds || nonce !== '0x0' ? [] : [...pool];
      const fields = { timestamp: '0x1', baseFeePerGas: '0x7', gasUsed: '0x0', gasLimit: '0xff', transactions };
      return { executionPayload: { ...fields, blockNumber: chain.length, blockHash: word(100 + seen.builds) } };
    },
  };
  const server = createServer(async (request, answer) => {
    const { method, params } = (await json(request)) as { method: string; params: unknown[] };
    answer.end(JSON.stringify({ result: methods[method]?.(...params) ?? null }));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { seen, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function child(url: string, snapshot?: object) {
  const jwt = join(newHome(), 'jwt');
  writeFileSync(jwt, '01');
  const running = spawn(process.execPath, [join(root, 'examples/engine-api.mjs'), url, jwt, url]);
  onTestFinished(() => void running.kill());
  const lines = createInterface(running.stdout)[Symbol.asyncIterator]();
  const ask = async (message: object) => {
    running.stdin.write(`${JSON.stringify({ lane: '', ...message })}\n`);
    return JSON.parse((await lines.next()).value!);
  };
  await lines.next();
  await ask({ type: 'open', snapshot });
  const items = [{ data: btoa('0x0201') }];
  const next = async (deadlineMs = 60_000) => {
    const block = await ask({ type: 'produce', height: 1, items, maxBytes: MAX_BYTES, deadlineMs });
    expect(atob(block.data).length).toBeLessThanOrEqual(MAX_BYTES);
    return { ...block, results: (await ask({ type: 'committed', data: block.data })).results };
  };
  return { ask, next };
}

test.each([60_000, 100])('two builds are empty, a produce has %i ms → the transaction is not refused', async (ms) => {
  const { url, seen } = await client({ emptyBuilds: 2 });
  const leader = await child(url);
  let block = await leader.next(ms);
  while (block.taken === 0) block = await leader.next(ms);
  expect([block.refused, block.results.length, seen.builds]).toEqual([[], 1, 3]);
});

test('a gap in the nonces → refused after one build', async () => {
  const { url, seen } = await client({ nonce: '0x5' });
  expect([(await (await child(url)).next()).refused.length, seen.builds]).toEqual([1, 1]);
});

test('a payload of several blocks → a replica gets it across a snapshot, and then the item has its result', async () => {
  const large = `0x${randomBytes(2 * MAX_BYTES).toString('hex')}`;
  const own = await client({ pool: [large] });
  const other = await client({});
  const leader = await child(own.url);
  const blocks = [await leader.next()];
  while (blocks.at(-1)!.taken === 0) blocks.push(await leader.next());
  expect([blocks.length > 3, blocks.at(-1).results.length]).toEqual([true, 1]);
  const path = newHome();
  const replica = await child(other.url);
  await replica.ask({ type: 'committed', data: blocks[0].data });
  await replica.ask({ type: 'snapshot', path });
  const restarted = await child(other.url, { height: 1, path });
  for (const { data } of blocks.slice(1)) await restarted.ask({ type: 'committed', data });
  expect(other.seen.chain.map(({ transactions }) => transactions)).toEqual([[], [large, '0x0201']]);
});
