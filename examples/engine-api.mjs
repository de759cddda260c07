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
import { gunzipSync, gzipSync } from 'node:zlib';

// Without a listener, Node.js opens its debugger on this signal.
process.on('SIGUSR1', () => {});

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
const say = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);
const encode = (value, encoding) => Buffer.from(JSON.stringify(value)).toString(encoding);
const hex = (bytes) => `0x${Buffer.from(bytes).toString('hex')}`;
const sign = (token) => createHmac('sha256', secret).update(token).digest('base64url');
const text = (base64) => Buffer.from(base64, 'base64').toString();
const seconds = () => Math.floor(Date.now() / 1000);
const blockAt = (number) => rpc('eth_getBlockByNumber', number, false);
/** The last Ethereum block of the committed chain that this child has applied. */
let head;
/** The committed parts of a payload that is too large for one block: `{ blockHash, text }`. */
let incoming;
/** On the leader: such a payload while it is being sent, and a build that has not ended within one `produce`. */
let outgoing;
let building;
let firstBuildMs = MIN_BUILD_MS;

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

async function startBuild(transactions, waitMs) {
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
async function build(transactions, until) {
  if (building?.parent !== head.hash) building = await startBuild(transactions, firstBuildMs);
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
    building = await startBuild(transactions, Math.min(MAX_BUILD_MS, 2 * waitMs));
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

async function produce(request) {
  const { lane, height, items, maxBytes, deadlineMs } = request;
  if (outgoing?.parent === head.hash) return sendPart(request);
  const offered = [];
  const startedAt = Date.now();
  let room = maxBytes / 2;
  await chooseHead(head.hash);
  for (const { data } of items.slice(0, MAX_TRANSACTIONS)) {
    room -= data.length;
    if (offered.length > 0 && (room < 0 || Date.now() > startedAt + deadlineMs / 8)) break;
    offered.push(await offer(text(data).trim().toLowerCase(), maxBytes / 2));
  }
  const waiting = [];
  for (const one of offered) if (one.raw && !(one.error && (await placeOf(one)))) waiting.push(one);
  const { payload, considered } = waiting.length > 0 ? await build(waiting, startedAt + deadlineMs / 2) : {};
  const isCrowded = payload !== undefined && Number(payload.gasUsed) > Number(payload.gasLimit) / 2;
  const results = [];
  const refused = [];
  for (const [index, one] of offered.entries()) {
    const place = one.raw && (await placeOf(one, payload));
    if (place) results.push(place);
    else if (one.raw && (isCrowded || !considered?.has(one.hash)))
      break; // It may only lack room or time, and is offered again.
    else refused.push({ index, reason: one.error ?? NOT_NOW });
  }
  const data = Buffer.from(JSON.stringify({ payload, results }));
  if (data.length <= maxBytes || payload === undefined) {
    const taken = results.length + refused.length;
    return say({ type: 'block', lane, height, data: data.toString('base64'), taken, refused });
  }
  const packed = gzipSync(JSON.stringify(payload), { level: 1 }).toString('base64');
  outgoing = { parent: head.hash, blockHash: payload.blockHash, packed };
  sendPart(request);
}

/**
 * The client chooses what goes into a payload, such as all that waited behind a gap in a sender's nonces. So a payload
 * may need several blocks. They take no items: those are offered again, and are then found in the chain.
 */
function sendPart({ lane, height, maxBytes }) {
  const { blockHash, packed } = outgoing;
  const offset = incoming?.blockHash === blockHash ? incoming.text.length : 0;
  const part = { blockHash, offset, length: packed.length, text: packed.substr(offset, maxBytes - PART_MARGIN_BYTES) };
  say({ type: 'block', lane, height, data: encode({ part, results: [] }, 'base64'), taken: 0 });
}

/** Returns the payload with its last part. A new leader begins again at offset 0. */
function addPart({ blockHash, offset, length, text }) {
  incoming = { blockHash, text: offset === 0 ? text : incoming.text + text };
  return incoming.text.length < length ? undefined : JSON.parse(gunzipSync(Buffer.from(incoming.text, 'base64')));
}

async function apply({ lane, data }) {
  const { part, results, payload = part && addPart(part) } = JSON.parse(text(data));
  if (payload) {
    incoming = undefined;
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
  incoming = saved?.incoming;
  if (saved && head?.hash !== saved.hash) say({ type: 'opened', lane, height: 0, declined: true });
  else say({ type: 'opened', lane, height: snapshot?.height ?? 0 });
}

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
    writeFileSync(join(path, 'head.json'), JSON.stringify({ number: head.number, hash: head.hash, incoming }));
    say({ type: 'snapshotted', lane });
  }
}
