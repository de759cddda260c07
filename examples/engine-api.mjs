#!/usr/bin/env node
// An Ethereum chain without a consensus client. Each sequencer drives an execution client over the Engine API (Cancun):
//   seq run … --eager --rest --producer exec -- node examples/engine-api.mjs ENGINE_URL JWT_FILE RPC_URL
// The leader's client builds a payload. Every client makes it its head only after the commit, so no block is ever taken
// back. An item is a signed transaction as hex (0x…), and its result names the Ethereum block that has it. A query is a
// JSON-RPC call that reads. The digest is the state root. FEE_RECIPIENT names who gets the tips.
import { createHmac, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync, gzipSync } from 'node:zlib';
import { serve } from 'seqctl/app';

const ZERO = `0x${'00'.repeat(32)}`;
const suggestedFeeRecipient = process.env.FEE_RECIPIENT ?? ZERO.slice(0, 42);
const ATTRIBUTES = { suggestedFeeRecipient, withdrawals: [], parentBeaconBlockRoot: ZERO };
const MAX_TRANSACTIONS = 100;
/** A client may return an empty payload until its build is done. Then the next attempt gets twice the time. */
const MIN_BUILD_MS = 100;
const MAX_BUILD_MS = 3200;
/** Room in a block for the fields around a part of a payload. */
const PART_MARGIN_BYTES = 256;
/** Below the 10 s that `seq` gives a child for its hello and for a block. */
const PATIENCE_MS = 8000;
const READS = /^eth_(call|chainId|blockNumber|estimateGas|get(Balance|Code|StorageAt|(Block|Transaction)\w+))$/;
const NOT_NOW = 'its nonce or its fee does not fit now; it stays in the pool of one client, and may still run later';

const [engineUrl, jwtFile, rpcUrl] = process.argv.slice(2);
if (rpcUrl === undefined) throw new Error('usage: node engine-api.mjs ENGINE_URL JWT_FILE RPC_URL');
const secret = Buffer.from(readFileSync(jwtFile, 'utf8').trim().replace(/^0x/, ''), 'hex');
const encode = (value, encoding) => Buffer.from(JSON.stringify(value)).toString(encoding);
const hex = (bytes) => `0x${Buffer.from(bytes).toString('hex')}`;
const sign = (token) => createHmac('sha256', secret).update(token).digest('base64url');
const seconds = () => Math.floor(Date.now() / 1000);
const blockAt = (number) => rpc('eth_getBlockByNumber', number, false);
/** On the leader: a payload that is being sent in parts, and a build that has not ended within one `produce`. */
let outgoing;
let building;
let firstBuildMs = MIN_BUILD_MS;
let servedLane;

/** Resolves with `{ result }` or `{ error }`. */
async function call(method, ...params) {
  const token = `${encode({ alg: 'HS256', typ: 'JWT' }, 'base64url')}.${encode({ iat: seconds() }, 'base64url')}`;
  const headers = { 'content-type': 'application/json' };
  const url = method.startsWith('engine_') ? engineUrl : rpcUrl;
  if (url === engineUrl) headers.authorization = `Bearer ${token}.${sign(token)}`;
  const answer = await fetch(url, { method: 'POST', headers, body: encode({ jsonrpc: '2.0', id: 1, method, params }) });
  if (answer.status === 401 || answer.status === 403) throw new Error(`the client does not accept ${jwtFile}`);
  return answer.json();
}

async function rpc(method, ...params) {
  const { result, error } = await call(method, ...params);
  if (error) throw new Error(`${method}: ${error.message}`);
  return result;
}

async function patiently(attempt) {
  for (const end = Date.now() + PATIENCE_MS; Date.now() < end; await sleep(200))
    try {
      return await attempt();
    } catch {}
  return attempt();
}

