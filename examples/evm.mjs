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
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { serve } from 'seqctl/app';

const GENESIS_TIME = 1_700_000_000;
const BASE_FEE = '0x3b9aca00';
const MOST_TRANSACTIONS = 100;
const READS = /^eth_(call|chainId|blockNumber|estimateGas|get(Balance|Code|StorageAt|TransactionCount))$/;
const [signer, ...signerArguments] = process.argv.slice(2);
let isOpen = false;

/** The EVM's own refusal. Any other error is a fault of this machine. */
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
async function produce(_, { height, parent, items, refuse }) {
  const offered = items.slice(0, MOST_TRANSACTIONS);
  const rawOf = ({ text }) => text.trim();
  let tried = [];
  if (offered.length > 0) {
    const before = await rpc('evm_snapshot');
    tried = await mine(offered.map(rawOf), Date.now());
    await rpc('evm_revert', before);
  }
  for (const [index, { error }] of tried.entries()) if (error) refuse(offered[index], error);
  const taken = offered.filter((_, index) => !tried[index].error);
  const transactions = taken.map(rawOf);
  const signing = promisify(execFile)(signer, signerArguments, { encoding: 'base64' });
  signing.child.stdin.on('error', () => {}).end(JSON.stringify({ height, parent, transactions }));
  return { data: JSON.stringify({ transactions, signature: (await signing).stdout }), taken };
}

async function applyBlock(state, { text, timestamp }) {
  const { transactions } = JSON.parse(text);
  const results = transactions.length === 0 ? [] : await mine(transactions, timestamp);
  state.root = (await rpc('eth_getBlockByNumber', 'latest', false)).stateRoot;
  return results;
}

/** The state is in anvil, so a lane that is opened again after a failure needs a new process. */
function openOnce() {
  if (isOpen) {
    console.error('this child serves one lane, and opens it once');
    process.exit(1);
  }
  isOpen = true;
  return {};
}

async function query(_, question) {
  const { method, params = [] } = question ?? {};
  if (typeof method !== 'string' || !READS.test(method) || !Array.isArray(params))
    return { error: `a query is {"method", "params"}, with a method of ${READS}` };
  return rpc(method, ...params).then((result) => ({ result }), asError);
}

if (signer === undefined) throw new Error('usage: node evm.mjs SIGNER [ARGUMENT …]');
const rpc = await startAnvil();
serve({
  initial: openOnce,
  produce,
  applyBlock,
  query,
  digest: (state) => state.root,
  save: async () => Buffer.from(await rpc('anvil_dumpState')),
  async load(saved) {
    const state = openOnce();
    await rpc('anvil_loadState', saved.toString());
    return state;
  },
});
