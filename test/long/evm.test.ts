// examples/evm.mjs on a real cluster, with anvil from npm. ANVIL names an installed one. Otherwise the test installs it
// into .cache/, and is left out by name where that fails.
import { spawn, spawnSync } from 'node:child_process';
import { generateKeyPairSync, verify } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';
import { childDataOf, SequencerClient } from '../../src/index.js';
import { withLab, type Lab } from '../support/lab.js';
import { STANDSTILL_MS } from '../support/patience.js';
import { newHome, root } from '../support/spawn-seq.js';
import { handOverUnderLoad } from '../support/stories/handover-under-load.js';

const PACKAGE = '@foundry-rs/anvil@1.7.1';
const EXAMPLE = join(root, 'examples/evm.mjs');
const ALICE = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
const BOB = `0x${'b0'.repeat(20)}`;
const BALANCE = { method: 'eth_getBalance', params: [BOB, 'latest'] };
/** Signs stdin with the key in its first argument. It hangs while a file lies beside the key. */
const SIGNER = `const fs = require('fs'), key = process.argv[1];
if (fs.existsSync(key + '.hang')) setInterval(() => {}, 1000);
else process.stdout.write(require('crypto').sign(null, fs.readFileSync(0), fs.readFileSync(key, 'utf8')));`;

function findAnvil(): string | null {
  const folder = join(root, '.cache/anvil');
  const path = process.env['ANVIL'] ?? join(folder, 'node_modules/.bin/anvil');
  if (!existsSync(path)) spawnSync('npm', ['install', '--prefix', folder, '--no-audit', PACKAGE], { timeout: 300_000 });
  return spawnSync(path, ['--version']).status === 0 ? path : null;
}

/** A wallet: an anvil of its own signs transfers of `value` wei from Alice to Bob, one for each nonce. */
async function signedTransfers(anvil: string, nonces: number[], value: number): Promise<string[]> {
  const wallet = spawn(anvil, ['--port', '0'], { stdio: ['ignore', 'pipe', 'ignore'], detached: true });
  try {
    const address = await new Promise<string>((resolve) =>
      createInterface({ input: wallet.stdout }).on('line', (line) => {
        if (line.startsWith('Listening on ')) resolve(line.slice('Listening on '.length));
      }),
    );
    const hex = (number: number): string => `0x${number.toString(16)}`;
    const sign = async (nonce: number): Promise<string> => {
      const fees = { gas: hex(21_000), gasPrice: hex(2e9), chainId: hex(31_337) };
      const params = [{ from: ALICE, to: BOB, value: hex(value), nonce: hex(nonce), ...fees }];
      const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'eth_signTransaction', params });
      const headers = { 'content-type': 'application/json' };
      const answer = await fetch(`http://${address}`, { method: 'POST', headers, body });
      return ((await answer.json()) as { result: string }).result;
    };
    return await Promise.all(nonces.map(sign));
  } finally {
    process.kill(-wallet.pid!, 'SIGKILL');
  }
}

/** Talks to the example as `seq` does. */
function startChild(anvil: string) {
  const env = { ...process.env, ANVIL: anvil };
  const child = spawn(process.execPath, [EXAMPLE, 'true'], { env, stdio: ['pipe', 'pipe', 'inherit'], detached: true });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const hello = lines.next();
  return {
    async ask(message: object): Promise<Record<string, unknown>> {
      await hello;
      child.stdin.write(`${JSON.stringify({ lane: '', ...message })}\n`);
      return JSON.parse((await lines.next()).value as string) as Record<string, unknown>;
    },
    end: () => process.kill(-child.pid!, 'SIGKILL'),
  };
}

const anvil = findAnvil();
const withAnvil = test.skipIf(anvil === null);

withAnvil(`examples/evm.mjs (needs ${PACKAGE}): a trial and a snapshot → the same state roots`, async () => {
  const transfers = await signedTransfers(anvil!, [0, 1, 2], 5);
  const block = (at: number) => {
    const data = btoa(JSON.stringify({ transactions: [transfers[at]] }));
    return { type: 'committed', height: at + 1, timestamp: 1_800_000_000_000 + at, data };
  };
  const leader = startChild(anvil!);
  const follower = startChild(anvil!);
  const late = startChild(anvil!);
  try {
    await Promise.all([leader.ask({ type: 'open' }), follower.ask({ type: 'open' })]);
    const path = newHome();
    const roots = new Set<unknown>();
    for (const [at, transfer] of transfers.entries()) {
      await leader.ask({ type: 'produce', height: at + 1, maxBytes: 100_000, items: [{ data: btoa(transfer) }] });
      const ack = await leader.ask(block(at));
      expect(ack).toMatchObject({ results: [{ status: '0x1' }] });
      expect(await follower.ask(block(at))).toEqual(ack);
      roots.add(ack['state']);
      if (at > 0) expect(await late.ask(block(at))).toEqual(ack);
      else {
        await follower.ask({ type: 'snapshot', height: 1, path });
        expect(await late.ask({ type: 'open', snapshot: { height: 1, path } })).toMatchObject({ height: 1 });
      }
    }
    expect(roots.size).toBe(3);
  } finally {
    for (const child of [leader, follower, late]) child.end();
  }
});

