// examples/engine-api.mjs on a real cluster with two real execution clients. A client must not reach any network, so
// this file runs itself again in a network namespace that has only loopback. It is left out by name where the client
// cannot be installed, or no such namespace can be made.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SequencerClient } from '../../src/index.js';
import { ALICE, BOB, ExecutionClient, installClient, PACKAGE, transfer } from '../support/servers/ethereum.js';
import { withLab, type Lab } from '../support/lab.js';
import { STANDSTILL_MS } from '../support/patience.js';
import { scaled, scaledTimeout } from '../support/scale.js';
import { root } from '../support/spawn-seq.js';
import { handOverUnderLoad } from '../support/stories/handover-under-load.js';

const EXAMPLE = join(root, 'examples/engine-api.mjs');
const NAME = `examples/engine-api.mjs (needs ${PACKAGE} and unshare): 20 kills, a restart of each client → one chain`;
const KILLS = scaled(20, 2);
const TRANSFERS_PER_KILL = 5;
const LOAD = { transfers: 200, perSecond: 10 };
const ALONE = ['-rn', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];
const isAlone = Object.keys(networkInterfaces()).join() === 'lo';
const canRun = (isAlone || spawnSync('unshare', [...ALONE, 'true']).status === 0) && installClient();

test.skipIf(!canRun)(NAME, { timeout: scaledTimeout(30 * 60_000) }, isAlone ? withClients : runAlone);

async function runAlone(): Promise<void> {
  const vitest = [process.execPath, join(root, 'node_modules/vitest/vitest.mjs'), 'run', import.meta.filename];
  const [code] = await once(spawn('unshare', [...ALONE, ...vitest], { cwd: root, stdio: 'inherit' }), 'exit');
  expect(code).toBe(0);
}

async function withClients(): Promise<void> {
  const clients = [await ExecutionClient.make(), await ExecutionClient.make()];
  try {
    await Promise.all(clients.map((client) => client.start()));
    await withLab({ ttlMs: 4000, blockTimeMs: 1000, eager: true, bootstrap: false }, (lab) => story(lab, clients));
  } finally {
    await Promise.all(clients.map((client) => client.stop('SIGKILL')));
  }
}

async function story(lab: Lab, clients: ExecutionClient[]): Promise<void> {
  await lab.ask(['cluster', 'init', '--producer', 'exec']);
  const names = lab.sequencers.map(({ name }) => name);
  for (const [at, name] of names.entries()) {
    const child = [process.execPath, EXAMPLE, ...clients[at]!.access];
    lab.edit(name, { args: ['--rest', '--snapshot-every', '10', '--producer', 'exec', '--', ...child] });
    await lab.startProcess(name);
  }
  const seq = new SequencerClient({ urls: names.map((name) => lab.url(name)), giveUpMs: STANDSTILL_MS });
  const accepted: string[] = [];
  const results: unknown[] = [];
  let nonce = 0;
  const send = async (count: number): Promise<void> => {
    const transfers = Array.from({ length: count }, () => transfer(nonce++));
    const items = transfers.map(({ raw, hash }) => ({ key: hash, data: raw }));
    await seq.submit(items);
    accepted.push(...transfers.map(({ hash }) => hash));
  };
  const resultOf = async (key: string, data: string): Promise<unknown> =>
    (await seq.submit({ key, data }, { wait: 'result' }))[0]!.result;

  // What cannot run is refused. A transfer behind a gap runs once the gap is filled, and then its item is accepted.
  for (const data of ['no hex', '0xdeadbeef', transfer(1).raw])
    await expect(seq.submit({ key: data.slice(0, 40), data })).rejects.toMatchObject({ code: 'ITEM_REFUSED' });
  for (const { raw, hash } of [transfer(nonce++, 500), transfer(nonce++)]) {
    const result = await resultOf(hash, raw);
    expect(result).toMatchObject({ transactionHash: hash });
    expect(await resultOf(`again ${hash}`, raw)).toEqual(result);
    accepted.push(hash);
    results.push(result);
  }

  for (let kill = 0; kill < KILLS; kill++) {
    const leader = await lab.waitForLeader(STANDSTILL_MS);
    const sending = send(TRANSFERS_PER_KILL);
    // The kills fall on different steps of a block: before the build, during it, and around the commit.
    await new Promise((resolve) => setTimeout(resolve, kill * 40));
    await lab.restart(leader);
    await sending;
    if (kill % 8 !== 7) continue;
    const client = clients[(kill + 1) / 8 - 1]!;
    await client.stop(kill === 7 ? 'SIGKILL' : 'SIGTERM');
    await send(TRANSFERS_PER_KILL);
    await client.start();
  }

  const load = Array.from({ length: LOAD.transfers }, () => transfer(nonce++));
  const raws = load.map(({ raw }) => raw);
  await handOverUnderLoad(lab, raws, LOAD.perSecond);
  accepted.push(...load.map(({ hash }) => hash));

  const { answer } = await seq.query({ method: 'eth_getBalance', params: [BOB, 'latest'] });
  expect(answer).toMatchObject({ result: `0x${nonce.toString(16)}` });
  expect((await seq.query({ method: 'engine_getPayloadV3' })).answer).toHaveProperty('error');
  seq.close();
  const [chain, other] = await Promise.all(clients.map((client) => chainOf(lab, client, nonce)));
  expect(other).toEqual(chain);
  expect(chain!.flatMap(({ transactions }) => transactions)).toEqual(accepted);
  expect(results[0]).toMatchObject({ blockHash: chain![1]!.hash });
  console.log(`${accepted.length} transfers in ${chain!.length - 1} Ethereum blocks, equal on both clients`);
}

async function chainOf(lab: Lab, client: ExecutionClient, transfers: number) {
  await lab.waitFor('every transfer on a client', STANDSTILL_MS, async () =>
    Number(await client.ask('eth_getTransactionCount', ALICE, 'latest')) >= transfers ? true : undefined,
  );
  const blocks: { hash: string; transactions: string[] }[] = [];
  const head = Number(await client.ask('eth_blockNumber'));
  for (let number = 0; number <= head; number++) {
    const { hash, transactions } = await client.ask('eth_getBlockByNumber', `0x${number.toString(16)}`, false);
    blocks.push({ hash, transactions });
  }
  return blocks;
}