/** A committed block is final. With `attributes`, the client begins to build the next one. */
async function chooseHead(hash, attributes = null) {
  const choice = { headBlockHash: hash, safeBlockHash: hash, finalizedBlockHash: hash };
  const { payloadStatus, payloadId } = await rpc('engine_forkchoiceUpdatedV3', choice, attributes);
  if (payloadStatus.status !== 'VALID') throw new Error(`the client says ${payloadStatus.status} of block ${hash}`);
  return payloadId;
}

async function execute(payload) {
  const { status, validationError } = await rpc('engine_newPayloadV3', payload, [], ZERO);
  if (status === 'INVALID') throw new Error(`the client rejects block ${payload.blockHash}: ${validationError}`);
}

async function startBuild(head, transactions, waitMs) {
  const timestamp = `0x${Math.max(Number(head.timestamp) + 1, seconds()).toString(16)}`;
  // Under the attributes of an earlier attempt, a client gives that attempt's payload again.
  const id = await chooseHead(head.hash, { ...ATTRIBUTES, timestamp, prevRandao: hex(randomBytes(32)) });
  const considered = new Set(transactions.map(({ hash }) => hash));
  return { id, parent: head.hash, waitMs, readyAt: Date.now() + waitMs, considered };
}

/**
 * Resolves with the payload, unless it is empty, and with the hashes of the transactions that the client has considered
 * for it. A build that is not done at `until` goes on, and the next `produce` fetches it.
 */
async function build(head, transactions, until) {
  if (building?.parent !== head.hash) building = await startBuild(head, transactions, firstBuildMs);
  while (building.readyAt <= until) {
    const { id, waitMs, readyAt, considered } = building;
    building = undefined;
    await sleep(Math.max(0, readyAt - Date.now()));
    // The client may have forgotten a build of an earlier term.
    const payload = (await call('engine_getPayloadV3', id)).result?.executionPayload;
    if (payload?.transactions.length > 0) {
      firstBuildMs = Math.max(MIN_BUILD_MS, waitMs / 2);
      // A committed payload that no client accepts would stop the chain for good.
      await execute(payload);
      return { payload, considered };
    }
    if (!payload && waitMs >= MAX_BUILD_MS) throw new Error('engine_getPayloadV3 returns no payload');
    if (payload && (waitMs >= MAX_BUILD_MS || !(await mayAnyRun(transactions, payload)))) return { considered };
    building = await startBuild(head, transactions, Math.min(MAX_BUILD_MS, 2 * waitMs));
  }
  return { considered: new Set() };
}

/** False when the pool shows why the payload is empty: each transaction is invalid, out of order or too cheap. */
async function mayAnyRun(transactions, { baseFeePerGas }) {
  let pool;
  for (const { hash, error } of transactions) {
    const pooled =
      (await rpc('eth_getTransactionByHash', hash)) ?? (pool ??= await readPool()).find((one) => one.hash === hash);
    if (!pooled) {
      if (error === undefined || /known/i.test(error)) return true;
    } else if (BigInt(pooled.maxFeePerGas ?? pooled.gasPrice) >= BigInt(baseFeePerGas)) {
      if (BigInt(pooled.nonce) === BigInt(await rpc('eth_getTransactionCount', pooled.from, 'latest'))) return true;
    }
  }
  return false;
}

/** For a client whose `eth_getTransactionByHash` does not look into the pool. Empty if it lacks this method too. */
async function readPool() {
  const { pending, queued } = (await call('txpool_content')).result ?? {};
  return [pending, queued].flatMap((bySender) => Object.values(bySender ?? {}).flatMap(Object.values));
}

/** Puts an item into the client's pool. `error` does not decide: the pool may have it from an earlier attempt. */
async function offer(raw, maxBytes) {
  if (!/^0x(?!03)([0-9a-f]{2})+$/.test(raw)) return { error: 'an item is a signed transaction as hex, without blobs' };
  if (raw.length > maxBytes) return { error: 'the transaction is too large for a block' };
  const hash = keccak(Buffer.from(raw.slice(2), 'hex'));
  return { raw, hash, error: (await call('eth_sendRawTransaction', raw)).error?.message };
}