async function startWithSigners(lab: Lab, folder: string): Promise<void> {
  for (const { name } of lab.sequencers) {
    const { privateKey } = generateKeyPairSync('ed25519');
    writeFileSync(join(folder, name), privateKey.export({ type: 'pkcs8', format: 'pem' }));
    const child = [process.execPath, EXAMPLE, process.execPath, '-e', SIGNER, join(folder, name)];
    lab.edit(name, { args: ['--rest', '--producer', 'exec', '--', ...child], env: { ANVIL: anvil! } });
    await lab.startProcess(name);
  }
}

withAnvil(`examples/evm.mjs (needs ${PACKAGE}): refusals, receipts, reads, and a signer that hangs`, async () => {
  const [first, second, afterGap] = await signedTransfers(anvil!, [0, 1, 7], 5);
  await withLab({ ttlMs: 4000, blockTimeMs: 1000, eager: true, bootstrap: false }, async (lab) => {
    const folder = newHome();
    await lab.ask(['cluster', 'init', '--producer', 'exec']);
    await startWithSigners(lab, folder);
    const urls = lab.sequencers.map(({ name }) => lab.url(name));
    const client = new SequencerClient({ urls, giveUpMs: STANDSTILL_MS });
    const signerOf = async (height: number): Promise<string | undefined> => {
      const { value: block } = await client.follow({ from: height, to: height }).next();
      const own = Buffer.from(childDataOf(block!)!).toString();
      const { transactions, signature } = JSON.parse(own) as { transactions: string[]; signature: string };
      const signed = Buffer.from(JSON.stringify({ height, parent: block!.parent, transactions }));
      const fits = (name: string) =>
        verify(null, signed, readFileSync(join(folder, name), 'utf8'), Buffer.from(signature, 'base64'));
      return lab.sequencers.map(({ name }) => name).find(fits);
    };

    const refused: string[] = [];
    const items = Object.entries({ garbage: '0xdeadbeef', first: first!, afterGap: afterGap! });
    const receipts = await client.submit(
      items.map(([key, data]) => ({ key, data })),
      { wait: 'result', onRefused: ({ key }) => void refused.push(key) },
    );
    expect([refused, receipts]).toMatchObject([['garbage', 'afterGap'], [{ key: 'first', result: { status: '0x1' } }]]);
    await expect(client.submit({ key: 'replay', data: first! })).rejects.toMatchObject({ code: 'ITEM_REFUSED' });
    expect((await client.query(BALANCE)).answer).toEqual({ result: '0x5' });
    expect((await client.query({ method: 'anvil_reset' })).answer).toHaveProperty('error');

    const leader = await lab.waitForLeader();
    expect(await signerOf(receipts[0]!.height)).toBe(leader);
    writeFileSync(join(folder, `${leader}.hang`), '');
    const [receipt] = await client.submit({ key: 'second', data: second! }, { wait: 'result' });
    expect(receipt).toMatchObject({ result: { status: '0x1' } });
    expect(await signerOf(receipt!.height)).toBe(lab.sequencers.find(({ name }) => name !== leader)!.name);
    expect((await client.query(BALANCE)).answer).toEqual({ result: '0xa' });
    client.close();
  });
});

withAnvil(`examples/evm.mjs (needs ${PACKAGE}): 50 transfers a second and a handover → each runs once`, async () => {
  const transfers = await signedTransfers(anvil!, [...Array(1000).keys()], 1);
  await withLab({ ttlMs: 5000, blockTimeMs: 1000, eager: true, bootstrap: false }, async (lab) => {
    await lab.ask(['cluster', 'init', '--producer', 'exec']);
    await startWithSigners(lab, newHome());
    await handOverUnderLoad(lab, transfers, 50);
    const client = new SequencerClient({ urls: lab.sequencers.map(({ name }) => lab.url(name)) });
    const { answer } = await client.query(BALANCE).finally(() => client.close());
    expect(answer).toEqual({ result: `0x${transfers.length.toString(16)}` });
  });
});
