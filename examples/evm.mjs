#!/usr/bin/env node
// An EVM sequencer: anvil (npm install @foundry-rs/anvil) executes, and an outside command signs every block.
//
//   seq run … --eager --rest --producer exec -- node examples/evm.mjs SIGNER [ARGUMENT …]
//
// An item is a signed transaction as hex (0x…). Its result is its receipt, and one that cannot run is refused. A query
// is a JSON-RPC call that reads: {"method": "eth_getBalance", "params": ["0x…", "latest"]}. The digest of the state is
// the state root. SIGNER gets a block's text on stdin and prints its signature. When it hangs, this child misses the
// deadline of its block, and the lease goes to another sequencer and its signer. ANVIL names the program.
import { execFile, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

// Without a listener, Node.js opens its debugger on this signal.
process.on('SIGUSR1', () => {});

const GENESIS_TIME = 1_700_000_000;
const BASE_FEE = '0x3b9aca00';
const MOST_TRANSACTIONS = 100;
const READS = /^eth_(call|chainId|blockNumber|estimateGas|get(Balance|Code|StorageAt|TransactionCount))$/;
const [signer, ...signerArguments] = process.argv.slice(2);
const say = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);
const text = (base64) => Buffer.from(base64, 'base64').toString();

/** The EVM's own refusal. Any other error is a fault of this machine, and ends the child. */
class Rejected extends Error {}

async function startAnvil() {
  const flags = `--port 0 --no-mining --order fifo --disable-block-gas-limit --timestamp ${GENESIS_TIME}`.split(' ');
  const anvil = spawn(process.env.ANVIL ?? 'anvil', flags, { stdio: ['ignore', 'pipe', 'inherit'] });
  anvil.on('exit', () => process.exit(1));
  const address = await new Promise((resolve) =>
    createInterface({ input: anvil.stdout }).on('line', (line) => {
      if (line.startsWith('Listening on ')) resolve(line.slice('Listening on '.length));
    }),
  );
  return async (method, ...params) => {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
    const headers = { 'content-type': 'application/json' };
    const { result, error } = await (await fetch(`http://${address}`, { method: 'POST', headers, body })).json();
    if (error) throw new Rejected(error.message);
    return result;
  };
}

function asError(error) {
  if (error instanceof Rejected) return { error: error.message };
  throw error;
}

/** Mines one EVM block. Returns a receipt or an error for each transaction. */
async function mine(transactions, timestamp) {
  // evm_revert does not take back the change of the base fee, so a trial would make this replica differ.
  await rpc('anvil_setNextBlockBaseFeePerGas', BASE_FEE);
  const hashes = [];
  for (const raw of transactions) hashes.push(await rpc('eth_sendRawTransaction', raw).catch(asError));
  const { timestamp: parent } = await rpc('eth_getBlockByNumber', 'latest', false);
  await rpc('evm_setNextBlockTimestamp', Math.max(Number(parent) + 1, Math.floor(timestamp / 1000)));
  await rpc('evm_mine');
  await rpc('anvil_dropAllTransactions');
  const receipts = [];
  for (const hash of hashes) {
    const receipt = hash.error ? null : await rpc('eth_getTransactionReceipt', hash);
    const { status, gasUsed, contractAddress } = receipt ?? {};
    const error = hash.error ?? 'it cannot run now: its nonce or its fee does not fit';
    receipts.push(receipt ? { hash, status, gasUsed, contractAddress } : { error });
  }
  return receipts;
}

/** Tries the transactions and takes that back, because only a committed block may change the state. */
async function produce({ lane, height, parent, items, maxBytes }) {
  let room = maxBytes - 4096;
  const fits = ({ data }, at) => at === 0 || (room -= data.length) > items[0].data.length;
  const offered = items
    .slice(0, MOST_TRANSACTIONS)
    .filter(fits)
    .map(({ data }) => text(data).trim());
  let tried = [];
  if (offered.length > 0) {
    const before = await rpc('evm_snapshot');
    tried = await mine(offered, Date.now());
    await rpc('evm_revert', before);
  }
  const refused = tried.flatMap(({ error }, index) => (error ? { index, reason: error } : []));
  const transactions = offered.filter((_, index) => !tried[index].error);
  const signing = promisify(execFile)(signer, signerArguments, { encoding: 'buffer' });
  signing.child.stdin.on('error', () => {}).end(JSON.stringify({ height, parent, transactions }));
  const signature = (await signing).stdout.toString('base64');
  const data = Buffer.from(JSON.stringify({ transactions, signature })).toString('base64');
  say({ type: 'block', lane, height, data, taken: offered.length, refused });
}

async function apply({ lane, data, timestamp }) {
  const { transactions } = JSON.parse(text(data));
  const results = transactions.length === 0 ? [] : await mine(transactions, timestamp);
  const { stateRoot } = await rpc('eth_getBlockByNumber', 'latest', false);
  say({ type: 'ack', lane, results, state: stateRoot });
}

async function answer(query) {
  const { method, params = [] } = query ?? {};
  if (typeof method !== 'string' || !READS.test(method) || !Array.isArray(params))
    return { error: `a query is {"method", "params"}, with a method of ${READS}` };
  return rpc(method, ...params).then((result) => ({ result }), asError);
}

if (signer === undefined) throw new Error('usage: node evm.mjs SIGNER [ARGUMENT …]');
const rpc = await startAnvil();
say({ type: 'hello', protocol: 2, features: ['query', 'snapshot'] });
let opened = false;
for await (const line of createInterface({ input: process.stdin, crlfDelay: Infinity })) {
  const message = JSON.parse(line);
  const { type, lane, id, snapshot, path } = message;
  if (type === 'open') {
    if (opened) throw new Error('this child serves one lane');
    opened = true;
    if (snapshot) await rpc('anvil_loadState', readFileSync(join(snapshot.path, 'state.hex'), 'utf8'));
    say({ type: 'opened', lane, height: snapshot?.height ?? 0 });
  } else if (type === 'produce') await produce(message);
  else if (type === 'committed') await apply(message);
  else if (type === 'query') say({ type: 'answer', lane, id, answer: await answer(message.query) });
  else if (type === 'snapshot') {
    writeFileSync(join(path, 'state.hex'), await rpc('anvil_dumpState'));
    say({ type: 'snapshotted', lane });
  }
}
process.exit(0);