/** A pool keeps what it got, so a transaction may be in an earlier payload than its item. It must not be refused. */
async function placeOf({ raw, hash: transactionHash }, payload) {
  const found = payload?.transactions.includes(raw) ? payload : await rpc('eth_getTransactionByHash', transactionHash);
  const { blockNumber, blockHash } = found ?? {};
  const isIn = blockHash && (found === payload || (await blockAt(blockNumber))?.hash === blockHash);
  return isIn ? { transactionHash, blockNumber, blockHash } : undefined;
}

async function produce({ head, incoming }, { items, maxBytes, deadlineMs, refuse }) {
  if (outgoing?.parent === head.hash) return nextPart(incoming, maxBytes);
  const offered = [];
  const startedAt = Date.now();
  let room = maxBytes / 2;
  await chooseHead(head.hash);
  for (const { text } of items.slice(0, MAX_TRANSACTIONS)) {
    room -= text.length;
    if (offered.length > 0 && (room < 0 || Date.now() > startedAt + deadlineMs / 8)) break;
    offered.push(await offer(text.trim().toLowerCase(), maxBytes / 2));
  }
  const waiting = [];
  for (const one of offered) if (one.raw && !(one.error && (await placeOf(one)))) waiting.push(one);
  const { payload, considered } = waiting.length > 0 ? await build(head, waiting, startedAt + deadlineMs / 2) : {};
  const isCrowded = payload !== undefined && Number(payload.gasUsed) > Number(payload.gasLimit) / 2;
  const results = [];
  const refused = new Map();
  for (const [index, one] of offered.entries()) {
    const place = one.raw && (await placeOf(one, payload));
    if (place) results.push(place);
    else if (one.raw && (isCrowded || !considered?.has(one.hash)))
      break; // It may only lack room or time, and is offered again.
    else refused.set(items[index], one.error ?? NOT_NOW);
  }
  const data = Buffer.from(JSON.stringify({ payload, results }));
  if (data.length <= maxBytes || payload === undefined) {
    for (const [item, reason] of refused) refuse(item, reason);
    return { data, taken: items.slice(0, results.length + refused.size).filter((item) => !refused.has(item)) };
  }
  const packed = gzipSync(JSON.stringify(payload), { level: 1 }).toString('base64');
  outgoing = { parent: head.hash, blockHash: payload.blockHash, packed };
  return nextPart(incoming, maxBytes);
}

/**
 * The client chooses what goes into a payload, such as all that waited behind a gap in a sender's nonces. So a payload
 * may need several blocks. They take no items: those are offered again, and are then found in the chain.
 */
function nextPart(incoming, maxBytes) {
  const { blockHash, packed } = outgoing;
  const offset = incoming?.blockHash === blockHash ? incoming.text.length : 0;
  const part = { blockHash, offset, length: packed.length, text: packed.substr(offset, maxBytes - PART_MARGIN_BYTES) };
  return { data: JSON.stringify({ part, results: [] }), taken: [] };
}

/** Returns the payload with its last part. A new leader begins again at offset 0. */
function addPart(state, { blockHash, offset, length, text }) {
  const packed = offset === 0 ? text : state.incoming.text + text;
  state.incoming = { blockHash, text: packed };
  return packed.length < length ? undefined : JSON.parse(gunzipSync(Buffer.from(packed, 'base64')));
}

async function applyBlock(state, { text }) {
  const { part, results, payload = part && addPart(state, part) } = JSON.parse(text);
  if (payload) {
    state.incoming = undefined;
    // After a restart the client has blocks already. To choose one of them would take its head back.
    if (Number(payload.blockNumber) > Number(await rpc('eth_blockNumber'))) {
      await execute(payload);
      await patiently(() => chooseHead(payload.blockHash));
    }
    state.head = await blockAt(payload.blockNumber);
    if (state.head?.hash !== payload.blockHash) throw new Error(`the client has another block ${payload.blockNumber}`);
  }
  return results;
}

