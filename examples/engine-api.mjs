#!/usr/bin/env node
// An Ethereum chain without a consensus client. Each sequencer drives an execution client over the Engine API (Cancun):
//   seq run … --eager --rest --producer exec -- node examples/engine-api.mjs ENGINE_URL JWT_FILE RPC_URL
// The leader's client builds a payload. Every client makes it its head only after the commit, so no block is ever taken
// back. An item is a signed transaction as hex (0x…), and its result names the Ethereum block that has it. A query is a
// JSON-RPC call that reads. The digest is the state root. FEE_RECIPIENT names who gets the tips.
import { createHmac, randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const ZERO = `0x${'00'.repeat(32)}`;
const suggestedFeeRecipient = process.env.FEE_RECIPIENT ?? ZERO.slice(0, 42);
const ATTRIBUTES = { suggestedFeeRecipient, withdrawals: [], parentBeaconBlockRoot: ZERO };
const MOST_TRANSACTIONS = 100;
/** A client may build in the background, and give an empty payload to whoever asks at once. */
const BUILD_MS = 100;
/** Below the 10 s that `seq` gives a child for its hello and for a block. */
const PATIENCE_MS = 8000;
const READS = /^eth_(call|chainId|blockNumber|estimateGas|get(Balance|Code|StorageAt|(Block|Transaction)\w+))$/;
const NOT_NOW = 'its nonce or its fee does not fit now; it stays in the pool of one client, and may still run later';

const [engineUrl, jwtFile, rpcUrl] = process.argv.slice(2);
if (rpcUrl === undefined) throw new Error('usage: node engine-api.mjs ENGINE_URL JWT_FILE RPC_URL');
const secret = Buffer.from(readFileSync(jwtFile, 'utf8').trim().replace(/^0x/, ''), 'hex');
const say = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);
const encode = (value, encoding) => Buffer.from(JSON.stringify(value)).toString(encoding);
const hex = (bytes) => `0x${Buffer.from(bytes).toString('hex')}`;
const sign = (token) => createHmac('sha256', secret).update(token).digest('base64url');
const text = (base64) => Buffer.from(base64, 'base64').toString();
const seconds = () => Math.floor(Date.now() / 1000);
const blockAt = (number) => rpc('eth_getBlockByNumber', number, false);
/** The last Ethereum block of the committed chain that this child has applied. */
let head;

/** Resolves with `{ result }` or `{ error }`. A client that does not answer ends the child, and another one leads. */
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

/** Undefined for a payload without transactions. */
async function build() {
  const timestamp = `0x${Math.max(Number(head.timestamp) + 1, seconds()).toString(16)}`;
  // Under the attributes of an earlier attempt, a client gives that attempt's payload again.
  const id = await chooseHead(head.hash, { ...ATTRIBUTES, timestamp, prevRandao: hex(randomBytes(32)) });
  await sleep(BUILD_MS);
  const { executionPayload: payload } = await rpc('engine_getPayloadV3', id);
  if (payload.transactions.length === 0) return undefined;
  // A committed payload that no client accepts would stop the chain for good.
  await execute(payload);
  return payload;
}

/** Puts an item into the client's pool. `error` does not decide: the pool may have it from an earlier attempt. */
async function offer(raw, maxBytes) {
  if (!/^0x(?!03)([0-9a-f]{2})+$/.test(raw)) return { error: 'an item is a signed transaction as hex, without blobs' };
  if (raw.length > maxBytes) return { error: 'the transaction is too large for a block' };
  return { raw, error: (await call('eth_sendRawTransaction', raw)).error?.message };
}

/** A pool keeps what it got, so a transaction may be in an earlier payload than its item. It must not be refused. */
async function placeOf(raw, payload) {
  const transactionHash = keccak(Buffer.from(raw.slice(2), 'hex'));
  const found = payload?.transactions.includes(raw) ? payload : await rpc('eth_getTransactionByHash', transactionHash);
  const { blockNumber, blockHash } = found ?? {};
  const isIn = blockHash && (found === payload || (await blockAt(blockNumber))?.hash === blockHash);
  return isIn ? { transactionHash, blockNumber, blockHash } : undefined;
}