async function query({ head }, question) {
  const { method, params = [] } = question ?? {};
  if (typeof method !== 'string' || !READS.test(method) || !Array.isArray(params))
    return { error: `a query is {"method", "params"}, with a method of ${READS}` };
  if (Number(await rpc('eth_blockNumber')) < Number(head.number)) throw new Error('the client has lost blocks');
  return call(method, ...params);
}

/** The state is in the client. A snapshot only names its block, and a client that lacks that block declines it. */
async function load({ number, hash, incoming }) {
  const head = await blockAt(number);
  return head?.hash === hash ? { head, incoming } : undefined;
}

/** A client that fails may have lost blocks. A new child waits for the client, and applies those blocks again. */
const exitOnError =
  (work) =>
  (...args) =>
    work(...args).catch((error) => {
      console.error(error);
      process.exit(1);
    });

/** The hash of a transaction. Node has only SHA-3, whose padding differs. Each 64-bit word is two halves, low first. */
function keccak(bytes) {
  const padded = Buffer.concat([bytes, Buffer.of(1)], (Math.floor(bytes.length / 136) + 1) * 136);
  padded[padded.length - 1] |= 0x80;
  const state = new Int32Array(50);
  const moved = new Int32Array(50);
  const columns = new Int32Array(10);
  const rotated = (words, word, half, by) => {
    const at = 2 * word + (half ^ (by >> 5));
    return by % 32 === 0 ? words[at] : (words[at] << by) | (words[at ^ 1] >>> -by);
  };
  for (let at = 0; at < padded.length; at += 136) {
    for (let i = 0; i < 34; i++) state[i] ^= padded.readInt32LE(at + 4 * i);
    for (let round = 0, bits = 1; round < 24; round++) {
      for (let i = 0; i < 10; i++)
        columns[i] = state[i] ^ state[i + 10] ^ state[i + 20] ^ state[i + 30] ^ state[i + 40];
      for (let i = 0; i < 50; i++) state[i] ^= columns[(i + 8) % 10] ^ rotated(columns, ((i >> 1) + 1) % 5, i & 1, 1);
      moved.set(state);
      for (let t = 1, from = 1; t <= 24; t++) {
        const to = Math.floor(from / 5) + 5 * ((2 * from + 3 * Math.floor(from / 5)) % 5);
        for (let half = 0; half < 2; half++)
          moved[2 * to + half] = rotated(state, from, half, ((t * (t + 1)) / 2) % 64);
        from = to;
      }
      for (let i = 0; i < 50; i++) {
        const row = i - (i % 10);
        state[i] = moved[i] ^ (~moved[row + ((i + 2) % 10)] & moved[row + ((i + 4) % 10)]);
      }
      for (let j = 0; j < 7; j++, bits = ((bits << 1) ^ ((bits >> 7) * 0x71)) & 0xff)
        if (bits & 1) state[j === 6 ? 1 : 0] ^= 1 << ((1 << j) - 1);
    }
  }
  return hex(state.buffer.slice(0, 32));
}

await patiently(() => rpc('engine_exchangeCapabilities', []));
const genesis = await blockAt('0x0');
serve({
  // `head` is the last applied Ethereum block. `incoming` has the committed parts of a payload that needs several blocks.
  initial(lane) {
    if (lane !== (servedLane ??= lane)) throw new Error('one client holds one chain');
    return { head: genesis, incoming: undefined };
  },
  produce: exitOnError(produce),
  applyBlock: exitOnError(applyBlock),
  query: exitOnError(query),
  digest: ({ head }) => head.stateRoot,
  save: ({ head, incoming }) => ({ number: head.number, hash: head.hash, incoming }),
  load: exitOnError(load),
});