async function produce({ lane, height, items, maxBytes, deadlineMs }) {
  const offered = [];
  const offerUntil = Date.now() + deadlineMs / 8;
  let room = maxBytes / 2;
  await chooseHead(head.hash);
  for (const { data } of items.slice(0, MOST_TRANSACTIONS)) {
    room -= data.length;
    if (offered.length > 0 && (room < 0 || Date.now() > offerUntil)) break;
    offered.push(await offer(text(data).trim().toLowerCase(), maxBytes / 2));
  }
  const payload = offered.some(({ raw }) => raw) ? await build() : undefined;
  const isCrowded = payload !== undefined && Number(payload.gasUsed) > Number(payload.gasLimit) / 2;
  const results = [];
  const refused = [];
  for (const [index, { raw, error }] of offered.entries()) {
    const place = raw && (await placeOf(raw, payload));
    if (place) results.push(place);
    else if (raw && isCrowded)
      break; // It may only lack room, and is offered again.
    else refused.push({ index, reason: error ?? NOT_NOW });
  }
  const data = encode({ payload, results }, 'base64');
  say({ type: 'block', lane, height, data, taken: results.length + refused.length, refused });
}

async function apply({ lane, data }) {
  const { payload, results } = JSON.parse(text(data));
  if (payload) {
    // After a restart the client has blocks already. To choose one of them would take its head back.
    if (Number(payload.blockNumber) > Number(await rpc('eth_blockNumber'))) {
      await execute(payload);
      await patiently(() => chooseHead(payload.blockHash));
    }
    head = await blockAt(payload.blockNumber);
    if (head?.hash !== payload.blockHash) throw new Error(`the client has another block ${payload.blockNumber}`);
  }
  say({ type: 'ack', lane, state: head.stateRoot, results });
}

async function answer(query) {
  const { method, params = [] } = query ?? {};
  if (typeof method !== 'string' || !READS.test(method) || !Array.isArray(params))
    return { error: `a query is {"method", "params"}, with a method of ${READS}` };
  if (Number(await rpc('eth_blockNumber')) < Number(head.number)) throw new Error('the client has lost blocks');
  return call(method, ...params);
}

/** The state is in the client. A snapshot only names its block, and a client that lacks that block declines it. */
async function open({ lane, snapshot }) {
  const saved = snapshot && JSON.parse(readFileSync(join(snapshot.path, 'head.json'), 'utf8'));
  head = await blockAt(saved?.number ?? '0x0');
  if (saved && head?.hash !== saved.hash) say({ type: 'opened', lane, height: 0, declined: true });
  else say({ type: 'opened', lane, height: snapshot?.height ?? 0 });
}

/** The hash of a transaction. Node has only SHA-3, whose padding differs. */
function keccak(bytes) {
  const padded = Buffer.concat([bytes, Buffer.of(1)], (Math.floor(bytes.length / 136) + 1) * 136);
  padded[padded.length - 1] |= 0x80;
  const rotated = (word, by) => (word << BigInt(by)) | (word >> BigInt(64 - by));
  const inRow = (i, further) => i - (i % 5) + ((i + further) % 5);
  const words = new BigUint64Array(25);
  for (let at = 0; at < padded.length; at += 136) {
    for (let i = 0; i < 17; i++) words[i] ^= padded.readBigUInt64LE(at + 8 * i);
    for (let round = 0, bits = 1; round < 24; round++) {
      const columns = words.slice(0, 5).map((_, x) => words.filter((_, i) => i % 5 === x).reduce((a, b) => a ^ b));
      const mixed = words.map((word, i) => word ^ columns[(i + 4) % 5] ^ rotated(columns[(i + 1) % 5], 1));
      const moved = mixed.slice();
      for (let t = 1, from = 1; t <= 24; t++) {
        const to = Math.floor(from / 5) + 5 * ((2 * from + 3 * Math.floor(from / 5)) % 5);
        moved[to] = rotated(mixed[from], ((t * (t + 1)) / 2) % 64);
        from = to;
      }
      words.set(moved.map((word, i) => word ^ (~moved[inRow(i, 1)] & moved[inRow(i, 2)])));
      for (let j = 0; j < 7; j++, bits = ((bits << 1) ^ ((bits >> 7) * 0x71)) & 0xff)
        if (bits & 1) words[0] ^= 1n << BigInt(2 ** j - 1);
    }
  }
  return hex(words.buffer.slice(0, 32));
}

await patiently(() => rpc('engine_exchangeCapabilities', []));
say({ type: 'hello', protocol: 2, features: ['query', 'snapshot'] });
let served;
for await (const line of createInterface({ input: process.stdin })) {
  const message = JSON.parse(line);
  const { type, lane, id, path } = message;
  if (lane !== (served ??= lane)) say({ type: 'failed', lane, reason: 'one client holds one chain' });
  else if (type === 'open') await open(message);
  else if (type === 'produce') await produce(message);
  else if (type === 'committed') await apply(message);
  else if (type === 'query') say({ type: 'answer', lane, id, answer: await answer(message.query) });
  else if (type === 'snapshot') {
    writeFileSync(join(path, 'head.json'), JSON.stringify({ number: head.number, hash: head.hash }));
    say({ type: 'snapshotted', lane });
  }
}
